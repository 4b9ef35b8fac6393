/*
 * Fault scenarios in which a member's data directory is moved, copied, or reverted to an older
 * copy. In each scenario, `site` is the simulated cluster with its machines. Each starts and ends
 * with a healthy cluster, unless noted otherwise.
 */
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimNode } from "../machine/sim-node.ts";
import type { MemberData, SimVolume } from "../disk/sim-volume.ts";
import type { CopiedDiskCluster } from "./copied-disk-cluster.ts";
import { installImage } from "./copied-disk-cluster.ts";
import { forkInvariantChecker } from "../disk/sim-volume.ts";

/**
 * Long enough for every peer to record a restarted node's boot number. That number is stored in the
 * data directory and counts the node's starts, so a decrease reveals a reverted disk.
 */
export const BOOT_NUMBER_SETTLE_MS = 2500;

/**
 * Moves a member and its disk to another machine. Sometimes the old machine loses power, which
 * leaves its connections half open.
 */
export async function move(site: CopiedDiskCluster): Promise<void> {
  const { random, members } = site;
  const from = random.pick(members);
  const to = site.addMachineLike(from);
  from.crash(random.chance(0.3));
  to.swapDisk(from.swapDisk());
  members[members.indexOf(from)] = to;
  // The operator updates every configuration file, so that a later copy finds all its peers.
  const initialCluster = members.map(({ settings, address }) => ({ id: settings.name, address }));
  for (const host of members) host.settings = { ...host.settings, initialCluster };
  to.start();
  await site.untilHealthy();
}

/** A copy of a running member starts on another machine. The original must remain the member. */
export async function clone(site: CopiedDiskCluster): Promise<void> {
  const { random } = site;
  const original = random.pick(site.members);
  const peers = site.peersOf(original);
  const diskImage = original.data.copy();
  // Only sometimes write after taking the copy. Without writes, the clone is harder to detect: its
  // log is as complete as the original's, and its boot number may even be higher.
  if (random.chance(0.4)) await site.writeNewKeys(random.between(1, 12));
  if (random.chance(0.3)) await restartOneByOne(site, [original]);
  advanceBootNumber(diskImage, random.pick([0, 0, 5]));

  // Sometimes cut one peer off from the original. That peer cannot see that the member is already
  // running, so it has no reason to refuse the clone.
  const disconnectedPeers = random.chance(0.4) ? [random.pick(peers)] : [];
  const heal = site.partition(original, disconnectedPeers);
  for (const peer of disconnectedPeers) await site.restart(peer);
  const copy = site.addMachineLike(original);
  installImage(copy, diskImage);
  const stopMonitoring = site.monitorNonParticipation(copy, diskImage);
  copy.start();
  await site.untilRefused(copy);
  heal();
  await site.untilHealthy();

  if (random.chance(0.7)) original.crash(random.chance(0.7));
  await restartRandomly(site, copy, peers);
  original.start();
  await site.untilHealthy();
  stopMonitoring();
  copy.crash();
}

/**
 * A member's disk is reverted while a peer that saw its newer state is running. The disk is then
 * wiped, and the member rejoins.
 */
