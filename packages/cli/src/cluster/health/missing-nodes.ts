/* Describes the nodes that do not reply, and the commands that bring them back. */
import { hasInjectedFaults, type NodeHealth } from "./node-health.ts";
import type { ClusterReport, NodeReport } from "./report-types.ts";
import { formatList } from "../../output/format-list.ts";

/** How to describe nodes that do not reply, by health. */
const MISSING_DESCRIPTIONS: readonly (readonly [NodeHealth, string])[] = [
  ["starting", "starting"],
  ["waiting", "waiting without data"],
  ["down", "down (connection refused)"],
  ["lost data", "down (data deleted)"],
  ["replaced", "left with data from before a restore or recovery"],
  ["paused", "paused"],
  ["silent", "silent (connected, no answer)"],
  ["unreachable", "unreachable"],
];

/**
 * Describes the nodes that do not reply, with one phrase for each health state, such as `n2 and n3
 * are paused`. With `isDetailed`, each unreachable node gets its own phrase, which includes the
 * reason.
 */
export function describeMissingByHealth(
  nodes: readonly NodeReport[],
  isDetailed: boolean,
): string[] {
  return MISSING_DESCRIPTIONS.flatMap(([health, description]) => {
    const matchingNodes = nodes.filter((node) => node.health === health);
    if (matchingNodes.length === 0) return [];
    if (!isDetailed || health !== "unreachable") {
      return [describeNodesAs(matchingNodes, description)];
    }
    return matchingNodes.map(({ id, answer }) =>
      answer.kind === "unreachable"
        ? `${id} is ${description}: ${answer.detail}`
        : `${id} is ${description}`,
    );
  });
}

/** Why nodes are missing: `n2 and n3 are down (connection refused)`. */
export function describeMissing(nodes: readonly NodeReport[]): string | null {
  const parts = describeMissingByHealth(nodes, false);
  return parts.length === 0 ? null : parts.join(", ");
}

/** Commands that restore down or paused nodes, and remove injected faults. */
export function repairCommands(nodes: readonly NodeReport[]): string[] {
  // During a recovery, advise only finishing it. If the lost members were started now, they could
  // form a quorum of the old cluster that the recovery is replacing.
  if (isRecovering(nodes)) return ["quorate recover"];
  const localNodes = nodes.filter(
    (node) => node.localState !== null && node.isDroppedByRecovery !== true,
  );
  const down = localNodes.filter((node) => node.health === "down").map((node) => node.id);
  const idsWithLostData = localNodes
    .filter((node) => node.health === "lost data")
    .map((node) => node.id);
  const paused = localNodes.filter((node) => node.health === "paused").map((node) => node.id);
  return [
    ...(down.length > 0 ? [`quorate start ${down.join(" ")}`] : []),
    ...(paused.length > 0 ? [`quorate resume ${paused.join(" ")}`] : []),
    ...(nodes.some((node) => node.peersWithCutLink.length > 0 || hasInjectedFaults(node))
      ? ["quorate heal"]
      : []),
    // This command comes last, because replacing a member needs the majority that the commands
    // above restore.
    ...(idsWithLostData.length > 0 && nodes.some(({ isQuorumLost }) => isQuorumLost === true)
      ? ["quorate recover"]
      : idsWithLostData.map((id) => `quorate member replace ${id}`)),
  ];
}

/**
 * If no member of a local cluster replies, the `--endpoints` flag that reaches the other nodes on
 * its ports, which were probably started by hand. Null if there are none.
 */
export function otherNodesFlag({ health, nodes }: ClusterReport): string | null {
  const other = nodes.find(({ isPortTaken }) => isPortTaken === true);
  return health === "unreachable" && other !== undefined ? `--endpoints ${other.address}` : null;
}

/**
 * Whether a `quorate recover` has started but not finished. A node reports `isSealed` once that
 * command has taken it out of the old cluster.
 */
export function isRecovering(nodes: readonly NodeReport[]): boolean {
  return nodes.some(({ waiting }) => waiting?.isSealed === true);
}

/** `n2 and n3 are paused`. */
export function describeNodesAs(nodes: readonly NodeReport[], description: string): string {
  return `${formatNodeNames(nodes)} ${nodes.length === 1 ? "is" : "are"} ${description}`;
}

/** `n1`, `n1 and n2`, `n1, n2 and n3`. */
export function formatNodeNames(nodes: readonly NodeReport[]): string {
  return formatList(nodes.map(({ id }) => id));
}
