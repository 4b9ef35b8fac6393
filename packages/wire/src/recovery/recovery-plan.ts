import { createHash } from "node:crypto";
import type { NodeId } from "../protocol/ids.ts";
import type { MemberAddress } from "../protocol/log-entry.ts";
import type { RecoveryPlan, SurvivorLog } from "../protocol/recovery.ts";
import { bestLog, divergentEntries } from "./best-log.ts";
import { blockedVoters } from "./blocked-voters.ts";
import { RecoveryError } from "./recovery-error.ts";
import type { ReachedNode, Survey } from "./survey.ts";

/** A member that is still reachable after the cluster has lost its quorum. */
export interface Survivor extends ReachedNode {
  /**
   * The number of entries at the end of this node's log that the recovery drops, although they may
   * have been committed.
   */
  readonly divergentEntries: number;
}

export interface LostMember extends MemberAddress {
  readonly isVoter: boolean;
  readonly why: string;
}

/** A recovery plan, and the node states from which it was derived. */
export interface Assessment {
  readonly plan: RecoveryPlan;
  readonly survivors: readonly Survivor[];
  /** The survivor whose log is kept. */
  readonly source: Survivor;
  readonly lost: readonly LostMember[];
  /** Nodes that replied, but are not members. */
  readonly ignored: readonly NodeId[];
}

/**
 * Derives the recovery plan from what the nodes report, or returns an error if something prevents a
 * recovery.
 *
 * A recovery first seals each survivor, which takes the node out of the old cluster. A sealed node
 * still reports the log that it had before. So running an interrupted recovery again produces the
 * same plan.
 */
export function assessRecovery(survey: Survey): Assessment | RecoveryError {
  const bootstrappingError = checkNotBootstrapping(survey.nodes);
  if (bootstrappingError !== null) return bootstrappingError;
  const nodes = currentMembers(survey.nodes);
  if (nodes.length === 0) {
    const message = "no node that has the cluster's data is reachable";
    return new RecoveryError("unreachable", message, [...survey.failures.values()]);
  }
  const mismatch = checkSameCluster(survey.nodes);
  if (mismatch !== null) return mismatch;
  const chosenLog = bestLog(nodes.map(({ log }) => log));
  const survivors = nodes
    .filter(({ log }) => log === chosenLog || chosenLog.members.some(({ id }) => id === log.id))
    .map((node) => ({ ...node, divergentEntries: divergentEntries(node.log, chosenLog) }));
  const isSurvivor = (id: NodeId): boolean => survivors.some(({ log }) => log.id === id);
  const lost = chosenLog.members
    .filter(({ id }) => !isSurvivor(id))
    .map(({ id, address }) => ({
      id,
      address,
      isVoter: chosenLog.voters.includes(id) || chosenLog.votersOutgoing.includes(id),
      why: survey.failures.get(address) ?? `${address}: the node there is not this member`,
    }));
  const blockingError =
    checkQuorumLost(
      nodes.filter(({ isExcluded }) => isExcluded !== true),
      chosenLog,
    ) ??
    checkNoCopiedDisks(nodes) ??
    checkLostMembersAreDisconnected(survivors, lost) ??
    checkAddressesAndNames(survivors);
  if (blockingError !== null) return blockingError;
  const source = survivors.reduce((a, b) => (b.log === chosenLog ? b : a));
  const ignored = survey.nodes
    .filter((node) => !survivors.some(({ log }) => log === node.log))
    .map(({ log }) => log.id);
  return { plan: createPlan(survivors, chosenLog, lost), survivors, source, lost, ignored };
}

/**
 * Whether a recovery has taken the node out of the old cluster. In the phase `reserved`, the node
 * has also promised to bootstrap the recovered cluster, which cannot be undone.
 */
export function isSealed({ phase }: ReachedNode): boolean {
  return phase === "sealing" || phase === "sealed" || phase === "reserved";
}

