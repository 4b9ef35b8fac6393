import * as fc from "fast-check";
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
    membership: "voter",
    term: 7,
    votedFor: "n1",
    votes: null,
    electionTimer: at === 0 ? null : 1 - at / 10,
    lastIndex: 1047,
    commitIndex: 1045,
    note: null,
    isFocused: false,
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
        messagesPerSecond: role === "leader" ? 20 : 0,
        roundTripMs: 0.4,
        isReplicating: role === "leader",
        ...changes[`${from}>${to}`],
      })),
  );
  return { nodes, links, partitionSides: [], messages: [], hasClient: false };
}

/** Cuts every link between the sides. The largest side has the quorum. */
function partitioned(scene: Scene, ...sides: readonly (readonly string[])[]): Scene {
  const sideOf = (id: string) => sides.find((side) => side.includes(id));
  return {
    ...scene,
    links: scene.links.map((link) =>
      sideOf(link.from) === sideOf(link.to) ? link : { ...link, state: "cut" },
    ),
    partitionSides: sides.map((nodes) => ({
      nodes,
      hasQuorum: 2 * nodes.length > scene.nodes.length,
    })),
  };
}

const IN_TERM_8 = { term: 8, votedFor: "n3" } as const;
const UNTIMED = { electionTimer: null } as const;

/** The situations that the diagram must tell apart. */
export const SCENES: Readonly<Record<string, Scene>> = {
  single: sceneOf(1),
  three: sceneOf(3, { n2: { isFocused: true }, "n1>n3": { messagesPerSecond: 1840 } }),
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
      "n1>n2": { isReplicating: true, messagesPerSecond: 20 },
    }),
    ["n1", "n2"],
    ["n3", "n4", "n5"],
  ),
  joint: sceneOf(9, {
    n5: { role: "paused", ...UNTIMED },
    n6: { membership: "leaving" },
    n7: { membership: "joining" },
    n8: { membership: "learner", ...UNTIMED },
    n9: { membership: "learner", ...UNTIMED },
  }),
  write: {
    ...sceneOf(3),
    hasClient: true,
    messages: [{ from: "n1", to: null, label: "committed", verdict: "granted", progress: 0.8 }],
  },
};

const anyText = fc.oneof(
  fc.constantFrom("no trace", "\u001B[2J\n", "日本語のノード", "e\u0301\u200D🙂", "\u0301x"),
  fc.string({ maxLength: 60 }),
);
const anyNumber = fc.option(fc.oneof(fc.nat(99), fc.maxSafeNat()));
const anyShare = fc.double({ min: 0, max: 1, noNaN: true });

function anyNode(id: string, ids: readonly string[]): fc.Arbitrary<SceneNode> {
  return fc.record({
    id: fc.constant(id),
    role: fc.constantFrom(
      "leader",
      "deposedLeader",
      "follower",
      "preCandidate",
      "candidate",
      "down",
      "paused",
      "unknown",
    ),
    membership: fc.constantFrom("voter", "learner", "joining", "leaving", "spare", "removed"),
    term: anyNumber,
    votedFor: fc.constantFrom(null, ...ids),
    votes: fc.option(fc.record({ from: fc.subarray([...ids]), needed: fc.nat(5) }), { freq: 2 }),
    electionTimer: fc.option(anyShare),
    lastIndex: anyNumber,
    commitIndex: anyNumber,
    note: fc.option(anyText, { freq: 2 }),
    isFocused: fc.boolean(),
  });
}

function anySceneOf(ids: readonly string[]): fc.Arbitrary<Scene> {
  const end = fc.constantFrom(...ids, "stranger");
  const link = fc.record({
    from: end,
    to: end,
    state: fc.constantFrom("up", "cut", "down"),
    delayMs: fc.option(fc.nat(60_000)),
    lossRate: fc.oneof(fc.constant(0), anyShare),
    messagesPerSecond: anyNumber,
    isReplicating: fc.boolean(),
  });
  const message = fc.record({
    from: fc.option(end),
    to: fc.option(end),
    label: anyText,
    verdict: fc.constantFrom("request", "granted", "refused", "lost"),
    progress: anyShare,
  });
  const sideNumbers = fc.array(fc.nat(8), { minLength: ids.length, maxLength: ids.length });
  const sides = fc.tuple(fc.nat(9), sideNumbers).map(([count, numbers]) =>
    Array.from({ length: count < 2 ? 0 : count }, (_, side) => ({
      nodes: ids.filter((_id, at) => (numbers[at] ?? 0) % count === side),
      hasQuorum: side === 0,
    })).filter(({ nodes }) => nodes.length > 0),
  );
  return fc.record({
    nodes: fc.tuple(...ids.map((id) => anyNode(id, ids))),
    links: fc.array(link, { maxLength: 72, size: "max" }),
    partitionSides: fc.oneof(fc.constant([]), sides),
    messages: fc.array(message, { maxLength: 3 }),
    hasClient: fc.boolean(),
  });
}

/** One to nine nodes in any state, whether or not it makes sense. Each name ends with `n1`, … */
export const anyScene: fc.Arbitrary<Scene> = fc
  .array(fc.oneof(fc.constant(""), anyText), { minLength: 1, maxLength: 9, size: "max" })
  .chain((prefixes) => anySceneOf(prefixes.map((prefix, at) => `${prefix}n${at + 1}`)));
