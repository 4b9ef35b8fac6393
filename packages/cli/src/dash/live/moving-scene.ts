import type { Configuration, NodeId } from "@quorate/wire";
import { sceneSides } from "../diagram/live-scene.ts";
import type { Scene, SceneNode, Workings } from "../diagram/scene.ts";
import { sceneLog } from "./entries.ts";
import { clientMessages, messagesInFlight } from "./messages.ts";
import type { OutsideNode } from "./outside.ts";
import type { Situation } from "./situation.ts";
import { tallyOf } from "./tally.ts";

const UNKNOWN = {
  role: "unknown",
  term: null,
  votedFor: null,
  votes: null,
  lastIndex: null,
  commitIndex: null,
} as const;

const NO_LOG = { log: [], snapshot: null, lastApplied: 0 };

/** The scene that the traces describe. */
export function movingScene(situation: Situation): Scene {
  const { links, configuration } = situation;
  const nodes = situation.nodes.map((node) => nodeOf(node, situation));
  const ids = nodes.map(({ id }) => id);
  const { voters = ids, votersOutgoing = [] } = configuration ?? {};
  const isJoint = votersOutgoing.length > 0;
  const ofClient = clientMessages(situation);
  return {
    nodes,
    // The messages themselves are drawn, so a link shows only its faults.
    links: links.map((link) => ({ ...link, perSecond: null, isReplicating: false })),
    sides: sceneSides(
      ids,
      situation.nodes.filter(({ absence }) => absence === null).map(({ id }) => id),
      links.filter(({ state }) => state === "cut"),
      isJoint ? [voters, votersOutgoing] : [voters],
    ),
    messages: [...ofClient, ...messagesInFlight(situation)],
    hasClient: ofClient.length > 0,
    isMoving: true,
    joint: isJoint ? { old: votersOutgoing, new: voters } : null,
  };
}

function nodeOf(node: OutsideNode, situation: Situation): SceneNode {
  const { id, absence, reported } = node;
  const { states, configuration, selectedId } = situation;
  const state = states.get(id)?.after ?? reported ?? UNKNOWN;
  const { term, lastIndex, commitIndex } = state;
  const role =
    absence ??
    (state.role === "leader" && isOutdated(term, situation) ? "deposedLeader" : state.role);
  const { votedFor, votes } = absence === null ? state : UNKNOWN;
  const workings = workingsOf(node, commitIndex, situation);
  const { timer } = workings;
  return {
    id,
    role,
    member: configuration === null ? (reported?.member ?? "voter") : memberOf(id, configuration),
    term,
    votedFor,
    votes,
    electionTimer: timer === null ? null : timer.leftMs / timer.longestMs,
    lastIndex,
    commitIndex,
    note: role === "deposedLeader" ? "outdated" : noteOf(node, situation),
    isFocus: id === selectedId,
    workings,
  };
}

/** Whether a later term is known to have had a leader. */
function isOutdated(term: number | null, { states }: Situation): boolean {
  return [...states.values()].some(({ after, detail }) => {
    const isLed =
      after.role === "leader" ||
      (after.role === "follower" && typeof detail?.leaderId === "string");
    const ledTerm = isLed
      ? after.term
      : detail?.log.findLast(({ index }) => index <= after.lastIndex)?.term;
    return (ledTerm ?? 0) > (term ?? Infinity);
  });
}

function memberOf(id: NodeId, { voters, votersOutgoing }: Configuration): SceneNode["member"] {
  if (!voters.includes(id)) return votersOutgoing.includes(id) ? "leaving" : "learner";
  return votersOutgoing.length === 0 || votersOutgoing.includes(id) ? "voter" : "joining";
}

function isMember(id: NodeId, { voters, votersOutgoing, learners }: Configuration): boolean {
  return [voters, votersOutgoing, learners].some((ids) => ids.includes(id));
}

function noteOf(
  { id, note = null }: OutsideNode,
  { configuration, events }: Situation,
): string | null {
  if (configuration === null || isMember(id, configuration)) return note;
  return events.some((event) => isMember(id, event.configuration))
    ? "removed"
    : (note ?? "not a member");
}

function workingsOf(node: OutsideNode, commitIndex: number | null, situation: Situation): Workings {
  const { id, absence, timer = null, reportedLog = NO_LOG } = node;
  const state = situation.states.get(id);
  const end = state?.detail ?? reportedLog;
  // The detail is from the end of an input, which may have several events.
  const lastIndex = state?.after.lastIndex ?? Infinity;
  const log = sceneLog(end, commitIndex ?? 0, situation).filter(({ index }) => index <= lastIndex);
  const kept = { log, snapshot: end.snapshot };
  if (absence !== null) return { ...kept, timer: null, tally: null };
  if (state === undefined) return { ...kept, timer, tally: null };
  const tally = tallyOf(state, situation);
  if (state.after.role !== "leader") return { ...kept, timer, tally };
  const followers = state.detail?.peers.filter(({ isDeparting }) => !isDeparting);
  const nextIndex = new Map(followers?.map((peer) => [peer.id, peer.nextIndex]));
  return { ...kept, timer: null, tally, nextIndex };
}
