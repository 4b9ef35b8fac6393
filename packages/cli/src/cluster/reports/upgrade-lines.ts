import type { NodeStatus } from "@quorate/wire";

import type { Painter } from "../../output/colors.ts";
import type { JsonValue } from "../../output/json.ts";
import type { Hints } from "../../shell/hints.ts";
import { statusOf } from "../health/node-health.ts";
import type { ClusterReport } from "../health/report-types.ts";

/**
 * The statuses of the members that replied. Leaves out nodes that have no data yet, and are waiting
 * to bootstrap or join the cluster.
 */
export function memberStatuses({ nodes, members }: ClusterReport): NodeStatus[] {
  return nodes
    .flatMap((node) => statusOf(node) ?? [])
    .filter(
      ({ nodeId, waiting = null }) => waiting === null && members.some(({ id }) => id === nodeId),
    );
}

/**
 * The node's software version and the newest data format that it supports. The format tells apart
 * different builds that share a version number.
 */
function describeVersion({ softwareVersion, newestFormat = null }: NodeStatus): string {
  return `${softwareVersion} (${newestFormat === null ? "reads only older formats" : `reads up to format ${newestFormat}`})`;
}

/**
 * After an upgrade, a cluster can keep its old data format until `quorate finish-upgrade`, so that
 * a rollback stays possible. The format is then said to be "held". Returns the held format, or null
 * if there is none.
 */
function heldFormat(statuses: readonly NodeStatus[]): number | null {
  // Consider only the members with the highest format, because a lagging member may not have
  // applied `finish-upgrade` yet, or even received it.
  const format = Math.max(0, ...statuses.map((status) => status.format ?? 0));
  const atHighestFormat = statuses.filter((status) => status.format === format);
  const reportsHeldFormat = (status: NodeStatus): boolean => status.isUpgradeHeld === true;
  const isHeld = atHighestFormat.some(isFinishingUpgrade)
    ? atHighestFormat.every(reportsHeldFormat)
    : atHighestFormat.some(reportsHeldFormat);
  return isHeld ? format : null;
}

/**
 * Whether `finish-upgrade` has begun on the node but not completed. The data directory is already
 * marked with the new format, but the replicated store still uses the old format.
 */
function isFinishingUpgrade({ isUpgradeHeld, format, newestFormat }: NodeStatus): boolean {
  return isUpgradeHeld === true && format === newestFormat;
}

/**
 * The warnings about mixed versions and an unfinished upgrade. Neither affects the cluster's
 * health.
 */
export function upgradeLines(report: ClusterReport, paint: Painter, hints: Hints): string[] {
  const statuses = memberStatuses(report);
  const versions = [...Map.groupBy(statuses, describeVersion)].map(
    ([version, nodes]) => `${version} on ${nodes.map(({ nodeId }) => nodeId).join(", ")}`,
  );
  const isMixed = versions.length > 1;
  const lines = isMixed ? [`Mixed versions: ${versions.join("; ")}.`] : [];
  const heldFormatVersion = heldFormat(statuses);
  if (heldFormatVersion !== null) {
    const nextStepLabel = isMixed ? "When all run the new version" : "Next";
    const finishingIds = statuses.filter(isFinishingUpgrade).map(({ nodeId }) => nodeId);
    // Say that every node can be rolled back only if all members replied. `finish-upgrade` may
    // already have begun on a member that is down.
    const rollbackText =
      statuses.length < report.members.length
        ? "the nodes that replied can go back, unless a finish was attempted"
        : "every node can go back";
    const upgradeStateText =
      finishingIds.length > 0
        ? `a finish has begun, so ${finishingIds.join(", ")} cannot go back`
        : `format ${heldFormatVersion} is held, so ${rollbackText}`;
    lines.push(
      `Unfinished upgrade: ${upgradeStateText}.   ${nextStepLabel}: ${hints.rewrite("quorate finish-upgrade")}`,
    );
  } else if (isMixed && supportsNewerFormatThanInUse(statuses)) {
    lines.push(
      "The upgrade is not held: it becomes final when the last member is upgraded. See docs/guides/upgrading.md.",
    );
  }
  return lines.map((line) => `${paint("warning", "!")} ${line}`);
}

function supportsNewerFormatThanInUse(statuses: readonly NodeStatus[]): boolean {
  const highest = (field: "format" | "newestFormat"): number =>
    Math.max(0, ...statuses.map((status) => status[field] ?? 0));
  return highest("newestFormat") > highest("format");
}

/** The JSON output's fields about mixed versions and an unfinished upgrade. */
export function upgradeFields(report: ClusterReport): Record<string, JsonValue> {
  const statuses = memberStatuses(report);
  return {
    hasMixedVersions: new Set(statuses.map(describeVersion)).size > 1,
    isUpgradeHeld: heldFormat(statuses) !== null,
  };
}
