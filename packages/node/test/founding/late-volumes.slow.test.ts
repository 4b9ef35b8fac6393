import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { RequestError } from "@quorate/client/lib";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import { SIM_AUTO_REPLACE_MS } from "../../../sim/src/founding/host-group.ts";
import { SimBootstrapHosts } from "../../../sim/src/founding/sim-bootstrap-hosts.ts";
import { founded, memberIds, succeeded, wipe } from "./sites.ts";

const LONG_MS = 3 * SIM_AUTO_REPLACE_MS;

async function foundedWith(t: TestContext, size: number): Promise<SimBootstrapHosts> {
  const site = new SimBootstrapHosts(1, size);
  site.testbed.promiseLoop.start();
  t.after(() => site.testbed.promiseLoop.stop());
  site.startAll();
  succeeded(await site.initAndWait());
  site.keepWriting();
  await site.untilVoters();
  return site;
}

/** Returns a function that mounts the volume. */
function bootLate(host: SimNode): () => void {
  const volume = host.swapDisk();
  host.start();
  return () => host.mount(volume);
}

async function untilNeedsOperator(site: SimBootstrapHosts, host: SimNode): Promise<string> {
  const text = (): string => host.waitingStatus()?.text ?? "";
  await site.until("it waits for an operator", () => text().includes("an operator must confirm"));
  return text();
}

function provisionalIds(site: SimBootstrapHosts): string[] {
  return (
    site.leaderStatus()?.members.flatMap(({ id, provisional }) => (provisional ? id : [])) ?? []
  );
}

/** Restarts every node, after enough writes for a snapshot to hold the configuration. */
async function restartFromSnapshots(site: SimBootstrapHosts): Promise<void> {
  await site.until("the configuration is in every snapshot", () =>
    site.hosts.every((host) => {
      const status = host.status();
      return status === null || status.snapshotIndex >= status.configurationIndex;
    }),
  );
  for (const host of site.hosts) host.crash();
  site.startAll();
}

for (const [size, limit] of [
  [3, 1],
  [4, 1],
  [5, 2],
  [7, 3],
] as const) {
  test(`a cluster of ${size} automatically replaces at most ${limit} of the members that boot without their data`, async (t) => {
    const site = await foundedWith(t, size);
    const mounts = [];
    for (const host of site.hosts.slice(0, limit)) {
      mounts.push(bootLate(host));
      await site.untilVoters();
    }
    await restartFromSnapshots(site);
    const next = site.hosts[limit];
    assert.ok(next !== undefined);
    mounts.push(bootLate(next));
    assert.match(
      await untilNeedsOperator(site, next),
      /n1\.\w+ is provisional.*mount it.*member replace n/u,
    );
    assert.equal(provisionalIds(site).length, limit);
    for (const mount of mounts) mount();
    await site.checkAcknowledgedWrites();
    assert.equal(memberIds(site).length, size);
  });
}

test("after automatically replacing one wiped member, the cluster does not replace a second while another voter is down", async (t) => {
  const site = await foundedWith(t, 5);
  const [n1, n2, n3] = site.hosts;
  assert.ok(n1 !== undefined && n2 !== undefined && n3 !== undefined);
  wipe(n1);
  await site.untilVoters();
  n2.crash();
  await site.testbed.runFor(SIM_AUTO_REPLACE_MS);
  wipe(n3);
  assert.match(await untilNeedsOperator(site, n3), /n2 is silent/u);
  n2.start();
  await site.untilVoters();
});

for (const way of ["promote", "force"] as const) {
  test(`a member removal is refused if the quorum would depend on provisional voters, until the operator uses '${way}'`, async (t) => {
    const site = await foundedWith(t, 5);
    for (const host of site.hosts.slice(3)) {
      wipe(host);
      await site.untilVoters();
    }
    const remove = (id: string, force = false): Promise<string> =>
      site.requestWithRetries((client) =>
        client.changeMembers({ kind: "remove", id }, { force }).then(
          () => "removed",
          (error: RequestError) => {
            if (error.code !== "quorumAtRisk") throw error;
            return error.message;
          },
        ),
      );
    assert.match(await remove("n3"), /provisional voters \(n4.*quorate member promote n4\./u);
    const [id = ""] = provisionalIds(site);
    if (way === "promote") {
      await site.requestWithRetries((client) => client.changeMembers({ kind: "promote", id }));
    }
    assert.equal(await remove("n3", way === "force"), "removed");
  });
}

test("an operator can approve the replacement of a wiped member", async (t) => {
  const { site, n1, n2, n3 } = await founded(t);
  wipe(n3);
  await site.untilVoters();
  const id = n3.volume.member?.id ?? "";
  wipe(n2);
  const [, withId = "", address = ""] =
    /quorate member replace n2 (\S+) (\S+)$/u.exec(await untilNeedsOperator(site, n2)) ?? [];
  await site.requestWithRetries((client) =>
    client.changeMembers({ kind: "replace", id: "n2", withId, address }),
  );
  await site.untilVoters();
  assert.deepEqual(provisionalIds(site), [id]);
  await site.requestWithRetries((client) => client.changeMembers({ kind: "promote", id }));
  await restartFromSnapshots(site);
  wipe(n1);
  await site.untilVoters();
  assert.deepEqual(provisionalIds(site), [n1.volume.member?.id]);
});

test("a node with an obsolete data volume can rejoin once the volume is wiped", async (t) => {
  const { site, n3 } = await founded(t);
  const mount = bootLate(n3);
  await site.untilVoters();
  mount();
  await site.until("it knows", () => n3.status()?.retired === true);
  wipe(n3);
  await site.untilVoters();
  await site.checkAcknowledgedWrites();
});

test("a removed node needs approval to rejoin once the cluster has used up its automatic replacements", async (t) => {
  const { site, n1, n2, n3 } = await founded(t);
  const n4 = site.addHost({ name: "n4", machine: "n4" });
  n4.start();
  await site.untilVoters();
  assert.deepEqual(provisionalIds(site), []);
  const id = n4.volume.member?.id ?? "";
  await site.requestWithRetries((client) => client.changeMembers({ kind: "remove", id }));
  wipe(n3);
  await site.untilVoters([n1, n2, n3]);
  wipe(n4);
  assert.match(await untilNeedsOperator(site, n4), /quorate member add n4\.\w+ n4:/u);
  site.keepApprovingJoins();
  await site.untilVoters();
});

test("a node that boots before its data volume is mounted rejoins without a membership change", async (t) => {
  const { site, n3 } = await founded(t);
  const mount = bootLate(n3);
  await site.testbed.runFor(SIM_AUTO_REPLACE_MS / 2);
  const before = site.leaderStatus()?.configurationIndex;
  mount();
  await site.testbed.runFor(LONG_MS);
  assert.equal(n3.status()?.nodeId, "n3");
  assert.equal(site.leaderStatus()?.configurationIndex, before);
});

for (const isConfirmed of [false, true]) {
  const successor = isConfirmed ? "a confirmed replacement member" : "a replacement member";
  test(`a node keeps its membership if its missing data volume is mounted just as the cluster adds ${successor}`, async (t) => {
    const { site, n2, n3 } = await founded(t);
    if (isConfirmed) {
      wipe(n2);
      await site.untilVoters();
      site.keepApprovingJoins();
    }
    const mount = bootLate(n3);
    site.onConfigurationAppended = () => {
      site.onConfigurationAppended = () => undefined;
      site.testbed.after(0, mount);
    };
    await site.until("the learner is added", () => memberIds(site).length === 4);
    await site.untilVoters();
    assert.equal(n3.status()?.nodeId, "n3");
  });
}
