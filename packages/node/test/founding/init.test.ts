import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@quorate/client/lib";
import { sampled } from "@quorate/testkit/scale";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import type { SimInit, SimBootstrapHosts } from "../../../sim/src/founding/sim-bootstrap-hosts.ts";
import { SIM_AUTO_REPLACE_MS } from "../../../sim/src/founding/host-group.ts";
import { failed, founded, memberIds, succeeded, threeHosts, wipe } from "./sites.ts";

const isReserved = ({ volume }: SimNode): boolean => (volume.record?.reservations.length ?? 0) > 0;

/** Runs an `init` that is cut off from `hosts` once all nodes have accepted their reservations. */
async function initCutFrom(site: SimBootstrapHosts, hosts: readonly SimNode[]): Promise<SimInit> {
  site.startAll();
  await site.testbed.runFor(100);
  const run = site.init(30_000);
  site.onNonMemberWrite = () => {
    if (!site.hosts.every((host) => isReserved(host))) return;
    site.onNonMemberWrite = () => undefined;
    for (const { settings } of hosts) site.testbed.streams.block(run.machine, settings.machine);
  };
  await site.until("all are reserved", () => site.hosts.every((host) => isReserved(host)));
  return run;
}

test("quorate init: nodes without data wait for init, and reject clients with an error that names the command", async (t) => {
  const { site, n1 } = threeHosts(t);
  site.startAll();
  const refusals: unknown[] = [];
  site.program.run(() => site.program.client.put("a", "1").catch((error) => refusals.push(error)));
  await site.testbed.runFor(3 * SIM_AUTO_REPLACE_MS);
  assert.ok(site.hosts.every(({ volume }) => volume.member === null));
  assert.equal(n1.waitingStatus()?.reason, "init");
  const [refusal] = refusals;
  assert.ok(refusal instanceof RequestError);
  assert.equal(refusal.outcome, "notApplied");
  assert.match(String(refusal), /is waiting for quorate init/u);
});

test("quorate init: a second call changes nothing", async (t) => {
  const { site } = await founded(t);
  const volumes = site.hosts.map(({ volume }) => volume.member);
  assert.equal(succeeded(await site.initAndWait()).isNew, false);
  assert.ok(site.hosts.every(({ volume }, at) => volume.member === volumes[at]));
  assert.deepEqual(memberIds(site), ["n1", "n2", "n3"]);
  await site.checkAcknowledgedWrites();
});

test("quorate init: two concurrent calls both succeed and create a single cluster", async (t) => {
  for (let seed = 0; seed < sampled(4); seed++) {
    const { site, n3 } = threeHosts(t, seed);
    site.startAll();
    await site.testbed.runFor(100);
    const runs = [site.init(10_000)];
    site.testbed.after(seed * 0.7, () => runs.push(site.init(10_000, n3.address)));
    await site.until("both end", () => runs.filter(({ outcome }) => outcome !== null).length === 2);
    for (const { outcome } of runs) succeeded(outcome);
    await site.untilVoters();
    assert.deepEqual(memberIds(site), ["n1", "n2", "n3"]);
  }
});

test("quorate init: if one node is down, the command fails and does not reserve the other nodes for the new cluster", async (t) => {
  const { site, n1, n2 } = threeHosts(t);
  n1.start();
  n2.start();
  const error = failed(await site.initAndWait(2000));
  assert.equal(error.code, "unreachable");
  assert.match(error.why.join(), /^n3:7001: connection refused/u);
  assert.ok(!site.hosts.some((host) => isReserved(host)));
});

test("quorate init: fails if the nodes' initial-cluster settings differ", async (t) => {
  const { site, n3 } = threeHosts(t);
  n3.settings = { ...n3.settings, initialCluster: n3.settings.initialCluster.slice(1) };
  site.startAll();
  const error = failed(await site.initAndWait());
  assert.equal(error.code, "mismatch");
  assert.match(error.why.join(), /^n3 has initial-cluster n2=n2:7001,n3=n3:7001, not n1=/u);
  assert.ok(!site.hosts.some((host) => isReserved(host)));
});

