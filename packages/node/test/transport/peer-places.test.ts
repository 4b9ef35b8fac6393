import assert from "node:assert/strict";
import { test } from "node:test";
import { PeerPlaces } from "../../src/transport/peer-places.ts";

/** Every place that is tried before a pause, in its order. */
function roundOf(places: PeerPlaces): (string | null)[] {
  const round: (string | null)[] = [];
  for (;;) {
    const { next } = places;
    round.push(next);
    if (next === null || places.markFailed(next)) return round;
  }
}

test("PeerPlaces: tries what was heard or proven last, then all else that anybody named", () => {
  const places = new PeerPlaces({ agreed: "a:1", told: "t:1" });
  assert.deepEqual(roundOf(places), ["a:1", "t:1"]);
  assert.equal(places.markAdvertised("s:1"), true);
  assert.deepEqual(roundOf(places), ["s:1", "a:1", "t:1"]);
  places.markReached("t:1");
  assert.deepEqual(roundOf(places), ["t:1", "a:1", "s:1"]);
  assert.equal(places.learn({ agreed: "b:1", told: "t:1" }), true);
  assert.deepEqual(roundOf(places), ["b:1", "t:1", "s:1"]);
  assert.equal(places.learn({ agreed: "b:1", told: "t:1" }), false);
  assert.equal(places.markAdvertised("t:1"), false, "it was known already");
});

test("PeerPlaces: the place that the members agree on is wanted, wherever the peer was met", () => {
  const places = new PeerPlaces({ agreed: null, told: null });
  assert.deepEqual([places.wanted, places.next], [null, null]);
  places.markAdvertised("s:1");
  assert.equal(places.wanted, "s:1");
  places.learn({ agreed: "a:1", told: null });
  places.markReached("s:1");
  assert.equal(places.wanted, "a:1");
  assert.deepEqual([places.isPrimary("s:1"), places.isPrimary("a:1")], [true, false]);
});
