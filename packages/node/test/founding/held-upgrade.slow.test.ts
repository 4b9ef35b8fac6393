import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { RequestError } from "@quorate/client/lib";
import { clientHello } from "@quorate/wire";
import { Dialer } from "@quorate/wire/net";
import { SeededRandom } from "@quorate/wire/random";
import { applyRecovery, planRecovery } from "@quorate/wire/recovery";
import { BASE_LEVEL, formatNumberOfLevel, NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { resultOrError } from "../../../sim/src/clients/sim-program.ts";
import { simBackup } from "../../../sim/src/founding/sim-backup.ts";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import type { SimBootstrapHosts } from "../../../sim/src/founding/sim-bootstrap-hosts.ts";
import { SimProcess } from "../../../sim/src/machine/sim-process.ts";
import { SimStack } from "../../../sim/src/network/sim-stack.ts";
import { founded, type ThreeHosts, threeHosts, wipe } from "./sites.ts";

const [PREVIOUS, NEWEST] = [formatNumberOfLevel(BASE_LEVEL), formatNumberOfLevel(NEWEST_LEVEL)];
const SEEDS = 4;

function setHold(host: SimNode, holdUpgrades: boolean): void {
  host.settings = { ...host.settings, holdUpgrades };
}

/** A cluster with the data of the previous release, in which only n1 has the setting. */
async function heldCluster(t: TestContext, seed = 1): Promise<ThreeHosts> {
  const three = threeHosts(t, seed);
  setHold(three.n1, true);
  three.site.chooseBackup = () => simBackup({ a: "1" }, {}, BASE_LEVEL);
  await founded(t, three);
  await three.site.untilVoters();
  await three.site.testbed.runFor(1000);
  return three;
}

function untilAll(site: SimBootstrapHosts, format: number, isUpgradeHeld: boolean): Promise<void> {
  return site.until(`format ${format} on every host`, () =>
    site.hosts.every((host) => {
      const status = host.status();
      return status?.format === format && status.isUpgradeHeld === isUpgradeHeld;
    }),
  );
}

async function refusalOf(
  site: SimBootstrapHosts,
  send: Parameters<SimBootstrapHosts["requestWithRetries"]>[0],
): Promise<string> {
  const { result } = await site.requestWithRetries(async (client) => ({
    result: await resultOrError(send(client)),
  }));
  assert.ok(result instanceof RequestError);
  return `${result.code}: ${result.message}`;
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`a deferred data format upgrade is not triggered by elections, restarts or member replacements (seed ${seed})`, async (t) => {
    const { site, n1 } = await heldCluster(t, seed);
    const random = new SeededRandom(`hold ${seed}`);
    site.keepApprovingJoins();
    setHold(n1, false);
    const restart = async (hosts: readonly SimNode[]): Promise<void> => {
      for (const host of hosts) host.crash(random.chance(0.5));
      await site.testbed.runFor(random.between(0, 3000));
      site.startAll();
    };
    const events: (() => unknown)[] = [
      () => restart([random.pick(site.hosts)]),
      () => restart(site.hosts),
      () => wipe(random.pick(site.hosts)),
      () => wipe(n1),
      () => site.requestWithRetries((client) => client.moveLeader()),
    ];
    for (let count = 0; count < 6; count++) {
      await random.pick(events)();
      await site.untilVoters();
      await site.testbed.runFor(1000);
      await untilAll(site, PREVIOUS, true);
    }
    await site.requestWithRetries((client) => client.finishUpgrade());
    await untilAll(site, NEWEST, false);
    await site.checkAcknowledgedWrites();
  });
}

test("without hold-upgrades, a cluster restored from an older-format backup upgrades to the newest data format", async (t) => {
  const three = threeHosts(t);
  three.site.chooseBackup = () => simBackup({ a: "1" }, {}, BASE_LEVEL);
  await founded(t, three);
  await untilAll(three.site, NEWEST, false);
});

