import { majorityOf } from "@quorate/node/playback";
import type { Configuration, EntryId, NodeId } from "@quorate/wire";
import type { Majority, Tally } from "../diagram/scene.ts";
import { type Activity, isIdle, type LiveEvent } from "./activity.ts";
import type { Outside } from "./outside.ts";

/** How long news stays on the screen, in flights of a message. */
const READING_FLIGHTS = 12;

/** All that is known at one moment. A node is represented by its last event. */
export interface Situation extends Activity, Outside {
  /** The events that are still news. */
  readonly recent: readonly LiveEvent[];
  readonly states: ReadonlyMap<NodeId, LiveEvent>;
  readonly running: readonly LiveEvent[];
  /** The running ones, the latest term first. */
  readonly leaders: readonly LiveEvent[];
  /** That of the latest leader, or else of the most up-to-date log. Null without a trace. */
  readonly configuration: Configuration | null;
}

export function situationOf(activity: Activity, outside: Outside): Situation {
  const { nowMs, nodes } = outside;
  const events = activity.events.filter(({ atMs }) => atMs <= nowMs);
  const states = new Map<NodeId, LiveEvent>();
  for (const event of events) states.set(event.nodeId, event);
  const running = nodes.flatMap(({ id, absence }) =>
    absence === null ? (states.get(id) ?? []) : [],
  );
  const leaders = running
    .filter(({ after }) => after.role === "leader")
    .toSorted((one, other) => other.after.term - one.after.term);
  const [newest] = (running.length > 0 ? running : [...states.values()])
    .filter(({ configuration }) => configuration.voters.length > 0)
    .toSorted((a, b) => b.after.lastIndex - a.after.lastIndex)
    .toSorted((a, b) => lastTermOf(b) - lastTermOf(a));
  return {
    ...activity,
    ...outside,
    events,
    recent: events.filter((one) => isFresh(one.atMs, outside) && !isIdle(one)),
    states,
    running,
    leaders,
    configuration: (leaders[0] ?? newest)?.configuration ?? null,
  };
}

export function isFresh(atMs: number, { nowMs, flightMs }: Outside): boolean {
  return nowMs - atMs < READING_FLIGHTS * flightMs;
}

function lastTermOf({ detail }: LiveEvent): number {
  return (detail?.log.at(-1) ?? detail?.snapshot)?.term ?? 0;
}

/** The present state of the node of `event`, if it is running and leads the same term. */
export function stillLeading(event: LiveEvent, { leaders }: Situation): LiveEvent | undefined {
  return leaders.find(
    ({ nodeId, after }) => nodeId === event.nodeId && after.term === event.after.term,
  );
}

/** The nodes of these events, sorted. */
export function idsOf(events: readonly LiveEvent[]): NodeId[] {
  return [...new Set(events.map(({ nodeId }) => nodeId))].toSorted();
}

export function holds({ detail }: LiveEvent, { index, term }: EntryId): boolean {
  return detail?.log.some((entry) => entry.index === index && entry.term === term) === true;
}

/** The nodes that a leader knows to have stored its entry `index`. */
export function knownCopies({ nodeId, detail }: LiveEvent, index: number): NodeId[] {
  const { peers = [], durableIndex = 0 } = detail ?? {};
  const all = [{ id: nodeId, matchIndex: durableIndex }, ...peers];
  return all.filter(({ matchIndex }) => matchIndex >= index).map(({ id }) => id);
}

export function isClientRead(requestId: number, { events }: Situation): boolean {
  return events.some(({ fact }) => fact.kind === "read" && fact.requestId === requestId);
}

/** The followers that have confirmed a leader. Null unless a client's read waits for that. */
export function confirmers(
  detail: LiveEvent["detail"],
  situation: Situation,
): readonly NodeId[] | null {
  const { requestIds = [], confirmedBy = null } = detail?.round ?? {};
  return requestIds.some((id) => isClientRead(id, situation)) ? confirmedBy : null;
}

/** How many of `ids` are voters: of C_old and of C_new, in a joint configuration. */
export function countIn(
  { voters, votersOutgoing }: Configuration,
  ids: readonly NodeId[],
): Omit<Tally, "of"> {
  const among = (group: readonly NodeId[]): Majority => ({
    count: group.filter((id) => ids.includes(id)).length,
    needed: majorityOf(group.length),
  });
  return votersOutgoing.length === 0
    ? among(voters)
    : { ...among(votersOutgoing), inNew: among(voters) };
}

/** Whether `peer` may be running, and the link between the two is cut in neither direction. */
export function reaches(id: NodeId, peer: NodeId, { links, nodes }: Outside): boolean {
  const absence = nodes.find((node) => node.id === peer)?.absence ?? null;
  const isCut = links.some(
    ({ from, to, state }) =>
      state === "cut" && ((from === id && to === peer) || (from === peer && to === id)),
  );
  return (absence === null || absence === "unknown") && !isCut;
}
