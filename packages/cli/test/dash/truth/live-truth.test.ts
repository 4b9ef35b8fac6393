import assert from "node:assert/strict";
import { test } from "node:test";
import type {
  Scene,
  SceneEntry,
  SceneNode,
  NodeInternals,
} from "../../../src/dash/diagram/scene.ts";
import { createPaint } from "../../../src/dash/text/paint.ts";
import { sceneHeader } from "../../../src/dash/widgets/scene-header.ts";
import { FaultyRun } from "./faulty-run.ts";
import { falseClaimsOf, foldedLogErrors, headerAgrees } from "./scene-claims.ts";
import { claimsIn, KNOWN_CLAIMS } from "./sentence-claims.ts";

const SEEDS = 5;
const FRAMES = 400;
const PAINT = createPaint("none");

async function* randomFrames() {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const run = new FaultyRun(seed);
    for (let frame = 0; frame < FRAMES; frame++) {
      yield { ...(await run.next()), run, frame, where: `seed ${seed}, frame ${frame}` };
    }
  }
}

function headerOf(scene: Scene): string {
  return sceneHeader(scene, { name: "", right: "" }, 200, PAINT);
}

test("live view: under random faults, every frame agrees with the simulator's actual state", async () => {
  const unseen = new Set(KNOWN_CLAIMS);
  const untoldFates = new Set(["kept, and committed", "will be overwritten", "may be overwritten"]);
  for await (const { scene, sentence, run, frame, where } of randomFrames()) {
    const claims = claimsIn(sentence, run);
    const wrong = [
      ...falseClaimsOf(scene, run),
      ...(frame % 10 === 0 ? foldedLogErrors(scene, run) : []),
      ...claims.flatMap(({ claim, isTrue }) => (isTrue ? [] : claim)),
    ];
    if (!headerAgrees(headerOf(scene), scene)) wrong.push(headerOf(scene));
    if (claims.length === 0) wrong.push("no check covers the sentence");
    if (sentence.length > 156) wrong.push("the sentence is too long");
    assert.equal(wrong.length, 0, `${where}: ${wrong.join("; ")}: ${sentence}`);
    for (const { claim } of claims) unseen.delete(claim);
    for (const fate of run.fatesTold) untoldFates.delete(fate);
  }
  assert.deepEqual([...untoldFates], []);
  // Which of the rare situations occur depends on the random numbers that the core draws.
  assert.ok(unseen.size < KNOWN_CLAIMS.length / 4, `never claimed: ${[...unseen].join("; ")}`);
});

test("live view: the idle sentence says whether heartbeats arrive, even if no fault is reported", async () => {
  const said = new Set<string>();
  for (const seed of [1, 2, 3]) {
    const run = new FaultyRun(seed);
    const { real } = run;
    real.drops = ({ type }) => type === "AppendEntries" && real.random.chance(0.15);
    for (let frame = 0; frame < 80; frame++) {
      if (frame === 70) run.cut([real.leader === "n1" ? "n2" : "n1"]);
      const { sentence } = await run.nextIdle();
      for (const { claim, isTrue } of claimsIn(sentence, run)) {
        assert.ok(isTrue, `seed ${seed}, frame ${frame}: ${sentence}`);
        said.add(claim);
      }
      const planted = sentence.replace(/, but its (?:latest )?heartbeat.*/u, ": each heartbeat");
      assert.ok(planted === sentence || claimsIn(planted, run).some(({ isTrue }) => !isTrue));
    }
  }
  assert.deepEqual(
    KNOWN_CLAIMS.filter((claim) => claim.includes("heartbeat") && !said.has(claim)),
    [],
  );
});

test("live view: a side that lacks a membership change is judged by the old configuration", async () => {
  const run = new FaultyRun(1);
  const { real } = run;
  const leader = real.settle();
  const others = real.running.filter((id) => id !== leader);
  run.cut([leader, ...others.slice(0, 1)]);
  real.input(leader, () =>
    real.cluster.changeMembers(leader, { voters: [leader, ...others.slice(0, 3)].toSorted() }),
  );
  const { scene } = await run.nextIdle();
  assert.notEqual(scene.jointConfig, null);
  assert.deepEqual(
    scene.partitionSides.filter(({ hasQuorum }) => hasQuorum).map(({ nodes }) => nodes),
    [others.slice(1)],
  );
  assert.deepEqual(falseClaimsOf(scene, run), []);
});

