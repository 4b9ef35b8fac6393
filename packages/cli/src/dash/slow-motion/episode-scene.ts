import type { NodeId } from "@quorate/wire";
import {
  type Unavailability,
  type Episode,
  messagesOf,
  type NodeSnapshot,
} from "../../playback/episode.ts";
import type { Scene, SceneLink, SceneNode } from "../diagram/scene.ts";

/**
 * Whether a client takes part in the episode. An episode is an election or a write that is replayed
 * step by step from the nodes' traces (their records of Raft messages and state changes). In an
 * episode's messages, a null sender or receiver stands for the client.
 */
export function hasClient({ steps }: Episode): boolean {
  return steps.some(({ message }) => message?.from === null || message?.to === null);
}

/**
 * Returns the nodes, links and messages that the cluster diagram shows at one step of the episode.
 * `progress`, from 0 to 1, is how far the step's messages have travelled.
 */
export function episodeScene(episode: Episode, stepIndex: number, progress: number): Scene {
  const currentStep = episode.steps[stepIndex];
  const messages = currentStep === undefined ? [] : messagesOf(currentStep);
  const states = new Map(currentStep?.states);
  // A message has no effect on its receiver until it arrives.
  for (const { to } of progress < 1 ? messages : []) {
    const previousState = to === null ? undefined : episode.steps[stepIndex - 1]?.states.get(to);
    if (to !== null && previousState !== undefined) states.set(to, previousState);
  }
  const leaderTerm = Math.max(
    0,
    ...[...states.values()].map(({ role, term }) => (role === "leader" ? term : 0)),
  );
  return {
    nodes: episode.nodes.map((id) => {
      const [state, isDown] = [
        states.get(id),
        currentStep?.presumedDeadLeaders?.includes(id) === true,
      ];
      const appearance =
        state === undefined || isDown
          ? absentNodeAppearance(episode.unavailableNodes?.get(id), isDown)
          : tracedNodeAppearance(state, leaderTerm);
      return { id, ...appearance, electionTimer: null, isFocused: id === currentStep?.nodeId };
    }),
    links: episode.nodes.flatMap((from) =>
      episode.nodes.filter((to) => to !== from).map((to) => idleLink(from, to)),
    ),
    partitionSides: [],
    messages: messages.map((message) => ({ ...message, progress })),
    hasClient: hasClient(episode),
  };
}

/**
 * A healthy, idle link. Every link in a replay is drawn this way, because traces record messages
 * but not the state of links.
 */
function idleLink(from: NodeId, to: NodeId): SceneLink {
  return { from, to, state: "up", delayMs: null, lossRate: 0, messagesPerSecond: null };
}

type NodeAppearance = Omit<SceneNode, "id" | "electionTimer" | "isFocused">;

/**
 * How to draw a node that is down, or for which there is no trace.
 * @param absence - the node's condition and last reported state, if known
 * @param isDown - whether another node has seen this node's process exit
 */
function absentNodeAppearance(
  absence: Unavailability | undefined,
  isDown: boolean,
): NodeAppearance {
  const { term = null, lastIndex = null, commitIndex = null, condition } = absence ?? {};
  const logFields = { term, lastIndex, commitIndex, prefersLogToNote: term !== null };
  const lastKnown = { ...logFields, membership: "voter", votedFor: null, votes: null } as const;
  const note = term === null ? "no trace" : "last reported";
  if (condition === "killed") return { ...lastKnown, role: condition, note };
  if (isDown || condition === "down") return { ...lastKnown, role: "down", note };
  if (condition === "paused") return { ...lastKnown, role: condition, note };
  return { ...lastKnown, role: "unknown", note: condition ?? note };
}

function tracedNodeAppearance(state: NodeSnapshot, leaderTerm: number): NodeAppearance {
  const { role, term, votedFor, votes, lastIndex, commitIndex } = state;
  return {
    role: role === "leader" && term < leaderTerm ? "deposedLeader" : role,
    membership: state.membership,
    term,
    votedFor,
    votes,
    lastIndex,
    commitIndex,
    logTail: state.logTail,
    note: null,
  };
}
