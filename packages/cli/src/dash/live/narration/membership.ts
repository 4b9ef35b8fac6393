import { formatList } from "../../../output/format-list.ts";
import type { LiveEvent } from "../activity.ts";
import { entriesAppendedIn, entriesBetween, entriesCommittedIn } from "../entries.ts";
import { nodesKnownToStore, type LiveContext, stateIfStillLeader } from "../live-context.ts";
import { describeQuorumCount, firstThatFits, type Narration } from "./narration.ts";

/**
 * Describes recent membership changes in sentences for the dashboard. The dashboard shows only the
 * sentence with the latest timestamp. To give a sentence priority, its `recencyBonus` is added to
 * that timestamp, in units of one message's travel time.
 *
 * A configuration entry's `kind` is one of:
 * - `joint`: the joint configuration, C_old,new.
 * - `new`: the C_new that ends a joint configuration.
 * - `members`: any other configuration, such as one that adds a learner.
 */
export function narrateMembership(context: LiveContext): Narration[] {
  return context.recentEvents.flatMap((event) => {
    const { nodeId, atMs, configuration, detail } = event;
    const isCurrentConfiguration = ({ index }: { readonly index: number }): boolean =>
      index === detail?.configurationIndex;
    const isRunning = context.runningNodes.some((one) => one.nodeId === nodeId);
    if (
      isRunning &&
      entriesCommittedIn(event).some(
        (entry) => entry.kind === "new" && isCurrentConfiguration(entry),
      )
    ) {
      const retirementText = configuration.voters.includes(nodeId)
        ? ""
        : ` ${nodeId} is not among them, so it retires.`;
      const text = `${nodeId} commits C_new, which ends the joint phase: from now on only the votes of ${formatList(configuration.voters)} count.${retirementText}`;
      return [{ text, atMs, recencyBonus: 0.9 }];
    }
    const leader = stateIfStillLeader(event, context);
    const entry = entriesAppendedIn(event).find(isCurrentConfiguration);
    if (
      leader === undefined ||
      entry === undefined ||
      entry.index !== leader.detail?.configurationIndex
    ) {
      return [];
    }
    const text =
      entry.kind === "members" ? addedLearnersText(event) : uncommittedChangeText(leader);
    return text === null ? [] : [{ text, atMs, recencyBonus: 0.85 }];
  });
}

function addedLearnersText({ nodeId, configuration, detailBefore }: LiveEvent): string | null {
  const added = configuration.learners.filter(
    (id) => detailBefore?.configuration.learners.includes(id) === false,
  );
  if (added.length === 0) return null;
  return `${nodeId} adds ${formatList(added)} without a vote: a learner is sent the log, but counts in no majority, so commits do not wait while it catches up.`;
}

/**
 * Describes the step of a membership change that a leader has appended but not committed. Null if
 * there is none.
 */
export function uncommittedChangeText(leader: LiveEvent): string | null {
  const { nodeId, after, configuration, detail } = leader;
  const entry = entriesBetween(leader, after.commitIndex).find(
    ({ index }) => index === detail?.configurationIndex,
  );
  if (entry?.term !== after.term || entry.kind === "members") return null;
  const replicaCountText = `${nodeId} knows of ${describeQuorumCount(configuration, nodesKnownToStore(leader, entry.index), "copies")}`;
  if (entry.kind === "joint") {
    return `${nodeId} appends C_old,new: in this joint phase, every decision needs both majorities. ${replicaCountText}…`;
  }
  const appendClause = `Both majorities have C_old,new, so it is committed, and ${nodeId} appends C_new`;
  return configuration.voters.includes(nodeId)
    ? firstThatFits(
        `${appendClause}, where only the new voters count. ${replicaCountText}…`,
        `${appendClause}. ${replicaCountText}…`,
      )
    : `${appendClause}. It is not in C_new, so it leads without counting itself…`;
}
