import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { clientHello } from "@quorate/wire";
import type { RestoreResult, UploadSource } from "@quorate/wire/founding";
import { restoreCluster } from "@quorate/wire/founding";
import { Dialer } from "@quorate/wire/net";
import { sampled } from "@quorate/testkit/scale";
import { simBackup } from "../../../sim/src/founding/sim-backup.ts";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import type { SimInit, SimBootstrapHosts } from "../../../sim/src/founding/sim-bootstrap-hosts.ts";
import { SIM_AUTO_REPLACE_MS } from "../../../sim/src/founding/host-group.ts";
import { SimProcess } from "../../../sim/src/machine/sim-process.ts";
import { SimStack } from "../../../sim/src/network/sim-stack.ts";
import type { ThreeHosts } from "./sites.ts";
import { failed, founded, memberIds, succeeded, threeHosts } from "./sites.ts";

const MONDAY = simBackup({ day: "monday", other: "x".repeat(2000) }, { replaces: ["older"] });
const TUESDAY = simBackup({ day: "tuesday" });

/** The durable steps of a blank node in a restore. */
const STEPS: Readonly<Record<string, (host: SimNode) => boolean>> = {
  reserved: ({ volume }) => (volume.record?.reservations.length ?? 0) > 0,
  prepared: ({ volume }) => volume.stage.state !== null,
  created: ({ volume }) => volume.member !== null,
};

function blankHosts(t: TestContext, backup: UploadSource | null, seed = 1): ThreeHosts {
  const three = threeHosts(t, seed);
  three.site.chooseBackup = () => backup;
  three.site.startAll();
  return three;
}

async function dayOf(site: SimBootstrapHosts): Promise<string> {
  const { found } = await site.requestWithRetries((client) => client.get("day"));
  return Buffer.from(found?.value ?? []).toString();
}

function originOf({ volume }: SimNode) {
  return volume.member?.plan.configuration.origin;
}

/** Runs a restore, and calls `strike` once, just after a node has made `step` durable. */
async function injectFaultAt(
  site: SimBootstrapHosts,
  step: string,
  strike: (host: SimNode, run: SimInit) => void,
): Promise<SimInit> {
  const run = site.init(30_000);
  let hasStruck = false;
  site.onNonMemberWrite = (host) => {
    if (hasStruck || STEPS[step]?.(host) !== true) return;
    hasStruck = true;
    strike(host, run);
  };
  await site.until(`a node is ${step}`, () => hasStruck);
  return run;
}

function kill(site: SimBootstrapHosts, { process, machine }: SimInit): void {
  process.kill();
  site.testbed.streams.takeHostDown(machine, true);
}

test("restore: the restored cluster has the backup's keys, and continues at a higher revision than the backup's", async (t) => {
  const { site, n1 } = blankHosts(t, MONDAY);
  const { first, isNew, origin } = succeeded(await site.initAndWait()) as RestoreResult;
  assert.ok(isNew && first !== null && first.revision >= 1.9e15);
  assert.deepEqual(originOf(n1)?.replaces, ["saved", "older"]);
  assert.equal(originOf(n1)?.id, origin);
  assert.equal(await dayOf(site), "monday");
  const { revision } = await site.requestWithRetries((client) => client.put("new", "1"));
  assert.equal(revision, first.revision + 1);
  assert.equal(succeeded(await site.initAndWait()).isNew, false);
  assert.equal(site.leaderStatus()?.revision, revision);
});

test("restore: restoring under a different cluster id does not mark the original cluster as replaced", async (t) => {
  const { site, n1 } = blankHosts(t, simBackup({ day: "monday" }, { clusterId: "production" }));
  succeeded(await site.initAndWait());
  assert.deepEqual(Object.keys(originOf(n1) ?? {}), ["id", "founders"]);
});

test("restore: when the system clock is earlier than the backup's timestamp, the revision still does not go backwards", async (t) => {
  const { site } = blankHosts(t, simBackup({ day: "monday" }, { timeMs: 2e12 }));
  assert.equal(succeeded(await site.initAndWait()).leader.revision, 2e15);
});