type SceneCorruption = (scene: Scene) => Scene;

function inNodes(change: (node: SceneNode) => Partial<SceneNode>): SceneCorruption {
  const changed = (node: SceneNode): SceneNode => ({ ...node, ...change(node) });
  return (scene) => ({ ...scene, nodes: scene.nodes.map(changed) });
}

function inWorkings(change: (internals: NodeInternals) => Partial<NodeInternals>): SceneCorruption {
  return inNodes(({ internals }) =>
    internals === undefined ? {} : { internals: { ...internals, ...change(internals) } },
  );
}

function restaged(from: SceneEntry["stage"], stage: SceneEntry["stage"]): SceneCorruption {
  const changed = (entry: SceneEntry): SceneEntry =>
    entry.stage === from ? { ...entry, stage } : entry;
  return inWorkings(({ log }) => ({ log: log.map(changed) }));
}

/** Keyed by the subject under which the check must report each corruption. */
const CORRUPTIONS: Readonly<Record<string, SceneCorruption>> = {
  role: inNodes(({ role }) => ({ role: role === "candidate" ? "leader" : role })),
  vote: inNodes(({ id }) => ({ votedFor: id })),
  tally: inWorkings(({ tally }) => ({
    tally: tally === null ? null : { ...tally, count: tally.needed },
  })),
  membership: inNodes(({ membership }) => ({
    membership: membership === "spare" ? "learner" : membership,
  })),
  quorum: (scene) => ({
    ...scene,
    partitionSides: scene.partitionSides.map(({ nodes }) => ({ nodes, hasQuorum: false })),
  }),
  commit: restaged("stored", "committed"),
  outcome: restaged("duplicate", "applied"),
  disk: inWorkings(({ traced }) => ({
    traced: traced === undefined ? undefined : { ...traced, votedFor: null },
  })),
  memory: inWorkings(({ traced }) => ({
    traced: traced === undefined ? undefined : { ...traced, lastApplied: 0 },
  })),
  progress: inWorkings(({ traced }) => ({
    traced: traced === undefined ? undefined : { ...traced, peers: [] },
  })),
  fate: inNodes(({ lastIndex }) => ({ commitIndex: lastIndex })),
  arrival: (scene) => {
    const lost = scene.messages.find(({ verdict }) => verdict === "lost");
    return lost === undefined
      ? scene
      : { ...scene, messages: [{ ...lost, verdict: "request", progress: 1 }] };
  },
};

const FALSE_WORDINGS: Readonly<Record<string, readonly [RegExp, string]>> = {
  "early commit": [/(n\d) knows of .* to commit it…/u, "so $1 commits it, applies it"],
  "early win": [/(for (n\d))…/u, "$1; $2 has a majority and is the leader."],
  "extra copy": [/knows of 1 of the/u, "knows of 2 of the"],
  "retry called refused": [/but it is a retry/u, "but the store refuses"],
};

test("live view: the accuracy check catches every kind of error planted in a dashboard frame", async () => {
  const missed = new Set([...Object.keys({ ...CORRUPTIONS, ...FALSE_WORDINGS }), "header"]);
  for await (const { scene, sentence, run } of randomFrames()) {
    for (const [subject, lie] of Object.entries(CORRUPTIONS).filter(([name]) => missed.has(name))) {
      if (falseClaimsOf(lie(scene), run).some((one) => one.startsWith(`${subject} of`))) {
        missed.delete(subject);
      }
    }
    for (const [name, [pattern, lie]] of Object.entries(FALSE_WORDINGS)) {
      const planted = sentence.replace(pattern, lie);
      if (planted !== sentence && claimsIn(planted, run).some(({ isTrue }) => !isTrue)) {
        missed.delete(name);
      }
    }
    if (!headerAgrees(headerOf(scene).replace("HEALTHY", "NO LEADER"), scene)) {
      missed.delete("header");
    }
    if (missed.size === 0) break;
  }
  assert.deepEqual([...missed], []);
});
