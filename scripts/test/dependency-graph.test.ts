import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { DependencyGraph } from "./dependency-graph.ts";

test("dependency graph: a test depends on the pages that it names, also in the root or by a section", (t) => {
  const root = mkdtempSync(join(tmpdir(), "graph-"));
  t.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, "pages"));
  const pages = ["TOP.md", "OTHER.md", "pages/guide.md", "pages/other.md"];
  for (const page of pages) writeFileSync(join(root, page), "");
  writeFileSync(join(root, "a.test.ts"), 'run("TOP.md", "pages/guide.md#First steps");');
  const graph = new DependencyGraph(root);
  const reached = pages.filter((page) => graph.isReached("a.test.ts", [page]));
  assert.deepEqual(reached, ["TOP.md", "pages/guide.md"]);
});
