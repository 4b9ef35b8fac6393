import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import * as fc from "fast-check";
import type {
  Scene,
  SceneEntry,
  SceneMessage,
  SceneNode,
  NodeInternals,
} from "../../src/dash/diagram/scene.ts";
import { sceneLines } from "../../src/dash/screens/scene-page.ts";
import { toAscii } from "../../src/dash/text/ascii.ts";
import { widthOf } from "../../src/dash/text/format.ts";
import { createPaint } from "../../src/dash/text/paint.ts";
import { sceneHeader } from "../../src/dash/widgets/scene-header.ts";
import { anyScene, sceneOf } from "./scenes.ts";

const PAINT = createPaint("none");

/** What terminals of 80x24 and 120x40 leave below a caption. */
const SMALL = { columns: 80, rows: 15 };
const LARGE = { columns: 120, rows: 32 };

/** A number stands for an entry that has only a term. */
type Entry = number | (Partial<SceneEntry> & { term: number });

function withLog(
  entries: readonly Entry[],
  commitIndex: number,
  more: Partial<NodeInternals> = {},
) {
  const before = more.snapshot?.index ?? 0;
  const log = entries.map((entry, at): SceneEntry => ({
    index: before + at + 1,
    commandText: null,
    stage: before + at < commitIndex ? "applied" : "stored",
    ...(typeof entry === "number" ? { term: entry, kind: "bare" } : entry),
  }));
  const internals = { log, electionTimer: null, tally: null, ...more };
  return { lastIndex: before + log.length, commitIndex, internals };
}

function animatedScene(nodes: readonly Partial<SceneNode>[], more: Partial<Scene> = {}): Scene {
  const scene = sceneOf(
    nodes.length,
    Object.fromEntries(nodes.map((node, at) => [`n${at + 1}`, node])),
  );
  return { ...scene, links: [], isAnimated: true, ...more };
}

function request(from: string, to: string, label: string, progress = 0.5): SceneMessage {
  return { from, to, label, verdict: "request", progress };
}

function draw(scene: Scene, size = SMALL): string[] {
  return [
    sceneHeader(scene, { name: "lab", right: "" }, size.columns, PAINT),
    ...sceneLines({ scene, sentence: "The sentence." }, size, PAINT),
  ];
}

function rowOf(scene: Scene, id: string): string {
  return draw(scene).find((line) => line.startsWith(`│  ${id}  `)) ?? "";
}

const FIGURE_7 = [
  "11144556668",
  "111445566",
  "1114",
  "11144556666",
  "111445566677",
  "1114444",
  "11122233333",
];
const NEXT = new Map([10, 5, 11, 11, 6, 4].map((index, at) => [`n${at + 2}`, index]));
const START: Entry[] = [
  { term: 6, kind: "members" },
  { term: 6, kind: "noop" },
  { term: 6 },
  { term: 6, commandText: "x=1" },
];
const RETRIED: Entry[] = [
  ...START,
  { term: 7, kind: "noop" },
  { term: 7, commandText: "x=1", stage: "duplicate" },
];
const JOINT: Entry[] = [...START, { term: 7, kind: "joint" }];
const TIMER = { electionTimer: { leftMs: 7000, longestMs: 12_000 } };