export async function revert(site: CopiedDiskCluster): Promise<void> {
  const { random, testbed } = site;
  const victim = random.pick(site.members);
  const peers = site.peersOf(victim);
  // Make one follower miss the writes. It cannot detect the revert, and so would accept the
  // victim's vote.
  const lagging = random.pick(peers.filter((peer) => peer !== site.leaderHost));
  const upToDatePeers = peers.filter((peer) => peer !== lagging);
  const diskImage = victim.data.copy();
  if (random.chance(0.2)) await restartOneByOne(site, [victim]);
  const healVictim = site.partition(lagging, [victim]);
  const healOthers = site.partition(lagging, upToDatePeers);
  await site.writeNewKeys(random.between(1, 12));

  victim.crash(random.chance(0.7));
  installImage(victim, diskImage);
  healVictim();
  await testbed.runFor(random.pick([0, 1000, 1000, 6000]));
  const stopMonitoring = site.monitorNonParticipation(victim, diskImage);
  // Usually cut the victim off briefly from the peers that can detect the revert. Their replies
  // then arrive late, but before the victim's connection attempts time out.
  testbed.after(random.pick([0, 550, 550, 550]), site.partition(victim, upToDatePeers));
  victim.start();
  await site.untilRefused(victim);
  healOthers();
  await restartRandomly(site, victim, peers);
  if (random.chance(0.6)) {
    await restartOneByOne(site, peers, peers);
    installImage(victim, diskImage);
    victim.start();
    await site.untilRefused(victim);
  }
  stopMonitoring();
  victim.swapDisk();
  victim.start();
  await site.untilVoters(site.members);
  await site.untilHealthy();
}

/**
 * Reverts a follower's disk in a cluster of three, in a way that no node can detect. Only the
 * leader and that follower have the latest writes, and the leader is unreachable during the revert.
 * The two followers then form a quorum without those writes. The old leader now holds the only copy
 * of the writes, so when it returns, it must shut down instead of truncating its log.
 */
export async function revertUndetectably(site: CopiedDiskCluster): Promise<void> {
  const { random, leaderHost: leader } = site;
  const followers = site.peersOf(leader);
  const victim = random.pick(followers);
  const lagging = followers.filter((host) => host !== victim);
  const diskImage = victim.data.copy();
  // Hide the victim's restart from the other follower, so that only the leader knows that the
  // reverted disk's boot number is stale.
  const healVictim = site.partition(victim, lagging);
  if (random.chance(0.25)) await restartOneByOne(site, [victim], [victim, leader]);
  const partitionHealers = [site.partition(leader, lagging)];
  await site.writeNewKeys(random.between(1, 6));
  const { disk } = leader.data;
  await site.until(
    "the commit index is stored",
    () => disk.hardState.commitIndex === disk.lastIndex,
  );
  const crashesLeader = random.chance(0.25);
  if (crashesLeader) leader.crash();
  partitionHealers.push(site.partition(leader, [victim]));
  const logEnd = { lastIndex: disk.lastIndex, lastTerm: disk.lastTerm };
  installImage(victim, diskImage);
  forkInvariantChecker(followers.map(({ data }) => data));
  healVictim();
  victim.start();
  await site.untilHealthy(followers);
  // Vary the number of writes, so that the new leader's log is shorter than the old leader's,
  // longer, or compacted past the old log's end.
  await site.writeNewKeys(random.pick([0, 7, 40]));
  for (const heal of partitionHealers) heal();
  leader.expectsLogDivergence = true;
  leader.start();
  await site.until("the returning member stops", () => !leader.isRunning);
  requireInvariant(
    disk.lastIndex >= logEnd.lastIndex && disk.lastTerm === logEnd.lastTerm,
    "Committed Immutable",
    () => `${leader.settings.machine} gave up entries that only it had`,
  );
  await site.testbed.runFor(BOOT_NUMBER_SETTLE_MS);
  await site.untilHealthy(followers);
}

/**
 * Simulates a disaster recovery drill whose leftover disks are later used by mistake. In the drill,
 * copies of all members' disks run as a cluster, and then the originals resume. Later, a minority
 * of the members restart from their drill copies. These members must shut down without harming the
 * others.
 */
