import type { NodeId, NodeStatus } from "@quorate/wire";

import type { ClusterReport } from "../cluster/health/report-types.ts";
import { leaderStatus } from "../cluster/health/member-progress.ts";
import { votingGroups } from "../cluster/health/safe-losses.ts";
import { formatDuration } from "../shell/durations.ts";
import { type Cause, statusesIn } from "../cluster/health/findings.ts";

/** A median sync or a round trip longer than this is reported as slow. */
const SLOW_MS = 10;
/** The same threshold for the p99 of syncs and writes. */
const SLOW_TAIL_MS = 50;
/** Of fewer samples, the p99 is the single worst one, such as a sync while the node started. */
const TAIL_SAMPLES_MIN = 100;

type SlowPart = Cause & { readonly tookMs: number };

/** Slow disks and links, slowest first. Each text gives the figure that is above its threshold. */
export function slowParts(report: ClusterReport): Cause[] {
  const leader = leaderStatus(report);
  const areWritesStalled =
    (leader?.commitP99Ms ?? 0) > SLOW_TAIL_MS && (leader?.writesApplied ?? 0) >= TAIL_SAMPLES_MIN;
  // A commit waits neither for a learner nor for a node that is cut off.
  const voters = votingGroups(report.members)
    .flat()
    .filter((id) => report.leader?.cutFrom.includes(id) !== true);
  return statusesIn(report)
    .filter(({ nodeId }) => voters.includes(nodeId))
    .flatMap((status) => [...slowDisk(status, areWritesStalled), ...slowLinks(status, voters)])
    .toSorted((a, b) => b.tookMs - a.tookMs);
}

function slowDisk(status: NodeStatus, areWritesStalled: boolean): SlowPart[] {
  const { nodeId, persistP50Ms, persistP99Ms, dataDirectory, aimedFaults = [] } = status;
  const [usualMs, worstMs] = [persistP50Ms ?? 0, persistP99Ms ?? 0];
  const [usual, worst] = [usualMs, worstMs].map(formatDuration);
  const isInjected = aimedFaults.some(({ kind }) => kind === "disk");
  const code = "slowDisk";
  const remedy = isInjected
    ? "quorate heal"
    : `quorate doctor measures it now; if it is still slow, move ${dataDirectory} to a faster or dedicated disk`;
  if (usualMs > SLOW_MS) {
    const text = `the disk of ${nodeId} took ${usual} per recent sync (p99 ${worst})`;
    return [{ tookMs: usualMs, code, text, remedy }];
  }
  if (worstMs <= SLOW_TAIL_MS || !(areWritesStalled || isInjected)) return [];
  const text = `the disk of ${nodeId} took ${worst} or more for the slowest 1 % of recent syncs`;
  return [{ tookMs: worstMs, code, text, remedy }];
}

function slowLinks({ nodeId, role, peers }: NodeStatus, voters: readonly NodeId[]): SlowPart[] {
  return (role === "leader" ? peers : []).flatMap(({ id, roundTripMs, connected }) =>
    connected && voters.includes(id) && roundTripMs !== null && roundTripMs > SLOW_MS
      ? {
          tookMs: roundTripMs,
          code: "slowLine",
          text: `a round trip from ${nodeId} to ${id} takes ${formatDuration(roundTripMs)}`,
          remedy: "quorate doctor distinguishes a slow network from a busy CPU",
        }
      : [],
  );
}
