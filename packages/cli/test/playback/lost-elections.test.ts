import assert from "node:assert/strict";
import { test } from "node:test";
import { TraceReplay } from "../../../node/src/lab/replay/trace-replay.ts";
import type { TraceLine } from "../../../node/src/trace/node-trace.ts";
import { ClusterTraces } from "../../src/playback/cluster-traces.ts";
import { electionEpisode, findElections } from "../../src/playback/election-episode.ts";
import { failoverRecording } from "./recorded-failover.ts";
import { transcript } from "./step-claims.ts";
import { TracedCluster } from "./traced-cluster.ts";

/** The traces of three nodes that tie in a plain election, and then elect a leader. */
function splitVote(): string[] {
  const real = new TracedCluster({ seed: 1, size: 3, plainElections: true });
  for (const id of real.running) real.input(id, (core) => core.expireTimer());
  real.run(30);
  real.settle();
  return Array.from(real.traces.values(), (trace) =>
    Buffer.from(trace.encodeAllPages()).toString(),
  );
}

for (const [release, text, concedes] of [
  ["0.11", () => failoverRecording("split-vote-0.11"), true],
  ["this release", () => splitVote().join(""), false],
] as const) {
  test(`a split vote that ${release} traced replays exactly, and with its reasons`, () => {
    const replay = new TraceReplay();
    const traces = new ClusterTraces();
    for (const line of text().trimEnd().split("\n")) {
      replay.replayPage(JSON.parse(line) as TraceLine);
      traces.addLine(line);
    }
    const { broken, differs } = replay.result;
    assert.deepEqual([broken, differs, replay.hasOtherRules], [null, null, false]);
    const told = findElections(traces)
      .flatMap((election) => electionEpisode(traces, election) ?? [])
      .map(transcript)
      .join("\n");
    assert.match(told, /refuses .* because[^]*wins/u);
    assert.doesNotMatch(told, /is now a/u);
    assert.equal(/follower again/u.test(told), concedes, told);
  });
}
