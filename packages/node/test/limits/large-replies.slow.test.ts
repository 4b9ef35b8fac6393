import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply } from "@quorate/wire";
import { op } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";
import { bytes } from "../server/raw-client.ts";
import { commandFor, LimitsNode } from "./limits-node.ts";
import { unconditional, filled, first, keyAt, MIB, only, put, read, times } from "./operations.ts";

const TOO_LARGE = { code: "tooLarge", outcome: "notApplied" };

function failureOf(reply: ClientReply): object | null {
  return reply.type === "ErrorReply" ? { code: reply.code, outcome: reply.outcome } : null;
}

test("a node lists a lease's keys in pages if they do not fit in one reply", async (t) => {
  const node = await LimitsNode.start(t);
  const lease = await node.newLease();
  const keys = times(2100, (at) => keyAt("k", at, 4096));
  await node.load(
    keys.map((key) => put(key, bytes("v"), { lease })),
    300,
  );
  const found = await node.client.timeToLive(lease, { keys: true });
  assert.ok(Buffer.concat(found.keys).equals(Buffer.concat(keys)));
});

test("large replies: a store holds at most 100,000 leases, and a client can list them all", async (t) => {
  const node = await LimitsNode.start(t);
  await node.addLeases(99_999);
  await node.client.grantLease(3_600_000, { keepAlive: false });
  assert.deepEqual(failureOf(await node.ask(node.grant())), {
    code: "overloaded",
    outcome: "notApplied",
  });
  assert.equal(new Set(await node.client.leases()).size, 100_000);
  assert.deepEqual(failureOf(await node.ask({ type: "Leases" })), TOO_LARGE);
});

test("large replies: a watch gets all 20,000 deletes of one revision, with their previous values", async (t) => {
  const node = await LimitsNode.start(t);
  const lease = await node.newLease();
  const deletions = [
    () => node.client.deleteRange({ prefix: "w/" }),
    () => node.client.revokeLease(lease),
  ];
  for (const deleteAll of deletions) {
    await node.load(
      times(20_000, (at) => put(keyAt("w", at), filled(500), { lease })),
      2000,
    );
    const watch = node.client.watch({ prefix: "w/" }, { prevKv: true });
    await watch.opened;
    await deleteAll();
    for await (const { events } of watch) {
      assert.equal(events.filter(({ prevKv }) => prevKv?.value.length === 500).length, 20_000);
      break;
    }
  }
});

test("when an application command's result does not fit in a frame, the client gets an error saying that the command was applied", async (t) => {
  const node = await LimitsNode.start(t);
  assert.equal((await node.client.apply(commandFor(8 * MIB - 64))).length, 8 * MIB - 64);
  const { requestsFailed } = node.server.status();
  const failure = { code: "tooLarge", outcome: "unknown", message: /was executed/u };
  await assert.rejects(node.client.apply(commandFor(8 * MIB)), failure);
  assert.equal(node.server.status().requestsFailed, requestsFailed + 1, "it was sent once");
});

test("when the replies to several transactions together exceed a connection's capacity, every transaction is still answered", async (t) => {
  const node = await LimitsNode.start(t);
  await node.load(
    times(5, (at) => put(keyAt("b", at), filled(MIB))),
    1,
  );
  const transaction = unconditional(read(first("b", 5)));
  const results = await Promise.all(
    times(12, (at) =>
      node.client.txn({ success: [op.list({ prefix: "b/" }), op.put(`k${at}`, "v")] }),
    ),
  );
  assert.deepEqual(
    results.map(({ responses }) => responses.length),
    times(12, () => 2),
  );
  assert.equal(node.server.status().revision, 5 + 12, "each took effect once");

  // The pause is kept short, because the node disconnects a client that reads nothing for 10 s.
  const { requestsFailed } = node.server.status();
  node.raw.connection.pauseReading();
  for (let at = 0; at < 12; at++) node.raw.send({ type: "Txn", session: null, transaction });
  node.raw.connection.flush();
  await until("a reply is refused", () => node.server.status().requestsFailed > requestsFailed);
  node.raw.connection.resumeReading();
  const { raw } = node;
  await raw.until(() => (raw.replies.length === 12 || raw.closed !== null ? true : undefined));
  assert.equal(raw.closed, null);
  const failures = raw.replies.flatMap((reply) => failureOf(reply) ?? []);
  assert.ok(failures.length < 12);
  for (const failure of failures) {
    assert.deepEqual(failure, { code: "overloaded", outcome: "unknown" });
  }
});

test("when a range request has a huge end key, the reply's next-page cursor holds a truncated copy of that key", async (t) => {
  const node = await LimitsNode.start(t);
  await node.load(
    times(2, (at) => put(keyAt("b", at), filled(MIB))),
    1,
  );
  const range = { ...only(bytes("b")), rangeEnd: filled(8 * MIB - 100) };
  const now = { consistency: "linearizable", maxStalenessMs: null, minRevision: 0 } as const;
  const reply = await node.ask({ type: "Range", ...read(range), ...now });
  assert.equal(reply.type === "RangeReply" && reply.rest?.rangeEnd.length, 4097);
});
