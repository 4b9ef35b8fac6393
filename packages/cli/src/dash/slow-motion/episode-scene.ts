import type { NodeId } from "@quorate/wire";
import type { Episode, NodeSnapshot } from "../../playback/episode.ts";
import type { Scene, SceneLink, SceneNode } from "../diagram/scene.ts";

/** Whether a client takes part in the episode. */
export function hasClient({ steps }: Episode): boolean {
  return steps.some(({ message }) => message?.from === null || message?.to === null);
}

/** The scene of step number `step`, with its message `progress` (0 to 1) of the way. */
export function episodeScene(episode: Episode, step: number, progress: number): Scene {
  const current = episode.steps[step];
  const message = current?.message ?? null;
  const states = new Map(current?.states);
  // A message has no effect on its receiver until it arrives.
  const receiver = progress < 1 ? (message?.to ?? null) : null;
  const before = receiver === null ? undefined : episode.steps[step - 1]?.states.get(receiver);
  if (receiver !== null && before !== undefined) states.set(receiver, before);
  const leaderTerm = Math.max(
    0,
    ...[...states.values()].map(({ role, term }) => (role === "leader" ? term : 0)),
  );
  return {
    nodes: episode.nodes.map((id) => ({
      ...sceneNode(id, states.get(id), leaderTerm),
      ...(current?.down?.includes(id) === true ? { role: "down" as const } : {}),
      isFocus: id === current?.nodeId,
    })),
    links: episode.nodes.flatMap((from) =>
      episode.nodes.filter((to) => to !== from).map((to) => plainLink(from, to)),
    ),
    sides: [],
    messages: message === null ? [] : [{ ...message, progress }],
    hasClient: hasClient(episode),
  };
}

/** Traces record messages, not links, so a link shows no traffic, delay or cut. */
function plainLink(from: NodeId, to: NodeId): SceneLink {
  return { from, to, state: "up", delayMs: null, lossRate: 0, perSecond: null };
}

function sceneNode(
  id: NodeId,
  state: NodeSnapshot | undefined,
  leaderTerm: number,
): Omit<SceneNode, "isFocus"> {
  if (state === undefined) {
    const unknown = { term: null, votedFor: null, votes: null, lastIndex: null, commitIndex: null };
    return {
      id,
      role: "unknown",
      member: "voter",
      electionTimer: null,
      note: "no trace",
      ...unknown,
    };
  }
  const { role, term, votedFor, votes, lastIndex, commitIndex } = state;
  return {
    id,
    role: role === "leader" && term < leaderTerm ? "deposedLeader" : role,
    member: state.isVoter ? "voter" : "learner",
    term,
    votedFor,
    votes,
    electionTimer: null,
    lastIndex,
    commitIndex,
    note: null,
  };
}
