/* A write whose client has given up must not be sent later, over what that client has written since. */
import assert from "node:assert/strict";
import { EtcdError } from "@quorate/wire/etcd";
import { SESSION_TTL_DEFAULT_MS } from "../../src/kv/commands/kv-command.ts";
import { FrontEnd } from "../../../sim/src/etcd/front-end.ts";
import { SimCall } from "../../../sim/src/etcd/sim-call.ts";
import { type Scene, test } from "../applications/scene.ts";
import { bytes, pair } from "./kv-calls.ts";

/** Calls at a follower, which has no session yet. */
async function follower(scene: Scene) {
  const frontEnds: FrontEnd[] = [];
  const cluster = await scene.cluster({
    etcd: {
      sessionTtlMs: SESSION_TTL_DEFAULT_MS,
      onServing: (node) => frontEnds.push(new FrontEnd(node)),
    },
  });
  const frontEnd = frontEnds.find(({ node }) => node.process !== cluster.leader?.process);
  assert.ok(frontEnd !== undefined);
  const { id, process } = frontEnd.node;
  const connection = frontEnd.connect("client");
  const call = (): SimCall => new SimCall(connection, null);
  const halfClosed = (agoMs = 0): SimCall =>
    Object.assign(call(), { halfClosedRequestAtMs: process.nowMs() - agoMs });
  const count = async (): Promise<number> => {
    const everything = { key: bytes("\0"), rangeEnd: bytes("\0") };
    const reply = await scene.until(call().unary("Range", everything));
    assert.ok(!(reply instanceof EtcdError));
    return reply.count;
  };
  const others = cluster.hosts.filter((host) => host !== id);
  return { call, halfClosed, count, isolate: () => scene.partition(id, others) };
}

test("a follower stops forwarding a client's writes shortly after the client half-closes its connection", async (scene) => {
  const { halfClosed, count } = await follower(scene);
  const prompt = await scene.until(halfClosed().unary("Put", pair("prompt")));
  const late = await scene.until(halfClosed(600).unary("Put", pair("late")));
  assert.deepEqual([prompt instanceof EtcdError, late instanceof EtcdError], [false, true]);
  assert.equal(await count(), 1);
});

test("a partitioned member does not forward a write whose client disconnected during the partition", async (scene) => {
  const { call, halfClosed, count, isolate } = await follower(scene);
  const granted = await scene.until(call().unary("LeaseGrant", { ttl: 600 }));
  assert.ok(!(granted instanceof EtcdError));
  const campaign = { name: bytes("election"), lease: granted.id };
  await scene.until(call().unary("Campaign", { ...campaign, value: bytes("new") }));
  const heal = isolate();
  await scene.runFor(4000);
  const candidate = call();
  const abandoned = [
    halfClosed().unary("Put", pair("abandoned")),
    candidate.unary("Campaign", { ...campaign, value: bytes("old") }),
  ];
  await scene.runFor(200);
  candidate.end();
  // Neither waits for a leader any longer.
  await scene.until(Promise.all(abandoned), 100);
  heal();
  await scene.runFor(3000);
  assert.equal(await count(), 1);
});

test("etcd Election: when a client cancels a Campaign call and campaigns with a new value, the old value does not come back", async (scene) => {
  const frontEnds: FrontEnd[] = [];
  const cluster = await scene.cluster({
    etcd: {
      sessionTtlMs: SESSION_TTL_DEFAULT_MS,
      onServing: (node) => frontEnds.push(new FrontEnd(node)),
    },
  });
  const leader = frontEnds.find(({ node }) => node.process === cluster.leader?.process);
  const other = frontEnds.find((one) => one !== leader);
  assert.ok(leader !== undefined && other !== undefined);
  const callAt = (frontEnd: FrontEnd): SimCall => new SimCall(frontEnd.connect("client"), null);
  const granted = await scene.until(callAt(leader).unary("LeaseGrant", { ttl: 600 }));
  assert.ok(!(granted instanceof EtcdError));
  const [name, lease] = [bytes("election"), granted.id];
  const { id } = leader.node;
  const heal = scene.partition(
    id,
    cluster.hosts.filter((host) => host !== id),
  );
  const cancelled = callAt(leader);
  const ended = cancelled.unary("Campaign", { name, lease, value: bytes("old") });
  await scene.runFor(50);
  cancelled.end();
  await scene.until(callAt(other).unary("Campaign", { name, lease, value: bytes("new") }));
  // The old leader steps down, and no longer knows the outcome.
  await scene.runFor(2000);
  heal();
  await scene.until(ended);
  const reply = await scene.until(callAt(other).unary("Leader", { name }));
  assert.ok(!(reply instanceof EtcdError));
  assert.equal(Buffer.from(reply.kv?.value ?? []).toString(), "new");
});
