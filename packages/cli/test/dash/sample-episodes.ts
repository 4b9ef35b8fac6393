import type { NodeId } from "@quorate/wire";
import type { Episode, NodeSnapshot, Step, StepMessage } from "../../src/playback/episode.ts";
import { NOON } from "./synthetic.ts";

const FOLLOWER: NodeSnapshot = {
  role: "follower",
  term: 7,
  votedFor: "n2",
  votes: null,
  lastIndex: 1047,
  commitIndex: 1047,
  membership: "voter",
  logTail: [{ term: 7, count: 60 }],
};

/** A step's node, its sentence, its message, and the changes to its node's state. */
type Line = readonly [NodeId, string, StepMessage | null, Partial<NodeSnapshot>?];

function sent(
  from: NodeId | null,
  to: NodeId | null,
  label: string,
  verdict: StepMessage["verdict"] = "request",
): StepMessage {
  return { from, to, label, verdict };
}

function stepsOf(traced: readonly NodeId[], lines: readonly Line[]): Step[] {
  let states = new Map(traced.map((id) => [id, FOLLOWER]));
  return lines.map(([nodeId, sentence, message, changes], at) => {
    states = new Map(states).set(nodeId, { ...FOLLOWER, ...states.get(nodeId), ...changes });
    return { nodeId, sentence, message, states, offsetMs: 3 * at };
  });
}

/** n2 has died without a trace. n1 refuses its pre-vote, and n4 wins with n3 and n5. */
export const ELECTION: Episode = {
  kind: "election",
  title: "n4 wins term 8",
  atMs: NOON + 12_000,
  nodes: ["n1", "n2", "n3", "n4", "n5"],
  gaps: [{ nodeId: "n2", text: "n2 is down, so its trace is missing." }],
  steps: stepsOf(
    ["n1", "n3", "n4", "n5"],
    [
      ["n4", "n4 loses its connection to the leader, n2.", null],
      [
        "n4",
        "n4 asks n1 for a pre-vote.",
        sent("n4", "n1", "PreVote T8"),
        { role: "preCandidate" },
      ],
      ["n4", "The request to n2 is lost.", sent("n4", "n2", "PreVote T8", "lost")],
      [
        "n1",
        "n1 refuses, because it has heard from a leader within the last election timeout and still expects it to be alive.",
        sent("n1", "n4", "would not", "refused"),
      ],
      [
        "n4",
        "n4 asks n5 for its vote.",
        sent("n4", "n5", "RequestVote T8"),
        { role: "candidate", term: 8, votedFor: "n4" },
      ],
      ["n5", "n5 votes for n4.", sent("n5", "n4", "vote", "granted"), { term: 8, votedFor: "n4" }],
      [
        "n4",
        "n3's vote makes n4 the leader.",
        sent("n3", "n4", "vote", "granted"),
        { role: "leader" },
      ],
    ],
  ),
};

export const WRITE: Episode = {
  kind: "write",
  title: "Entry 1048",
  atMs: NOON + 15_000,
  nodes: ["n1", "n2", "n3"],
  gaps: [],
  steps: stepsOf(
    ["n1", "n2", "n3"],
    [
      [
        "n2",
        "A client sends a write to n2.",
        sent(null, "n2", "write"),
        { role: "leader", lastIndex: 1048 },
      ],
      ["n2", "n2 sends the entry to n3.", sent("n2", "n3", "AppendEntries 1048")],
      ["n3", "n3 has stored it.", sent("n3", "n2", "stored 1048", "granted"), { lastIndex: 1048 }],
      [
        "n2",
        "n2 commits it and replies.",
        sent("n2", null, "ok", "granted"),
        { commitIndex: 1048 },
      ],
    ],
  ),
};

/** `episode` with control characters and markup in every text. */
export function withHostileText(episode: Episode): Episode {
  const hostile = "<script>\u001B[2J";
  return {
    ...episode,
    title: hostile,
    gaps: [{ nodeId: "n2", text: hostile }],
    steps: episode.steps.map((step) => ({
      ...step,
      sentence: hostile,
      message: step.message === null ? null : { ...step.message, label: hostile },
    })),
  };
}
