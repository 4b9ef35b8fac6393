import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { MembersChange, NodeStatus } from "@quorate/wire";
import { QuorateClient, RequestError } from "@quorate/client/lib";
import { isMembershipSettled, findLeader } from "@quorate/testkit/daemon-cluster";
import type { Daemon } from "@quorate/testkit/daemon";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { Daemons } from "@quorate/testkit/daemons";
import { realTimeMs } from "@quorate/testkit/real-time";
import { scaled } from "@quorate/testkit/scale";
import { Writer } from "./writer.ts";

function clientOf(t: TestContext, cluster: Daemons, timeoutMs = 5000): QuorateClient {
  const endpoints = cluster.endpoints;
  const client = new QuorateClient({ endpoints, clientName: "members", timeoutMs });
  t.after(() => client.close());
  return client;
}

const votersOf = ({ members }: NodeStatus): string[] =>
  members
    .filter(({ role }) => role === "voter")
    .map(({ id }) => id)
    .toSorted();

/** Asks for a change, again while another one goes on. */
async function change(client: QuorateClient, wanted: MembersChange): Promise<void> {
  await eventually(`to ${wanted.kind} ${wanted.id}`, async () => {
    try {
      await client.changeMembers(wanted);
      return true;
    } catch (error) {
      const isOverSoon =
        error instanceof RequestError &&
        (error.code === "changeInProgress" || error.code === "notReady");
      if (isOverSoon) return null;
      throw error;
    }
  });
}

/** Starts one more node, adds it, and waits until it votes. */
async function grow(cluster: Daemons, client: QuorateClient): Promise<Daemon> {
  const newcomer = await cluster.launchJoiningNode();
  const { id, address } = newcomer;
  await change(client, { kind: "add", id, address, asLearner: false });
  await settledWith(cluster, (voters) => voters.includes(id));
  return newcomer;
}

/**
 * Waits until the leader of the newest term and all of its members report the same settled
 * configuration, for which `isRight` holds. A removed server may not have heard of it.
 */
function settledWith(
  cluster: Daemons,
  isRight: (voters: readonly string[]) => boolean,
): Promise<NodeStatus[]> {
  const ask = async (): Promise<NodeStatus[] | null> => {
    const all = await cluster.statuses();
    const leader = findLeader(all);
    if (leader === null || !isRight(votersOf(leader))) return null;
    const ids = leader.members.map(({ id }) => id);
    const members = all.filter(({ nodeId }) => ids.includes(nodeId));
    const agree = members.every(
      (status) =>
        isMembershipSettled(status) && status.configurationIndex === leader.configurationIndex,
    );
    return agree && members.length === ids.length ? members : null;
  };
  return eventually("the members to settle", ask, undefined, 40);
}

/** The number of writes acknowledged between two changes. */
const WRITES_BETWEEN = scaled(15, 50);

// Rules: S22, S25
test("membership: no acknowledged write is lost when a cluster grows from 3 to 5 nodes and shrinks again, removing its leader", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const client = clientOf(t, cluster);
  const writer = new Writer(clientOf(t, cluster));
  t.after(() => writer.stop());
  const written = (count: number): Promise<boolean> => {
    const until = writer.acknowledged.length + count;
    return eventually("more writes", () => (writer.acknowledged.length >= until ? true : null));
  };
  await written(WRITES_BETWEEN);
  const startedMs = realTimeMs();
  for (const id of ["n4", "n5"]) {
    assert.equal((await grow(cluster, client)).id, id);
    await written(WRITES_BETWEEN);
  }
  const leader = await cluster.waitForLeader();
  await change(client, { kind: "remove", id: leader.id });
  await settledWith(cluster, (voters) => !voters.includes(leader.id));
  const left = await eventually("the removed leader to retire", async () => {
    const status = await cluster.status(leader);
    return status.retired ? status : null;
  });
  assert.notEqual(left.role, "leader");
  await cluster.stopRemovedNode(leader);
  await written(WRITES_BETWEEN);
  const last = cluster.otherThan(leader);
  await change(client, { kind: "remove", id: last.id });
  await settledWith(cluster, (voters) => !voters.includes(last.id));
  await cluster.stopRemovedNode(last);
  await written(WRITES_BETWEEN);
  await writer.stop();

  const statuses = await settledWith(cluster, (voters) => voters.length === 3);
  assert.deepEqual(votersOf(statuses[0] as NodeStatus), cluster.ids.toSorted());
  await cluster.waitForConvergence();
  assert.deepEqual(await writer.lost(client), [], "acknowledged writes are lost");
  t.diagnostic(
    `longest gap in acknowledged writes: ${writer.longestGapSince(startedMs).toFixed(0)} ms; ` +
      `${writer.acknowledged.length} acknowledged, ${writer.unknown} unknown; ` +
      `${leader.id}, which led, and ${last.id} were removed`,
  );
});

