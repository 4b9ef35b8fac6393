import assert from "node:assert/strict";
import { test } from "node:test";
import { IS_SAMPLE, sampled, scaled } from "@quorate/testkit/scale";
import { simulate } from "../../../sim/src/index.ts";
import { NodeTrace } from "../../../node/src/trace/node-trace.ts";
import { buildSequence } from "../../src/dash/slow-motion/sequence.ts";
import { ClusterTraces } from "../../src/playback/cluster-traces.ts";
import { electionEpisode, findElections } from "../../src/playback/election-episode.ts";
import { type Episode, messagesOf as drawnIn } from "../../src/playback/episode.ts";
import { foldEpisode } from "../../src/playback/folded-steps.ts";
import type { Traces } from "../../src/playback/trace-event.ts";
import { auditFolding } from "./folding-claims.ts";
import { auditElection, transcript } from "./step-claims.ts";
import { TracedCluster } from "./traced-cluster.ts";

function episodesOf(traces: Traces): Episode[] {
  return findElections(traces).flatMap((election) => electionEpisode(traces, election) ?? []);
}

function lastWon(traces: Traces): Episode {
  return episodesOf(traces).findLast(({ title }) => title.includes("wins")) ?? assert.fail("none");
}

/**
 * Kills or isolates the leader, or transfers its leadership, with writes in flight so that the logs
 * differ.
 */
function depose(real: TracedCluster): void {
  const leader = real.settle();
  const { cluster, random } = real;
  const other = real.running.find((id) => id !== leader) ?? leader;
  if (random.chance(0.4)) cluster.blockLink(leader, other);
  real.write(leader);
  real.run(random.below(30));
  const how = random.below(3);
  if (how === 0) real.kill(leader);
  else if (how === 1) cluster.isolate(leader);
  else real.input(leader, (core) => core.transferLeadership(null));
  real.run(150 + random.below(300));
  cluster.heal();
  real.settle();
}

test("election replay: every step follows its cause and matches what happened in the simulator", () => {
  const said: string[] = [];
  for (let seed = 1; seed <= scaled(sampled(40), 400); seed += 1) {
    const real = new TracedCluster({
      seed,
      size: 3 + (seed % 3),
      skewMs: seed % 2 === 0 ? 5000 : 0,
      delayMaxMs: [2, 10, 35, 20][seed % 4] ?? 2,
      lossRate: seed % 5 === 0 ? 0.1 : 0,
    });
    depose(real);
    if (real.running.length === real.cluster.ids.length) depose(real);
    const ids = real.running.filter(() => seed % 7 !== 0 || real.random.chance(0.6));
    for (const episode of episodesOf(real.read(ids))) {
      assert.doesNotThrow(() => auditElection(real, episode), `seed ${seed}`);
      auditFolding(episode);
      for (const id of real.cluster.ids.filter((one) => !ids.includes(one))) {
        assert.ok(episode.gaps.some(({ text }) => text === `${id}'s trace is missing.`));
        assert.ok(episode.steps.every(({ nodeId, states }) => nodeId !== id && !states.has(id)));
      }
      const unexplained = episode.steps.find(({ message, sentence }) => {
        const isTraced = episode.gaps.every(({ nodeId }) => nodeId !== message?.from);
        return isTraced && sentence.includes(" refuses n") && !sentence.includes("because");
      });
      assert.equal(unexplained, undefined, `seed ${seed}\n${transcript(episode)}`);
      said.push(transcript(episode));
    }
  }
  if (IS_SAMPLE) return;
  for (const part of [
    "loses its connection",
    "hears nothing from",
    "after a split vote",
    "by a hand-over",
    "has already voted for",
    "its own log is longer",
    "heard from the leader",
    "is already in term",
    "steps down",
    "does not show it arriving",
    "rejects",
  ]) {
    assert.ok(
      said.some((text) => text.includes(part)),
      part,
    );
  }
});

