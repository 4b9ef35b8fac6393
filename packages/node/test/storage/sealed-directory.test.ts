import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Seal } from "../../src/storage/directory/seal.ts";
import { SealedDirectory, sealStoreOf } from "../../src/storage/index.ts";
import { bootstrapped, open } from "./data-place.ts";

test("quorum-loss recovery: does not move the files of a node that is still running", async (t) => {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  assert.equal(await SealedDirectory.open(directory), null);
  sealStoreOf(directory).seal({ folder: "plan" } as Seal);
  await assert.rejects(SealedDirectory.open(directory), { code: "locked" });
  assert.ok(fs.existsSync(join(directory, "raft.db")));
  await storage.close();
});

test("quorum-loss recovery: an unreadable marker file is reported as an I/O error, and a malformed one as corruption", async (t) => {
  const directory = bootstrapped(t);
  const path = join(directory, "recovery", "sealed.json");
  fs.mkdirSync(path, { recursive: true });
  await assert.rejects(SealedDirectory.open(directory), { code: "io" });
  fs.rmdirSync(path);
  for (const text of ["", "null", '{"seal":{},"checksum":1}']) {
    fs.writeFileSync(path, text);
    await assert.rejects(SealedDirectory.open(directory), { code: "damaged" }, text);
  }
});
