import assert from "node:assert/strict";
import { test } from "node:test";
import { AddressCandidates } from "../../src/transport/address-candidates.ts";

/** The addresses that are tried before the next backoff, in order. */
function roundOf(candidates: AddressCandidates): (string | null)[] {
  const round: (string | null)[] = [];
  for (;;) {
    const { next } = candidates;
    round.push(next);
    if (next === null || candidates.markFailed(next)) return round;
  }
}

test("AddressCandidates: the address that was most recently learned or reached is tried first", () => {
  const candidates = new AddressCandidates({ configured: "a:1", startup: "t:1" });
  assert.deepEqual(roundOf(candidates), ["a:1", "t:1"]);
  assert.equal(candidates.markAdvertised("s:1"), true);
  assert.deepEqual(roundOf(candidates), ["s:1", "a:1", "t:1"]);
  candidates.markReached("t:1");
  assert.deepEqual(roundOf(candidates), ["t:1", "a:1", "s:1"]);
  assert.equal(candidates.updateGivenAddresses({ configured: "b:1", startup: "t:1" }), true);
  assert.deepEqual(roundOf(candidates), ["b:1", "t:1", "s:1"]);
  assert.equal(candidates.updateGivenAddresses({ configured: "b:1", startup: "t:1" }), false);
  assert.equal(candidates.markAdvertised("t:1"), false, "it was known already");
});

test("AddressCandidates: the configured address stays preferred, even if the peer was reached elsewhere", () => {
  const candidates = new AddressCandidates({ configured: null, startup: null });
  assert.deepEqual([candidates.preferred, candidates.next], [null, null]);
  candidates.markAdvertised("s:1");
  assert.equal(candidates.preferred, "s:1");
  candidates.updateGivenAddresses({ configured: "a:1", startup: null });
  candidates.markReached("s:1");
  assert.equal(candidates.preferred, "a:1");
  assert.deepEqual(
    [candidates.isBelievedToListenAt("s:1"), candidates.isBelievedToListenAt("a:1")],
    [true, false],
  );
});
