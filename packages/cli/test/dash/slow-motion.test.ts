import assert from "node:assert/strict";
import { test } from "node:test";
import type { DashboardOptions } from "../../src/dash/controller/dashboard-options.ts";
import { widthOf } from "../../src/dash/text/format.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import { episodeScene } from "../../src/dash/slow-motion/episode-scene.ts";
import type { Episode } from "../../src/playback/episode.ts";
import { sequenceSection } from "../../src/recording/sequence-section.ts";
import { failoverRecording, replayOf } from "../playback/recorded-failover.ts";
import { afterFailover, driven } from "./driven.ts";
import { ELECTION, withHostileText, WRITE } from "./sample-episodes.ts";
import { NOON } from "./synthetic.ts";

/** A dashboard after a failover, whose traces hold `episodes`. */
function withEpisodes(
  episodes: readonly Episode[] = [ELECTION, WRITE],
  options: Partial<DashboardOptions> = {},
) {
  const find = (kind: Episode["kind"], atMs: number) =>
    Promise.resolve(
      episodes.findLast((one) => one.kind === kind && one.atMs <= atMs) ?? `No ${kind} yet.`,
    );
  const all = afterFailover({ episodes: { find }, ...options });
  const { dashboard } = all;
  const after = async (...keys: string[]): Promise<string> => {
    for (const key of keys) {
      all.press(key);
      await dashboard.player.loaded;
    }
    return all.screen();
  };
  /** The current step's number after `ms`, in frames of a tenth of a second. */
  const stepAfter = (ms: number): number => {
    for (let passed = 0; passed < ms; passed += 100) dashboard.player.animate(100);
    return (dashboard.ui.playback?.step ?? NaN) + 1;
  };
  const at = (columns: number, rows: number, ascii = false) =>
    frameLines(dashboard.model(), { columns, rows }, { colours: "none", ascii });
  return { ...all, after, stepAfter, at };
}

test("dashboard: after an election, a hint offers a replay, and disappears once the user has opened the replay", async () => {
  assert.doesNotMatch(driven().screen(), /won term/u);
  const { after } = withEpisodes();
  assert.match(await after(), /n4 won term 8: e replays the election/u);
  assert.doesNotMatch(await after("e", "escape"), /won term|Step 1/u);
});

test("slow motion plays, pauses, steps, changes speed, ends and restarts", async () => {
  const { after, stepAfter } = withEpisodes();
  assert.match(await after("e"), /Step 1 of 7[^]*loses its connection[^]*trace is missing/u);
  assert.equal(stepAfter(2500), 2);
  assert.match(await after("space"), /paused/u);
  assert.equal(stepAfter(9000), 2);
  await after("right", "right", "left");
  assert.equal(stepAfter(9000), 3);
  assert.match(await after("+", "+", "space"), /slow motion ×4/u);
  assert.equal(stepAfter(2000), 6);
  assert.equal(stepAfter(9000), 7);
  assert.match(await after(), /ended/u);
  assert.match(await after("0", "-"), /×2[^]*Step 1 of 7/u);
  assert.match(await after("W"), /client[^]*Step 1 of 4/u);
});

test("dashboard: when the user rewinds the timeline, the replay shows the last election before the selected time", async () => {
  const { after } = withEpisodes(undefined, { readOnly: true });
  assert.match(await after("home", "e"), /No election yet/u);
  assert.match(await after("6"), /Sequence[^]*No election yet/u);
  assert.match(await after("]", "]"), /FROZEN[^]*n4 wins term 8/u);
  assert.match(await after("e"), /FROZEN[^]*slow motion/u);
});

test("an election replay does not open if the user moves to a prompt or another page while the replay loads", async () => {
  const { press, dashboard } = withEpisodes();
  press("e", "w");
  await dashboard.player.loaded;
  assert.equal(dashboard.ui.mode, "write");
  press("escape", "e", "3");
  await dashboard.player.loaded;
  assert.deepEqual(
    [dashboard.ui.mode, dashboard.ui.page, dashboard.ui.message],
    ["browse", "events", null],
  );
});

