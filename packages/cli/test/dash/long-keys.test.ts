import assert from "node:assert/strict";
import { test } from "node:test";

import { NO_LOOKUPS } from "../../src/dash/controls/lookups.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import { truncateDistinctly, widthOf } from "../../src/dash/text/format.ts";
import { createPaint } from "../../src/dash/text/paint.ts";
import { latestEntries } from "../../src/dash/widgets/latest-entries.ts";
import { driven } from "./driven.ts";

const FOLDER = "a-folder-with-a-long-name/".repeat(3);
const KEYS = [`${FOLDER}07`, `${FOLDER}08`];
const ENTRIES = KEYS.map((key, at) => ({
  index: 1046 + at,
  term: 7,
  kind: "put",
  text: `put ${key}=1`,
}));

test("long keys stay distinct, whether they differ at the start, in the middle or at the end", () => {
  for (const shared of [FOLDER, "設定👩‍🔬/".repeat(9)]) {
    const keys = ["000", "001", "010", "100", "111"].map((digits) =>
      Array.from(digits).join(shared),
    );
    for (const columns of [16, 25, 60]) {
      const shown = truncateDistinctly(keys, columns);
      assert.equal(new Set(shown).size, keys.length, shown.join("\n"));
      assert.ok(
        shown.every((key) => widthOf(key) <= columns),
        shown.join("\n"),
      );
    }
  }
});

test("a key that fits is whole, and one that differs early loses only its end", () => {
  assert.deepEqual(truncateDistinctly(["a/1", "a/1234567", "b/12345678"], 9), [
    "a/1",
    "a/1234567",
    "b/123456…",
  ]);
});

test("ordinary text loses whole words or its end", () => {
  const texts = ["close session 4675569569931234", "close session 98", "open a client session now"];
  assert.deepEqual(truncateDistinctly(texts, 24), [
    "close …4675569569931234",
    "close session 98",
    "open a client session n…",
  ]);
});

test("pages 1 and 2 keep the name in which a node's long keys differ", () => {
  const folder = "/registry/services/endpoints/production";
  for (const [before, names, after] of [
    [`${folder}/`, ["frontend", "database", "cache"], "/spec/replicas/desired-count"],
    [`${folder}-cluster/namespace-default/`, ["api", "web-frontend", "db-1", "cache-eu"], ""],
  ] as const) {
    const entries = names.map((name, at) => ({
      index: 1044 + at,
      term: 7,
      kind: "put",
      text: `put ${before}${name}${after}=1`,
    }));
    const model = { ...driven().press("2"), lookups: { ...NO_LOOKUPS, nodeId: "n1", entries } };
    const scale = { ...model.view.logScale, entries: new Map(entries.map((e) => [e.index, e])) };
    for (const lines of [
      latestEntries(scale, { columns: 38, rows: 5 }, createPaint("none")),
      frameLines(model, { columns: 80, rows: 30 }, { colours: "none", ascii: false }),
    ]) {
      for (const name of names) assert.match(lines.join("\n"), new RegExp(`put .*${name}`, "u"));
    }
  }
});

test("the latest entries keep the ends of keys in one folder", () => {
  const entries = new Map(ENTRIES.map((entry) => [entry.index, entry]));
  const scale = { ...driven().press().view.logScale, entries };
  const lines = latestEntries(scale, { columns: 36, rows: 5 }, createPaint("none"));
  assert.match(lines.join("\n"), /1046 +put .*….*\/07=1\n.*1047 +put .*….*\/08=1$/u);
});

test("the pages of the log, a node and the keys keep the ends of keys in one folder", () => {
  const keys = KEYS.map((key) => ({
    key,
    keyBytes: Buffer.from(key),
    modRevision: 2,
    version: 1,
    value: "1",
  }));
  const lookups = { ...NO_LOOKUPS, nodeId: "n1", entries: ENTRIES, keys };
  for (const page of ["2", "enter", "5"]) {
    const model = { ...driven().press(page), lookups };
    const lines = frameLines(model, { columns: 80, rows: 30 }, { colours: "none", ascii: false });
    assert.match(lines.join("\n"), /….*\/07\b.*\n.*….*\/08\b/u);
  }
});
