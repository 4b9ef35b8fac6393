import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { test } from "node:test";
import { saveLastTrace } from "../../src/server/last-trace.ts";

test("a node that crashes repeatedly keeps only its first and its latest trace file", (t) => {
  const incarnation = randomUUID();
  const paths = ["first", "second", "third"].map(
    (text) => saveLastTrace({ trace: () => ({ incarnation, lines: Buffer.from(text) }) }) ?? "",
  );
  t.after(() => {
    for (const path of paths) rmSync(path, { force: true });
  });
  assert.deepEqual(
    paths.map((path) => readFileSync(path, "utf8")),
    ["first", "third", "third"],
  );
});
