import type { NodeId } from "@quorate/wire";
import type { RaftView } from "../raft/index.ts";
import { majorityOf } from "../raft/index.ts";
import type { LagMonitor } from "../reports/lag-monitor.ts";

/** How a change of voters affects the number of failures that the cluster tolerates. */
export interface QuorumImpact {
  /**
   * Text for the operator: how many voters respond, and how many may fail, before, during and after
   * the change.
   */
  readonly summaryLines: readonly string[];
  /**
   * How many voters respond and how many may fail after the change. This is the last of
   * `summaryLines`, without its "votes:" or "votes after:" prefix.
   */
  readonly votesAfterText: string;
  /** Voter failures tolerated after the change. Negative if too few voters are responding. */
  readonly faultToleranceAfter: number;
}

/**
 * Works out how many failures the cluster would tolerate with `voters` as its new voters. `view` is
 * the leader's Raft state, and `nodeId` is the leader's id. A voter counts as failed if it is
 * lagging, or has not replied for an election timeout. A member that is being added counts as
 * healthy, because it becomes a voter only once it has caught up.
 */
export function describeQuorum(
  view: RaftView,
  nodeId: NodeId,
  voters: readonly NodeId[],
  lag: LagMonitor,
): QuorumImpact {
  const respondingIds = new Set(
    view.peers.filter((peer) => peer.recentlyActive).map(({ id }) => id),
  );
  respondingIds.add(nodeId);
  const lagging = view.configuration.voters.filter(
    (id) => respondingIds.has(id) && lag.isLagging(id),
  );
  const before = assessVoters(view.configuration.voters, respondingIds, lagging);
  const peerIds = new Set(view.peers.map(({ id }) => id));
  const newcomers = voters.filter((id) => id !== nodeId && !peerIds.has(id));
  const after = assessVoters(voters, respondingIds, lagging, newcomers);
  const areVotersChanging = !sameVoters(view.configuration.voters, voters);
  if (!areVotersChanging) {
    // The voters stay the same, so count lagging voters as healthy. Otherwise their lag could block
    // the very change that would fix it, such as correcting an address.
    const faultToleranceAfter = before.tolerance + lagging.length;
    return {
      summaryLines: [`votes: ${before.text}`],
      votesAfterText: before.text,
      faultToleranceAfter,
    };
  }
  return {
    summaryLines: [
      `votes before: ${before.text}`,
      `votes during: needs majorities of both the old and the new voters; ${describeTolerance(
        Math.min(before.tolerance, after.tolerance),
      )}`,
      `votes after: ${after.text}`,
    ],
    votesAfterText: after.text,
    faultToleranceAfter: after.tolerance,
  };
}

function assessVoters(
  voters: readonly NodeId[],
  respondingIds: ReadonlySet<NodeId>,
  lagging: readonly NodeId[],
  newcomers: readonly NodeId[] = [],
): { readonly text: string; readonly tolerance: number } {
  const silentVoters = voters.filter((id) => !respondingIds.has(id) && !newcomers.includes(id));
  const majority = majorityOf(voters.length);
  const laggingVoters = voters.filter((id) => lagging.includes(id));
  const tolerance = voters.length - silentVoters.length - laggingVoters.length - majority;
  const responding = voters.length - silentVoters.length - newcomers.length;
  const respondingText = `${responding} of ${voters.length} voters respond`;
  const newcomersText = newcomers.map((id) => `, ${id} counts once it has caught up`).join("");
  const silentText = silentVoters.length === 0 ? "" : ` (not ${silentVoters.join(", ")})`;
  const laggingText =
    laggingVoters.length === 0 ? "" : `, ${laggingVoters.join(" and ")} cannot keep up`;
  const text = `${respondingText}${silentText}${laggingText}${newcomersText}, the quorum is ${majority}; ${describeTolerance(tolerance)}`;
  return { text, tolerance };
}

function describeTolerance(tolerance: number): string {
  if (tolerance < 0) return `${-tolerance} too few: nothing can be committed`;
  if (tolerance > 1) return `${tolerance} further failures are tolerated`;
  return `${tolerance === 0 ? "no" : 1} further failure is tolerated`;
}

function sameVoters(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
