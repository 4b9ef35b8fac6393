import type { ClusterReport, NodeReport } from "./cluster-report.ts";
import { areWhat, MISSING_WORDS } from "./health-reasons.ts";
import { isAimedAt, isStuck } from "./node-health.ts";
import { votingGroups } from "./safe-losses.ts";

/** `2/3 up`, and whatever else decides whether that is enough. */
function describeVotes({ up, size, together, members, nodes }: ClusterReport): string {
  const [voters = [], old] = votingGroups(members);
  const stuck = nodes.filter((node) => isStuck(node) && voters.includes(node.id));
  const lagging = nodes.filter(({ health }) => health === "lagging");
  const oldUp = nodes.filter(({ id, role }) => role !== null && old?.includes(id) === true);
  return [
    `${up}/${size} up`,
    ...(together < up ? [`${together} on one side`] : []),
    ...(stuck.length > 0 ? [`${stuck.length} cannot vote`] : []),
    ...(lagging.length > 0 ? [`${lagging.length} lagging`] : []),
    ...(old === undefined ? [] : [`${oldUp.length}/${old.length} of the old voters`]),
  ].join(", ");
}

/** `2/3 up; no more loss is safe`. */
export function describeMargin(report: ClusterReport): string {
  const { quorum, lossesSafe, members } = report;
  const there = describeVotes(report);
  const needed = votingGroups(members).length > 1 ? "a majority of both is" : `${quorum} are`;
  if (lossesSafe < 0) return `${there}, ${needed} needed: no quorum`;
  if (lossesSafe === 0) return `${there}; no more loss is safe`;
  if (lossesSafe === 1) return `${there}; one more loss is safe`;
  return `${there}; ${lossesSafe} more losses are safe`;
}

/** One sentence on the cluster's health, with the sign that also says it without colour. */
export function describeHealth(report: ClusterReport): { sign: "✓" | "!" | "✗"; text: string } {
  const margin = [describeMargin(report), ...report.reasons].map((text) => `${text}.`).join(" ");
  const led = `leader ${report.leader?.id ?? "-"}, term ${report.term ?? "-"}`;
  switch (report.health) {
    case "healthy":
      return { sign: "✓", text: `healthy: ${led}. ${margin}` };
    case "degraded":
      return { sign: "!", text: `degraded: ${led}. ${margin}` };
    case "noLeader":
      return { sign: "!", text: `no leader: an election is under way. ${margin}` };
    case "noQuorum":
      return { sign: "✗", text: `nothing can be committed: ${margin}` };
    case "unreachable":
      return report.nodes.some(({ health }) => health === "starting")
        ? { sign: "!", text: "no node answers yet: they start." }
        : { sign: "✗", text: "no node answers." };
  }
}

/** Commands that bring back what is down or paused. */
export function repairCommands(nodes: readonly NodeReport[]): string[] {
  const local = nodes.filter((node) => node.localState !== null);
  const down = local.filter((node) => node.health === "down").map((node) => node.id);
  const lost = local.filter((node) => node.health === "lost data").map((node) => node.id);
  const paused = local.filter((node) => node.health === "paused").map((node) => node.id);
  return [
    ...(down.length > 0 ? [`quorate start ${down.join(" ")}`] : []),
    ...(paused.length > 0 ? [`quorate resume ${paused.join(" ")}`] : []),
    ...(nodes.some((node) => node.cutFrom.length > 0 || isAimedAt(node)) ? ["quorate heal"] : []),
    // Last, because it takes the majority that the others bring back.
    ...lost.map((id) => `quorate member replace ${id}`),
  ];
}

/** Why nodes are missing: `n2 and n3 are down (connection refused)`. */
export function describeMissing(nodes: readonly NodeReport[]): string | null {
  const parts = MISSING_WORDS.flatMap(([health, words]) => {
    const found = nodes.filter((node) => node.health === health);
    return found.length === 0 ? [] : [areWhat(found, words)];
  });
  return parts.length === 0 ? null : parts.join(", ");
}