/** The phases of a change in the leader's own log. In phase 0 it has only been requested. */
const PHASES = [
  "asked",
  "joint entry in the leader's log",
  "joint entry committed",
  "new configuration in the leader's log",
  "new configuration committed",
] as const;

function phaseOf(now: NodeStatus, newcomer: string): number {
  const isJoint = now.members.some(({ role }) => role === "leaving");
  const isCommitted = now.commitIndex >= now.configurationIndex;
  if (isJoint) return isCommitted ? 2 : 1;
  if (!votersOf(now).includes(newcomer)) return 0;
  return isCommitted ? 4 : 3;
}

// Rules: S23a, S23b, S23c, S23d, S23e
test("membership: a change is either completed or rolled back if the leader is killed midway", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const client = clientOf(t, cluster, 2000);
  for (const [phase, point] of PHASES.entries()) {
    const row = `S23${"abcde"[phase] ?? ""}`;
    await t.test(
      `membership: ${row}, a change completes or rolls back if the leader dies at "${point}"`,
      (inner) => killLeaderAt(inner, cluster, client, phase),
    );
  }
});

function isNotApplied(error: unknown): boolean {
  return error instanceof RequestError && error.outcome === "notApplied";
}

/** Replaces a follower and kills the leader at that point. A removed server is then forgotten. */
async function killLeaderAt(
  t: TestContext,
  cluster: Daemons,
  client: QuorateClient,
  phase: number,
): Promise<void> {
  await client.put(`before ${phase}`, "1");
  const leader = await cluster.waitForLeader();
  const victim = cluster.otherThan(leader);
  const place = await cluster.launchJoiningNode();
  // Two voters change at once: a new one comes in the place of a follower (joint consensus).
  const wanted = { kind: "replace", id: victim.id, withId: place.id } as const;
  let isAlive = true;
  const ask = (): Promise<string> =>
    client.changeMembers({ ...wanted, address: place.address }).then(
      () => "done",
      // A refusal while a previously killed node is still catching up means that the change has not
      // begun.
      (error: unknown) => (isAlive && isNotApplied(error) ? ask() : "failed"),
    );
  const asked = ask();
  const reached = await eventually("the point of the change", async () => {
    if (phase === 0) return 0;
    const at = phaseOf(await cluster.status(leader), place.id);
    return at >= phase ? at : null;
  });
  isAlive = false;
  await leader.terminate();
  const outcome = await asked;
  leader.launch();

  const statuses = await settledWith(cluster, (voters) => voters.length === 3);
  const voters = votersOf(statuses[0] as NodeStatus);
  const isFinished = voters.includes(place.id);
  assert.equal(isFinished, !voters.includes(victim.id), `neither old nor new: ${voters.join()}`);
  await client.put(`after ${phase}`, "1");
  for (const key of [`before ${phase}`, `after ${phase}`]) {
    assert.notEqual((await client.get(key)).found, null, `${key} is lost`);
  }
  const leaders = statuses.filter(({ role }) => role === "leader");
  assert.equal(leaders.length, 1);
  t.diagnostic(
    `killed at "${PHASES[reached] ?? ""}": ${isFinished ? "finished" : "undone"}; ` +
      `the client was told: ${outcome}`,
  );
  // An undone replacement can leave its learner, for which the next round would wait in vain.
  if (!isFinished && statuses.some(({ nodeId }) => nodeId === place.id)) {
    await change(client, { kind: "remove", id: place.id });
  }
  await cluster.stopRemovedNode(isFinished ? victim : place);
}

// Rules: 36
test("membership: a node wiped with rm -rf is refused, and can be replaced by a new node", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const client = clientOf(t, cluster);
  await client.put("kept", "1");
  const leader = await cluster.waitForLeader();
  const wiped = cluster.otherThan(leader);
  await wiped.terminate();
  rmSync(wiped.dataDirectory, { recursive: true });
  for (const flag of ["--bootstrap", "--join"]) {
    wiped.launch({ flags: [flag] });
    const refusal = await eventually(`${wiped.id} to be refused`, () => {
      const log = wiped.output;
      return /quorate member replace|member remove/u.test(log) ? log : null;
    });
    assert.match(refusal, new RegExp(`member (?:replace|remove) ${wiped.id}`, "u"));
    const others = await cluster.status(leader);
    assert.equal(others.role, "leader");
    await wiped.terminate();
    rmSync(wiped.dataDirectory, { recursive: true, force: true });
  }
  await change(client, { kind: "remove", id: wiped.id });
  await settledWith(cluster, (voters) => !voters.includes(wiped.id));
  await cluster.stopRemovedNode(wiped);
  const successor = await grow(cluster, client);
  const statuses = await cluster.waitForConvergence();
  assert.equal(statuses.length, 3);
  const reader = new QuorateClient({ endpoints: [successor.address], timeoutMs: GENEROUS_MS });
  t.after(() => reader.close());
  assert.notEqual((await reader.get("kept", { consistency: "stale" })).found, null);
});