test("restore: fails on a cluster that already has data, even data from another backup", async (t) => {
  for (const earlier of [null, TUESDAY]) {
    const { site } = await founded(t, blankHosts(t, earlier));
    site.chooseBackup = () => MONDAY;
    assert.equal(failed(await site.initAndWait()).code, "hasData");
    assert.notEqual(await dayOf(site), "monday");
    await site.checkAcknowledgedWrites();
    await site.testbed.promiseLoop.stop();
  }
});

for (const step of Object.keys(STEPS)) {
  test(`restore: init does not create an empty cluster after a restore is killed at the "${step}" step`, async (t) => {
    const { site } = blankHosts(t, MONDAY);
    await injectFaultAt(site, step, (_host, run) => kill(site, run));
    site.chooseBackup = () => null;
    const plain = await site.initAndWait();
    if (step === "created") assert.equal(succeeded(plain).isNew, false);
    else assert.equal(failed(plain).code, "restoring");
    site.chooseBackup = () => MONDAY;
    succeeded(await site.initAndWait());
    await site.untilVoters();
    assert.deepEqual([await dayOf(site), memberIds(site)], ["monday", ["n1", "n2", "n3"]]);
  });

  test(`restore: completes even if a node crashes right after the "${step}" step`, async (t) => {
    const { site } = blankHosts(t, MONDAY);
    const run = await injectFaultAt(site, step, (host) => {
      host.crash();
      site.testbed.after(2000, () => host.start());
    });
    await site.until("the restore ends", () => run.outcome !== null);
    succeeded(run.outcome);
    await site.untilVoters();
    assert.deepEqual([await dayOf(site), memberIds(site)], ["monday", ["n1", "n2", "n3"]]);
  });
}

test("restore: a node that crashes during the upload gets the backup again", async (t) => {
  let crash: (() => void) | null = null;
  const read: UploadSource["read"] = (offset, length) => {
    if (offset > 0) crash?.();
    return MONDAY.read(offset, length);
  };
  const { site, n2 } = blankHosts(t, { ...MONDAY, read });
  crash = () => {
    crash = null;
    n2.crash();
    site.testbed.after(500, () => n2.start());
  };
  succeeded(await site.initAndWait());
  assert.equal(crash, null);
  assert.equal(await dayOf(site), "monday");
});

test("restore: a different backup can be restored after an interrupted restore", async (t) => {
  const { site } = blankHosts(t, MONDAY);
  await injectFaultAt(site, "prepared", (_host, run) => kill(site, run));
  site.chooseBackup = () => TUESDAY;
  succeeded(await site.initAndWait());
  assert.equal(await dayOf(site), "tuesday");
});

test("a restore that resumes an hour after a crash recomputes the initial revision from the current time", async (t) => {
  const { site, n1 } = blankHosts(t, MONDAY);
  await injectFaultAt(site, "prepared", (_host, run) => kill(site, run));
  const planned = n1.waitingStatus()?.reservation?.restore?.revision ?? Infinity;
  for (const host of site.hosts) host.crash();
  await site.testbed.runFor(3_600_000);
  site.startAll();
  assert.ok(succeeded(await site.initAndWait()).leader.revision >= planned + 3600e6);
});

test("restore: two concurrent restores of the same backup both succeed", async (t) => {
  for (let seed = 0; seed < sampled(4); seed++) {
    const { site, n3 } = blankHosts(t, MONDAY, seed);
    await site.testbed.runFor(100);
    const runs = [site.init(10_000)];
    site.testbed.after(1 + seed * 0.7, () => runs.push(site.init(10_000, n3.address)));
    await site.until("both end", () => runs.filter(({ outcome }) => outcome !== null).length === 2);
    for (const { outcome } of runs) succeeded(outcome);
    assert.equal(await dayOf(site), "monday");
    await site.testbed.promiseLoop.stop();
  }
});