/**
 * Returns an error if a survivor has already bootstrapped the recovered cluster. The other
 * survivors then join that cluster automatically, so no new plan is needed.
 */
function checkNotBootstrapping(nodes: readonly ReachedNode[]): RecoveryError | null {
  const sealed = nodes.filter(isSealed);
  const bootstrappedNode = nodes.find(
    (node) =>
      !isSealed(node) &&
      sealed.some(({ log }) =>
        (node.plan?.survivors ?? []).some(({ incarnation }) => incarnation === log.incarnation),
      ),
  );
  if (bootstrappedNode === undefined) return null;
  return new RecoveryError("unfinished", `recovery ${bootstrappedNode.plan?.id} is finishing`, [
    `${bootstrappedNode.log.id} has created the new cluster, and ${idsOf(sealed).join(", ")} will follow`,
  ]);
}

/**
 * Filters `nodes` down to the current members. It drops nodes that were removed or never added, and
 * nodes of an old cluster that a restore or recovery has replaced.
 *
 * Each bootstrap, restore or recovery gives the cluster a new id, its origin (`log.origin`).
 * `log.replaces` lists the origins of the clusters that were replaced.
 */
function currentMembers(nodes: readonly ReachedNode[]): ReachedNode[] {
  const memberIds = new Set(nodes.flatMap(({ log }) => log.members.map(({ id }) => id)));
  const supersededOriginIds = new Set<string | null>(nodes.flatMap(({ log }) => log.replaces));
  return nodes.filter(
    ({ phase, log }) =>
      phase !== "retired" && memberIds.has(log.id) && !supersededOriginIds.has(log.origin),
  );
}

/**
 * Returns an error if the members differ in cluster id or in origin (the bootstrap, restore or
 * recovery that created their data).
 */
export function checkSameCluster(reached: readonly ReachedNode[]): RecoveryError | null {
  const nodes = currentMembers(reached);
  const clusters = new Set(nodes.map(({ clusterId }) => clusterId));
  const origins = new Set(nodes.flatMap(({ log }) => log.origin ?? []));
  if (clusters.size <= 1 && origins.size <= 1) return null;
  return new RecoveryError(
    "mismatch",
    "the nodes hold the data of separately created clusters",
    nodes.map(
      ({ clusterId, via, log }) =>
        `${via} has data of cluster ${clusterId}, instance ${log.origin ?? "unknown"}`,
    ),
  );
}

function checkQuorumLost(
  nodes: readonly ReachedNode[],
  chosenLog: SurvivorLog,
): RecoveryError | null {
  const leader = nodes.find(({ phase }) => phase === "leader");
  const unsealed = nodes.filter((node) => !isSealed(node));
  const unreserved = nodes.filter(({ phase }) => phase !== "reserved");
  const sealedIds = idsOf(unreserved.filter(isSealed)).join(", ");
  if (leader !== undefined || canElect(unsealed, chosenLog)) {
    return new RecoveryError("quorum", "a quorum answers, so there is nothing to recover", [
      leader === undefined
        ? `${idsOf(unsealed).join(", ")} can elect a leader, once they reach each other`
        : `${leader.log.id} leads`,
      ...(sealedIds === ""
        ? []
        : [
            `an unfinished recovery has sealed ${sealedIds}; to undo that: quorate recover --cancel`,
          ]),
      ...idsOf(nodes.filter(({ phase }) => phase === "reserved")).map(describeStranded),
    ]);
  }
  if (!canElect(unreserved, chosenLog)) return null;
  return new RecoveryError("sealedQuorum", "a quorum answers again, so nothing needs to be lost", [
    `${idsOf(unreserved).join(", ")} are a majority, but an unfinished recovery has sealed ${sealedIds}`,
  ]);
}

/** What to do with a node that has promised to bootstrap a new cluster, while the old one goes on. */
export function describeStranded(id: NodeId): string {
  return `${id} has begun to restore, and cannot return. Empty its data directory, and replace it: see docs/guides/members.md#replace-a-member`;
}