const PAGES = {
  "figure-7": animatedScene(
    FIGURE_7.map((terms) =>
      Object.assign(withLog(Array.from(terms, Number), 3, { nextIndex: NEXT }), { term: 8 }),
    ),
    {
      messages: [
        request("n1", "n2", "AppendEntries"),
        { ...request("n7", "n1", "rejected"), verdict: "refused" },
      ],
    },
  ),
  "two-leaders": animatedScene(
    [
      withLog(RETRIED, 6),
      withLog(RETRIED, 6, TIMER),
      withLog(RETRIED, 6, TIMER),
      {
        ...withLog([...START, { term: 6, commandText: "x=2" }], 4, {
          tally: { counted: "confirmations", count: 2, needed: 3 },
        }),
        role: "deposedLeader",
        term: 6,
      },
      { ...withLog(START, 4, TIMER), term: 6, votedFor: "n4" },
    ],
    {
      partitionSides: [
        { nodes: ["n1", "n2", "n3"], hasQuorum: true },
        { nodes: ["n4", "n5"], hasQuorum: false },
      ],
      messages: [request("n4", "n5", "AppendEntries")],
    },
  ),
  "far-behind": animatedScene(
    [
      withLog([{ term: 7, commandText: "y=2" }], 41, { snapshot: { index: 40, term: 7 } }),
      withLog([7, { term: 7, commandText: "y=2" }], 41, { snapshot: { index: 39, term: 7 } }),
      withLog(START, 4),
    ],
    { messages: [request("n1", "n3", "InstallSnapshot")] },
  ),
  "both-majorities": animatedScene(
    [
      withLog(JOINT, 4, {
        tally: {
          counted: "copies",
          index: 5,
          count: 2,
          needed: 2,
          inNewConfig: { count: 2, needed: 3 },
        },
      }),
      withLog(JOINT, 4),
      withLog(START, 4),
      { ...withLog(START, 4), membership: "joining" },
      { ...withLog(START, 4), membership: "joining" },
    ],
    {
      jointConfig: { old: ["n1", "n2", "n3"], new: ["n1", "n2", "n3", "n4", "n5"] },
      messages: ["n3", "n4", "n5"].map((id) => request("n1", id, "AppendEntries")),
    },
  ),
};

for (const [name, scene] of Object.entries(PAGES)) {
  test(`live view: the ${name} page matches its golden file at two sizes and in ASCII`, (t) => {
    const ascii = draw(scene, LARGE).map(toAscii);
    assert.doesNotMatch(ascii.join(""), /\?/u);
    const lines = [...draw(scene), ...draw(scene, LARGE), ...draw(scene).map(toAscii)];
    const path = join(import.meta.dirname, "diagrams", `${name}.txt`);
    t.assert.fileSnapshot(lines.map((line) => `${line.trimEnd()}\n`).join(""), path, {
      serializers: [String],
    });
  });
}

test("log grid: entries that differ from the leader's are marked as conflicts only while the leader is up", () => {
  const logs = [withLog([11, 112], 1), withLog([11, 12, 12], 1)] as const;
  const led = animatedScene([{ ...logs[0], term: 112 }, logs[1]]);
  assert.match(rowOf(led, "n2"), /│ 11 ┃ 12! │ 12!│/u);
  assert.match(draw(led).join(""), /! conflict/u);
  assert.doesNotMatch(draw(animatedScene([{ ...logs[0], role: "down" }, logs[1]])).join(""), /!/u);
});

test("dashboard log view: a client's write stays visible even if later internal entries would fill the screen", () => {
  const log = [...START, ...Array.from({ length: 35 }, () => ({ term: 7 }))];
  assert.match(rowOf(animatedScene([withLog(log, 39)]), "n1"), /6 x=1✓ │… ┃/u);
});

test("log grid: bookkeeping is folded, and a fold hides no log's end, commit index or conflict", () => {
  const own = { term: 1 };
  const log = [{ term: 1, kind: "noop" } as const, own, own, { term: 1, commandText: "x=1" }];
  const scene = animatedScene([
    { ...withLog([...log, own, own, own, { term: 2 }], 6), role: "leader", term: 2 },
    withLog([...log, own], 4),
    withLog([...log, own, own, own, own], 6),
  ]);
  const [indexes, ...rows] = draw(scene, LARGE).filter((line) => /index|no-op/u.test(line));
  assert.match(indexes ?? "", /1 +… +4 +5 6 … +8 /u);
  assert.deepEqual(
    rows.map((row) => /│ 1 no-op.*[│┃](?= +│$)/u.exec(row)?.[0]),
    [
      "│ 1 no-op │…│ 1 x=1✓ │…│…┃…│ 2 │",
      "│ 1 no-op │…│ 1 x=1✓ ┃…│",
      "│ 1 no-op │…│ 1 x=1✓ │…│…┃…│ 1!│",
    ],
  );
});

test("a split vote draws every vote, also that of a follower for itself", () => {
  const candidate = (...from: string[]): Partial<SceneNode> => ({
    ...withLog([], 0, { tally: { counted: "votes", count: from.length, needed: 3 } }),
    role: "candidate",
    votes: { from, needed: 3 },
  });
  const voter = (votedFor: string): Partial<SceneNode> => ({ ...withLog([], 0), votedFor });
  const scene = animatedScene([candidate("n1", "n3"), voter("n2"), voter("n1"), voter("n2")]);
  const screen = sceneLines(
    { scene, sentence: "", needsLogs: false },
    { ...SMALL, rows: 18 },
    PAINT,
  );
  for (const text of ["■■□ n1 n3, needs 3", "voted for self", "voted for n1", "voted for n2"]) {
    assert.ok(screen.join().includes(text), text);
  }
});

