import assert from "node:assert/strict";
import { test } from "node:test";
import { CourseMenu } from "../../src/dash/story/course-menu.ts";
import { StoryPlayer } from "../../src/dash/story/story-player.ts";
import type { Interactive } from "../../src/dash/terminal/interactive.ts";
import { paintedWidthOf } from "../../src/dash/text/format.ts";
import { wrapWords } from "../../src/dash/text/sentences.ts";
import { FilmEditor } from "../../src/lab/film/film-editor.ts";
import { mainExchange } from "../../src/lab/film/main-exchange.ts";
import { receiverRule } from "../../src/lab/film/receiver-rules.ts";
import { addSimulation } from "../../src/lab/film/simulated-film.ts";
import { COURSE, STORIES } from "../../src/lab/stories/index.ts";
import { isMessageEvent } from "../../src/playback/trace-event.ts";
import { assertWellEdited } from "./well-edited.ts";

const DAY_MS = 86_400_000;
const PLAYING = { waitsForEnter: false, finishesAutomatically: false };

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

function fastForward(player: StoryPlayer): void {
  for (let frame = 0; frame < 100; frame += 1) player.animate(DAY_MS);
}

test("Raft demo: the Figure 8 scenario loses a committed entry when a leader may commit old-term entries by counting replicas", () => {
  const [n1, n2] = figure8.steps.at(-1)?.frameAt(1).scene.nodes ?? [];
  assert.deepEqual(
    [n1?.commitIndex, n1?.internals?.log[1]?.term, n2?.internals?.log[1]?.term],
    [2, 2, 3],
  );
});

test("Raft demo: the captions of Figure 8 explain how a faulty leader commits an entry from an old term", () => {
  const moments = figure8.steps.map(({ frameAt }) => frameAt(1));
  const sentences = moments.map(({ sentence }) => sentence).join();
  assert.doesNotMatch(sentences, /may not commit|must first/u);
  assert.match(sentences, /lacks the rule.*n1 commits entry 2 of term 2 by counting/u);
  assert.match(sentences, /n2 and n3 have entry 2 from another term; n4 lacks entry 2/u);
  const counted = moments.flatMap(({ scene }) => scene.nodes[0]?.internals?.tally?.index ?? []);
  assert.deepEqual(new Set(counted), new Set([2]));
  const labels = moments.flatMap(({ scene }) => scene.messages.map(({ label }) => label));
  assert.match(labels.join(), /matches up to 2.*commit up to 3/u);
});

test("Raft demo player: a committed entry that was overwritten is marked as a conflict", () => {
  const player = new StoryPlayer(figure8, PLAYING);
  fastForward(player);
  assert.match(screenOf(player), /n1 .*│ 2!/u);
});

test("Raft demo player: Tab opens a node's page, which shows its crash and its restart at 80x24", () => {
  const player = new StoryPlayer(figure8, PLAYING);
  for (let count = 0; count < 5; count += 1) player.press("", { tab: true });
  const screens = figure8.steps.map(() => {
    player.press("", { rightArrow: true });
    for (let frame = 0; frame < 3; frame += 1) player.animate(DAY_MS);
    return screenOf(player);
  });
  assert.match(
    screens.join("\n"),
    /n5, killed[^]*IN MEMORY: lost[^]*IN MEMORY: rebuilt[^]*It restarted/u,
  );
  for (const screen of screens) {
    assert.match(screen, /currentTerm \d[^]*Entries of n5.*\n.*INDEX.*\n│ +\d/u);
  }
  player.press("", { escape: true });
  assert.match(screenOf(player), /─ Logs/u);
});

test("Raft demo player: a scenario's failure stays on screen until Enter, even if no node has started", async () => {
  const film = new FilmEditor("figure-7", "A question");
  const player = new StoryPlayer(film, PLAYING);
  film.fail("n1 did not start");
  fastForward(player);
  assert.match(screenOf(player), /figure-7 has failed.*n1 did not start/su);
  assert.equal(await Promise.race([player.ended, Promise.resolve("waiting")]), "waiting");
  player.press("", { return: true });
  assert.equal(await player.ended, "finished");
});

test("Raft demo: a membership change without joint consensus ends with two leaders in one term", async () => {
  const { steps } = await simulated("naive-change");
  const leaders = steps
    .at(-1)
    ?.frameAt(1)
    .scene.nodes.filter(({ role }) => role === "leader");
  assert.deepEqual(
    leaders?.map(({ term }) => term),
    [2, 2],
  );
  const { partitionSides = [], nodes = [] } = steps.at(-1)?.frameAt(1).scene ?? {};
  assert.deepEqual(
    partitionSides.map(({ hasQuorum }) => hasQuorum),
    [true, true],
  );
  assert.deepEqual(new Set(nodes.map(({ membership }) => membership)), new Set(["voter"]));
});

