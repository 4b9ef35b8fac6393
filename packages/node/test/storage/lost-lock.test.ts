import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { BlankDirectory } from "../../src/storage/index.ts";
import { entriesOf, persist } from "../contracts/storage.ts";
import { bootstrapped, crashImage, open } from "./data-place.ts";

/** What another process prints for `call`. This process is blocked meanwhile, as by a long copy. */
function inOtherProcess(call: string): string {
  const module = JSON.stringify(import.meta.resolve("../../src/storage/index.ts"));
  const program = `const storage = await import(${module});
    console.log(await storage.${call}.then(() => "opened", (error) => error.code));
    process.exit();`;
  const args = ["--conditions=@quorate/source", "--input-type=module", "-e", program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  return stdout === "" ? stderr : stdout.trim();
}

test("a member's directory stays locked after its own process has read the database's file", async (t) => {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  fs.readFileSync(join(directory, "raft.db"));
  assert.equal(inOtherProcess(`openStorage(${JSON.stringify({ directory })})`), "locked");
  const hardState = { currentTerm: 1, votedFor: null, commitIndex: 0 };
  await persist(storage, { sequence: 1, hardState, entries: entriesOf(1, 1, 1) });
  const copy = await open(crashImage(t, directory));
  assert.equal(copy.recovered.entries.length, 1);
  await Promise.all([copy.close(), storage.close()]);
});

test("so does the directory of a node that waits for its cluster", async (t) => {
  const options = { directory: temporaryFolder(t), clusterId: "c1", nodeId: "n1" };
  const blank = await BlankDirectory.open({ ...options, addresses: new Map() });
  fs.readFileSync(join(options.directory, "waiting.db"));
  const answer = inOtherProcess(`BlankDirectory.open(${JSON.stringify(options)})`);
  await blank?.close();
  assert.equal(answer, "locked");
});

test("a leftover lock socket that cannot be asked does not keep a node from starting", async (t) => {
  const directory = bootstrapped(t);
  fs.symlinkSync("lock", join(directory, "lock"));
  await (await open(directory)).close();
});