test("restore: nodes reject an upload that does not match the announced backup, and stay empty", async (t) => {
  const damaged = Uint8Array.from(MONDAY.bytes, (byte, at) => (at === 1500 ? byte ^ 1 : byte));
  const cases: readonly (readonly [UploadSource, RegExp])[] = [
    [
      { ...MONDAY, read: (at, length) => Promise.resolve(damaged.subarray(at, at + length)) },
      /SHA-256/u,
    ],
    [{ ...TUESDAY, id: MONDAY.id.replace(/.$/u, "x") }, /not the backup that was announced/u],
    [simBackup({ day: "monday" }, { stateHash: "0".repeat(16) }), /its state hash is/u],
  ];
  const { site } = blankHosts(t, null);
  for (const [backup, why] of cases) {
    site.chooseBackup = () => backup;
    const error = failed(await site.initAndWait());
    assert.equal(error.code, "unusable");
    assert.match(error.why.join(), why);
    assert.ok(site.hosts.every(({ volume }) => volume.member === null));
  }
  site.chooseBackup = () => MONDAY;
  succeeded(await site.initAndWait());
});

test("restore: if a node loses the backup during the restore, the node joins the cluster as a new member", async (t) => {
  const { site, n1, n3 } = blankHosts(t, MONDAY);
  let victim = n1;
  const run = await injectFaultAt(site, "created", (first) => {
    victim = first === n1 ? n3 : n1;
    victim.crash();
    victim.volume.stage.state = null;
  });
  await site.until("the restore ends", () => run.outcome !== null);
  succeeded(run.outcome);
  victim.start();
  await site.untilVoters();
  assert.match(victim.status()?.nodeId ?? "", /^n\d\./u);
});

test("restore: two of three configured nodes can restore a backup, and the third joins them afterwards", async (t) => {
  const { site, n1, n2, n3 } = threeHosts(t);
  const { scheduler, streams } = site.testbed;
  n1.start();
  n3.start();
  const stack = new SimStack(streams, "recover", new SimProcess(scheduler, 1, () => undefined));
  const results: RestoreResult[] = [];
  void restoreCluster({
    dialer: new Dialer({ stack }),
    stack,
    hello: clientHello("recover", "recover"),
    endpoints: [],
    members: [n3, n1].map(({ address }) => ({ id: "unused", address })),
    ignoresInitialCluster: true,
    backup: MONDAY,
    wallMs: 1.9e12,
    timeoutMs: 30_000,
  }).then((result) => results.push(result));
  await site.until("the restore ends", () => results.length > 0);
  assert.deepEqual(memberIds(site), ["n1", "n3"]);
  n2.start();
  await site.untilVoters();
  assert.equal(await dayOf(site), "monday");
});

test("restore: a node that is being restored does not join the old cluster when that cluster returns", async (t) => {
  const { site, n1, n2, n3 } = await founded(t);
  const backup = simBackup({ day: "monday" }, { origin: originOf(n1)?.id ?? "" });
  const old = site.hosts.map((host) => host.swapDisk());
  site.startAll();
  site.chooseBackup = () => backup;
  await injectFaultAt(site, "prepared", (_host, run) => kill(site, run));
  for (const [at, host] of [n1, n2].entries()) {
    host.swapDisk(old[at]);
    host.start();
  }
  await site.testbed.runFor(4 * SIM_AUTO_REPLACE_MS);
  assert.notEqual(site.leaderStatus(), null);
  assert.equal(n3.volume.member, null);
  assert.match(n3.waitingStatus()?.text ?? "", /is being restored/u);
});

test("when an old backup is restored from an archive, the new cluster starts at a revision above every revision in that archive", async (t) => {
  const { site, n1 } = blankHosts(t, MONDAY);
  await injectFaultAt(site, "prepared", (_, init) => kill(site, init));
  // Ahead of the clock, but near enough to the abandoned revision for that to be resumed.
  const begun = site.hosts.flatMap(({ volume }) => volume.record?.reservations ?? []);
  const revision = Math.max(...begun.map(({ restore }) => restore?.revision ?? 0)) + 3e8;
  site.chooseBackup = () => ({ ...MONDAY, later: { revision, timeMs: 0, origins: ["newer"] } });
  const { first } = succeeded(await site.initAndWait()) as RestoreResult;
  assert.equal(first?.revision, revision + 1);
  assert.deepEqual(originOf(n1)?.replaces, ["newer", "saved", "older"]);
});
