import assert from "node:assert/strict";
import { test } from "node:test";
import type { NewAddress } from "../../src/membership/member-plan.ts";
import { checkAddress } from "../../src/membership/address-check.ts";
import type { ProbeResult } from "../../src/membership/member-probe.ts";
import { clientHello } from "../server/raw-client.ts";

const NEW_ADDRESS: NewAddress = {
  id: "n2",
  address: "b:1",
  isNewMember: false,
  currentOwner: null,
};
const KNOWN = { incarnation: "i2", bootNumber: 3, bootId: "b3" };
const N2 = clientHello({ role: "peer", from: "n2", ...KNOWN });
const NO_ANSWER: ProbeResult = { kind: "noAnswer", code: "refused", reason: "is free" };
const N3: ProbeResult = {
  kind: "otherNode",
  hello: { ...N2, from: "n3" },
  reason: "is n3, not n2",
};

function checkResult(
  place: Partial<NewAddress>,
  answer: ProbeResult | Partial<typeof N2>,
  force = false,
  hasOrigin = true,
): string {
  const whole =
    "kind" in answer ? answer : { kind: "answered" as const, hello: { ...N2, ...answer } };
  const facts = { probeResult: whole, knownIdentity: KNOWN, force, hasOrigin };
  const verdict = checkAddress({ ...NEW_ADDRESS, ...place }, facts);
  return verdict.kind === "fine" ? ["fine", ...verdict.steps].join(": ") : verdict.code;
}

test("checkAddress: rejects a node whose data directory was wiped or copied", () => {
  assert.equal(checkResult({}, {}), "fine");
  assert.equal(checkResult({}, { bootNumber: 4, bootId: "b4" }), "fine");
  for (const force of [false, true]) {
    assert.equal(checkResult({}, { incarnation: "other" }, force), "invalid", "wiped");
    assert.equal(
      checkResult({}, { bootNumber: 2, bootId: "b2" }, force),
      "invalid",
      "an older copy",
    );
    assert.equal(checkResult({}, { bootId: "copy" }, force), "invalid", "a copy");
  }
});

// Rules: 63
test("checkAddress: refuses an address that belongs to another node, even with force", () => {
  for (const force of [false, true]) {
    for (const isNewMember of [false, true]) {
      assert.equal(checkResult({ isNewMember }, N3, force), "invalid");
    }
    assert.equal(checkResult({ currentOwner: "n3" }, NO_ANSWER, force), "invalid");
  }
  // Two machines have swapped addresses, and the member's own reply proves it.
  assert.match(
    checkResult({ currentOwner: "n3" }, {}),
    /^fine: this was the address of n3: update that member too/u,
  );
});

test("checkAddress: moving an existing member to an unreachable address requires the force option", () => {
  assert.equal(checkResult({}, NO_ANSWER), "quorumAtRisk");
  assert.match(
    checkResult({}, NO_ANSWER, true),
    /^fine: keep using n2's old address until it responds/u,
  );
  assert.match(checkResult({ isNewMember: true }, NO_ANSWER), /^fine: wait for n2 to be started/u);
});

test("checkAddress: if the cluster has no unique id, adding a node requires either force or proof that the node's log is empty", () => {
  assert.equal(checkResult({ isNewMember: true }, NO_ANSWER, false, false), "quorumAtRisk");
  assert.match(checkResult({ isNewMember: true }, NO_ANSWER, true, false), /^fine: wait for n2/u);
  const empty = { ...N2, isEmpty: true };
  assert.equal(checkResult({ isNewMember: true }, empty, false, false), "fine");
});