test("election replay: a node's displayed role changes when a message arrives, not while the message is in flight", () => {
  const nodeAt = (progress: number, id: string) =>
    episodeScene(ELECTION, 6, progress).nodes.find((node) => node.id === id);
  assert.deepEqual([nodeAt(0.5, "n4")?.role, nodeAt(1, "n4")?.role], ["candidate", "leader"]);
  const { role, term, lastIndex, note } = nodeAt(1, "n2") ?? {};
  assert.deepEqual([role, term, lastIndex, note], ["unknown", null, null, "no trace"]);
});

test("the sequence diagram distinguishes requests, refusals and losses, and scrolls to the selected step", async () => {
  const { after, at } = withEpisodes();
  await after("6", "down", "down");
  const text = at(80, 24, true).join("\n");
  assert.match(text, /<-+ PreVote T8 -+\+/u);
  assert.match(text, /> +3 .* :x-* PreVote T8 \(lost\) /u);
  assert.match(text, /\+-+ would not -+>/u);
  assert.match(text, /no trace[^]*\[pre-candidate T7\]/u);
  assert.doesNotMatch(text, /\?(?! help)/u);
  await after("pagedown");
  assert.match(at(60, 15).join("\n"), /can… T8[^]*▸ +7 /u);
  assert.match(await after("enter"), /slow motion[^]*Step 7 of 7/u);
  assert.match(await after("W", "6"), /client +n1 +n2 +n3/u);
});

test("the slow-motion and sequence pages fit terminals from 40x8 to 200x60", async () => {
  const { after, at } = withEpisodes();
  const hostile = withEpisodes([withHostileText(ELECTION)]);
  for (const keys of [["e", "right", "right", "right"], ["6"]]) {
    await Promise.all([after(...keys), hostile.after(...keys)]);
    for (const [columns, rows] of [
      [40, 8],
      [60, 15],
      [80, 24],
      [120, 40],
      [200, 60],
    ] as const) {
      const lines = at(columns, rows);
      assert.equal(lines.length, rows);
      assert.ok(lines.every((line) => widthOf(line) <= columns));
      assert.match(lines.join("\n"), /n1 refuses[^]*trace is missing/u);
      assert.ok(!hostile.at(columns, rows).join("").includes("\u001B"));
    }
  }
});

test("the demo load is refused on a cluster that was not started on this machine", () => {
  const { ui } = driven().press("l");
  assert.equal(ui.isDemoLoadRunning, false);
  assert.match(ui.message?.text ?? "", /needs a cluster from quorate up; quorate bench/u);
});

test("the HTML report draws at most eight elections and one write, with all text escaped", () => {
  const html = sequenceSection([...Array.from({ length: 30 }, () => ELECTION), WRITE, WRITE], NOON);
  assert.equal(html.match(/<svg/gu)?.length, 9);
  assert.match(html, /Only the last 8 elections[^]*trace is missing[^]*would not[^]*>client</u);
  assert.doesNotMatch(sequenceSection([withHostileText(ELECTION)], NOON), /<script/u);
  assert.match(sequenceSection([], NOON), /no election.*no write/u);
});

test("pressing u expands and collapses a replay's steps without losing the current step", async () => {
  const { episodes } = await replayOf(failoverRecording());
  const election = await episodes.find("election", Infinity);
  if (typeof election === "string") assert.fail(election);
  const { after, dashboard } = withEpisodes([{ ...election, atMs: ELECTION.atMs }]);
  const sentence = () => dashboard.ui.playback?.episode.steps[dashboard.ui.playback.step]?.sentence;
  const count = election.steps.length;
  for (const key of ["e", "6"]) {
    const screen = await after(key, "pageup", "down", "down");
    const before = sentence();
    assert.match(screen, new RegExp(`u unfolds all ${count}`, "u"));
    assert.match(await after("u"), new RegExp(`of ${count} · u folds`, "u"));
    assert.equal(sentence(), before);
    assert.equal(await after("u"), screen);
  }
});