export async function drill(site: CopiedDiskCluster): Promise<void> {
  const { random, members, testbed } = site;
  const copies = await runDrill(site);
  await site.writeNewKeys(random.between(1, 3));
  await site.untilHealthy();
  // Wait until the originals have stored their commit indexes. Only then can a restarted original
  // show that the copies' history has diverged.
  await testbed.runFor(BOOT_NUMBER_SETTLE_MS);
  if (random.chance(0.6)) {
    // Raise the boot numbers, so that neither the originals nor the copies look like reverted disks
    // to the others.
    for (const host of members) advanceBootNumber(host.data, 10);
    for (const { member } of copies.values()) if (member !== null) advanceBootNumber(member, 20);
    await restartOneByOne(site, members);
  }

  const swapped = new Set([random.pick(members)]);
  if (members.length > 3) swapped.add(random.pick(members));
  const unswappedHosts = members.filter((host) => !swapped.has(host));
  const undoSwaps = [...swapped].map((host) => {
    const original = host.swapDisk(copies.get(host));
    const stopMonitoring = site.monitorNonParticipation(host, host.data.copy());
    host.expectsLogDivergence = true;
    host.start();
    return (): void => {
      stopMonitoring();
      host.expectsLogDivergence = false;
      host.swapDisk(original);
      host.start();
    };
  });
  // Meanwhile the originals lose their quorum, for a moment or for longer than any election.
  await testbed.runFor(random.pick([0, random.below(1000)]));
  const victim = random.pick(unswappedHosts);
  if (random.chance(0.8)) victim.crash(random.chance(0.6));
  await testbed.runFor(random.pick([1, 1500, 6000]));
  victim.start();
  await site.until("the copies stop", () => [...swapped].every((host) => !host.isRunning));
  await site.untilHealthy(unswappedHosts);
  for (const restore of undoSwaps) restore();
  await site.untilHealthy();
}

/** Runs copies of all members, starts the originals again, and returns the disks of the copies. */
async function runDrill(site: CopiedDiskCluster): Promise<Map<SimNode, SimVolume>> {
  const { random, members } = site;
  // Cut the client off: if it had seen the copies' history, it would refuse the originals.
  const partitionHealers = members.map(({ settings }) =>
    site.testbed.partition(settings.machine, ["writer"]),
  );
  for (const host of members) host.crash();
  const originals = new Map(members.map((host) => [host, host.volume]));
  for (const host of members) installImage(host, host.data);
  forkInvariantChecker(members.map(({ data }) => data));
  for (const host of members) host.start();
  await site.untilHealthy();
  // Force extra elections among the copies. Each election lengthens their logs and raises their
  // term, so that a copy could later win the originals' votes.
  for (let left = random.pick([0, 4, 6]); left > 0; left--) {
    for (const host of members) host.crash();
    for (const host of members) host.start();
    await site.untilHealthy();
  }
  await site.testbed.runFor(BOOT_NUMBER_SETTLE_MS);
  const copies = new Map(members.map((host) => [host, host.swapDisk(originals.get(host))]));
  for (const heal of partitionHealers) heal();
  for (const host of members) host.start();
  return copies;
}

function advanceBootNumber({ identity }: MemberData, count: number): void {
  for (let left = count; left > 0; left--) identity.recordBoot();
}

/**
 * Restarts `hosts` one by one. After each restart, waits until the nodes in `expectedHealthy` are
 * healthy.
 */
export async function restartOneByOne(
  site: CopiedDiskCluster,
  hosts: readonly SimNode[],
  expectedHealthy: readonly SimNode[] = site.members,
): Promise<void> {
  for (const host of hosts) {
    await site.restart(host);
    await site.untilHealthy(expectedHealthy);
  }
  await site.testbed.runFor(BOOT_NUMBER_SETTLE_MS);
}

/**
 * Performs several restarts. Each one randomly picks either `copy`, a node that the cluster has
 * refused because it runs on a copied disk, or one of `peers`.
 */
async function restartRandomly(
  site: CopiedDiskCluster,
  copy: SimNode,
  peers: readonly SimNode[],
): Promise<void> {
  const { random } = site;
  for (let steps = random.between(1, 6); steps > 0; steps--) {
    await site.restart(random.chance(0.6) ? copy : random.pick(peers));
    await site.testbed.runFor(random.below(1500));
  }
}