for (const fault of ["crash", "wipe"] as const) {
  test(`quorate init: succeeds on retry after being killed during a node's ${fault}`, async (t) => {
    // Three reservations, then three directories.
    for (let step = 1; step <= 6; step++) {
      const { site } = threeHosts(t, step);
      site.startAll();
      await site.testbed.runFor(100);
      const run = site.init(10_000);
      let steps = 0;
      site.onNonMemberWrite = (host) => {
        if (++steps !== step) return;
        run.process.kill();
        site.testbed.after(0, () => (fault === "crash" ? host.crash() : host.swapDisk()));
      };
      await site.until("the step", () => steps >= step);
      site.startAll();
      succeeded(await site.initAndWait());
      await site.untilVoters();
    }
  });
}

test("quorate init: if the command is killed after the first node bootstraps, the other nodes still become voters", async (t) => {
  const { site, n1, n2, n3 } = threeHosts(t);
  const run = await initCutFrom(site, [n2, n3]);
  await site.until("n1 has founded", () => n1.volume.member !== null);
  run.process.kill();
  await site.untilVoters();
  assert.deepEqual(memberIds(site), ["n1", "n2", "n3"]);
});

test("quorate init: when init runs twice, a delayed message from the first run cannot create a second cluster", async (t) => {
  const { site, n1, n2, n3 } = threeHosts(t);
  const { streams } = site.testbed;
  const early = await initCutFrom(site, [n1, n2, n3]);
  wipe(n3);
  const late = site.init(30_000);
  const isReservedAgain = ({ volume }: SimNode): boolean =>
    volume.record?.reservations[0]?.ballot === 2;
  site.onNonMemberWrite = () => {
    if (!site.hosts.every((host) => isReservedAgain(host))) return;
    site.onNonMemberWrite = () => undefined;
    for (const { settings } of site.hosts) streams.block(late.machine, settings.machine);
    streams.unblock(early.machine, "n1");
  };
  await site.until("all are reserved again", () => site.hosts.every((one) => isReservedAgain(one)));
  await site.testbed.runFor(1500);
  assert.equal(n1.volume.member, null);
  streams.unblockAll();
  await site.untilVoters();
  assert.deepEqual(memberIds(site), ["n1", "n2", "n3"]);
});

test("quorate init: does not create an empty cluster after two of three disks are wiped", async (t) => {
  const { site, n1, n2, n3 } = await founded(t);
  wipe(n1, n2);
  await site.testbed.runFor(3 * SIM_AUTO_REPLACE_MS);
  const error = failed(await site.initAndWait(2000));
  assert.match(error.message, /already exists \(its data is on n3\), but has no leader/u);
  assert.match(n1.waitingStatus()?.text ?? "", /waiting for a quorum: .*data is on n3/u);
  n3.crash();
  await site.testbed.runFor(2000);
  assert.equal(failed(await site.initAndWait(2000)).code, "unreachable");
  assert.ok([n1, n2].every((host) => host.volume.member === null && !isReserved(host)));
});

test("quorate init: fails if an interrupted init reserved one of the nodes for a cluster that may have run", async (t) => {
  const { site, n1, n2, n3 } = threeHosts(t);
  const run = await initCutFrom(site, [n3]);
  n3.crash();
  await site.requestWithRetries((client) => client.put("a", "1"));
  run.process.kill();
  wipe(n1, n2);
  n3.start();
  const error = failed(await site.initAndWait(2000));
  assert.match(
    error.why.join(),
    /n3 was reserved for a cluster with n1 and n2, which may have run/u,
  );
  assert.ok(site.hosts.every(({ volume }) => volume.member === null));
});

test("quorate init: fails if all initial members are wiped but an added member still has the cluster's data", async (t) => {
  const { site, n1, n2, n3 } = await founded(t);
  site.addHost({ name: "n4", machine: "n4" }).start();
  await site.untilVoters();
  wipe(n1, n2, n3);
  await site.until("all have heard of n4", () =>
    [n1, n2, n3].every((host) => host.waitingStatus()?.reason === "quorum"),
  );
  assert.match(failed(await site.initAndWait(2000)).why.join(), /its data is on n4\./u);
  assert.ok([n1, n2, n3].every((host) => !isReserved(host)));
});