test("finishing a deferred format upgrade requires every member to be up, supports a dry run and is idempotent", async (t) => {
  const { site, n3 } = await heldCluster(t);
  n3.crash();
  await site.testbed.runFor(3000);
  assert.match(
    await refusalOf(site, (client) => client.finishUpgrade()),
    /^notUpgraded: .*start, reconnect or remove n3/u,
  );
  n3.start();
  const moved = { previousFormat: PREVIOUS, format: NEWEST };
  assert.deepEqual(
    await site.requestWithRetries((client) => client.finishUpgrade({ dryRun: true })),
    moved,
  );
  await site.testbed.runFor(1000);
  await untilAll(site, PREVIOUS, true);
  assert.deepEqual(await site.requestWithRetries((client) => client.finishUpgrade()), moved);
  n3.crash();
  const again = await site.requestWithRetries((client) => client.finishUpgrade());
  assert.deepEqual(again, { previousFormat: NEWEST, format: NEWEST });
});

test("a format that this release only reads is raised to the oldest one that it writes, and held there", async (t) => {
  const three = threeHosts(t);
  setHold(three.n1, true);
  three.site.chooseBackup = () => simBackup({ a: "1" }, {}, 6);
  await founded(t, three);
  await untilAll(three.site, PREVIOUS, true);
});

test("a data format upgrade can be retried if the leader crashes before replicating it and then rejoins", async (t) => {
  const { site } = await heldCluster(t);
  const leader = site.hosts.find((host) => host.status()?.role === "leader");
  assert.ok(leader !== undefined);
  const others = site.hosts.filter((host) => host !== leader);
  const heal = site.testbed.partition(
    leader.settings.machine,
    others.map(({ settings }) => settings.machine),
  );
  site.program.run(
    async () => void (await resultOrError(site.program.client.finishUpgrade({ timeoutMs: 500 }))),
  );
  await site.testbed.runUntil(() => leader.status()?.format === NEWEST, 500);
  assert.deepEqual([leader.status()?.format, leader.status()?.isUpgradeHeld], [NEWEST, true]);
  for (const host of others) host.crash();
  await site.testbed.runFor(3000);
  leader.crash();
  heal();
  for (const host of others) host.start();
  await site.testbed.runFor(5000);
  leader.start();
  await site.untilVoters();
  await site.testbed.runFor(2000);
  assert.deepEqual(
    [leader, ...others].map((host) => [host.status()?.format, host.status()?.isUpgradeHeld]),
    [NEWEST, PREVIOUS, PREVIOUS].map((format) => [format, true]),
  );
  await site.requestWithRetries((client) => client.finishUpgrade());
  await untilAll(site, NEWEST, false);
  await site.checkAcknowledgedWrites();
});

test("a deferred format upgrade stays deferred after the cluster recovers from quorum loss", async (t) => {
  const { site, n1, n2, n3 } = await heldCluster(t);
  const { scheduler, streams } = site.testbed;
  for (const host of [n1, n2]) host.swapDisk();
  await site.testbed.runFor(5000);
  site.forgetOrigin();
  const stack = new SimStack(streams, "operator", new SimProcess(scheduler, 1, () => undefined));
  const caller = {
    stack,
    dialer: new Dialer({ stack }),
    hello: clientHello("operator", "operator"),
  };
  const target = { ...caller, endpoints: [n3.address], timeoutMs: 6000 };
  await site.requestWithRetries(async () => {
    const { plan } = await planRecovery(target);
    return applyRecovery({ ...target, planId: plan.id, lost: plan.lost, wallMs: () => 2e12 });
  });
  await site.testbed.runFor(3000);
  const { role, format, isUpgradeHeld } = n3.status() ?? {};
  assert.deepEqual([role, format, isUpgradeHeld], ["leader", PREVIOUS, true]);
});

for (const entries of [1, 2, 3]) {
  test(`a cluster created with hold-upgrades still gets the newest data format if its first leader crashes at entry ${entries}`, async (t) => {
    const { site } = threeHosts(t);
    for (const host of site.hosts) setHold(host, true);
    site.startAll();
    site.init(30_000);
    const leader = (): SimNode | undefined =>
      site.hosts.find((host) => {
        const status = host.status();
        return status?.role === "leader" && status.lastLogIndex >= entries;
      });
    await site.testbed.runUntil(() => leader() !== undefined, 30_000);
    assert.ok(leader() !== undefined);
    leader()?.crash();
    await site.testbed.runFor(5000);
    site.startAll();
    await untilAll(site, NEWEST, false);
  });
}