test("a story's header keeps the step and the pause mark beside two leaders", () => {
  const scene = animatedScene([
    { role: "deposedLeader", term: 1 },
    { role: "leader", term: 2 },
  ]);
  const header = sceneHeader(scene, { name: "split-brain", right: "■ step 10/30 8x" }, 80, PAINT);
  assert.match(header, /TWO LEADERS.*leader n2.*■ step 10\/30 8x/u);
});

test("log grid: only an applied write has a check mark", () => {
  const stages = ["applied", "duplicate", "refused", "committed", "stored"] as const;
  const cells = stages.map((stage) => {
    const node = withLog([{ term: 7, commandText: "x=1", stage }], stage === "stored" ? 0 : 1);
    return /[│┃] 7 (.*?) [│┃]/u.exec(rowOf(animatedScene([node]), "n1"))?.[1];
  });
  assert.deepEqual(cells, ["x=1✓", "x=1 skipped", "x=1 refused", "x=1", "(x=1)"]);
});

test("dashboard: identical requests from two nodes are drawn as one arrow that moves towards the receiver", () => {
  const [early = "", late = ""] = [0.1, 0.9].map((progress) => {
    const messages = ["n1", "n2"].map((id) => request(id, "n3", "RequestVote", progress));
    return rowOf(
      animatedScene([withLog([1], 1), withLog([1], 1), withLog([1], 1), withLog([1], 1)], {
        messages,
      }),
      "n3",
    );
  });
  assert.match(late, /◄RequestVote─+ n1,n2/u);
  assert.ok(late.indexOf("◄") < early.indexOf("◄"));
});

test("live view: log indexes stay visible on a 60-column screen", () => {
  const scene = { ...PAGES["figure-7"], messages: [request("n1", "n2", "entries 10-11")] };
  const screen = draw(scene, { columns: 60, rows: 13 }).join("\n");
  assert.match(screen, /4 +5 +6 +7 +8 +9 +10 +11 +12/u);
  assert.match(screen, /◄.*10-11/u);
});

test("live view: a three-node cluster shows both the diagram and the logs at 80x24", () => {
  assert.match(draw(PAGES["far-behind"], { columns: 80, rows: 18 }).join(), /╭ n3.*Logs/u);
});

test("live view: the header still shows a leader that is isolated, but shows 'NO LEADER' if the leader is down", () => {
  const partitionSides = [
    { nodes: ["n1"], hasQuorum: false },
    { nodes: ["n2", "n3"], hasQuorum: true },
  ];
  assert.match(
    draw(animatedScene([{}, {}, {}], { partitionSides }))[0] ?? "",
    /DEGRADED {2}3\/3 up {2}leader n1/u,
  );
  assert.match(
    draw(animatedScene([{ role: "down" }, {}, {}]))[0] ?? "",
    /NO LEADER {2}2\/3 up {2}term 7/u,
  );
});

test("live view: random cluster states fit random screen sizes, with the caption visible", async () => {
  const sizes = fc.record({
    columns: fc.integer({ min: 60, max: 160 }),
    rows: fc.integer({ min: 6, max: 50 }),
  });
  const entry = fc.record({
    term: fc.nat(200),
    commandText: fc.constantFrom(null, "x=1", "诗=床前"),
  });
  const logs = fc.array(fc.array(entry, { maxLength: 40, size: "max" }), { maxLength: 9 });
  await fc.assert(
    fc.property(anyScene, logs, sizes, (scene, entries, size) => {
      const nodes = scene.nodes.map((node, at) => ({ ...node, ...withLog(entries[at] ?? [], at) }));
      const lines = draw({ ...scene, nodes, isAnimated: true }, size);
      assert.equal(lines.length, size.rows + 1);
      assert.ok(lines.includes(" The sentence."));
      for (const line of lines) {
        assert.ok(widthOf(line) <= size.columns && !line.includes("\u001B"), line);
      }
    }),
    { numRuns: 40, seed: 1 },
  );
});
