import { nameOfMember } from "@quorate/wire";

import type { Target } from "../target.ts";
import { statusOf } from "./node-health.ts";
import type { ClusterReport } from "./report-types.ts";

/**
 * Describes automatic membership changes that are expected but have not begun: hosts that are about
 * to join, and members that have moved to a new address. The health report does not show these.
 * @param isReachable Tells whether a node replies to this command at an address.
 */
export function describePendingHosts(
  target: Target,
  report: ClusterReport,
  isReachable: (address: string) => boolean,
): string[] {
  const { members, nodes } = report;
  const moved = members.flatMap(({ id, address }) => {
    const node = nodes.find((each) => each.id === id);
    const advertisedAddress = node === undefined ? undefined : statusOf(node)?.address;
    // If the registered address still works (for example through DNS or a proxy), the leader keeps
    // it, so no change is pending.
    if (advertisedAddress === undefined || advertisedAddress === address || isReachable(address)) {
      return [];
    }
    // Trust the new address if a node replied there. Also trust it if it is a configured endpoint,
    // because this command may simply not have connected to it yet.
    const hasMoved = isReachable(advertisedAddress) || target.endpoints.includes(advertisedAddress);
    return hasMoved
      ? [`${id} has moved to ${advertisedAddress}, but is still a member at ${address}`]
      : [];
  });
  return [...describeNonMemberHosts(target, report), ...moved];
}

/**
 * Describes the hosts that are listed in `initial-cluster` but are not members, for example because
 * a recovery left them out.
 */
export function describeNonMemberHosts(target: Target, { members }: ClusterReport): string[] {
  if (members.length === 0) return [];
  const names = new Set(members.map(({ id }) => nameOfMember(id)));
  return (target.isAutoJoin === true ? (target.members ?? []) : [])
    .filter(({ name }) => !names.has(name))
    .map(
      ({ name, address }) =>
        `${name} (${address}) is in initial-cluster, but is not a member: start it to let it join or, if it was removed, take it off the list with quorate new --update`,
    );
}
