import type { NodeReport } from "./cluster-report.ts";
import { statusOf } from "./node-health.ts";

/** Two or more sides whose states differ. A member of which nothing is known is on none. */
type Split = readonly (readonly NodeReport[])[];

/**
 * Finds members whose states differ. In a busy cluster their alarms tell. An idle cluster makes no
 * checks, so an alarm may be missing or out of date; but its members rest at one entry, where their
 * hashes can be compared.
 */
export function stateSplits(members: readonly NodeReport[]): Split[] {
  const places = Map.groupBy(members, placeOf);
  places.delete(null);
  const byHash = [...places.values()]
    .map((nodes) => [...Map.groupBy(nodes, hashOf).values()])
    .filter((sides) => sides.length > 1);
  const byAlarm = members.flatMap((leader) => alarmsAbout(leader, members));
  const isAtRest = places.size === 1;
  return byAlarm.length === 0 || (isAtRest && byHash.length > 0) ? byHash : byAlarm;
}

function alarmsAbout(leader: NodeReport, members: readonly NodeReport[]): Split[] {
  const isLikeLeader = (node: NodeReport): boolean => node === leader || isSame(node, leader);
  const alarmed = members.filter((node) => alarmOf(node) === leader.id && !isLikeLeader(node));
  if (alarmed.length === 0) return [];
  const against = members.filter((node) =>
    alarmed.some((other) => node === other || isSame(node, other)),
  );
  const passesChecks = (node: NodeReport): boolean =>
    ["ok", "lagging"].includes(node.health) &&
    node.leaderId === leader.id &&
    alarmOf(node) === null;
  const along = members.filter(
    (node) => !against.includes(node) && (isLikeLeader(node) || passesChecks(node)),
  );
  return [[along, against]];
}

/** Hashes can be compared between nodes with the same place; null: with none. */
function placeOf(node: NodeReport): string | null {
  const status = statusOf(node);
  if (status === null || status.stateHash === "" || node.health === "refused") return null;
  // The first release, which tells no quota, takes no part in comparisons.
  if ((status.storeMaxBytes ?? 0) === 0) return null;
  const hasApplicationHash = (status.applicationHash ?? null) !== null;
  return `${status.softwareVersion} ${status.lastApplied} ${hasApplicationHash}`;
}

function isSame(one: NodeReport, other: NodeReport): boolean {
  return placeOf(one) !== null && placeOf(one) === placeOf(other) && hashOf(one) === hashOf(other);
}

function hashOf(node: NodeReport): string | null {
  const status = statusOf(node);
  return status === null ? null : `${status.stateHash}${status.applicationHash ?? ""}`;
}

function alarmOf(node: NodeReport): string | null {
  return statusOf(node)?.differsFrom ?? null;
}
