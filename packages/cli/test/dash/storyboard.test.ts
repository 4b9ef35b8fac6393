import assert from "node:assert/strict";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { storyboard } from "../../src/dash/picture/storyboard.ts";
import { failoverRecording, replayOf } from "../playback/recorded-failover.ts";
import { driven } from "./driven.ts";

test("a failover's animation shows the old leader, every step in order, and then the new leader", async () => {
  const { rewindBuffer, episodes } = await replayOf(failoverRecording());
  const election = await episodes.find("election", Infinity);
  if (typeof election === "string") assert.fail(election);
  const model = driven({ hasKeyboard: false }).dashboard.model();
  const size = { columns: 120, rows: 36 };
  const { frames, still } = storyboard({ rewindBuffer, election, model, size, ascii: false });
  assert.ok(frames.every(({ lines, durationMs }) => lines.length === 36 && durationMs > 0));
  const screens = frames.map(({ lines }) => stripVTControlCharacters(lines.join("\n")));
  const steps = screens.map((screen) => Number(/Step (\d+) of/u.exec(screen)?.[1] ?? 0));
  assert.deepEqual([...new Set(steps)], [0, ...election.steps.map((_, at) => at + 1)]);

  const slow = screens.filter((screen) => screen.includes("► the election"));
  assert.deepEqual(new Set(slow.map((screen) => screen.split("\n")[1]?.trim())), new Set([""]));

  const before = screens.filter((screen) => screen.includes("► before"));
  assert.match(before.at(-1) ?? "", /3\/3 up.*leader n3/u);
  assert.match(screens[steps.indexOf(1)] ?? "", /✗ down[^]*log 8 commit 8[^]*last reported/u);
  assert.match(screens[steps.indexOf(election.steps.length)] ?? "", /^.*leader n1/u);
  assert.match(screens.at(-1) ?? "", /2\/3 up.*leader n1[^]*► after/u);
  assert.match(screens[still] ?? "", /◐ candidate[^]*grants its vote to n1/u);
});
