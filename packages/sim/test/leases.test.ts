import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvCommand } from "@quorate/node/internal/kv/commands/kv-command";
import type { KvResult } from "@quorate/node/internal/kv/commands/kv-result";
import { Outages } from "@quorate/node/internal/service/writes/outages";
import { RaftGroup } from "../../node/test/mit/raft-group.ts";

const TTL_MS = 10_000;
const LEADER_CHANGES = 5;
const KEY = Buffer.from("service");

/** Sends `command` to leaders until one has applied it. */
async function change(group: RaftGroup, command: KvCommand): Promise<KvResult> {
  const results: KvResult[] = [];
  const isDone = (): boolean => results.length > 0;
  for (let tries = 0; tries < 20; tries++) {
    const leader = group.cluster.leader();
    leader?.proposeInSession(command, null, (outcome) => {
      if (outcome.kind === "applied") results.push(outcome.result);
    });
    if (await group.runUntil(isDone, 500)) break;
  }
  const [result] = results;
  assert(result !== undefined, `no leader applied ${command.kind}`);
  return result;
}

for (const seed of ["a", "b", "c"]) {
  test(`lease: a 10 s lease expires 10 to 12 s after its last keep-alive, despite five leader changes (${seed})`, async () => {
    const group = new RaftGroup(5, { seed: `lease ${seed}`, hasHousekeeping: true });
    await group.checkOneLeader();
    await change(group, { kind: "upgrade", level: 2 });
    await change(group, { kind: "leaseGrant", leaseId: "a1", ttlMs: TTL_MS });
    const put = { key: KEY, value: KEY, lease: "a1", prevKv: false } as const;
    const operation = { kind: "put", ignoreValue: false, ignoreLease: false, ...put } as const;
    const transaction = { compare: [], success: [operation], failure: [] };
    assert.equal((await change(group, { kind: "txn", transaction })).kind, "txnAnswer");
    await group.run(4000);
    await change(group, { kind: "leaseKeepAlive", leaseIds: ["a1"] });
    const keptMs = group.nowMs;

    const terms = new Set<number>();
    for (let changes = 0; changes < LEADER_CHANGES; changes++) {
      const leader = await group.checkOneLeader();
      terms.add(group.node(leader).view()?.currentTerm ?? 0);
      group.shutdown(leader);
      await group.run(600);
      group.start(leader);
    }
    assert.equal(terms.size, LEADER_CHANGES);
    const holders = (): number =>
      group.servers.filter((server) => (group.machine(server)?.get(KEY) ?? null) !== null).length;
    // The last one that was started takes in its log first.
    const isOnAll = await group.runUntil(() => holders() === group.servers.length, 1000);
    assert(isOnAll, "the lease ended too early");
    assert(await group.runUntil(() => holders() < group.servers.length, 60_000), "it never ends");
    const lastedMs = group.nowMs - keptMs;
    assert(lastedMs >= TTL_MS && lastedMs <= TTL_MS + 2000, `it lasted ${lastedMs} ms`);
  });
}

test("lease: a lease lasts its full TTL even if the leader fails right after granting it", async () => {
  const group = new RaftGroup(3, { seed: "behind", hasHousekeeping: true, delayMeanUs: 8000 });
  const old = await group.checkOneLeader();
  await change(group, { kind: "upgrade", level: 2 });
  await change(group, { kind: "put", key: KEY, value: KEY });
  // Nothing happens for a long time. A server that starts then knows the last cluster time, but not
  // how long ago that was.
  await group.run(8000);
  const [late = 0, other = 0] = group.servers.filter((server) => server !== old);
  group.shutdown(late);
  await group.run(100);
  group.start(late);
  await group.run(500);
  group.node(old).transferLeadership(group.node(late).id, () => undefined);
  assert(await group.runUntil(() => group.cluster.leader() === group.node(late), 5000));

  // Cut the leader off at the instant of the grant. By the next poll, it may have told the others.
  let grantedMs = 0;
  const grant = { kind: "leaseGrant", leaseId: "a1", ttlMs: TTL_MS } as const;
  group.node(late).proposeInSession(grant, null, ({ kind }) => {
    if (kind === "applied") grantedMs = group.nowMs;
    group.disconnect(late);
  });
  assert(await group.runUntil(() => grantedMs > 0, 5000));
  group.shutdown(late);
  const isUnknown = [old, other].every((server) => group.machine(server)?.leaseCount === 0);
  assert(isUnknown, "nobody else has applied it");
  assert(await group.runUntil(() => group.cluster.leader() !== null, 5000));
  // Split votes can make the failover an outage, which is not charged and earns a grace period.
  const downMs = group.nowMs - grantedMs;
  const extraMs = new Outages(0).isOutage(downMs, group.nowMs)
    ? downMs + Outages.graceMs(downMs)
    : 0;
  const first = { kind: "put", key: KEY, value: Buffer.from("first") } as const;
  group.cluster.leader()?.proposeInSession(first, null, () => undefined);
  const isHeld = (): boolean => group.machine(old)?.leaseCount === 1;
  assert(await group.runUntil(isHeld, 1000));
  assert(await group.runUntil(() => !isHeld(), 60_000), "it never ends");
  const lastedMs = group.nowMs - grantedMs;
  assert(
    lastedMs >= TTL_MS - 100 && lastedMs <= TTL_MS + extraMs + 2000,
    `it lasted ${lastedMs} ms`,
  );
});
