import assert from "node:assert/strict";
import { test } from "node:test";
import { anchorsOf, documentFaults, linksOf } from "./documents.ts";

test("documents: heading anchors follow GitHub's rules for case, punctuation and duplicates", () => {
  const text = "# Life of a write (§5.3)\n## `put`, `get`\n## Notes\n### Notes\n```\n# no\n```\n";
  const expected = ["life-of-a-write-53", "put-get", "notes", "notes-1"];
  assert.deepEqual([...anchorsOf(text)], expected);
});

test("documents: links are found with their line numbers, except in inline code and code blocks", () => {
  const text = '[a](x.md#y)\n`[b](no.md)` ![c](<d.png> "title")\n~~~\n[e](no.md)\n~~~\n';
  assert.deepEqual(linksOf(text), [
    { line: 1, target: "x.md#y" },
    { line: 2, target: "d.png" },
  ]);
});

/** The faults of a small repository after `file` is added to it. */
function faultsWith(file: string, text: string): string {
  const files: Record<string, string> = {
    "package.json": JSON.stringify({ files: ["docs", "!docs/inner"] }),
    "docs/guide.md": "# Guide\n## Steps",
    "docs/inner/rules.md": "# Rules",
    "docs/inner-life/picture.svg": "",
    "scripts/tool.ts": "",
    [file]: `# Title\n${text}`,
  };
  return documentFaults(Object.keys(files), (name) => files[name] ?? "").join("\n");
}

test("documents: a packaged page links only to packaged files, and other pages to any file", () => {
  for (const target of ["docs/guide.md#steps", "docs/", "docs/inner-life/picture.svg", "#title"]) {
    assert.equal(faultsWith("README.md", `[a](${target})`), "");
  }
  for (const target of ["docs/inner/rules.md", "docs/inner", "scripts/tool.ts"]) {
    assert.match(faultsWith("README.md", `[a](${target})`), /^README.md:2: .* not in the package/u);
    assert.equal(faultsWith("CONTRIBUTING.md", `[a](${target})`), "");
  }
  assert.match(faultsWith("docs/a.md", "![a](gone.svg)"), /docs\/gone.svg does not exist/u);
});

test("documents: a path that a page names as code must exist, but need not be packaged", () => {
  assert.equal(faultsWith("README.md", "`scripts/tool.ts`"), "");
  assert.match(faultsWith("README.md", "`scripts/gone.ts`"), /does not exist/u);
});

test("documents: a page that the product names is packaged, and has the anchor", () => {
  for (const file of ["packages/cli/src/a.ts", "monitoring/alerts.yml", "bin/a.js"]) {
    assert.equal(faultsWith(file, "See docs/guide.md#steps. Or https://etcd.io/docs/v3.6"), "");
    assert.match(faultsWith(file, "See docs/guide.md#step."), /no heading for #step$/u);
    assert.match(faultsWith(file, "See docs/gone.md."), /does not exist/u);
    assert.match(faultsWith(file, "See docs/inner/rules.md."), /not in the package/u);
  }
  assert.equal(faultsWith("packages/sim/src/a.ts", "See docs/inner/rules.md."), "");
});
