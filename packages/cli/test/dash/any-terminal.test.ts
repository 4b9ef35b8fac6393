import assert from "node:assert/strict";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { startOfText, visibleStart } from "@quorate/wire/text";
import * as fc from "fast-check";
import stringWidth from "string-width";
import { startPlayback } from "../../src/dash/controls/playback.ts";
import { TABS, type UiState } from "../../src/dash/controls/ui-state.ts";
import { Canvas } from "../../src/dash/diagram/canvas.ts";
import { splitIntoPieces } from "../../src/dash/picture/svg.ts";
import { buildLiveFrame } from "../../src/dash/live/live-frame.ts";
import { observedFacts } from "../../src/dash/live/observed-facts.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import type { ScreenModel } from "../../src/dash/screens/model.ts";
import { graphemesOf, isSingleWidth } from "../../src/dash/text/format.ts";
import { createPaint } from "../../src/dash/text/paint.ts";
import { wrapWords } from "../../src/dash/text/sentences.ts";
import { PALETTE, styled } from "../../src/output/colors.ts";
import { boxedTable } from "../../src/output/table.ts";
import { driven } from "./driven.ts";
import { ELECTION } from "./sample-episodes.ts";
import { eventOf } from "./synthetic.ts";

/** WCAG 2. */
function contrast(...colours: readonly string[]): number {
  const lights = colours.map((hex) => {
    const [red = 0, green = 0, blue = 0] = Array.from(Buffer.from(hex.slice(1), "hex"), (level) =>
      level <= 10 ? level / 255 / 12.92 : ((level / 255 + 0.055) / 1.055) ** 2.4,
    );
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05;
  });
  return Math.max(...lights) / Math.min(...lights);
}

test("every colour has a contrast of 3 to 1 on light and on dark backgrounds", () => {
  const hexOf = (colour: number) =>
    splitIntoPieces([styled(`38;5;${colour}`, "x")])[0]?.colour ?? "";
  assert.deepEqual([166, 244].map(hexOf), ["#d75f00", "#808080"]);
  for (const [name, colour] of Object.entries(PALETTE)) {
    for (const background of ["#ffffff", "#fdf6e3", "#000000", "#1e1e1e", "#300a24"]) {
      const ratio = contrast(hexOf(colour), background);
      assert.ok(ratio >= 3, `${name} on ${background}: ${ratio}`);
    }
  }
});

const CHARACTERS = [
  "a",
  "诗",
  "한",
  "𠮷",
  "e\u0301",
  "ก\u0E49",
  "👍🏽",
  "❤️",
  "🏃‍♀️",
  "👨‍👩‍👧",
  "🇨🇳",
  "1️⃣",
];
const TEXT = fc
  .array(fc.constantFrom(...CHARACTERS), { minLength: 1, maxLength: 90, size: "max" })
  .map((characters) => characters.join(""));

function assertWhole(text: string): void {
  const broken = graphemesOf(text).filter(
    (one) => !isSingleWidth(one) && !CHARACTERS.includes(one),
  );
  assert.deepEqual(broken, [], text);
}