test("election replay: gives a reason for every role change and refused vote under simulated faults", async () => {
  let refusals = 0;
  for (let seed = 1; seed <= scaled(1, 40); seed += 1) {
    const all: NodeTrace[] = [];
    const createCore: NodeTrace["createCore"] = (...given) => {
      const trace = new NodeTrace({ nodeId: given[0].nodeId, bootId: "b", wallMs: () => 0 });
      all.push(trace);
      return trace.createCore(...given);
    };
    await simulate(seed, { parts: { createCore } });
    for (const trace of all) {
      const traces = new ClusterTraces();
      for (const line of Buffer.from(trace.encodeAllPages()).toString().trimEnd().split("\n")) {
        traces.addLine(line);
      }
      assert.deepEqual([...traces.problems], []);
      for (const { fact } of traces.records.flatMap(({ electionEvents }) => electionEvents)) {
        if (fact.kind === "turn") assert.doesNotMatch(fact.sentence, /is now a/u, `seed ${seed}`);
        if (fact.kind !== "send" || !("voteGranted" in fact.message)) continue;
        assert.equal(fact.refusalReason === null, fact.message.voteGranted, `seed ${seed}`);
        if (fact.refusalReason !== null) refusals += 1;
      }
    }
  }
  assert.ok(refusals > 0);
});

test("election replay: shows no reason for a refused vote if the voter's trace is missing", () => {
  const real = new TracedCluster({ seed: 1, size: 3 });
  const leader = real.settle();
  const [behind = "", ahead = ""] = real.running.filter((id) => id !== leader);
  real.cluster.blockLink(leader, behind);
  real.write(leader);
  real.run(20);
  real.kill(leader);
  real.settle();
  const refusal = (episode: Episode): string | undefined =>
    episode.steps.findLast(({ sentence }) => sentence.startsWith(`${ahead} refuses`))?.sentence;
  assert.match(refusal(lastWon(real.read())) ?? "", /because its own log is longer/u);
  const alone = lastWon(real.read([behind]));
  assert.equal(refusal(alone), `${ahead} refuses ${behind} its pre-vote.`);
  assert.equal(alone.title, `${ahead} wins term 2`);
  assert.deepEqual(
    alone.gaps.map(({ nodeId }) => nodeId),
    [leader, ahead].sort(),
  );
});

test("election replay: omits its explanations if the Raft core cannot reproduce the trace", () => {
  const real = new TracedCluster({ seed: 1, size: 3 });
  const leader = real.settle();
  real.cluster.blockLink(leader, real.running.find((id) => id !== leader) ?? "");
  real.write(leader);
  real.run(20);
  real.kill(leader);
  real.settle();
  const agreed = lastWon(real.read());
  // With plain elections, the core would wait for its timer, and send no pre-vote.
  const withOtherRules = (line: string): string =>
    line.replace('"trailingEntries":', '"plainElections":true,"trailingEntries":');
  const disputed = lastWon(real.read(real.running, withOtherRules));
  const messagesOf = ({ steps }: Episode): string[] =>
    steps.flatMap(({ message }) => (message === null ? [] : JSON.stringify(message))).sort();
  assert.equal(disputed.title, agreed.title);
  assert.deepEqual(messagesOf(disputed), messagesOf(agreed));
  const withoutTerms = Array.from(
    agreed.steps.at(-1)?.states ?? [],
    ([id, state]) => [id, { ...state, logTail: [] }] as const,
  );
  assert.deepEqual(disputed.steps.at(-1)?.states, new Map(withoutTerms));
  assert.match(transcript(agreed), /refuses .* because/u);
  assert.match(transcript(disputed), /is now a candidate in term 2[^]*is now a leader[^]*commits/u);
  assert.doesNotMatch(transcript(disputed), /refuses .* because|timer|no longer waiting/u);
});

test("election replay: a forged vote in a trace does not make the candidate appear to win", () => {
  const real = new TracedCluster({ seed: 1, size: 3 });
  const leader = real.settle();
  real.drops = ({ type }) => type === "RequestVoteReply";
  real.kill(leader);
  // Until the candidate's timer expires: its next output refutes the win.
  real.run(220);
  const vote = JSON.stringify({ type: "RequestVoteReply", term: 2, voteGranted: true });
  const row = JSON.stringify(["receive", leader, "RequestVoteReply", vote]);
  const withVote = (line: string): string =>
    line.replace(/\["state","candidate",2\].*?\["persisted",\d+\]/u, `$&,${row}`);
  const text = episodesOf(real.read(real.running, withVote)).map(transcript).join("\n");
  assert.match(text, new RegExp(`${leader} grants its vote to n\\d\\.`, "u"));
  assert.doesNotMatch(text, /wins term 2/u);
});

