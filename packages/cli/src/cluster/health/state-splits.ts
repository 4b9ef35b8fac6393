import { hashComparisonKey, hashVersionOf } from "@quorate/wire";
import type { NodeReport } from "./report-types.ts";
import { statusOf } from "./node-health.ts";

/**
 * A divergence between members, as two or more groups whose state machines differ from each other.
 * A member whose state is unknown is in no group.
 */
type Divergence = readonly (readonly NodeReport[])[];

/**
 * Finds members whose states have diverged. There are two sources of evidence:
 * - Alarms. In a busy cluster, each member periodically compares its state hash with the leader's,
 * and raises an alarm on a mismatch.
 * - The reported hashes. An idle cluster runs no periodic checks, so its alarms may be missing or
 * out of date. But all its members have applied the same entries, so their hashes can be compared
 * directly.
 */
export function findStateDivergences(members: readonly NodeReport[]): Divergence[] {
  const comparableGroups = Map.groupBy(members, comparisonKey);
  const isAnyApplicationHashMissing = members.some(
    (node) => typeof statusOf(node)?.skippedHashVersion === "number",
  );
  comparableGroups.delete(null);
  const divergencesByHash = [...comparableGroups.values()]
    .map((nodes) => [...Map.groupBy(nodes, hashOf).values()])
    .filter((groups) => groups.length > 1);
  const divergencesByAlarm = members.flatMap((leader) =>
    divergencesFromAlarms(
      leader,
      members.filter((node) => !skipsHashChecks(node, leader)),
    ),
  );
  const isIdle = comparableGroups.size === 1 && !isAnyApplicationHashMissing;
  return divergencesByAlarm.length === 0 || (isIdle && divergencesByHash.length > 0)
    ? divergencesByHash
    : divergencesByAlarm;
}

/**
 * Whether `node` skips the periodic hash checks, because its version of the hash algorithm differs
 * from the leader's. For such a node, the absence of an alarm proves nothing, and an existing alarm
 * is out of date.
 */
function skipsHashChecks(node: NodeReport, leader: NodeReport): boolean {
  const [nodeStatus, statusOfLeader] = [statusOf(node), statusOf(leader)];
  return (
    nodeStatus !== null &&
    statusOfLeader !== null &&
    hashVersionOf(nodeStatus) !== hashVersionOf(statusOfLeader)
  );
}

function divergencesFromAlarms(leader: NodeReport, members: readonly NodeReport[]): Divergence[] {
  const matchesLeaderState = (node: NodeReport): boolean =>
    node === leader || haveSameState(node, leader);
  const membersWithAlarm = members.filter(
    (node) => mismatchedLeaderId(node) === leader.id && !matchesLeaderState(node),
  );
  if (membersWithAlarm.length === 0) return [];
  const disagreeing = members.filter((node) =>
    membersWithAlarm.some((other) => node === other || haveSameState(node, other)),
  );
  const followsLeaderWithoutAlarm = (node: NodeReport): boolean =>
    ["ok", "lagging"].includes(node.health) &&
    node.leaderId === leader.id &&
    mismatchedLeaderId(node) === null;
  const agreeing = members.filter(
    (node) =>
      !disagreeing.includes(node) && (matchesLeaderState(node) || followsLeaderWithoutAlarm(node)),
  );
  return [[agreeing, disagreeing]];
}

/**
 * A grouping key: nodes that share it must have equal state hashes. It consists of the software
 * version, the applied index and the version of the hash algorithm. Null if this node's hash cannot
 * be compared with any other.
 */
function comparisonKey(node: NodeReport): string | null {
  const status = statusOf(node);
  return status === null || node.health === "refused" ? null : hashComparisonKey(status);
}

function haveSameState(one: NodeReport, other: NodeReport): boolean {
  return (
    comparisonKey(one) !== null &&
    comparisonKey(one) === comparisonKey(other) &&
    hashOf(one) === hashOf(other)
  );
}

function hashOf(node: NodeReport): string | null {
  const status = statusOf(node);
  return status === null ? null : `${status.stateHash}${status.applicationHash ?? ""}`;
}

/**
 * The node's alarm: the id of the leader whose state hash it failed to match. Null if there is no
 * alarm.
 */
function mismatchedLeaderId(node: NodeReport): string | null {
  return statusOf(node)?.differsFrom ?? null;
}
