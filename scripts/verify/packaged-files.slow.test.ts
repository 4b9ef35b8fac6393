import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { packagedFiles } from "./packaged-files.ts";
import { listSources } from "./sources.ts";

test("packaged files: they are the sources that npm packs", async () => {
  const args = ["pack", "--dry-run", "--json", "--ignore-scripts", "--offline"];
  const report = JSON.parse(execFileSync("npm", args, { encoding: "utf8" })) as Record<
    string,
    { files: { path: string }[] }
  >;
  const packed = new Set(Object.values(report)[0]?.files.map(({ path }) => path));
  const sources = await listSources();
  assert.deepEqual(
    packagedFiles(sources, readFileSync("package.json", "utf8")),
    sources.filter((source) => packed.has(source)),
  );
});
