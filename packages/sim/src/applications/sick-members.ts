/**
 * Clients get through while faults last: a majority of the members is healthy and connected, and
 * the others stay sick. Clients reach every member, so they have to leave the sick ones themselves.
 */
import type { SeededRandom } from "@quorate/wire/random";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { SimProgram } from "../clients/sim-program.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { Testbed } from "../machine/testbed.ts";
import { BALANCER_HOST } from "../network/balanced-stack.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { Deployment } from "./deployment.ts";
import { SimApplication } from "./sim-application.ts";
import { ACTIVITIES, SteadyUser, Ticker } from "./steady-user.ts";

/**
 * The longest time for which a program may go without success, or a watch may lag, by the number of
 * sick members. A balancer may lead to each of them in turn.
 */
const serviceLimitMs = (sickCount: number): number => 5000 + 5000 * sickCount;
/** The faults last this much longer than the limit, because a program may not feel them at once. */
const OVERTIME_MS = 7000;
const SETUP_LIMIT_MS = 30_000;

const MEMBER_FAULTS = ["none", "none", "dead", "frozen", "slowDisk", "hungDisk"] as const;
const LINK_FAULTS = ["cut", "cut", "lossy", "late"] as const;

/** @param afflictFollower replaces the random faults, and spares the leader. */
export async function checkSickMembers(
  testbed: Testbed,
  afflictFollower?: (node: SimNode, hosts: readonly string[]) => string[],
): Promise<void> {
  const random = testbed.random.fork("sick members");
  const size = afflictFollower === undefined ? random.pick([3, 3, 5]) : 3;
  const cluster = await startCluster(testbed, size);
  const sick = random
    .shuffle(cluster.servers.filter(({ isLeader }) => !isLeader || afflictFollower === undefined))
    .slice(0, Math.floor(size / 2));
  const { ticker, users } = await startUsers(testbed, cluster, sick);
  await testbed.runFor(random.below(2000));

  const leader = cluster.leader?.host;
  const limitMs = serviceLimitMs(sick.length);
  const story = sick
    .flatMap(
      (node) =>
        afflictFollower?.(node, cluster.hosts) ?? afflict(testbed, random, node, cluster.hosts),
    )
    .join(", ");
  testbed.trace.record("lasting", null, story);
  const describe = (user: SteadyUser, what: string) => (): string =>
    `${user.program.name} ${what} beside a healthy majority (${leader} led, ${cluster.leader?.host} leads; faults: ${story}; last error: ${user.lastError})`;
  await testbed.runUntil(() => {
    for (const user of users) {
      requireInvariant(!user.hasLostLock, "Leases Last", describe(user, "lost its lock"));
      requireInvariant(
        testbed.nowMs - user.servedAtMs <= limitMs,
        "Liveness",
        describe(user, `was not served for ${limitMs} ms`),
      );
      // A read may have to find out about each sick member, and about the election that it causes.
      requireInvariant(
        user.slowStaleReadCount <= 2 * sick.length,
        "Liveness",
        describe(user, "keeps waiting at a sick member"),
      );
    }
    return false;
  }, limitMs + OVERTIME_MS);
  testbed.coverage.add("sickMembersLeft");
  for (const user of [ticker, ...users]) user.program.process.pause();
  cluster.stop();
}

export async function startCluster(testbed: Testbed, size: number): Promise<Deployment> {
  const cluster = new Deployment(testbed, {
    name: "ward",
    hosts: Array.from({ length: size }, (_, index) => `ward${index + 1}`),
    createApplication: (boot) => new SimApplication(boot, () => undefined),
  });
  cluster.start();
  requireInvariant(
    await testbed.runUntil(() => cluster.leader !== null, SETUP_LIMIT_MS),
    "Liveness",
    () => "a new cluster elects no leader",
  );
  return cluster;
}

/**
 * Each activity has programs of its own, because in a program that does everything, one kind of
 * request could lead the others away from a sick member. Every balancer begins with one of `firstPicks`.
 */
export async function startUsers(
  testbed: Testbed,
  { endpoints, hosts }: Deployment,
  firstPicks: readonly SimNode[],
): Promise<{ ticker: Ticker; users: SteadyUser[] }> {
  const random = testbed.random.fork("steady users");
  const direct = (name: string): SimProgram =>
    new SimProgram(name, testbed, random.fork(name), { endpoints: random.shuffle(endpoints) });
  const balanced = (name: string): SimProgram => {
    let turn = hosts.indexOf(random.pick(firstPicks).host);
    return new SimProgram(name, testbed, random.fork(name), {
      endpoints: [simAddress(BALANCER_HOST)],
      balancer: () => hosts[turn++ % hosts.length] ?? "",
    });
  };
  const ticker = new Ticker(direct("ticker"));
  const users = ACTIVITIES.flatMap((activity) =>
    [direct(`direct-${activity}`), balanced(`balanced-${activity}`)].map(
      (program) => new SteadyUser(program, activity, ticker),
    ),
  );
  requireInvariant(
    await testbed.runUntil(() => users.every(({ servedAtMs }) => servedAtMs > 0), SETUP_LIMIT_MS),
    "Liveness",
    () => "a healthy cluster does not serve every program",
  );
  return { ticker, users };
}

/** Gives a member faults that never heal, and describes them. */
function afflict(
  { streams }: Testbed,
  random: SeededRandom,
  node: SimNode,
  hosts: readonly string[],
): string[] {
  const { host } = node;
  const fault = random.pick(MEMBER_FAULTS);
  // None equals the second that a member waits for a revision: a reply would look like a timeout.
  const slownessMs = random.pick([150, 400, 1200, 2500]);
  if (fault === "dead") node.crash(random.chance(0.5));
  if (fault === "frozen") node.pause();
  if (fault === "slowDisk") node.data.disk.trouble.syncMinUs = slownessMs * 1000;
  if (fault === "hungDisk") node.stallDisk(Infinity);
  const story = [`${host} ${fault} (slowness ${slownessMs} ms)`];
  const linkShare = random.pick(fault === "none" ? [0.6, 1] : [0, 0, 0.5]);
  const kind = random.pick(LINK_FAULTS);
  for (const peer of hosts) {
    if (peer === host || !random.chance(linkShare)) continue;
    const [out, back] = [[host, peer] as const, [peer, host] as const];
    for (const [from, to] of random.pick([[out, back], [out, back], [out], [back]])) {
      story.push(`${from}>${to} ${kind}`);
      if (kind === "cut") streams.block(from, to);
      else if (kind === "lossy") streams.degrade(from, to, { dropChance: 0.5, delayUs: 0 });
      else streams.degrade(from, to, { dropChance: 0, delayUs: slownessMs * 1000 });
    }
  }
  return story;
}
