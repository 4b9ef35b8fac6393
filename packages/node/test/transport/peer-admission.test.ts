import assert from "node:assert/strict";
import { test } from "node:test";
import type { Hello, HelloRefusalCode, NodeId } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { CopyCheck } from "../../src/membership/copy-check.ts";
import { BootstrapPeers } from "../../src/transport/bootstrap-peers.ts";
import type { KnownMembers, PeerBoot } from "../../src/transport/peer-admission.ts";
import { Admission } from "../../src/transport/peer-admission.ts";
import { clientHello } from "../server/raw-client.ts";
import { testNode } from "../server/test-node.ts";

const MEMBERS: KnownMembers = {
  configuration: configurationOf({ voters: ["n1", "n2", "n3"], retired: ["n9"] }),
  configurationIndex: 7,
  isConfigurationCommitted: true,
  origin: null,
  isEmpty: false,
  hasIntactLog: true,
};

/** n1 of cluster "test", and what it remembers durably. */
class AdmittingNode {
  readonly starts = new Map<NodeId, PeerBoot>();
  members: KnownMembers = MEMBERS;
  bootstrapPeers: BootstrapPeers | null = null;
  /** Callbacks that complete the pending writes. Null: writes complete at once. */
  waiting: (() => void)[] | null = null;
  readonly admission: Admission;
  readonly copies: CopyCheck;

  constructor() {
    this.admission = new Admission({
      clusterId: "test",
      nodeId: "n1",
      members: () => this.members,
      addressOf: (id) => `${id}:7001`,
      bootstrapPeers: () => this.bootstrapPeers,
      storedBootOf: (id) => this.starts.get(id) ?? null,
      rememberPeer: async (id, start) => {
        const { waiting } = this;
        if (waiting !== null) await new Promise<void>((resolve) => waiting.push(resolve));
        this.starts.set(id, start);
      },
      checkRestart: (hello) => this.copies.check(hello),
    });
    this.copies = new CopyCheck(testNode({ rows: this.starts }), this.admission);
  }

  async codeOf(changes: Partial<Hello>): Promise<HelloRefusalCode | null> {
    return (await this.admission.check(helloOf(changes)))?.code ?? null;
  }
}

function helloOf(changes: Partial<Hello>): Hello {
  const start = { incarnation: "i2", bootNumber: 4, bootId: "b4", configurationIndex: 7 };
  return clientHello({
    clusterId: "test",
    from: "n2",
    to: "n1",
    role: "peer",
    ...start,
    ...changes,
  });
}

test("admission: a peer's identity is recorded at first contact, and the peer is admitted again after restarts (Diss. §3.8)", async () => {
  const memory = new AdmittingNode();
  assert.equal(await memory.codeOf({}), null);
  assert.equal(await memory.codeOf({}), null, "a second connection of the same start");
  assert.equal(await memory.codeOf({ bootNumber: 5, bootId: "b5" }), null);
  assert.deepEqual(memory.starts.get("n2"), { incarnation: "i2", bootNumber: 4, bootId: "b4" });
});

// Rules: 36
test("admission: a peer with a known name but a different data directory is refused, and the error suggests a fix", async () => {
  const memory = new AdmittingNode();
  await memory.codeOf({});
  const hello = helloOf({ incarnation: "i7", bootNumber: 9 });
  const refusal = await memory.admission.check(hello);
  assert.equal(refusal?.code, "wrongIncarnation");
  assert.match(refusal.message, /n2 has lost its data/u);
  assert.match(
    refusal.remedy,
    /quorate member replace n2 .*quorate remove-node n2 && quorate add-node/u,
  );
});

test("admission: a wiped initial member is refused even by a node that never connected to it", async () => {
  const memory = new AdmittingNode();
  const founders = [{ id: "n2", incarnation: "i2" }];
  memory.members = { ...MEMBERS, origin: { id: "ours", founders } };
  const fresh = { capabilities: ["origin"], isEmpty: true };
  assert.equal(await memory.codeOf({ ...fresh, incarnation: "i7" }), "wrongIncarnation");
  assert.equal(await memory.codeOf({ ...fresh, incarnation: "i2" }), null);
  assert.equal(await memory.codeOf({ ...fresh, from: "n3", incarnation: "i3" }), null);
});

// Rules: 36, 60
test("admission: a peer running from an older copy or a concurrent clone of its data directory is refused", async () => {
  const memory = new AdmittingNode();
  await memory.codeOf({});
  assert.equal(await memory.codeOf({ bootNumber: 3, bootId: "b9" }), "wrongIncarnation");
  assert.equal(await memory.codeOf({ bootId: "b9" }), "wrongIncarnation");
  assert.equal(memory.starts.get("n2")?.bootId, "b4");
});

test("admission: a peer is not admitted until its identity is stored durably", async () => {
  const memory = new AdmittingNode();
  memory.waiting = [];
  let answered = 0;
  const answers = Array.from({ length: 3 }, async () => {
    await memory.codeOf({});
    answered += 1;
  });
  await new Promise(setImmediate);
  assert.equal(answered, 0);
  assert.equal(memory.waiting.length, 1, "however often it calls while a disk takes nothing");
  assert.equal(await memory.codeOf({ bootId: "copy" }), "wrongIncarnation", "judged by it already");
  for (const finish of memory.waiting) finish();
  await Promise.all(answers);
});

