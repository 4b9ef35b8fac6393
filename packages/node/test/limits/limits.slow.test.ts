import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { bytes, RawClient } from "../server/raw-client.ts";
import type { Amounts, SendMethod } from "./request-limits.ts";
import {
  LIMITS,
  readOnlyKeys,
  refusalOf,
  TRANSACTION_MAX,
  transactionOf,
  watchOf,
} from "./request-limits.ts";
import { LimitsNode, type Request } from "./limits-node.ts";
import { times } from "./operations.ts";
import { callLibrary } from "./through-library.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const SEND_METHODS: readonly SendMethod[] = ["raw frames", "the library"];

function replyOutcome(reply: ClientReply): string {
  return reply.type === "ErrorReply" ? `${reply.code} ${reply.outcome}` : "accepted";
}

async function send(node: LimitsNode, way: SendMethod, request: Request): Promise<string> {
  if (way === "raw frames") {
    const reply = await node.ask(request);
    const { type, requestId } = reply;
    if (type === "WatchCreated") node.raw.connection.send({ type: "Cancel", requestId });
    return replyOutcome(reply);
  }
  try {
    await callLibrary(node, request);
    return "accepted";
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return `${error.code} ${error.outcome}`;
  }
}

async function assertRefused(
  node: LimitsNode,
  way: SendMethod,
  request: Request,
  code: string,
): Promise<void> {
  const { revision } = node.server.status();
  assert.equal(await send(node, way, request), `${code} notApplied`);
  assert.equal(node.server.status().revision, revision, "a refused request changed the store");
}

test("limits: a request is accepted up to each limit, and refused without effect beyond it", async (t) => {
  const node = await LimitsNode.start(t);
  for (const keys of readOnlyKeys()) await node.load(keys);
  for (const way of SEND_METHODS) {
    for (const limit of LIMITS) {
      const { name, value, direction = 1, refusal } = limit;
      await t.test(
        `a request sent through ${way} is refused if it breaks the limit on the ${name}`,
        async () => {
          await assertRefused(
            node,
            way,
            await limit.request(value + direction, node, way),
            refusal,
          );
          for (const amount of [value, value - direction]) {
            const verdict = await send(node, way, await limit.request(amount, node, way));
            assert.equal(verdict, "accepted", `${amount}`);
          }
        },
      );
    }
    await t.test(
      `a transaction sent through ${way} is accepted exactly at its limits, and refused if it exceeds any of them`,
      async () => {
        const names = Object.keys(TRANSACTION_MAX) as (keyof Amounts)[];
        const beside = (name: keyof Amounts, by: number): Promise<Request> =>
          transactionOf({ ...TRANSACTION_MAX, [name]: TRANSACTION_MAX[name] + by }, node, way);
        for (const name of names) {
          await assertRefused(node, way, await beside(name, 1), refusalOf(name));
        }
        assert.equal(await send(node, way, await beside("records", 0)), "accepted");
        for (const name of IS_LONG ? names : []) {
          assert.equal(await send(node, way, await beside(name, -1)), "accepted", name);
        }
      },
    );
  }
});

test("limits: a lease TTL below 2 s is raised to 2 s", async (t) => {
  const node = await LimitsNode.start(t);
  for (const [askedMs, grantedMs] of [
    [1999, 2000],
    [2000, 2000],
    [2001, 2001],
  ] as const) {
    const reply = await node.ask(node.grant(askedMs));
    assert.equal(reply.type === "LeaseReply" && reply.ttlMs, grantedMs);
    assert.equal((await node.client.grantLease(askedMs, { keepAlive: false })).ttlMs, grantedMs);
  }
});

const SUBSCRIBE = { type: "Subscribe", resume: null, stateRateMaxHz: 1 } as const;

test("limits: a connection may have at most 50,000 watches and 16 subscriptions", async (t) => {
  const node = await LimitsNode.start(t);
  await node.askAll(times(50_000, () => watchOf(bytes("k"))));
  assert.equal(replyOutcome(await node.ask(watchOf(bytes("k")))), "overloaded notApplied");
  node.raw.connection.send({ type: "Cancel", requestId: 1 });
  assert.equal(replyOutcome(await node.ask(watchOf(bytes("k")))), "accepted");

  const other = await RawClient.connect(node.address);
  t.after(() => other.close());
  for (let at = 0; at < 16; at++) {
    assert.equal(replyOutcome(await other.ask(SUBSCRIBE)), "accepted");
  }
  assert.equal(replyOutcome(await other.ask(SUBSCRIBE)), "invalid notApplied");
});

test("limits: a ReadLog request returns at most 100 entries, and a Measure request runs for at most 10 s", async (t) => {
  const node = await LimitsNode.start(t);
  await node.addLeases(110);
  for (const [count, expected] of [
    [99, 99],
    [100, 100],
    [101, 100],
  ] as const) {
    const reply = await node.ask({ type: "ReadLog", lastIndex: null, count });
    assert.equal(reply.type === "ReadLogReply" && reply.entries.length, expected);
    assert.equal((await node.client.inspect(node.address).log(count)).length, expected);
  }
  const measure = (durationMs: number): Promise<ClientReply> =>
    node.ask({ type: "Measure", durationMs });
  assert.equal(replyOutcome(await measure(10_001)), "invalid notApplied");
  assert.equal(replyOutcome(await measure(IS_LONG ? 10_000 : 0)), "accepted");
});
