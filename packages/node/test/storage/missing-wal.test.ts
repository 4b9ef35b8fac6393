import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { inspectDirectory } from "../../src/inspection/inspect-directory.ts";
import { entriesOf, persist } from "../contracts/storage.ts";
import { bootstrapped, change, crashImage, open } from "./data-place.ts";

const LACKS_WAL = { code: "damaged", message: /lacks its raft\.db-wal/u };
const LARGE_BYTES = 1400 * 1024;

/** What a crash leaves of a node with two entries, of which only the write-ahead log has the last. */
async function crashed(t: TestContext, { isCheckpointed = false } = {}): Promise<string> {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const hardState = { currentTerm: 1, votedFor: null, commitIndex: 0 };
  const data = new Uint8Array(isCheckpointed ? LARGE_BYTES : 1);
  const entries = [{ index: 1, term: 1, kind: "command", data } as const];
  await persist(storage, { sequence: 1, hardState, entries });
  const isCopied = (): boolean => fs.statSync(join(directory, "raft.db")).size > LARGE_BYTES;
  if (isCheckpointed) await until("a checkpoint", isCopied);
  await persist(storage, { sequence: 2, hardState, entries: entriesOf(2, 1, 1) });
  const image = crashImage(t, directory);
  await storage.close();
  return image;
}

async function entryCount(directory: string): Promise<number> {
  const storage = await open(directory);
  await storage.close();
  return storage.recovered.entries.length;
}

for (const isCheckpointed of [false, true]) {
  const when = isCheckpointed ? "after a checkpoint" : "before any checkpoint";
  test(`a node that crashed ${when} opens only with its write-ahead log`, async (t) => {
    const directory = await crashed(t, { isCheckpointed });
    const [wal, aside] = [join(directory, "raft.db-wal"), join(temporaryFolder(t), "wal")];
    fs.renameSync(wal, aside);
    await assert.rejects(open(directory), LACKS_WAL);
    await assert.rejects(open(directory), LACKS_WAL, "the refusal must not create the file");
    const report = await inspectDirectory({
      directory,
      scratchDirectory: temporaryFolder(t),
      verifiesContent: true,
      onProgress: () => undefined,
    });
    assert.equal(report.verdict, "damaged");
    fs.renameSync(aside, wal);
    assert.equal(await entryCount(directory), 2);
    assert.equal(fs.existsSync(wal), false);
    assert.equal(await entryCount(directory), 2);
  });
}

test("a crashed node opens after another program or a failed start has absorbed its write-ahead log", async (t) => {
  const [edited, refused] = [await crashed(t), await crashed(t)];
  change(edited, "UPDATE hard_state SET commitIndex = commitIndex");
  const expect = { clusterId: "other", nodeId: "n1" };
  await assert.rejects(open(refused, { expect }), { code: "otherCluster" });
  for (const directory of [edited, refused]) {
    assert.equal(fs.existsSync(join(directory, "raft.db-wal")), false);
    assert.equal(await entryCount(directory), 2);
  }
});

test("an empty write-ahead log accepts the loss, for good", async (t) => {
  const directory = await crashed(t, { isCheckpointed: true });
  fs.writeFileSync(join(directory, "raft.db-wal"), "");
  assert.equal(await entryCount(directory), 1);
  assert.equal(await entryCount(directory), 1);
});
