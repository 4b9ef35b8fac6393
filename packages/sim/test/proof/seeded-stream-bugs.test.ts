import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { FRAME_PREFIX_BYTES, FrameDecoder } from "@quorate/wire";
import { type PutResult, QuorateClient, RequestError } from "@quorate/client/lib";
import type { NodeParts } from "@quorate/sim";
import { simulate } from "@quorate/sim";
import type { KvResult } from "@quorate/node/internal/kv/commands/kv-result";
import { RaftDriver } from "@quorate/node/internal/driver/raft-driver";
import type { EventsSince } from "@quorate/node/internal/reports/event-ring";
import { EventRing } from "@quorate/node/internal/reports/event-ring";
import { PORT_LIMITS } from "@quorate/node/internal/server/assembly-options";
import { ReadRequests } from "@quorate/node/internal/service/reads/read-requests";
import { Subscription } from "@quorate/node/internal/reports/subscription";
import { Admission } from "@quorate/node/internal/transport/peer-admission";
import { PEER_LINK_DEFAULTS } from "@quorate/node/internal/transport/tcp-transport";
import type { SimulationPlan } from "../../src/campaign/simulation-plan.ts";
import { assertInvariantIn, firstFailure } from "../first-failure.ts";

const hasOddReads = ({ faults }: SimulationPlan): boolean => faults.has("oddRead");

test("seeded bug: a decoder that drops frames split across reads is caught", async (t) => {
  t.mock.method(FrameDecoder.prototype, "push", pushWithoutMemory);
  const failure = await firstFailure({}, hasOddReads, "streams");
  assertInvariantIn(failure, ["Wire Sanity", "Liveness", "Admission"]);
});

/** Only the frames that lie whole in one chunk. */
function pushWithoutMemory(
  this: FrameDecoder,
  chunk: Uint8Array,
  onBody: (body: Uint8Array) => void,
): void {
  const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  for (let at = 0; at + FRAME_PREFIX_BYTES <= chunk.length;) {
    const end = at + FRAME_PREFIX_BYTES + view.getUint32(at);
    if (end > chunk.length) return;
    onBody(chunk.subarray(at + FRAME_PREFIX_BYTES, end));
    at = end;
  }
}

test("seeded bug: a client that retries a write with a new serial number is caught (Diss. §6.3)", async () => {
  class StubbornClient extends QuorateClient {
    override async put(...given: Parameters<QuorateClient["put"]>): Promise<PutResult> {
      try {
        return await super.put(...given);
      } catch (error) {
        const isUnknown = error instanceof RequestError && error.outcome === "unknown";
        if (!isUnknown) throw error;
        return await super.put(...given);
      }
    }
  }
  const createClient: NodeParts["createClient"] = (...given) => new StubbornClient(...given);
  const failure = await firstFailure({ createClient }, () => true, "streams");
  assertInvariantIn(failure, ["Exactly Once", "Honest Outcomes"]);
});

test("seeded bug: the simulator catches a leader that acknowledges an uncommitted write (§5.3)", async (t) => {
  answerAtAppend(t);
  const failure = await firstFailure({}, () => true, "streams");
  assertInvariantIn(failure, ["Acknowledged Writes Survive", "Exactly Once", "Fresh Reads"]);
});

function answerAtAppend(t: TestContext): void {
  // oxlint-disable-next-line typescript/unbound-method -- called with its object below
  const { propose } = RaftDriver.prototype;
  t.mock.method(
    RaftDriver.prototype,
    "propose",
    function hasty(
      this: RaftDriver<KvResult>,
      ...[data, done]: Parameters<RaftDriver<KvResult>["propose"]>
    ): void {
      let isAnswered = false;
      propose.call(this, data, (outcome) => {
        if (!isAnswered) done(outcome as Parameters<typeof done>[0]);
      });
      const { role, lastLogIndex: index, currentTerm: term } = this.view();
      if (role !== "leader") return;
      isAnswered = true;
      const result: KvResult = { kind: "put", created: true, revision: index, at: { index, term } };
      done({ kind: "applied", index, term, result });
    },
  );
}

test("seeded bug: the simulator catches a node that serves an older revision than the client has already seen (Diss. §6.4)", async (t) => {
  // oxlint-disable-next-line typescript/unbound-method -- called with its object below
  const { read } = ReadRequests.prototype;
  t.mock.method(
    ReadRequests.prototype,
    "read",
    function forgetful(
      this: ReadRequests,
      ...[request, done]: Parameters<ReadRequests["read"]>
    ): void {
      read.call(this, { ...request, minRevision: 0 }, done);
    },
  );
  assertInvariantIn(await firstFailure({}, () => true, "streams"), ["Fresh Reads"]);
});

test("seeded bug: an event stream that silently drops events is caught", async (t) => {
  // oxlint-disable-next-line typescript/unbound-method -- called with its object below
  const { since } = EventRing.prototype;
  t.mock.method(
    EventRing.prototype,
    "since",
    function forgetful(this: EventRing, ...given: Parameters<EventRing["since"]>): EventsSince {
      const { events, lost } = since.call(this, ...given);
      return { events: events.filter(({ sequence }) => sequence % 5 !== 0), lost };
    },
  );
  assertInvariantIn(await firstFailure({}, () => true, "streams"), ["Wire Sanity"]);
});

test("seeded bug: a subscription that sends no state changes is caught", async (t) => {
  t.mock.method(Subscription.prototype, "onStateChanged", () => undefined);
  const failure = await firstFailure({}, () => true, "streams");
  assertInvariantIn(failure, ["Liveness"]);
  assert.match(failure.message, /^a subscriber of \w+ still shows/u);
});

test("seeded bug: a node that admits every peer without checks is caught (rules 35 to 38)", async (t) => {
  t.mock.method(Admission.prototype, "check", () => null);
  assertInvariantIn(await firstFailure({}, () => true, "streams"), ["Admission", "Wire Sanity"]);
});

test("seeded bug: the simulator catches half-open connections that never time out (L1)", async (t) => {
  const links: { silenceMs: number } = PEER_LINK_DEFAULTS;
  const port: { silenceMs: number } = PORT_LIMITS.keepAlive;
  t.mock.property(links, "silenceMs", Infinity);
  t.mock.property(port, "silenceMs", Infinity);
  const hasHalfOpen = ({ faults }: SimulationPlan): boolean => faults.has("halfOpen");
  const failure = await firstFailure({}, hasHalfOpen, "streams");
  assertInvariantIn(failure, ["Liveness", "No Disruption"]);
});

test("a simulation with simulated TCP connections uses no real clock, randomness or timers", async (t) => {
  const leak = (): never => assert.fail("the machine's own, in a simulation");
  t.mock.method(Date, "now", leak);
  t.mock.method(performance, "now", leak);
  t.mock.method(Math, "random", leak);
  for (const name of ["setTimeout", "setInterval", "setImmediate", "queueMicrotask"] as const) {
    t.mock.method(globalThis, name, leak);
  }
  for (const seed of [1, 3]) {
    const { failure } = await simulate(seed, { overrides: { fabric: "streams" } });
    assert.equal(failure, null, `seed ${seed}`);
  }
});

test("a simulation with simulated TCP connections is deterministic, even while another simulation runs", async () => {
  const run = (seed: number): ReturnType<typeof simulate> =>
    simulate(seed, { overrides: { fabric: "streams" } });
  const [first, other, again] = await Promise.all([run(4), run(5), run(4)]);
  assert.equal(first.traceHash, again.traceHash);
  assert.notEqual(first.traceHash, other.traceHash);
  assert.ok(first.coverage.count("writesAcknowledged") > 0);
});
