import assert from "node:assert/strict";
import { test } from "node:test";
import { configurationOf } from "@quorate/wire";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import type { SimBootstrapHosts } from "../../../sim/src/founding/sim-bootstrap-hosts.ts";
import { SIM_AUTO_REPLACE_MS } from "../../../sim/src/founding/host-group.ts";
import { founded, memberIds, threeHosts, wipe } from "./sites.ts";

const LONG_MS = 2 * SIM_AUTO_REPLACE_MS;

function idOf({ volume }: SimNode): string {
  return volume.member?.id ?? "";
}

/** Kills `host` as soon as the leader has admitted it, so that it cannot catch up. */
async function killWhenAdmitted(site: SimBootstrapHosts, host: SimNode): Promise<void> {
  site.onNonMemberWrite = (written) => {
    if (written === host && host.volume.member !== null) site.testbed.after(0, () => host.crash());
  };
  host.start();
  await site.until("it is admitted", () => !host.isRunning);
  site.onNonMemberWrite = () => undefined;
}

function hostOfLeader(site: SimBootstrapHosts): SimNode {
  const host = site.hosts.find((one) => idOf(one) === site.leaderStatus()?.nodeId);
  assert.ok(host !== undefined);
  return host;
}

test("a wiped node rejoins under a new member id once its old id has been silent for the replacement timeout", async (t) => {
  const { site, n3 } = await founded(t);
  wipe(n3);
  await site.testbed.runFor(SIM_AUTO_REPLACE_MS - 500);
  assert.match(
    n3.waitingStatus()?.text ?? "",
    /replaces the member n3 once that has been silent for 3 s/u,
  );
  await site.untilVoters();
  assert.match(idOf(n3), /^n3\.[\da-f]{6}$/u);
  await site.checkAcknowledgedWrites();
});

test("joining: a cluster can move to new addresses after each node has been wiped and has rejoined", async (t) => {
  const { site } = await founded(t);
  site.keepApprovingJoins();
  for (const host of site.hosts) {
    wipe(host);
    await site.untilVoters();
  }
  const initialCluster = ["n1", "n2", "n3"].map((id) => ({ id, address: `new-${id}:7001` }));
  for (const host of site.hosts) {
    host.crash();
    host.settings = { ...host.settings, machine: `new-${host.settings.name}`, initialCluster };
  }
  site.startAll();
  await site.until("the addresses follow", () =>
    (site.committedMembers() ?? [{ address: "" }]).every(({ address }) =>
      address.startsWith("new-"),
    ),
  );
  await site.untilVoters();
});

test("joining: a node that is wiped again during its replacement leaves no stale member", async (t) => {
  const { site, n3 } = await founded(t);
  n3.swapDisk();
  await killWhenAdmitted(site, n3);
  assert.equal(memberIds(site).length, 4);
  wipe(n3);
  await site.untilVoters();
});

test("joining: a member replacement resumes after the leader crashes", async (t) => {
  const { site, n3 } = await founded(t);
  n3.swapDisk();
  await killWhenAdmitted(site, n3);
  hostOfLeader(site).crash();
  site.startAll();
  await site.untilVoters();
});

test("joining: a new node still becomes a voter after its first promotion times out", async (t) => {
  const { site } = await founded(t);
  const n4 = site.addHost({ name: "n4", machine: "n4" });
  await killWhenAdmitted(site, n4);
  await site.until("the leader gives up", () => site.committedMembers()?.[3]?.role === "learner");
  n4.start();
  await site.untilVoters();
});

test("joining: a second machine with the name of a healthy member is not admitted", async (t) => {
  const { site } = await founded(t);
  const twins = ["n1", "n2", "n3"].map((name) => site.addHost({ name, machine: `twin-${name}` }));
  site.startAll();
  await site.testbed.runFor(LONG_MS);
  assert.deepEqual(memberIds(site), ["n1", "n2", "n3"]);
  for (const twin of twins) {
    assert.match(twin.waitingStatus()?.text ?? "", /give this node another name/u);
  }
});

test("joining: of two empty nodes with the same name, exactly one is admitted and stays a member", async (t) => {
  const { site, n3 } = await founded(t);
  const twin = site.addHost({ name: "n3", machine: "twin" });
  wipe(n3, twin);
  await site.until("one votes", () => site.isVoter(n3) || site.isVoter(twin));
  const members = memberIds(site);
  await site.testbed.runFor(LONG_MS);
  assert.deepEqual(memberIds(site), members);
  assert.equal([n3, twin].filter(({ volume }) => volume.member !== null).length, 1);
});

test("joining: a member that comes back while it is being replaced stays a voter", async (t) => {
  const { site, n3 } = await founded(t);
  const twin = site.addHost({ name: "n3", machine: "twin" });
  n3.crash();
  await killWhenAdmitted(site, twin);
  n3.start();
  await site.until("n3 follows", () => (n3.status()?.leaderId ?? null) !== null);
  twin.start();
  await site.testbed.runFor(LONG_MS);
  assert.deepEqual([site.isVoter(n3), site.isVoter(twin)], [true, false]);
});

test("joining: a newly elected leader waits the full timeout before it replaces an unresponsive member", async (t) => {
  const { site, n1, n2, n3 } = await founded(t);
  site.addHost({ name: "n3", machine: "twin" });
  for (const host of [n1, n2, n3]) host.crash();
  await site.testbed.runFor(LONG_MS);
  for (const host of site.hosts) if (host !== n3) host.start();
  await site.testbed.runFor(SIM_AUTO_REPLACE_MS);
  assert.deepEqual(memberIds(site), ["n1", "n2", "n3"]);
});

