import assert from "node:assert/strict";
import { test } from "node:test";
import type { GetRequest } from "@quorate/wire";
import type { ReadOutcome } from "../../src/driver/driver-outcomes.ts";
import { ReadRequests } from "../../src/service/reads/read-requests.ts";
import { SimClock } from "../server/sim-clock.ts";
import { testNode } from "../server/test-node.ts";

const READY: ReadOutcome = { kind: "ready", readIndex: 1, appliedIndex: 1 };

test("reads: simultaneous reads share a read index, and a later read gets its own (Diss. §6.4)", () => {
  const clock = new SimClock();
  const rounds: ((outcome: ReadOutcome) => void)[] = [];
  const answered: number[] = [];
  const reads = new ReadRequests(
    testNode({ clock, driver: { readIndex: (done) => void rounds.push(done), lastApplied: 1 } }),
  );
  const read = (requestId: number): void => {
    const get = { type: "Get", requestId, key: Uint8Array.of(1), minRevision: 0 } as const;
    const request: GetRequest = { ...get, consistency: "linearizable", maxStalenessMs: null };
    reads.read(request, (answer) => {
      assert.ok("type" in answer && answer.type === "GetReply");
      answered.push(answer.requestId);
    });
  };
  read(1);
  read(2);
  clock.pass(1);
  assert.equal(rounds.length, 1);
  // The first round is under way: its index may be older than a write that the third must see.
  read(3);
  clock.pass(1);
  assert.equal(rounds.length, 2);
  rounds[0]?.(READY);
  assert.deepEqual(answered, [1, 2]);
  rounds[1]?.(READY);
  assert.deepEqual(answered, [1, 2, 3]);
});
