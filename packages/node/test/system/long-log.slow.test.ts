import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Daemons } from "@quorate/testkit/daemons";
import { flipByte } from "../storage/data-place.ts";

const VALUE_BYTES = 50_000;
/** Three times what a member keeps in memory. */
const WRITES = 500;

test("a long log: members catch up and restart from the disk, and a snapshot replaces a damaged entry", async (t) => {
  const flags = ["--snapshot-log-bytes", String(2 ** 30)];
  const cluster = await Daemons.start(t, { size: 3, flags });
  const { client } = cluster;
  const write = async (label: string): Promise<void> => {
    for (let count = 0; count < WRITES; count += 10) {
      const valueOf = (at: number) => Buffer.alloc(VALUE_BYTES, `<${label} ${count + at}>`);
      await Promise.all(
        Array.from({ length: 10 }, (_, at) => client.put(`key-${at}`, valueOf(at))),
      );
    }
  };
  const follower = cluster.otherThan(await cluster.waitForLeader());
  await follower.terminate("SIGTERM");
  await write("first");
  for (const way of ["from the leader's disk", "from its own"]) {
    follower.launch();
    await cluster.waitForConvergence();
    assert.equal((await cluster.status(follower)).snapshotIndex, 0, way);
    await follower.terminate("SIGTERM");
  }

  const leader = await cluster.waitForLeader();
  await write("second");
  const path = join(leader.dataDirectory, "raft.db");
  const file = fs.readFileSync(path);
  // The file may also hold stale copies of a page.
  const mark = "<second 200>".repeat(100);
  for (let at = file.indexOf(mark); at !== -1; at = file.indexOf(mark, at + 4096)) {
    flipByte(path, at);
  }
  follower.launch();
  await cluster.waitForConvergence();
  assert.ok((await cluster.status(follower)).snapshotIndex > 0);
  await leader.waitForLog((line) =>
    /"entryUnreadable".*Check the disk/u.test(JSON.stringify(line)),
  );
});
