import type { Scene, SceneLink, SceneNode } from "../../src/dash/diagram/scene.ts";

/** `size` nodes, of which n1 leads term 7. `changes` are keyed by node, or by link as `n1>n2`. */
export function sceneOf(
  size: number,
  changes: Readonly<Record<string, Partial<SceneNode & SceneLink>>> = {},
): Scene {
  const ids = Array.from({ length: size }, (_, at) => `n${at + 1}`);
  const nodes = ids.map((id, at): SceneNode => ({
    id,
    role: at === 0 ? "leader" : "follower",
    member: "voter",
    term: 7,
    votedFor: "n1",
    votes: null,
    electionTimer: at === 0 ? null : 1 - at / 10,
    lastIndex: 1047,
    commitIndex: 1045,
    note: null,
    isFocus: false,
    ...changes[id],
  }));
  const links = nodes.flatMap(({ id: from, role }) =>
    ids
      .filter((to) => to !== from)
      .map((to): SceneLink => ({
        from,
        to,
        state: "up",
        delayMs: null,
        lossRate: 0,
        perSecond: role === "leader" ? 20 : 0,
        roundTripMs: 0.4,
        isReplicating: role === "leader",
        ...changes[`${from}>${to}`],
      })),
  );
  return { nodes, links, sides: [], messages: [], hasClient: false };
}

/** Cuts every link between the sides. The largest side has the quorum. */
function partitioned(scene: Scene, ...sides: readonly (readonly string[])[]): Scene {
  const sideOf = (id: string) => sides.find((side) => side.includes(id));
  return {
    ...scene,
    links: scene.links.map((link) =>
      sideOf(link.from) === sideOf(link.to) ? link : { ...link, state: "cut" },
    ),
    sides: sides.map((nodes) => ({ nodes, hasQuorum: 2 * nodes.length > scene.nodes.length })),
  };
}

const IN_TERM_8 = { term: 8, votedFor: "n3" } as const;
const UNTIMED = { electionTimer: null } as const;

/** The situations that the diagram must tell apart. */
export const SCENES: Readonly<Record<string, Scene>> = {
  single: sceneOf(1),
  three: sceneOf(3, { n2: { isFocus: true }, "n1>n3": { perSecond: 1840 } }),
  faults: sceneOf(5, {
    "n1>n2": { delayMs: 50 },
    "n2>n1": { delayMs: 50 },
    "n1>n3": { lossRate: 0.1 },
    "n5>n1": { state: "cut" },
    "n3>n4": { state: "cut" },
    "n4>n3": { state: "cut" },
  }),
  election: {
    ...sceneOf(5, {
      n1: { role: "down", votedFor: null, note: "no trace" },
      n2: IN_TERM_8,
      n3: { ...IN_TERM_8, role: "candidate", votes: { from: ["n3", "n2"], needed: 3 } },
    }),
    messages: [{ from: "n3", to: "n5", label: "RequestVote", verdict: "request", progress: 0.7 }],
  },
  "split-brain": partitioned(
    sceneOf(5, {
      n1: { role: "deposedLeader", note: "cannot commit" },
      n3: { ...IN_TERM_8, ...UNTIMED, role: "leader" },
      n4: IN_TERM_8,
      n5: IN_TERM_8,
      "n1>n2": { isReplicating: true, perSecond: 20 },
    }),
    ["n1", "n2"],
    ["n3", "n4", "n5"],
  ),
  joint: sceneOf(9, {
    n5: { role: "paused", ...UNTIMED },
    n6: { member: "leaving" },
    n7: { member: "joining" },
    n8: { member: "learner", ...UNTIMED },
    n9: { member: "learner", ...UNTIMED },
  }),
  write: {
    ...sceneOf(3),
    hasClient: true,
    messages: [{ from: "n1", to: null, label: "committed", verdict: "granted", progress: 0.8 }],
  },
};
