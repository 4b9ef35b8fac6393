import assert from "node:assert/strict";
import { test } from "node:test";
import type { Hello } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { OwnLog } from "../../src/transport/same-lineage.ts";
import { checkLineage, checkNewMember } from "../../src/transport/same-lineage.ts";
import { clientHello } from "../server/raw-client.ts";

/** n1, whose lineage got its origin when n1, n2 and n3 were its members; n4 came later. */
const WITH_ORIGIN: OwnLog = {
  clusterId: "same",
  nodeId: "n1",
  configuration: configurationOf({ voters: ["n1", "n2", "n3", "n4"], retired: ["n9"] }),
  isConfigurationCommitted: true,
  origin: {
    id: "ours",
    founders: ["n1", "n2", "n3"].map((id) => ({ id, incarnation: `${id}-data` })),
  },
  joinedOriginId: null,
  isEmpty: false,
  hasIntactLog: true,
};
const WITHOUT_ORIGIN: OwnLog = { ...WITH_ORIGIN, origin: null };
const ALONE: OwnLog = { ...WITHOUT_ORIGIN, configuration: configurationOf({ voters: ["n1"] }) };

/** The hello of a peer that has entries and reports no origin. */
function peer(from: string, changes: Partial<Hello> = {}): Hello {
  return clientHello({
    role: "peer",
    clusterId: "same",
    from,
    to: "n1",
    incarnation: `${from}-data`,
    ...changes,
  });
}

function codeOf(own: OwnLog, hello: Hello, wasLetIn = false): string | null {
  return checkLineage(own, hello, wasLetIn)?.code ?? null;
}

// Rules: 38
test("cluster identity: a peer is admitted if its cluster's unique id matches, and refused if it differs", () => {
  assert.equal(codeOf(WITH_ORIGIN, peer("n7", { origin: "ours" })), null);
  assert.equal(codeOf(WITH_ORIGIN, peer("n2", { origin: "theirs" })), "otherHistory");
  assert.equal(
    codeOf(WITH_ORIGIN, peer("n2", { origin: "theirs", isEmpty: true })),
    "otherHistory",
  );
});

test("cluster identity: a node with an empty log may join any cluster", () => {
  assert.equal(codeOf(WITH_ORIGIN, peer("n4", { isEmpty: true })), null);
  assert.equal(codeOf({ ...ALONE, isEmpty: true }, peer("n7", { origin: "theirs" })), null);
});

test("cluster identity: once a new node has joined a cluster, it refuses peers from other clusters, even if its log is still empty", () => {
  const joined = { ...WITHOUT_ORIGIN, joinedOriginId: "ours" };
  for (const own of [joined, { ...joined, isEmpty: true }]) {
    assert.equal(codeOf(own, peer("n7", { origin: "ours" })), null);
    assert.equal(codeOf(own, peer("n2", { origin: "theirs" })), "otherHistory");
    assert.equal(codeOf(own, peer("n2")), null, "a founder may be behind, too");
  }
});

// Rules: 38
test("a peer whose handshake lacks the cluster's unique id is accepted only if it is a member with its original data directory", () => {
  assert.equal(codeOf(WITH_ORIGIN, peer("n2")), null);
  assert.equal(codeOf(WITH_ORIGIN, peer("n2", { incarnation: "apart" }), true), "otherHistory");
  assert.equal(codeOf(WITH_ORIGIN, peer("n4"), true), null);
  assert.equal(codeOf(WITH_ORIGIN, peer("n4")), "otherHistory");
  assert.equal(codeOf(WITH_ORIGIN, peer("n7"), true), "otherHistory", "it is no member");
});

test("when a single-voter cluster has no unique cluster id, it admits an unknown peer only if the peer has no data", () => {
  assert.equal(codeOf(WITHOUT_ORIGIN, peer("n2")), null);
  assert.equal(
    codeOf(WITHOUT_ORIGIN, peer("n7")),
    null,
    "a member that this node has not heard of",
  );
  assert.equal(codeOf(ALONE, peer("n7")), "otherHistory");
  assert.equal(codeOf(ALONE, peer("n7", { isEmpty: true })), null);
});

test("cluster identity: a node admits unknown peers if its own member list may be outdated", () => {
  // Its log ends where n9 was the only member, and the current leader connects to it.
  const isCatchingUp = { ...ALONE, configuration: configurationOf({ voters: ["n9"] }) };
  assert.equal(codeOf(isCatchingUp, peer("n7")), null);
  assert.equal(codeOf({ ...ALONE, hasIntactLog: false }, peer("n7")), null, "damage cut its log");
});

test("cluster identity: a new member must be empty or have data from this cluster", () => {
  assert.equal(checkNewMember(WITH_ORIGIN, peer("n7", { isEmpty: true })), null);
  assert.equal(checkNewMember(WITH_ORIGIN, peer("n7", { origin: "ours" })), null);
  assert.equal(checkNewMember(WITHOUT_ORIGIN, peer("n7", { isEmpty: true })), null);
  for (const own of [WITH_ORIGIN, WITHOUT_ORIGIN, ALONE]) {
    assert.match(checkNewMember(own, peer("n7")) ?? "", /data of its own.*--join/u);
    for (const isEmpty of [false, true]) {
      const another = peer("n7", { origin: "theirs", isEmpty });
      assert.match(checkNewMember(own, another) ?? "", /data of its own/u);
    }
  }
  const old = peer("n7", { isEmpty: true, softwareVersion: "0.7.0" });
  assert.match(
    checkNewMember(WITH_ORIGIN, old) ?? "",
    /upgrade it to the version of the members, then add it/u,
  );
});

test("admission: a member that does not support the store's format version is refused", () => {
  const codesAt = (level: number): (string | null)[] =>
    [11, 12].map((newestLevel) =>
      codeOf({ ...WITH_ORIGIN, level }, peer("n2", { origin: "ours", newestLevel })),
    );
  assert.deepEqual(codesAt(11), [null, null]);
  assert.deepEqual(codesAt(12), ["protocolVersion", null]);
});

test("admission: a release before 0.11 is refused, even by a node without data", () => {
  for (const own of [WITH_ORIGIN, { ...WITHOUT_ORIGIN, isEmpty: true }]) {
    const codeFor = (softwareVersion: string): string | null =>
      codeOf(own, peer("n2", { origin: "ours", softwareVersion }));
    for (const version of ["0.1.0", "0.9.0", "0.10.12"]) {
      assert.equal(codeFor(version), "protocolVersion", version);
    }
    for (const version of ["0.11.0-rc.1", "0.11.0", "1.0.0"]) {
      assert.equal(codeFor(version), null, version);
    }
  }
});