test("Raft demo: vote requests are shown in one step, and the replies in the next", () => {
  const labels = figure8.steps.slice(1, 3).map(({ frameAt }) =>
    frameAt(1)
      .scene.messages.map(({ label }) => label)
      .join(),
  );
  assert.match(labels.join("\n"), /^(?:RequestVote,?){3}\n(?:vote granted,?){3}$/u);
});

test("Raft demo: the explanation of each Raft rule is split into captions of at most three lines", () => {
  const film = new FilmEditor("rules", "The rule");
  for (const { rule } of STORIES) film.showCaption(rule);
  const texts = film.steps.flatMap(({ caption }) => caption.texts);
  assert.equal(texts.join(" "), STORIES.map(({ rule }) => rule).join(" "));
  assert.deepEqual(
    texts.filter((text) => wrapWords([text], { columns: 78, rows: 9 }).length > 3),
    [],
  );
});

test("Raft demo player: does not advance while paused, and stepping back restores the previous screen", () => {
  const player = new StoryPlayer(figure8, PLAYING);
  player.press(" ", {});
  fastForward(player);
  assert.equal(stepOf(player), 1);
  const [second, third, back] = [
    { rightArrow: true },
    { rightArrow: true },
    { leftArrow: true },
  ].map((key) => {
    player.press("", key);
    fastForward(player);
    return screenOf(player);
  });
  assert.notEqual(third, second);
  assert.equal(back, second);
  assert.match(back ?? "", /SIMULATED/u);
});

test("Raft demo player: + speeds up playback, and - slows it down", () => {
  const steps = ["+", "-"].map((key) => {
    const player = new StoryPlayer(figure8, PLAYING);
    player.press(key, {});
    player.animate(2000);
    return stepOf(player);
  });
  assert.deepEqual(steps, [2, 1]);
});

test("Raft demo player: --step waits for Enter before each new caption and at the end", async () => {
  const player = new StoryPlayer(figure8, { ...PLAYING, waitsForEnter: true });
  for (const caption of [/First part/u, /Second part/u]) {
    fastForward(player);
    assert.match(screenOf(player), caption);
    player.press("", { return: true });
  }
  assert.equal(await player.ended, "finished");
});

test("Raft demo player: waits at the last recorded step, and continues when more steps are recorded", async () => {
  const film = { name: "tour", steps: figure8.steps.slice(0, 2), isComplete: false };
  const player = new StoryPlayer(film, { ...PLAYING, finishesAutomatically: true });
  fastForward(player);
  assert.equal(await Promise.race([player.ended, Promise.resolve("waiting")]), "waiting");
  Object.assign(film, { steps: figure8.steps, isComplete: true });
  fastForward(player);
  assert.equal(stepOf(player), figure8.steps.length);
  assert.equal(await player.ended, "finished");
});