test("election replay: omits failed pre-votes from before the leader died", () => {
  const real = new TracedCluster({ seed: 2, size: 3 });
  const leader = real.settle();
  const [cut = ""] = real.running.filter((id) => id !== leader);
  real.cluster.blockLink(leader, cut);
  real.run(600);
  assert.ok(
    real.deliveries.some(
      ({ message, view }) => message.type === "PreVote" && view.role === "leader",
    ),
  );
  real.cluster.heal();
  real.run(1000);
  real.kill(leader);
  real.settle();
  const { steps } = lastWon(real.read());
  assert.match(steps[0]?.sentence ?? "", /loses its connection/u);
  assert.ok((steps.at(-1)?.offsetMs ?? Infinity) < 200);
});

test("election replay: reports gaps in the traces of nodes that were down during the election", () => {
  const real = new TracedCluster({ seed: 3, size: 3 });
  const leader = real.settle();
  const [other = ""] = real.running.filter((id) => id !== leader);
  real.kill(other);
  real.kill(leader);
  real.run(15_000);
  const unfinished = episodesOf(real.read()).at(-1);
  assert.equal(unfinished?.title, "An election without a winner so far");
  assert.equal(unfinished.steps.length, 161);
  assert.match(foldEpisode(unfinished).steps[1]?.sentence ?? "", /It asks \d+ times/u);
  real.restart(other);
  real.settle();
  real.run(1500);
  real.restart(leader);
  real.settle();
  const episode = lastWon(real.read());
  auditElection(real, episode);
  const gaps = new Map(episode.gaps.map(({ nodeId, text }) => [nodeId, text]));
  assert.match(gaps.get(leader) ?? "", /is missing for this election: the node was not running/u);
  assert.match(gaps.get(other) ?? "", /covers only a part of this election/u);
});

test("sequence diagram: each node's column starts with the role that the node had before the first step", () => {
  const real = new TracedCluster({ seed: 1, size: 3 });
  const leader = real.settle();
  real.cluster.isolate(leader);
  real.run(1000);
  const others = real.running.filter((id) => id !== leader);
  const { lanes, steps } = buildSequence(lastWon(real.read(others)));
  const { step, lane, roleOrTermChanges } = steps[0] ?? assert.fail("no steps");
  assert.match(step.sentence, /starts a pre-vote/u);
  assert.equal(lanes[lane]?.initialState?.role, "follower");
  assert.deepEqual(
    roleOrTermChanges.map(({ state }) => state.role),
    ["preCandidate"],
  );
});

test("election replay: a five-node failover collapses to a few steps, without messages to the dead node", () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const real = new TracedCluster({ seed, size: 5 });
    const leader = real.settle();
    real.kill(leader);
    real.settle();
    const episode = foldEpisode(lastWon(real.read()));
    const text = transcript(episode);
    assert.ok(episode.steps.length <= 18, text);
    assert.ok(
      episode.steps.flatMap(drawnIn).every(({ to }) => to !== leader),
      text,
    );
    assert.match(text, /would vote for it[^]*asks n\d, n\d and n\d for their votes[^]*commits/u);
    assert.doesNotMatch(text, /stores the new term/u);
    assert.deepEqual(episode.gaps, []);
  }
});

test("election replay: the condensed view also works for an election without pre-votes", () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const real = new TracedCluster({ seed, size: 5, plainElections: true, delayMaxMs: 10 });
    const leader = real.settle();
    real.kill(leader);
    real.settle();
    const episode = lastWon(real.read());
    auditFolding(episode);
    const text = transcript(foldEpisode(episode));
    assert.match(text, /hears nothing.*candidate[^]*for their votes[^]*wins[^]*commits/u);
    assert.doesNotMatch(text, /pre-vote/u);
    assert.ok(
      foldEpisode(episode)
        .steps.flatMap(drawnIn)
        .every(({ to }) => to !== leader),
      text,
    );
  }
});

test("election replay: a message is not reported as lost while it may still be in flight", () => {
  const real = new TracedCluster({ seed: 1, size: 3, plainElections: true });
  real.kill(real.settle());
  real.drops = () => true;
  const lastAfter = (ms: number): string => {
    real.run(ms);
    return transcript(episodesOf(real.read()).at(-1) ?? assert.fail("no election"));
  };
  const early = lastAfter(550);
  assert.match(early, /without a winner[^]*asks/u);
  assert.doesNotMatch(early, /in time/u);
  assert.match(lastAfter(1000), /does not show it arriving in time/u);
});
