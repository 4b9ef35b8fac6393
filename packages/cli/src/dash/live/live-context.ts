import { majorityOf } from "@quorate/node/playback";
import type { Configuration, EntryId, NodeId } from "@quorate/wire";
import type { QuorumCount, Tally } from "../diagram/scene.ts";
import { type Activity, isIdleHeartbeat, type LiveEvent } from "./activity.ts";
import type { ObservedFacts } from "./observed-facts.ts";

/**
 * How long an event counts as recent, as a multiple of the one-way message delay. The dashboard
 * narrates (describes in words) only recent events.
 */
const RECENT_WINDOW_IN_MESSAGE_DELAYS = 12;

/**
 * Everything known about the cluster at one moment, for drawing and narrating it. Each node is
 * represented by its latest trace event, whose `after` field holds the node's state after that
 * event.
 */
export interface LiveContext extends Activity, ObservedFacts {
  /** The events that are recent enough to narrate. */
  readonly recentEvents: readonly LiveEvent[];
  readonly latestEventByNode: ReadonlyMap<NodeId, LiveEvent>;
  readonly runningNodes: readonly LiveEvent[];
  /** The leaders that are running, highest term first. */
  readonly leaders: readonly LiveEvent[];
  /**
   * The membership configuration of the leader with the highest term, or else of the node with the
   * most up-to-date log. Null if no trace events have been received.
   */
  readonly configuration: Configuration | null;
}

export function createLiveContext(activity: Activity, observed: ObservedFacts): LiveContext {
  const { nowMs, nodes } = observed;
  const events = activity.events.filter(({ atMs }) => atMs <= nowMs);
  const latestEventByNode = new Map<NodeId, LiveEvent>();
  for (const event of events) latestEventByNode.set(event.nodeId, event);
  const runningNodes = nodes.flatMap(({ id, unavailableReason }) =>
    unavailableReason === null ? (latestEventByNode.get(id) ?? []) : [],
  );
  return {
    ...activity,
    ...observed,
    events,
    recentEvents: events.filter(
      (event) => isRecent(event.atMs, observed) && !isIdleHeartbeat(event),
    ),
    latestEventByNode,
    runningNodes,
    leaders: leadersAmong(runningNodes),
    configuration:
      runningNodes.length > 0
        ? configurationAmong(runningNodes)
        : newestConfiguration([...latestEventByNode.values()]),
  };
}

function leadersAmong(nodes: readonly LiveEvent[]): LiveEvent[] {
  return nodes
    .filter(({ after }) => after.role === "leader")
    .toSorted((one, other) => other.after.term - one.after.term);
}

/** The configuration that these running nodes go by. Null if none of them has one. */
export function configurationAmong(nodes: readonly LiveEvent[]): Configuration | null {
  return leadersAmong(nodes)[0]?.configuration ?? newestConfiguration(nodes);
}

function newestConfiguration(nodes: readonly LiveEvent[]): Configuration | null {
  const [mostUpToDateNode] = nodes
    .filter(({ configuration }) => configuration.voters.length > 0)
    .toSorted((a, b) => b.after.lastIndex - a.after.lastIndex)
    .toSorted((a, b) => lastLogTermOf(b) - lastLogTermOf(a));
  return mostUpToDateNode?.configuration ?? null;
}

export function isRecent(atMs: number, { nowMs, messageDelayMs }: ObservedFacts): boolean {
  return nowMs - atMs < RECENT_WINDOW_IN_MESSAGE_DELAYS * messageDelayMs;
}

function lastLogTermOf({ detail }: LiveEvent): number {
  return (detail?.log.at(-1) ?? detail?.snapshot)?.term ?? 0;
}

/**
 * If the node that produced `event` is running and is the leader of that event's term, returns the
 * node's latest event, which holds its current state.
 */
export function stateIfStillLeader(
  event: LiveEvent,
  { leaders }: LiveContext,
): LiveEvent | undefined {
  return leaders.find(
    ({ nodeId, after }) => nodeId === event.nodeId && after.term === event.after.term,
  );
}

/** The nodes of these events, sorted. */
export function nodeIdsOf(events: readonly LiveEvent[]): NodeId[] {
  return [...new Set(events.map(({ nodeId }) => nodeId))].toSorted();
}

export function hasEntry({ detail }: LiveEvent, { index, term }: EntryId): boolean {
  return detail?.log.some((entry) => entry.index === index && entry.term === term) === true;
}

/** The nodes that a leader knows to have stored its entry `index`. */
export function nodesKnownToStore({ nodeId, detail }: LiveEvent, index: number): NodeId[] {
  const { peers = [], durableIndex = 0 } = detail ?? {};
  const replicas = [{ id: nodeId, matchIndex: durableIndex }, ...peers];
  return replicas.filter(({ matchIndex }) => matchIndex >= index).map(({ id }) => id);
}

export function isClientRead(requestId: number, { events }: LiveContext): boolean {
  return events.some(({ fact }) => fact.kind === "read" && fact.requestId === requestId);
}

/**
 * The followers that have confirmed the node's leadership in the current ReadIndex round. Null
 * unless a client's read is waiting for that round.
 */
export function readIndexConfirmers(
  detail: LiveEvent["detail"],
  context: LiveContext,
): readonly NodeId[] | null {
  const { requestIds = [], confirmedBy = null } = detail?.readRound ?? {};
  return requestIds.some((id) => isClientRead(id, context)) ? confirmedBy : null;
}

/** Counts the voters among `ids`. In a joint configuration, C_old and C_new are counted separately. */
export function countVoters(
  { voters, votersOutgoing }: Configuration,
  ids: readonly NodeId[],
): Omit<Tally, "counted"> {
  const countIn = (group: readonly NodeId[]): QuorumCount => ({
    count: group.filter((id) => ids.includes(id)).length,
    needed: majorityOf(group.length),
  });
  return votersOutgoing.length === 0
    ? countIn(voters)
    : { ...countIn(votersOutgoing), inNewConfig: countIn(voters) };
}

/**
 * Whether node `id` may be able to reach `peer`: `peer` is not known to be unavailable, and their
 * link is not cut in either direction.
 */
export function mayReach(id: NodeId, peer: NodeId, { links, nodes }: ObservedFacts): boolean {
  const peerUnavailableReason = nodes.find((node) => node.id === peer)?.unavailableReason ?? null;
  const isCut = links.some(
    ({ from, to, state }) =>
      state === "cut" && ((from === id && to === peer) || (from === peer && to === id)),
  );
  return (peerUnavailableReason === null || peerUnavailableReason === "unknown") && !isCut;
}