test("the lab player and the course menu fit terminals from 1x1 to 200x60 in ASCII", () => {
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

test("Raft demo menu: selecting any scenario shows that scenario's introductory question in full", async () => {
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

function screensOf(film: FilmEditor, columns: number, rows: number): string[] {
  const player = new StoryPlayer(film, PLAYING);
  return film.steps.map(() => {
    const lines = player.lines({ columns, rows }, { colours: "none", ascii: false });
    assert.ok(lines.every((line) => paintedWidthOf(line) <= columns));
    player.press("", { rightArrow: true });
    return lines.join("\n");
  });
}

test("Raft demo player: the course waits on each new caption, before its steps play", () => {
  const player = new StoryPlayer(figure8, { ...PLAYING, waitsAtCaptions: true });
  const second = figure8.steps.findIndex(({ sentence }) => sentence === "Second part.");
  for (const step of [1, second + 1, figure8.steps.length]) {
    fastForward(player);
    assert.equal(stepOf(player), step);
    player.press("", { return: true });
  }
});

test("Raft demo: every step says something new", async () => {
  for (const film of [figure8, await simulated("naive-change"), await simulated("slow-link")]) {
    assertWellEdited(film);
  }
});

test("Raft demo: at 80x24, the logs replace the ring while a caption speaks of them", async () => {
  const film = new FilmEditor("naive-change", "A question");
  const captions = ["The network splits.", "The entries differ."] as const;
  await addSimulation(film, { name: film.name, rule: "without-rule", captions });
  for (const screen of screensOf(film, 80, 24)) {
    assert.equal(/index +1/u.test(screen), screen.includes(captions[1]), screen);
  }
});

test("Raft demo: a large terminal shows Figure 2's arguments, state, rule and reply", () => {
  for (const screens of [screensOf(figure8, 120, 37), screensOf(figure8, 80, 42)]) {
    for (const expected of [
      /candidateId=n1 lastLogIndex=2 lastLogTerm=2.*currentTerm=3.*2\. Grant.*voteGranted=true/su,
      /prevLogIndex=2 prevLogTerm=3.*2\. Refuse, because entry 2 has term 2.*success=false/su,
      /nextIndex=\d.*Skip n\d's conflicting entries of term \d: lower nextIndex\[n\d\] to 2/su,
      /leaderCommit=\d.*3\. Entry 2 conflicts.*success=true \(sent once/su,
      /does NOT check/u,
    ]) {
      assert.ok(
        screens.some((screen) => expected.test(screen)),
        String(expected),
      );
    }
  }
  assert.doesNotMatch(screensOf(figure8, 80, 24).join(), /Figure 2/u);
});

test("Raft demo: the rule for a heartbeat names a higher term, and the minimum that limits commitIndex", () => {
  const events = [...figure8.recording.traceTailer.eventsByNode.values()].flat();
  const receipt =
    events.filter(isMessageEvent).find(({ fact }) => fact.message.type === "AppendEntries") ??
    assert.fail();
  const { message } = receipt.fact;
  assert.ok(message.type === "AppendEntries");
  const heartbeat = {
    ...message,
    term: 3,
    prevLogIndex: 2,
    prevLogTerm: 2,
    lastIndex: 2,
    leaderCommit: 9,
  };
  const after = {
    ...receipt.after,
    role: "follower",
    term: 3,
    lastIndex: 4,
    commitIndex: 2,
  } as const;
  const ruleAt = (state: Partial<typeof receipt.before>): string => {
    const fact = { ...receipt.fact, kind: "receive", message: heartbeat } as const;
    return (
      receiverRule({ ...receipt, fact, before: { ...after, ...state }, after }, undefined)?.text ??
      ""
    );
  };
  assert.match(
    ruleAt({ role: "leader", term: 2, commitIndex: 1 }),
    /^Higher term 3: adopt it and step down.*5\. Set commitIndex to min\(.*\) = 2\.$/u,
  );
  assert.match(ruleAt({ term: 2, lastIndex: 1 }), /^Higher term 3: adopt it \(.*2\. Refuse/u);
  assert.match(ruleAt({ role: "candidate" }), /^This term has a leader/u);
  assert.match(ruleAt({}), /^2\. The log matches\. 5\. min\(.*\) = 2 commits no more\.$/u);
});

test("Raft demo: a step that says that a follower stores a write shows the message with that write", () => {
  const { traceTailer } = figure8.recording;
  const events = [...traceTailer.eventsByNode.values()].flat();
  const follower = events.filter(({ nodeId }) => nodeId === "n3");
  const persisted = follower.filter(({ fact }) => fact.kind === "persisted").slice(-1);
  const replies = events.filter(
    ({ nodeId, fact }) =>
      nodeId === "n1" && fact.kind === "receive" && fact.message.type === "AppendEntriesReply",
  );
  const [pending, committed] = ["n1 waits", "a majority has it, so n1 commits it"].map((end) =>
    mainExchange([...replies, ...persisted], `n3 stores it; ${end}.`, traceTailer),
  );
  assert.match(pending?.heading ?? "", /^n3 receives AppendEntries from/u);
  assert.match(pending?.rows.join() ?? "", /entries=\[\d.*Append entr/u);
  assert.match(committed?.heading ?? "", /^n1 receives AppendEntries reply/u);
});

test("Raft demo menu: names the smallest terminals that show the panel of Figure 2", () => {
  const sizes = [...screenOf(new CourseMenu(COURSE, 0)).matchAll(/(\d+)x(\d+)/gu)];
  assert.equal(sizes.length, 2);
  const hasPanel = (columns: number, rows: number): boolean =>
    screensOf(figure8, columns, rows).join().includes("Figure 2");
  for (const [columns = 0, rows = 0] of sizes.map((match) => match.slice(1).map(Number))) {
    assert.deepEqual([hasPanel(columns, rows), hasPanel(columns, rows - 1)], [true, false]);
  }
});

for (const [name, failing] of [
  ["naive-change", ["Election Safety", "Leader Completeness", "State Machine Safety"]],
  ["figure-8", ["Leader Completeness", "State Machine Safety"]],
] as const) {
  test(`Raft demo: ${name} shows the properties that fail without its rule, at the conflicting entries`, async () => {
    const film = await simulated(name);
    await addSimulation(film, { name, rule: "with-rule", captions: ["Again.", "Safely."] });
    assert.deepEqual(film.showProperties(), []);
    const [without = "", withRule = ""] = screensOf(film, 80, 24).slice(-2);
    assert.deepEqual(without.match(/(?<=│ ✗ )\w+(?: \w+)+/gu), failing);
    assert.match(without, /n\d .*2!/u);
    assert.equal(withRule.match(/│ ✓ /gu)?.length, 5);
  });
}
