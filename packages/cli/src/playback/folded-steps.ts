/* Folds steps that are alike, such as the messages of a broadcast, into one. */
import { isDeepStrictEqual } from "node:util";
import type { NodeId } from "@quorate/wire";
import type { Ordered } from "./causal-order.ts";
import type { Episode, Step } from "./episode.ts";
import type { Told } from "./episode-steps.ts";
import type { Coverage } from "./trace-gaps.ts";

/** `episode` as a reader sees it first. A node that was dead has no trace to miss. */
export function folded(episode: Episode): Episode {
  const { foldedSteps: steps = [], absences } = episode;
  if (steps.length === 0) return episode;
  const isDead = (id: NodeId): boolean =>
    absences?.get(id)?.condition === "down" || steps.at(-1)?.down?.includes(id) === true;
  const gaps = episode.gaps.filter(({ nodeId }) => !isDead(nodeId));
  return { ...episode, steps, gaps, unfolded: episode };
}

/** Leaves out the messages to nodes that have no trace at the time, and do not reply. */
export function withoutDeadEnds(all: readonly Told[], coverage: Coverage): Told[] {
  const lastHeard = new Map(all.map(({ step }, at) => [step.message?.from, at]));
  return all.filter(({ ordered: { event, atMs } }, at) => {
    if (event.fact.kind !== "send") return true;
    const { peer, isPeerDown, message } = event.fact;
    if (isPeerDown) return false;
    if (coverage.covers(peer, atMs, atMs) || (lastHeard.get(peer) ?? -1) > at) return true;
    return message.type.endsWith("Reply");
  });
}

interface Group {
  readonly members: [Told, ...Told[]];
  /** The members that change their nodes' states. */
  readonly changes: Told[];
}

/** One step for each group of `all`, which are some of the steps of `order`. */
export function foldSteps(
  order: readonly Ordered[],
  all: readonly Told[],
  statesBefore: Step["states"] = new Map(),
): Step[] {
  const states = new Map(statesBefore);
  return groupsOf(order, all).map(({ members, changes }, at) => {
    for (const { ordered } of changes) states.set(ordered.event.nodeId, ordered.event.after);
    const [{ step }] = members;
    const one = { ...step, states: new Map(states), ...(at === 0 ? { statesBefore } : {}) };
    const alike = members.at(-1)?.alike;
    if (members.length === 1 || alike === undefined) return one;
    const messages = members.flatMap((member) => member.step.message ?? []);
    const isBroadcast = messages.every(({ from }) => from === step.message?.from);
    const nodeId = (isBroadcast ? step.message?.from : null) ?? step.nodeId;
    return { ...one, nodeId, messages, sentence: `${alike.clause(members)}.` };
  });
}

/**
 * A step joins the last group of its kind, unless that would move it before its cause, or reorder
 * its node's changes. So every node goes through its real states, in their real order.
 */
function groupsOf(order: readonly Ordered[], all: readonly Told[]): Group[] {
  const toldAt = Map.groupBy(all, ({ ordered }) => ordered);
  const groups: Group[] = [];
  /** The last groups in which each node took part, and in which it changed. */
  const places = new Map<NodeId, { acted: number; changed: number; state: unknown }>();
  const sentAfter = new Map<Ordered | null, number>();
  for (const ordered of order) {
    const { nodeId, fact, after, before } = ordered.event;
    const place = places.get(nodeId) ?? { acted: 0, changed: 0, state: before };
    places.set(nodeId, place);
    sentAfter.set(ordered, place.acted);
    for (const told of toldAt.get(ordered) ?? []) {
      const isChange = fact.kind !== "receive" || !isDeepStrictEqual(place.state, after);
      // Without its sender's trace, any earlier step may be the cause of a message.
      const cause =
        fact.kind === "receive" ? (sentAfter.get(ordered.partner) ?? groups.length - 1) : 0;
      const earliest = Math.max(cause, isChange ? place.acted : place.changed);
      const at = told.isImplied === true ? place.acted : join(groups, told, earliest);
      place.acted = Math.max(place.acted, at);
      if (!isChange) continue;
      groups[at]?.changes.push(told);
      [place.changed, place.state] = [at, after];
    }
  }
  return groups;
}

/** Adds `told` to a group from `earliest` on, or to a new one, and returns that group's index. */
function join(groups: Group[], told: Told, earliest: number): number {
  const at = groups.findLastIndex(({ members }) => members[0].alike?.kind === told.alike?.kind);
  const members: Told[] = groups[at]?.members ?? [];
  const isRetry = members.some(({ alike }) => alike?.nodeId === told.alike?.nodeId);
  if (told.alike === undefined || isRetry || at < earliest) {
    return groups.push({ members: [told], changes: [] }) - 1;
  }
  members.push(told);
  return at;
}
