import assert from "node:assert/strict";
import { test } from "node:test";
import { scaled } from "@quorate/testkit/scale";
import { encodeCommand } from "../../../node/src/kv/commands/command-codec.ts";
import type { Episode } from "../../src/playback/episode.ts";
import type { Traces } from "../../src/playback/trace-event.ts";
import { buildWriteEpisode } from "../../src/playback/write-episode.ts";
import { pickRecentWrite } from "../../src/playback/write-events.ts";
import { transcript } from "./step-claims.ts";
import { auditFolding } from "./folding-claims.ts";
import { TracedCluster } from "./traced-cluster.ts";

function lastWrite(traces: Traces): Episode {
  return buildWriteEpisode(
    traces,
    pickRecentWrite(traces.records, Infinity) ?? assert.fail("no write"),
  );
}

test("write replay: shows request, replication, persistence and commit in order despite clock skew", () => {
  for (let seed = 1; seed <= scaled(20, 500); seed += 1) {
    const real = new TracedCluster({ seed, size: 3 + (seed % 3), skewMs: 5000, delayMaxMs: 8 });
    const leader = real.settle();
    for (let writes = 0; writes <= seed % 6; writes += 1) {
      real.write(leader);
      real.run(real.random.below(3));
    }
    real.run(100);
    const episode = lastWrite(real.read());
    const text = transcript(episode);
    const entry = `entry ${real.cluster.view(leader).lastLogIndex}`;
    const inOrder = (...parts: readonly string[]): void =>
      assert.match(text, new RegExp(parts.join("[^]*"), "u"));
    const holders = /a majority has stored it: (.*)\./u.exec(text)?.[1]?.split(/, | and /u) ?? [];
    assert.ok(holders.length > real.running.length / 2, text);
    assert.deepEqual(episode.gaps, [], text);
    auditFolding(episode);
    const commit = `${leader} commits ${entry}`;
    inOrder(
      `\n0 \\+0 The leader ${leader} accepts a command of 9 bytes.* ${entry}`,
      commit,
      "reply",
    );
    for (const id of holders) inOrder(`${id} has ${entry} on its disk`, commit);
    for (const id of real.running.filter((one) => one !== leader)) {
      const stored = `${id} tells ${leader} that it has stored ${entry}\\.`;
      inOrder(`${leader} sends ${entry}.* to ${id}`, `${id} has ${entry} on its disk`, stored);
      inOrder(
        commit,
        `(tells ${id} .* is committed|committed, to ${id})`,
        `${id} applies ${entry}`,
      );
      if (holders.includes(id)) inOrder(stored, commit);
    }
  }
});

test("write replay: a write that reaches no majority shows no commit and no reply", () => {
  const real = new TracedCluster({ seed: 1, size: 3 });
  const leader = real.settle();
  real.cluster.isolate(leader);
  real.write(leader);
  real.run(130);
  const { title, steps, gaps } = lastWrite(real.read());
  assert.deepEqual(gaps, []);
  for (const id of real.running.filter((one) => one !== leader)) {
    const { role, lastIndex } = steps.at(-1)?.states.get(id) ?? assert.fail(id);
    assert.deepEqual([role, lastIndex], ["follower", 1], "a node that takes no part has a state");
  }
  assert.equal(title, "A write: entry 2 of term 1, not committed in these traces");
  assert.deepEqual(
    steps.map(({ message }) => message?.verdict),
    ["request", "lost", "lost", undefined],
  );
});

test("write replay: without the leader's trace, only the steps that followers recorded are shown", () => {
  const real = new TracedCluster({ seed: 1, size: 3 });
  const leader = real.settle();
  real.write(leader);
  real.run(50);
  real.kill(leader);
  real.settle();
  const episode = lastWrite(real.read());
  assert.deepEqual(episode.gaps, [{ nodeId: leader, text: `${leader}'s trace is missing.` }]);
  assert.match(episode.steps[0]?.sentence ?? "", new RegExp(`^${leader} sends entry 2 to`, "u"));
  assert.doesNotMatch(transcript(episode), /accepts|commits|reply/u);
});

test("write replay: a single-node cluster commits without any peer messages", () => {
  const real = new TracedCluster({ seed: 1, size: 1 });
  real.write(real.settle());
  real.run(20);
  const { steps, gaps } = lastWrite(real.read());
  assert.deepEqual(gaps, []);
  assert.deepEqual(
    steps.map(({ message }) => message?.label),
    ["write", undefined, undefined, "reply"],
  );
});

test("write replay: picks the last client write, ignoring later internal entries", () => {
  const real = new TracedCluster({ seed: 1, size: 3 });
  const leader = real.settle();
  for (const principal of [null, { kind: "admin" }] as const) {
    const envelope = { clusterTimeMs: 1, session: null, principal };
    const put = { kind: "put", key: Buffer.from("k"), value: Buffer.from("v") } as const;
    const index = real.cluster.view(leader).lastLogIndex + 1;
    real.input(leader, (core) => {
      core.propose(encodeCommand(put, envelope));
      core.propose(encodeCommand({ kind: "closeSession", sessionId: 1 }, envelope));
    });
    real.run(1000);
    real.write(leader, encodeCommand({ kind: "upgrade", level: 2 }, envelope));
    real.run(100);
    assert.equal(lastWrite(real.read()).title, `A write: entry ${index} of term 1`);
  }
});

test("write replay: shows the previous write if the latest one is missing from the leader's trace", () => {
  const real = new TracedCluster({ seed: 1, size: 3 });
  const leader = real.settle();
  real.write(leader);
  real.run(1000);
  const early = real.read([leader]);
  real.write(leader);
  real.run(100);
  const { records, problems } = real.read(real.running.filter((id) => id !== leader));
  const { title } = lastWrite({ records: [...early.records, ...records], problems });
  assert.equal(title, "A write: entry 2 of term 1");
});