/** Every page and prompt, with `text` wherever a user or a node can put some. */
function screensWith(text: string): ScreenModel[] {
  const { cluster, press } = driven({ clusterName: text, initialStatusText: text });
  const entry = { index: 1047, term: 7, kind: "put", text: `put ${text}` };
  const keyBytes = Buffer.from(text);
  cluster.report(["n1"], { dataDirectory: text });
  cluster.end("n5", "unreachable", text);
  cluster.events("n1", [eventOf(1, text)]);
  cluster.input({ kind: "entries", entries: [entry] });
  const change = { revision: 1, time: null, user: text, type: "put", value: text } as const;
  const lookups = {
    nodeId: "n1",
    problem: null,
    entries: [entry],
    keys: [{ key: text, keyBytes, modRevision: 1, version: 1, value: text }],
    history: { key: keyBytes, changes: [change], compactRevision: 0 },
  };
  const model = { ...press(), lookups };
  const steps = ELECTION.steps.map((step) => ({ ...step, sentence: text }));
  const playback = startPlayback({ ...ELECTION, title: text, steps });
  const typed = {
    ...model.ui,
    typedText: text,
    prefix: text,
    filter: text,
    selectedKey: keyBytes,
    playback,
  };
  const views: Partial<UiState>[] = [
    ...([...TABS, "node", "compare", "history"] as const).map((page) => ({ page })),
    ...(["write", "filter", "partition", "help", "slow"] as const).map((mode) => ({ mode })),
  ];
  return [
    ...views.map((ui) => ({ ...model, ui: { ...typed, ...ui } })),
    {
      ...model,
      liveFrame: buildLiveFrame(
        { events: [], entryAt: () => entry, missingMessagesNotice: text },
        observedFacts(model.view, null),
      ),
    },
  ];
}

const OWN_CODE = new RegExp(
  `^(?:0|1|(?:1;38|38|38;5;16;48);5;(?:${Object.values(PALETTE).join("|")}))m`,
  "u",
);

test("dashboard pages keep their width and split no grapheme in plain, colour, ASCII and SVG output", async () => {
  const widths = [40, 60, 80, 81, 120];
  for (const [at, text] of (
    await fc.sample(TEXT, { seed: 64, numRuns: widths.length })
  ).entries()) {
    const columns = widths[at] ?? 0;
    const size = { columns, rows: Math.floor(columns * 0.3) };
    for (const model of screensWith(text)) {
      const plain = frameLines(model, size, { colours: "none", ascii: false });
      const coloured = frameLines(model, size, { colours: "256", ascii: false });
      const ascii = frameLines(model, size, { colours: "256", ascii: true }).map(
        stripVTControlCharacters,
      );
      assert.deepEqual(coloured.map(stripVTControlCharacters), plain);
      assert.match(ascii.join(""), /^[ -~]*$/u);
      for (const code of coloured.join("").split("\u001B[").slice(1)) assert.match(code, OWN_CODE);
      for (const piece of splitIntoPieces(coloured)) assertWhole(piece.text);
      for (const [row, line] of plain.entries()) {
        const width = isSingleWidth(line) ? line.length : stringWidth(line);
        assert.ok(/^[╭│╰].*[╮│╯]$/u.test(line) ? width === columns : width <= columns, line);
        assert.equal(ascii[row]?.length, width, line);
        assertWhole(line);
      }
    }
  }
});

test("truncation, wrapping, overwriting and tables respect grapheme boundaries and widths", async () => {
  const property = fc.property(TEXT, fc.integer({ min: 2, max: 60 }), (text, size) => {
    const starts = [
      visibleStart(Buffer.from(text), size).replace("…", ""),
      startOfText(text, size),
    ];
    for (const start of starts) {
      assert.deepEqual(graphemesOf(start), graphemesOf(text).slice(0, graphemesOf(start).length));
    }
    assert.equal(wrapWords([text], { columns: size, rows: Infinity }).join(""), text);
    const canvas = new Canvas(200, 1);
    canvas.write({ x: 0, y: 0 }, text, "plain");
    canvas.write({ x: size, y: 0 }, "诗a", "plain");
    assert.equal(stringWidth(canvas.lines(createPaint("none")).join("")), 200);
    const table = boxedTable({ columns: [{ heading: "KEY" }], rows: [[text]] });
    assert.equal(new Set(table.map((line) => stringWidth(line))).size, 1);
  });
  await fc.assert(property, { seed: 64, numRuns: 30 });
  assert.equal(visibleStart(Buffer.from("床前明月"), 8), "床前…");
  assert.equal(visibleStart(Buffer.of(0xff, 0xfe, 0xfd), 2), String.raw`\xff\xfe…`);
});
