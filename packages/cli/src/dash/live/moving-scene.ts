import type { Configuration, NodeId } from "@quorate/wire";
import { isMember, type Membership, membershipIn } from "../../playback/membership.ts";
import { sceneSides } from "../diagram/live-scene.ts";
import type { Scene, SceneNode, SceneSide, NodeInternals, TracedState } from "../diagram/scene.ts";
import { sceneLog } from "./entries.ts";
import { clientMessages, messagesInFlight } from "./messages.ts";
import type { ObservedNode } from "./observed-facts.ts";
import { configurationAmong, type LiveContext } from "./live-context.ts";
import { tallyOf } from "./tally.ts";

const UNKNOWN_RAFT_STATE = {
  role: "unknown",
  term: null,
  votedFor: null,
  votes: null,
  lastIndex: null,
  commitIndex: null,
} as const;

const NO_LOG = { log: [], snapshot: null, lastApplied: 0 };

/**
 * Builds one frame of the animated cluster diagram. The result lists the nodes, links and messages
 * to draw.
 *
 * A node's state comes from its trace of Raft events: `after` is the state after the event being
 * shown, and `detail` adds the log and the followers' progress. For a node without a trace, the
 * state comes from its status report (`nodeFromStatus` and `logFromStatus`).
 */
export function animatedScene(context: LiveContext): Scene {
  const { links, configuration } = context;
  const partitionSides = sidesOf(context);
  const nodes = context.nodes.map((node) =>
    toSceneNode(node, membershipOf(node, partitionSides, context), context),
  );
  const { voters = [], votersOutgoing = [] } = configuration ?? {};
  const isJoint = votersOutgoing.length > 0;
  const clientArrows = clientMessages(context);
  return {
    nodes,
    // Each message is animated individually, so a link needs no traffic indicators, and shows only
    // its faults.
    links: links.map((link) => ({ ...link, messagesPerSecond: null, isReplicating: false })),
    partitionSides,
    messages: [...clientArrows, ...messagesInFlight(context)],
    hasClient: clientArrows.length > 0,
    isAnimated: true,
    jointConfig: isJoint ? { old: votersOutgoing, new: voters } : null,
  };
}

function sidesOf(context: LiveContext): SceneSide[] {
  const { nodes, links } = context;
  const ids = nodes.map(({ id }) => id);
  return sceneSides(
    ids,
    nodes.filter(({ unavailableReason }) => unavailableReason === null).map(({ id }) => id),
    links.filter(({ state }) => state === "cut"),
    (side) => {
      const { voters = ids, votersOutgoing = [] } =
        configurationOfSide(side, context) ?? context.configuration ?? {};
      return votersOutgoing.length > 0 ? [voters, votersOutgoing] : [voters];
    },
  );
}

function configurationOfSide(
  side: readonly NodeId[],
  { runningNodes }: LiveContext,
): Configuration | null {
  return configurationAmong(runningNodes.filter(({ nodeId }) => side.includes(nodeId)));
}

function toSceneNode(node: ObservedNode, membership: Membership, context: LiveContext): SceneNode {
  const { id, unavailableReason, nodeFromStatus } = node;
  const { latestEventByNode, selectedId } = context;
  const state = latestEventByNode.get(id)?.after ?? nodeFromStatus ?? UNKNOWN_RAFT_STATE;
  const { term, lastIndex, commitIndex } = state;
  const role =
    unavailableReason ??
    (state.role === "leader" && isLeaderKnownInLaterTerm(term, context)
      ? "deposedLeader"
      : state.role);
  const { votedFor, votes } = unavailableReason === null ? state : UNKNOWN_RAFT_STATE;
  const internals = nodeInternals(node, commitIndex, context);
  const { electionTimer } = internals;
  return {
    id,
    role,
    membership,
    term,
    votedFor,
    votes,
    electionTimer: electionTimer === null ? null : electionTimer.leftMs / electionTimer.longestMs,
    lastIndex,
    commitIndex,
    note: noteOf(node, role, membership),
    isFocused: id === selectedId,
    internals,
  };
}

/** Whether any node's state or log shows that a leader was elected in a term after `term`. */
function isLeaderKnownInLaterTerm(
  term: number | null,
  { latestEventByNode }: LiveContext,
): boolean {
  return [...latestEventByNode.values()].some(({ after, detail }) => {
    const knowsLeader =
      after.role === "leader" ||
      (after.role === "follower" && typeof detail?.leaderId === "string");
    const lastTermWithLeader = knowsLeader
      ? after.term
      : detail?.log.findLast(({ index }) => index <= after.lastIndex)?.term;
    return (lastTermWithLeader ?? 0) > (term ?? Infinity);
  });
}

function membershipOf(
  { id, nodeFromStatus }: ObservedNode,
  sides: readonly SceneSide[],
  context: LiveContext,
): Membership {
  const { configuration } = context;
  if (configuration === null) return nodeFromStatus?.membership ?? "voter";
  const membership = membershipIn(configuration, id);
  if (membership !== "spare") return membership;
  // The entry that adds the node may exist only on its own side of a partition.
  const side = sides.find(({ nodes }) => nodes.includes(id))?.nodes ?? [];
  return membershipIn(configurationOfSide(side, context) ?? configuration, id);
}

/** The short label to show with a node, such as "removed". Null if there is none. */
function noteOf(
  { note = null }: ObservedNode,
  role: SceneNode["role"],
  membership: Membership,
): string | null {
  if (role === "deposedLeader") return "outdated";
  if (isMember(membership)) return note;
  // A follower's membership is already shown, in place of its role.
  return membership === "removed" && role !== "follower" ? membership : (note ?? "not a member");
}

function nodeInternals(
  node: ObservedNode,
  commitIndex: number | null,
  context: LiveContext,
): NodeInternals {
  const { id, unavailableReason, timer = null, logFromStatus = NO_LOG } = node;
  const state = context.latestEventByNode.get(id);
  const logTail = state?.detail ?? logFromStatus;
  // One input to the Raft core can produce several trace events. `state.after` is the state after
  // the event being shown, but `state.detail` has the log after the last of those events. Drop the
  // entries that the later events appended.
  const lastIndex = state?.after.lastIndex ?? Infinity;
  const log = sceneLog(logTail, commitIndex ?? 0, context).filter(
    ({ index }) => index <= lastIndex,
  );
  const durableState = { log, snapshot: logTail.snapshot, traced: tracedState(id, context) };
  if (unavailableReason !== null) return { ...durableState, electionTimer: null, tally: null };
  if (state === undefined) return { ...durableState, electionTimer: timer, tally: null };
  const tally = tallyOf(state, context);
  if (state.after.role !== "leader") return { ...durableState, electionTimer: timer, tally };
  const followers = state.detail?.peers.filter(({ isDeparting }) => !isDeparting);
  const nextIndex = new Map(followers?.map((peer) => [peer.id, peer.nextIndex]));
  return { ...durableState, electionTimer: null, tally, nextIndex };
}

function tracedState(id: NodeId, context: LiveContext): TracedState | undefined {
  const { after, detail } = context.latestEventByNode.get(id) ?? {};
  if (after === undefined || detail === undefined) return undefined;
  const start = context.events.findLast(
    ({ nodeId, fact }) => nodeId === id && fact.kind === "start",
  );
  return {
    role: after.role,
    votedFor: after.votedFor,
    lastApplied: Math.min(detail.lastApplied, after.commitIndex),
    peers: detail.peers.filter(({ isDeparting }) => !isDeparting),
    start: start?.after ?? null,
  };
}