test("admission: a node admits an unknown peer only if the peer's membership configuration is newer than its own", async () => {
  const memory = new AdmittingNode();
  assert.equal(await memory.codeOf({ from: "n4" }), "notMember");
  assert.equal(await memory.codeOf({ from: "n4", configurationIndex: null }), "notMember");
  assert.equal(await memory.codeOf({ from: "n4", configurationIndex: 8 }), null);
});

// Rules: 35
test("admission: a removed node is refused for ever, once its removal is committed", async () => {
  const memory = new AdmittingNode();
  const refusal = await memory.admission.check(helloOf({ from: "n9", configurationIndex: 99 }));
  assert.equal(refusal?.code, "retired");
  assert.match(refusal.message, /n9 was removed from cluster test/u);
  memory.members = { ...MEMBERS, isConfigurationCommitted: false };
  assert.equal(await memory.codeOf({ from: "n9" }), null);
});

// Rules: 38
test("admission: a node waiting to be added admits peers of its own cluster only", async () => {
  const memory = new AdmittingNode();
  memory.members = { ...MEMBERS, configuration: configurationOf({ voters: [] }) };
  assert.equal(await memory.codeOf({ from: "n4" }), null);
  assert.equal(await memory.codeOf({ from: "n4", clusterId: "other" }), "wrongCluster");
  assert.equal(await memory.codeOf({ from: "n4", to: "n3" }), "wrongNode");
});

// Rules: 38
test("admission: once an empty node has joined a cluster, it refuses peers from other clusters, even after a restart", async () => {
  const memory = new AdmittingNode();
  const shows = (origin: string): Partial<Hello> => ({ origin, capabilities: ["origin"] });
  memory.members = { ...MEMBERS, configuration: configurationOf({ voters: [] }), isEmpty: true };
  assert.equal(await memory.codeOf(shows("theirs")), null);
  assert.equal(memory.admission.joinedOriginId, null, "a peer that only calls sends no entries");
  memory.waiting = [];
  memory.admission.recordJoinedOrigin(helloOf(shows("ours")));
  assert.equal(await memory.codeOf(shows("theirs")), "otherHistory", "judged by it already");
  for (const finish of memory.waiting) finish();
  await new Promise(setImmediate);

  const again = new AdmittingNode();
  for (const [id, start] of memory.starts) again.starts.set(id, start);
  assert.equal(again.admission.joinedOriginId, "ours");
  assert.equal(await again.codeOf(shows("theirs")), "otherHistory");
  assert.equal(await again.codeOf(shows("ours")), null);
});

test("admission: a bootstrapping node refuses a peer if the two disagree on any member's data directory id", async () => {
  const memory = new AdmittingNode();
  let news = 0;
  memory.bootstrapPeers = new BootstrapPeers({ id: "n1", incarnation: "i1" }, () => {
    news += 1;
  });
  const knows = (...pairs: [NodeId, string][]): Partial<Hello> => ({
    capabilities: ["origin"],
    acquaintances: pairs.map(([id, incarnation]) => ({ id, incarnation })),
  });
  assert.equal(await memory.codeOf(knows(["n2", "i2"], ["n3", "i3"])), null);
  assert.equal(news, 1, "others have to hear of n2 and n3");
  assert.deepEqual(
    memory.bootstrapPeers.knownNodes.map(({ incarnation }) => incarnation),
    ["i1", "i2", "i3"],
  );
  const third = { from: "n3", incarnation: "i3" };
  assert.equal(await memory.codeOf({ ...third, ...knows(["n2", "apart"]) }), "otherHistory");
  assert.equal(await memory.codeOf({ ...third, ...knows(["n1", "apart"]) }), "otherHistory");
  assert.equal(await memory.codeOf({ ...third, ...knows(["n1", "i1"]) }), null);
  assert.equal(news, 1, "nothing new");
});

test("admission: if a node at another address uses a member's name, the error does not suggest replacing that member", async () => {
  const { admission } = new AdmittingNode();
  await admission.check(helloOf({}));
  const remedyAt = async (advertiseAddress: string) =>
    (await admission.check(helloOf({ incarnation: "other", advertiseAddress })))?.remedy ?? "";
  assert.match(await remedyAt("n2:7001"), /member replace n2/u);
  assert.match(await remedyAt("staging:7001"), /^check whether .* another cluster/u);
});

test("admission: when a peer is refused for having a new data directory, `member replace` is suggested only if its address is unchanged", async () => {
  const memory = new AdmittingNode();
  memory.bootstrapPeers = new BootstrapPeers({ id: "n1", incarnation: "i1" }, () => undefined);
  const remedyOf = async (incarnation: string, advertiseAddress: string) => {
    const hello = helloOf({
      incarnation,
      advertiseAddress,
      acquaintances: [{ id: "n2", incarnation }],
    });
    return (await memory.admission.check(hello))?.remedy ?? "";
  };
  assert.equal(await remedyOf("i2", "n2:7001"), "");
  assert.match(await remedyOf("other", "n2:7001"), /member replace n2$/u);
  assert.match(await remedyOf("other", "staging:7001"), /troubleshooting\.md$/u);
});