test("joining: the cluster rejects a node that starts from a replaced member's disk", async (t) => {
  const { site, n1, n2, n3 } = await founded(t);
  const old = n3.swapDisk();
  n3.start();
  await site.untilVoters();
  const ghost = site.addHost({ name: "n3", machine: "ghost" });
  ghost.swapDisk(old);
  ghost.start();
  await site.until("it knows", () => ghost.status()?.retired === true);
  const refusals = ghost.status()?.peers.map(({ refusal }) => refusal) ?? [];
  assert.ok(refusals.join().includes(`n3 was replaced by ${idOf(n3)}`), refusals.join());
  await site.untilVoters([n1, n2, n3]);
});

test("joining: a removed member cannot rejoin with its old data, but joins as a new member once wiped", async (t) => {
  const { site, n1, n2, n3 } = await founded(t);
  const n4 = site.addHost({ name: "n4", machine: "n4" });
  n4.start();
  await site.untilVoters();
  await site.requestWithRetries((client) => client.changeMembers({ kind: "remove", id: idOf(n4) }));
  await site.untilVoters([n1, n2, n3]);
  n4.crash();
  n4.start();
  await site.testbed.runFor(LONG_MS);
  assert.deepEqual(memberIds(site), ["n1", "n2", "n3"]);
  wipe(n4);
  await site.untilVoters();
});

test("joining: a node that replaces a learner stays a learner", async (t) => {
  const { site } = await founded(t);
  const n4 = site.addHost({ name: "n4", machine: "n4" });
  const change = { kind: "add", id: "n4", address: n4.address, asLearner: true } as const;
  await site.requestWithRetries((client) => client.changeMembers(change));
  for (let round = 0; round < 2; round++) {
    wipe(n4);
    await site.until("it has replaced the learner", () => memberIds(site)[3] === idOf(n4));
    await site.testbed.runFor(SIM_AUTO_REPLACE_MS);
    assert.deepEqual(
      site.committedMembers()?.map(({ role }) => role),
      ["voter", "voter", "voter", "learner"],
    );
  }
});

test("joining: when the leader cannot reach a new node's address, the node is not added", async (t) => {
  const { site } = await founded(t);
  const n4 = site.addHost({ name: "n4", machine: "n4", advertisedAddress: "elsewhere:7001" });
  n4.start();
  await site.testbed.runFor(SIM_AUTO_REPLACE_MS);
  assert.deepEqual(memberIds(site), ["n1", "n2", "n3"]);
  assert.match(
    n4.waitingStatus()?.text ?? "",
    /does not find it at its advertised address: elsewhere/u,
  );
});

test("joining: a cluster created with --bootstrap can switch to auto-join", async (t) => {
  const three = threeHosts(t);
  const configuration = configurationOf({ voters: ["n1", "n2", "n3"] });
  for (const { volume, settings } of three.site.hosts) {
    const { name } = settings;
    volume.create({ nodeId: name, incarnation: name, configuration, staysLearner: false });
  }
  const { site, n2 } = await founded(t, three);
  wipe(n2);
  await site.untilVoters();
  await site.checkAcknowledgedWrites();
});

for (const side of ["leader", "joiner"] as const) {
  test(`with automatic replacement disabled on the ${side}, a wiped node prints the 'member replace' command to run`, async (t) => {
    const three = threeHosts(t);
    const { site, n1, n2, n3 } = three;
    for (const host of side === "leader" ? [n1, n2] : [n3]) {
      host.settings = { ...host.settings, autoReplaceMs: 0 };
    }
    await founded(t, three);
    wipe(n3);
    await site.testbed.runFor(LONG_MS);
    const text = n3.waitingStatus()?.text ?? "";
    const [, withId = "", address = ""] =
      /quorate member replace n3 (\S+) (\S+)$/u.exec(text) ?? [];
    assert.equal(address, n3.address, text);
    await site.requestWithRetries((client) =>
      client.changeMembers({ kind: "replace", id: "n3", withId, address }),
    );
    await site.untilVoters();
  });
}

test("joining: a node gets a new id if it crashed while joining and was then removed from the cluster", async (t) => {
  const { site } = await founded(t);
  const n4 = site.addHost({ name: "n4", machine: "n4" });
  site.onConfigurationAppended = () => n4.crash();
  n4.start();
  await site.until("n4 is added", () => site.committedMembers()?.length === 4);
  site.onConfigurationAppended = () => undefined;
  const id = `n4.${n4.volume.record?.suffix}`;
  await site.requestWithRetries((client) => client.changeMembers({ kind: "remove", id }));
  n4.start();
  await site.untilVoters();
  assert.notEqual(n4.volume.member?.id, id);
});

test("a joining node starts over if a volume is mounted on top of its data directory", async (t) => {
  const { site } = await founded(t);
  const n4 = site.addHost({ name: "n4", machine: "n4" });
  const [late, covered] = [n4.swapDisk(), n4.volume];
  site.onConfigurationAppended = () => {
    site.onConfigurationAppended = () => undefined;
    n4.mount(late);
  };
  n4.start();
  await site.until("n4 starts on the volume", () => late.record !== null);
  assert.equal(covered.member, null);
});
