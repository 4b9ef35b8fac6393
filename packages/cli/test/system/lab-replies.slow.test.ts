import assert from "node:assert/strict";
import { test } from "node:test";

import type { Scene } from "../../src/dash/diagram/scene.ts";
import { Daemons } from "../../src/lab/daemons.ts";
import { FilmEditor } from "../../src/lab/film/film-editor.ts";
import { RecordingStoryRunner } from "../../src/lab/film/recording-story-runner.ts";
import { STORIES } from "../../src/lab/stories/index.ts";

async function filmOf(name: string, signal: AbortSignal): Promise<FilmEditor> {
  const story = STORIES.find((one) => one.name === name) ?? assert.fail(name);
  await using daemons = await Daemons.reserve();
  const film = new FilmEditor(name, story.question);
  await new RecordingStoryRunner(daemons, film, signal).run(story);
  return film;
}

function scenesOf({ steps }: FilmEditor): Scene[] {
  return steps.map(({ frameAt }) => frameAt(1).scene);
}

function arrowsTo(receiver: string | null, scenes: readonly Scene[]): string[] {
  const arrows = scenes.flatMap(({ messages }) => messages).filter(({ to }) => to === receiver);
  return [...new Set(arrows.map(({ from, verdict, label }) => `${from} ${verdict} (${label})`))];
}

test("lab: the crashed leader's reply is drawn as lost, and the reply to the retry is not", async (t) => {
  assert.deepEqual(arrowsTo(null, scenesOf(await filmOf("leader-crash-6", t.signal))), [
    "n1 lost (reply)",
    "n2 granted (reply ready)",
  ]);
});

test("lab: a client's refusal, stale read with its age, redirect and write position are shown", async (t) => {
  const film = await filmOf("minority", t.signal);
  assert.deepEqual(
    arrowsTo(null, scenesOf(film)).map((arrow) => arrow.replace(/up to \d.* old/u, "AGE")),
    [
      "n1 refused (refused: no leader)",
      "n1 granted (x=1, AGE)",
      "n2 granted (redirect: ask n1)",
      "n1 granted (reply ready)",
    ],
  );
  assert.match(
    film.steps.map(({ sentence }) => sentence).join(),
    /term \d, index \d+, revision 2/u,
  );
});

test("lab: figure-7 shows a repeated AppendEntries, and says where Quorate differs from Figure 2", async (t) => {
  const { steps } = await filmOf("figure-7", t.signal);
  const receipts = steps.filter(
    ({ exchange }) => exchange?.heading.startsWith("n2 receives") === true,
  );
  assert.match(receipts.map(({ exchange }) => exchange?.rows).join(), /already has entries 10 to/u);
  assert.match(
    steps.map(({ sentence }) => sentence).join(),
    /nextIndex jumps back.*three ways.*skips a whole term.*advances nextIndex.*stores commitIndex/u,
  );
  const nextIndexes = steps.map(({ frameAt }) =>
    frameAt(1).scene.nodes[0]?.internals?.nextIndex?.get("n6"),
  );
  assert.deepEqual([...new Set(nextIndexes.filter((index = 11) => index < 11))], [8, 6]);
  assert.match(steps.map(({ sentence }) => sentence).join(), /For n6 it goes to 8, .*Then to 6/u);
  // Which follower's rejection a step shows depends on the order of the replies.
  assert.match(
    steps.map(({ exchange }) => exchange?.rows).join(),
    /(?:log ends at|conflicting entries of term) \d+: lower nextIndex/u,
  );
});

test("lab: a removed node is refused its pre-votes, and is never drawn as a learner", async (t) => {
  const scenes = scenesOf(await filmOf("removed-server", t.signal));
  assert.ok(arrowsTo("n4", scenes).includes("n2 refused (pre-vote refused)"));
  assert.deepEqual(
    [...new Set(scenes.map(({ nodes }) => nodes[3]?.membership))],
    ["voter", "leaving", "removed"],
  );
});
