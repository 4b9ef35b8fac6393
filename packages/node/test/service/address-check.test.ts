import assert from "node:assert/strict";
import { test } from "node:test";
import type { NewAddress } from "../../src/membership/member-plan.ts";
import { checkAddress } from "../../src/membership/address-check.ts";
import type { ProbeAnswer } from "../../src/membership/member-probe.ts";
import { clientHello } from "../server/raw-client.ts";

const PLACE: NewAddress = { id: "n2", address: "b:1", isNewcomer: false, takenBy: null };
const KNOWN = { incarnation: "i2", bootNumber: 3, bootId: "b3" };
const N2 = clientHello({ role: "peer", from: "n2", ...KNOWN });
const NOBODY: ProbeAnswer = { kind: "noAnswer", code: "refused", reason: "is free" };
const N3: ProbeAnswer = {
  kind: "otherNode",
  hello: { ...N2, from: "n3" },
  reason: "is n3, not n2",
};

function judge(
  place: Partial<NewAddress>,
  answer: ProbeAnswer | Partial<typeof N2>,
  force = false,
  hasOrigin = true,
): string {
  const whole =
    "kind" in answer ? answer : { kind: "answered" as const, hello: { ...N2, ...answer } };
  const facts = { answer: whole, known: KNOWN, force, hasOrigin };
  const verdict = checkAddress({ ...PLACE, ...place }, facts);
  return verdict.kind === "fine" ? ["fine", ...verdict.steps].join(": ") : verdict.code;
}

test("checkAddress: accepts an address where the member replies, unless its data was wiped or copied", () => {
  assert.equal(judge({}, {}), "fine");
  assert.equal(judge({}, { bootNumber: 4, bootId: "b4" }), "fine");
  for (const force of [false, true]) {
    assert.equal(judge({}, { incarnation: "other" }, force), "invalid", "wiped");
    assert.equal(judge({}, { bootNumber: 2, bootId: "b2" }, force), "invalid", "an older copy");
    assert.equal(judge({}, { bootId: "copy" }, force), "invalid", "a copy");
  }
});

// Rules: 63
test("checkAddress: refuses an address that belongs to another node, even with force", () => {
  for (const force of [false, true]) {
    for (const isNewcomer of [false, true]) {
      assert.equal(judge({ isNewcomer }, N3, force), "invalid");
    }
    assert.equal(judge({ takenBy: "n3" }, NOBODY, force), "invalid");
  }
  // Two machines have changed places: each proves it.
  assert.match(
    judge({ takenBy: "n3" }, {}),
    /^fine: this was the address of n3: update that member too/u,
  );
});

test("checkAddress: an unreachable address is accepted for a new node, but needs force for an existing member", () => {
  assert.equal(judge({}, NOBODY), "quorumAtRisk");
  assert.match(judge({}, NOBODY, true), /^fine: keep using n2's old address until it responds/u);
  assert.match(judge({ isNewcomer: true }, NOBODY), /^fine: wait for n2 to be started/u);
});

test("checkAddress: in a cluster without an origin id, a new node must report an empty log or be forced in", () => {
  assert.equal(judge({ isNewcomer: true }, NOBODY, false, false), "quorumAtRisk");
  assert.match(judge({ isNewcomer: true }, NOBODY, true, false), /^fine: wait for n2/u);
  const empty = { ...N2, isEmpty: true };
  assert.equal(judge({ isNewcomer: true }, empty, false, false), "fine");
});
