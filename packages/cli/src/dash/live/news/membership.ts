import { listed } from "../../../output/listed.ts";
import type { LiveEvent } from "../activity.ts";
import { appendedBy, between, committedBy } from "../entries.ts";
import { knownCopies, type Situation, stillLeading } from "../situation.ts";
import { counted, fitting, type News } from "./news.ts";

export function membershipNews(situation: Situation): News[] {
  return situation.recent.flatMap((event) => {
    const { nodeId, atMs, configuration, detail } = event;
    const isCurrent = ({ index }: { readonly index: number }): boolean =>
      index === detail?.configurationIndex;
    const isRunning = situation.running.some((one) => one.nodeId === nodeId);
    if (isRunning && committedBy(event).some((entry) => entry.kind === "new" && isCurrent(entry))) {
      const leaves = configuration.voters.includes(nodeId)
        ? ""
        : ` ${nodeId} is not among them, so it retires.`;
      const text = `${nodeId} commits C_new, which ends the joint phase: from now on only the votes of ${listed(configuration.voters)} count.${leaves}`;
      return [{ text, atMs, weight: 0.9 }];
    }
    const leader = stillLeading(event, situation);
    const entry = appendedBy(event).find(isCurrent);
    if (
      leader === undefined ||
      entry === undefined ||
      entry.index !== leader.detail?.configurationIndex
    ) {
      return [];
    }
    const text = entry.kind === "members" ? learnerText(event) : changeText(leader);
    return text === null ? [] : [{ text, atMs, weight: 0.85 }];
  });
}

function learnerText({ nodeId, configuration, detailBefore }: LiveEvent): string | null {
  const added = configuration.learners.filter(
    (id) => detailBefore?.configuration.learners.includes(id) === false,
  );
  if (added.length === 0) return null;
  return `${nodeId} adds ${listed(added)} without a vote: a learner is sent the log, but counts in no majority, so commits do not wait while it catches up.`;
}

/** The step of a membership change that a leader has appended but not committed. Null if none. */
export function changeText(leader: LiveEvent): string | null {
  const { nodeId, after, configuration, detail } = leader;
  const entry = between(leader, after.commitIndex).find(
    ({ index }) => index === detail?.configurationIndex,
  );
  if (entry?.term !== after.term || entry.kind === "members") return null;
  const copies = `${nodeId} knows of ${counted(configuration, knownCopies(leader, entry.index), "copies")}`;
  if (entry.kind === "joint") {
    return `${nodeId} appends C_old,new: in this joint phase, every decision needs both majorities. ${copies}…`;
  }
  const appends = `Both majorities have C_old,new, so it is committed, and ${nodeId} appends C_new`;
  return configuration.voters.includes(nodeId)
    ? fitting(`${appends}, where only the new voters count. ${copies}…`, `${appends}. ${copies}…`)
    : `${appends}. It is not in C_new, so it leads without counting itself…`;
}
