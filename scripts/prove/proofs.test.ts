import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { PROOFS } from "./proofs.ts";

test("the scheduled CI workflow has a job for every verification suite", () => {
  const workflow = readFileSync(
    new URL("../../.github/workflows/proofs.yml", import.meta.url),
    "utf8",
  );
  assert.deepEqual(
    workflow.match(/(?<=^ +- )[a-z-]+$/gmu),
    PROOFS.map(({ name }) => name),
  );
});
