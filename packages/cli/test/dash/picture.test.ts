import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { renderAnimatedSvg, type Frame } from "../../src/dash/picture/animation.ts";
import { renderSvg } from "../../src/dash/picture/svg.ts";
import { createPaint } from "../../src/dash/text/paint.ts";

const paint = createPaint("256");

function textsIn(markup: string): string[] {
  return Array.from(markup.matchAll(/<text[^>]*>([^<]*)/gu), ([, text = ""]) => text).toSorted();
}

/** The texts that a browser shows at `percent` of the loop, or without animations if it is null. */
function shownAt(svg: string, percent: number | null): string[] {
  const visible = svg.split("\n").filter((line) => {
    const name = /^<g style="animation-name:(\w+)"/u.exec(line)?.[1];
    if (name === undefined || percent === null) return !line.includes('visibility="hidden"');
    const rule = new RegExp(String.raw`@keyframes ${name}\{(.*)\{visibility:visible\}(.*)\{`, "u");
    const [shownFrom = -1, hiddenFrom = -1] = (rule.exec(svg)?.slice(1) ?? []).map((list) =>
      Math.max(
        ...list
          .split(",")
          .map((one) => Number.parseFloat(one))
          .filter((start) => start <= percent),
      ),
    );
    return shownFrom > hiddenFrom;
  });
  return textsIn(visible.join(""));
}

describe("SVG export of a terminal screen", () => {
  it("SVG export draws box, block and braille characters as font-independent paths", () => {
    const svg = renderSvg(["╭──╮ ▄█", "│n1│⠉⢀ x", "╚══╝"], 10, "title");
    assert.deepEqual(textsIn(svg), ["n1", "x"]);
    // The top edge is two cells long, and starts one cell from the margin.
    assert.match(svg, /M18 18h16/u);
    // Two adjacent dots in the first row of the fifth cell, and the last dot of the sixth.
    assert.match(svg, /d="M44 28h5m7 12h1"/u);
  });

  it("SVG export positions text after double-width characters by terminal column", () => {
    const svg = renderSvg([`日本${paint.tone("bad", "down")}`], 10, "title");
    assert.match(svg, /<text x="42" y="22" textLength="32">down/u);
  });
});

describe("animated SVG export", () => {
  const frames: readonly Frame[] = [
    { lines: ["header", "one  again"], durationMs: 1000 },
    { lines: ["header", paint.term(7, "two", "solid")], durationMs: 3000 },
    { lines: ["header", "<3>  again"], durationMs: 1000 },
  ];
  const svg = renderAnimatedSvg(frames, 1, 20, "title");

  it("an animated SVG shows one frame at a time, each for its duration", () => {
    assert.match(svg, /animation:5000ms step-end infinite/u);
    assert.deepEqual(
      [0, 19, 20, 79, 80, 99].map((percent) => shownAt(svg, percent).join(" ")),
      [
        "again header one",
        "again header one",
        "header two",
        "header two",
        "&#60;3&#62; again header",
        "&#60;3&#62; again header",
      ],
    );
  });

  it("an animated SVG shows the still frame if the reader prefers reduced motion", () => {
    assert.match(svg, /prefers-reduced-motion:reduce\)\{svg>g\{animation:none!important/u);
    assert.deepEqual(shownAt(svg, null), ["header", "two"]);
  });

  it("an animated SVG references a scrolled line instead of storing it again", () => {
    const line = "n2 asks n3 for its vote";
    const scrolled = [
      ["", line],
      [line, ""],
    ].map((lines) => ({ lines, durationMs: 1000 }));
    const markup = renderAnimatedSvg(scrolled, 0, 30, "title");
    assert.deepEqual(textsIn(markup), [line]);
    assert.match(
      markup,
      /<text id="t0" x="10" [^]*<use href="#t0" y="38"\/>[^]*<use href="#t0" y="22"\/>/u,
    );
  });

  it("an animated SVG stores text once, however many frames show the text", () => {
    assert.deepEqual(textsIn(svg), ["&#60;3&#62;", "again", "header", "one", "two"]);
  });
});
