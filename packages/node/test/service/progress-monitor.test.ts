import assert from "node:assert/strict";
import { test } from "node:test";
import type { GetRequest, LogEntry } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { TransportHandlers } from "../../src/ports/transport.ts";
import { ReadRequests } from "../../src/service/reads/read-requests.ts";
import { SimDisk } from "../../src/lab/model/disk/sim-disk.ts";
import { SimClock } from "../server/sim-clock.ts";
import { script, testNode } from "../server/test-node.ts";

/** A running follower. The test plays its leader, and decides which entries reach it. */
function follower(slow = false) {
  const clock = new SimClock();
  const disk = new SimDisk(configurationOf({ voters: ["n1", "n2", "n3"] }), () => undefined);
  const files = { lose: (_loss: string): void => assert.fail("nobody listens") };
  const node = testNode({
    clock,
    config: { slow },
    directory: { recovered: disk.recover(), whenLost: (lose) => void (files.lose = lose) },
  });
  let handlers: TransportHandlers;
  let [leaderCommit, prevLogIndex] = [0, 0];
  script(node.transport, {
    start: (given) => void (handlers = given),
    send: (_to, message) => {
      if (message.type !== "ReadIndex") return;
      const reply = { ...message, type: "ReadIndexReply", readIndex: leaderCommit } as const;
      clock.soon(() => handlers.onMessage("n2", reply));
    },
  });
  node.driver.start();
  node.disk.begin();
  const append = (entries: LogEntry[]): void => {
    const log = { prevLogIndex, prevLogTerm: Math.min(prevLogIndex, 1), entries, leaderCommit };
    handlers.onMessage("n2", { type: "AppendEntries", term: 1, leaderId: "n2", round: 0, ...log });
    handlers.onBatchEnd();
    prevLogIndex += entries.length;
    clock.pass(100);
  };
  const reads = new ReadRequests(node);
  const results: string[] = [];
  return {
    clock,
    files,
    results,
    progress: node.progress,
    commit: (index: number) => void (leaderCommit = index),
    sendEntry: () =>
      append([{ index: prevLogIndex + 1, term: 1, kind: "noop", data: new Uint8Array(0) }]),
    sendHeartbeats: (durationMs: number) => {
      for (let ms = 0; ms < durationMs; ms += 100) append([]);
    },
    read: (consistency: GetRequest["consistency"], minRevision = 0) => {
      const get = {
        type: "Get",
        requestId: 1,
        key: Uint8Array.of(1),
        maxStalenessMs: null,
      } as const;
      reads.read({ ...get, consistency, minRevision }, (result) => {
        results.push("type" in result ? result.type : result.code);
      });
      clock.pass(1);
    },
  };
}

test("when a lagging follower receives heartbeats but no entries, reads that need newer data fail until replication resumes", () => {
  const { commit, sendEntry, sendHeartbeats, read, results } = follower();
  sendHeartbeats(200);
  commit(1);
  read("linearizable");
  sendHeartbeats(2800);
  assert.equal(results.length, 0);
  sendHeartbeats(400);
  assert.deepEqual(results.splice(0), ["noLeader"]);
  read("linearizable");
  read("stale", 5);
  read("stale");
  assert.deepEqual(results.splice(0), ["noLeader", "behind", "GetReply"]);
  sendEntry();
  read("linearizable");
  sendHeartbeats(100);
  assert.deepEqual(results, ["GetReply"]);
});

test("a follower that is idle, leaderless or always slightly behind is never reported as stuck", () => {
  const { clock, commit, sendEntry, sendHeartbeats, progress } = follower();
  progress.addListener(() => assert.fail("it became stuck"));
  sendHeartbeats(5000);
  clock.pass(5000);
  for (let count = 0; count < 4; count++) {
    commit(count + 1);
    sendHeartbeats(2400);
    commit(count + 2);
    sendEntry();
  }
  assert.equal(progress.isStuck, false);
});

test("when Raft's timers are slowed down, a follower takes ten times as long to be reported as stuck", () => {
  const { commit, sendHeartbeats, progress } = follower(true);
  commit(1);
  sendHeartbeats(29_000);
  assert.equal(progress.isStuck, false);
  sendHeartbeats(2000);
  assert.equal(progress.isStuck, true);
});

test("a follower in an idle cluster is reported as stuck once its data files are deleted", () => {
  const { clock, files, sendHeartbeats, progress } = follower();
  sendHeartbeats(200);
  files.lose("raft.db was deleted");
  clock.pass(5000);
  assert.equal(progress.isStuck, true);
});

test("a follower counts as stuck when committed entries wait too long to be applied, even if it is making slow progress", () => {
  const { commit, sendEntry, sendHeartbeats, progress } = follower();
  commit(4);
  const states = [1, 2, 3, 4].map(() => {
    sendHeartbeats(2000);
    sendEntry();
    return progress.isStuck;
  });
  assert.deepEqual(states, [false, true, true, false]);
});