function canElect(nodes: readonly ReachedNode[], chosenLog: SurvivorLog): boolean {
  const voterIds = new Set([...chosenLog.voters, ...chosenLog.votersOutgoing]);
  const voters = nodes.filter(({ log }) => voterIds.has(log.id));
  const blockedIds = blockedVoters(
    voters.map(({ log: { id, lastLogIndex, lastLogTerm, damagedUpTo, damagedTerm } }) => ({
      nodeId: id,
      lastLogIndex,
      lastLogTerm,
      voteFloor: damagedUpTo === null ? null : { index: damagedUpTo, term: damagedTerm },
    })),
  );
  return isQuorum(
    chosenLog,
    idsOf(voters).filter((id) => !blockedIds.includes(id)),
  );
}

/**
 * Returns an error if some nodes, but not all, are known to run on a cloned or rolled-back disk
 * (`isExcluded`). Such a node's log may have diverged, so a recovery uses it only if no other data
 * is left.
 */
function checkNoCopiedDisks(nodes: readonly ReachedNode[]): RecoveryError | null {
  const excluded = nodes.filter(({ isExcluded }) => isExcluded === true);
  if (excluded.length === 0 || excluded.length === nodes.length) return null;
  return new RecoveryError(
    "mismatch",
    `stop ${idsOf(excluded).join(", ")} first`,
    excluded.map(({ log, via }) => `${log.id} at ${via} is excluded as a clone or a reverted disk`),
  );
}

function isQuorum({ voters, votersOutgoing }: SurvivorLog, ids: readonly NodeId[]): boolean {
  const isMajority = (voterSet: readonly NodeId[]): boolean =>
    2 * voterSet.filter((id) => ids.includes(id)).length > voterSet.length;
  return isMajority(voters) && (votersOutgoing.length === 0 || isMajority(votersOutgoing));
}

function checkLostMembersAreDisconnected(
  survivors: readonly Survivor[],
  lost: readonly LostMember[],
): RecoveryError | null {
  for (const { id, why } of lost) {
    const connectedSurvivor = survivors.find(({ connected }) => connected.includes(id));
    if (connectedSurvivor === undefined) continue;
    const message = `${id} is not lost: ${connectedSurvivor.log.id} is connected to it`;
    return new RecoveryError("hidden", message, [`this command cannot reach it (${why})`]);
  }
  return null;
}

/**
 * Each survivor must be reachable at its advertised address, and have a unique name, which becomes
 * its new id.
 */
function checkAddressesAndNames(survivors: readonly Survivor[]): RecoveryError | null {
  for (const { log, via } of survivors) {
    if (via !== log.address) {
      const message = `${log.id} replies at ${via}, but not at its own address ${log.address}`;
      return new RecoveryError("hidden", message, []);
    }
    // A member and its replacement can have the same name.
    const sameNameSurvivors = survivors.filter((other) => other.log.name === log.name);
    if (sameNameSurvivors.length === 1) continue;
    const why = sameNameSurvivors.map(
      (one) => `${one.log.id} at ${one.via} has ${one.log.lastLogIndex} entries`,
    );
    return new RecoveryError("mismatch", `two survivors are named ${log.name}`, why);
  }
  return null;
}

function createPlan(
  nodes: readonly Survivor[],
  chosenLog: SurvivorLog,
  lostMembers: readonly LostMember[],
): RecoveryPlan {
  const survivors = nodes.map(({ log }) => {
    const { id, incarnation, lastLogIndex, lastLogTerm, name, address } = log;
    return { id, incarnation, lastLogIndex, lastLogTerm, name, address };
  });
  const lost = lostMembers.map(({ id }) => id);
  const hash = createHash("sha256").update(JSON.stringify([survivors, lost, chosenLog.id]));
  return { id: hash.digest("hex").slice(0, 12), survivors, lost };
}

function idsOf(nodes: readonly ReachedNode[]): NodeId[] {
  return nodes.map(({ log }) => log.id);
}
