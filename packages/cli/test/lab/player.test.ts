import assert from "node:assert/strict";
import { test } from "node:test";
import { CourseMenu } from "../../src/dash/story/course-menu.ts";
import { StoryPlayer } from "../../src/dash/story/story-player.ts";
import type { Interactive } from "../../src/dash/terminal/interactive.ts";
import { paintedWidthOf } from "../../src/dash/text/format.ts";
import { wrapWords } from "../../src/dash/text/sentences.ts";
import { FilmEditor } from "../../src/lab/film/film-editor.ts";
import { addSimulation } from "../../src/lab/film/simulated-film.ts";
import { COURSE, STORIES } from "../../src/lab/stories/index.ts";

const DAY_MS = 86_400_000;
const PLAYING = { isStepped: false, endsByItself: false };

async function simulated(name: string): Promise<FilmEditor> {
  const film = new FilmEditor(name, "A question");
  await addSimulation(film, {
    name,
    rule: "without-rule",
    captions: ["First part.", "Second part."],
  });
  film.isComplete = true;
  return film;
}

const figure8 = await simulated("figure-8");

function screenOf(content: Interactive): string {
  return content.lines({ columns: 80, rows: 24 }, { colours: "none", ascii: false }).join("\n");
}

function stepOf(player: StoryPlayer): number {
  return Number(/step (\d+)/u.exec(screenOf(player))?.[1]);
}

function playOn(player: StoryPlayer): void {
  for (let frame = 0; frame < 100; frame += 1) player.animate(DAY_MS);
}

test("film: a scene without the commit rule shows the commit that a correct core would not make", () => {
  const [n1, n2] = figure8.steps.at(-1)?.momentAt(1).scene.nodes ?? [];
  assert.deepEqual(
    [n1?.commitIndex, n1?.workings?.log[1]?.term, n2?.workings?.log[1]?.term],
    [2, 2, 3],
  );
});

test("film: without the commit rule, the sentences, counts and labels say what the leader does", () => {
  const moments = figure8.steps.map(({ momentAt }) => momentAt(1));
  const sentences = moments.map(({ sentence }) => sentence).join();
  assert.doesNotMatch(sentences, /may not commit|must first/u);
  assert.match(sentences, /lacks the rule.*n1 commits entry 2 of term 2 by counting/u);
  assert.match(sentences, /n2 and n3 have entry 2 from another term; n4 lacks entry 2/u);
  const counted = moments.flatMap(({ scene }) => scene.nodes[0]?.workings?.tally?.index ?? []);
  assert.deepEqual(new Set(counted), new Set([2]));
  const labels = moments.flatMap(({ scene }) => scene.messages.map(({ label }) => label));
  assert.match(labels.join(), /matches up to 2.*commit up to 3/u);
});

test("player: a committed entry that was overwritten is marked as a conflict", () => {
  const player = new StoryPlayer(figure8, PLAYING);
  playOn(player);
  assert.match(screenOf(player), /n1 .*│ 2!/u);
});

test("player: a story's failure stays on the screen until Enter, even if no node has started", async () => {
  const film = new FilmEditor("figure-7", "A question");
  const player = new StoryPlayer(film, PLAYING);
  film.fail("n1 did not start");
  playOn(player);
  assert.match(screenOf(player), /figure-7 has failed.*n1 did not start/su);
  assert.equal(await Promise.race([player.ended, Promise.resolve("waiting")]), "waiting");
  player.press("", { return: true });
  assert.equal(await player.ended, "finished");
});

test("film: a scene without joint consensus ends with two leaders of one term", async () => {
  const { steps } = await simulated("naive-change");
  const leaders = steps
    .at(-1)
    ?.momentAt(1)
    .scene.nodes.filter(({ role }) => role === "leader");
  assert.deepEqual(
    leaders?.map(({ term }) => term),
    [2, 2],
  );
});

test("film: vote requests travel in one step, and the votes return in the next", () => {
  const labels = figure8.steps.slice(1, 3).map(({ momentAt }) =>
    momentAt(1)
      .scene.messages.map(({ label }) => label)
      .join(),
  );
  assert.match(labels.join("\n"), /^(?:RequestVote,?){3}\n(?:vote granted,?){3}$/u);
});

test("film: every story's rule is split into captions that fit above the nodes", () => {
  const film = new FilmEditor("rules", "The rule");
  for (const { rule } of STORIES) film.caption(rule);
  const texts = film.steps.flatMap(({ caption }) => caption.texts);
  assert.equal(texts.join(" "), STORIES.map(({ rule }) => rule).join(" "));
  assert.deepEqual(
    texts.filter((text) => wrapWords([text], { columns: 78, rows: 9 }).length > 3),
    [],
  );
});

test("player: a paused story waits, and stepping back shows the same picture again", () => {
  const player = new StoryPlayer(figure8, PLAYING);
  player.press(" ", {});
  playOn(player);
  assert.equal(stepOf(player), 1);
  const [second, third, back] = [
    { rightArrow: true },
    { rightArrow: true },
    { leftArrow: true },
  ].map((key) => {
    player.press("", key);
    playOn(player);
    return screenOf(player);
  });
  assert.notEqual(third, second);
  assert.equal(back, second);
  assert.match(back ?? "", /SIMULATED/u);
});

test("player: + shortens a step, and - lengthens it", () => {
  const steps = ["+", "-"].map((key) => {
    const player = new StoryPlayer(figure8, PLAYING);
    player.press(key, {});
    player.animate(2000);
    return stepOf(player);
  });
  assert.deepEqual(steps, [2, 1]);
});

test("player: --step waits for Enter before a new caption, and Enter finishes at the end", async () => {
  const player = new StoryPlayer(figure8, { ...PLAYING, isStepped: true });
  for (const caption of [/First part/u, /Second part/u]) {
    playOn(player);
    assert.match(screenOf(player), caption);
    player.press("", { return: true });
  }
  assert.equal(await player.ended, "finished");
});

test("player: after catching up with the nodes, it plays on when more steps are recorded", async () => {
  const film = { name: "tour", steps: figure8.steps.slice(0, 2), isComplete: false };
  const player = new StoryPlayer(film, { ...PLAYING, endsByItself: true });
  playOn(player);
  assert.equal(await Promise.race([player.ended, Promise.resolve("waiting")]), "waiting");
  Object.assign(film, { steps: figure8.steps, isComplete: true });
  playOn(player);
  assert.equal(stepOf(player), figure8.steps.length);
  assert.equal(await player.ended, "finished");
});

test("player and course: both fit any terminal, also in ASCII", () => {
  for (const content of [new StoryPlayer(figure8, PLAYING), new CourseMenu(COURSE, 12)]) {
    for (const [columns, rows] of [
      [1, 1],
      [20, 5],
      [60, 20],
      [200, 60],
    ] as const) {
      const lines = content.lines({ columns, rows }, { colours: "none", ascii: true });
      assert.equal(lines.length, rows);
      assert.deepEqual(
        lines.filter((line) => paintedWidthOf(line) > columns || /[^ -~]/u.test(line)),
        [],
      );
    }
  }
});

test("course: every story can be chosen, and its whole question is shown", async () => {
  const chosen = new Set();
  for (const at of STORIES.keys()) {
    const menu = new CourseMenu(COURSE, 0);
    menu.press(`${"j".repeat(at)}\r`, {});
    const story = await menu.ended;
    assert.ok(story !== 0 && screenOf(menu).includes(story.question));
    chosen.add(story);
  }
  assert.deepEqual(chosen, new Set(STORIES));
});
