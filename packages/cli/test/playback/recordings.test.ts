import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { scaled } from "@quorate/testkit/scale";
import { episodeScene } from "../../src/dash/slow-motion/episode-scene.ts";
import type { Episode } from "../../src/playback/episode.ts";
import { failoverRecording, replayOf } from "./recorded-failover.ts";
import { transcript } from "./step-claims.ts";

function episodeOf(found: Episode | string): Episode {
  return typeof found === "string" ? assert.fail(found) : found;
}

function withTraces(change: (line: string) => string): string {
  const lines = failoverRecording().split("\n");
  return lines.map((line) => (line.startsWith('{"kind":"trace"') ? change(line) : line)).join("\n");
}

for (const [name, killed] of [
  ["failover", "n3"],
  ["failover-179b542", "n2"],
] as const) {
  test(`recording ${name}: given a time, the replay finds the last election and the last write up to that time`, async () => {
    const { episodes, rewindBuffer } = await replayOf(failoverRecording(name));
    const changeMs =
      rewindBuffer.moments.find(({ cluster }) => cluster.report.leader?.term === 2)?.atMs ?? 0;
    const failover = episodeOf(await episodes.find("election", changeMs));
    assert.equal(failover.title, "n1 wins term 2");
    assert.deepEqual(failover.nodes, ["n1", "n2", "n3"]);
    assert.deepEqual(failover.gaps, [
      { nodeId: killed, text: `${killed}'s trace is missing: it ends before this election.` },
    ]);
    assert.match(transcript(failover), /loses its connection[^]*n1 wins term 2[^]*n1 commits/u);
    assert.doesNotMatch(transcript(failover), /is now a/u, "the core agrees with these traces");
    const { role, term, lastIndex } =
      episodeScene(failover, 0, 0).nodes.find(({ id }) => id === killed) ?? assert.fail(killed);
    assert.deepEqual([role, term], ["down", 1], "a recording does not show why a process exited");
    assert.ok(lastIndex !== null && lastIndex > 0);
    const first = episodeOf(await episodes.find("election", failover.atMs - 1));
    assert.equal(first.title, `${killed} wins term 1`);
    assert.deepEqual(first.gaps, []);
    const write = episodeOf(await episodes.find("write", Infinity));
    assert.match(write.title, /^A write or housekeeping: entry \d+ of term 2$/u);
    assert.doesNotMatch(transcript(write), /client/u, "these traces do not mark clients' writes");
    assert.match(episodeOf(await episodes.find("write", failover.atMs)).title, /of term 1/u);
    assert.match(JSON.stringify(await episodes.find("election", 0)), /later in the recording/u);
  });
}

test("a recording with missing or unsupported traces still opens, and reports the problem", async () => {
  const none = await replayOf(withTraces(() => ""));
  assert.equal(await none.episodes.find("write", Infinity), "This recording contains no traces.");
  const { episodes } = await replayOf(
    withTraces((line) => line.replace('"version":1,"nodeId":"n2"', '"version":9,"nodeId":"n2"')),
  );
  const { gaps } = episodeOf(await episodes.find("election", Infinity));
  assert.equal(
    gaps[0]?.text,
    "n2's trace is missing: it has a format that this Quorate cannot read.",
  );
});

test("a corrupted trace neither crashes the replay nor leaks invalid values to the screen", async () => {
  const values = fc.constantFrom('"\\u001b[2J"', "null", "-1", "1e99", "{}", "[");
  await fc.assert(
    fc.property(fc.nat(40), values, async (position, value) => {
      let seen = 0;
      const { episodes } = await replayOf(
        withTraces((line) =>
          line.replaceAll(/(?<=[,:])(?:\d+|"n\d")(?=[,\]}])/gu, (cell) =>
            (seen += 1) % 997 === position * 23 ? value : cell,
          ),
        ),
      );
      for (const kind of ["election", "write"] as const) {
        assert.doesNotMatch(
          JSON.stringify(await episodes.find(kind, Infinity)),
          /u001b|NaN|undefined/u,
        );
      }
    }),
    { numRuns: scaled(3, 200) },
  );
});
