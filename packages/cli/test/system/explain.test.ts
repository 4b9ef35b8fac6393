import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { failoverRecording, replayOf } from "../playback/recorded-failover.ts";
import { LocalQuorate } from "./local-quorate.ts";

test("dash --explain and quorate report list the steps of a recorded failover", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  const [file, page] = [join(quorate.stateHome, "run.jsonl"), join(quorate.stateHome, "run.html")];
  writeFileSync(file, failoverRecording());
  const { episodes } = await replayOf(failoverRecording());
  const election = await episodes.find("election", Infinity);
  assert.ok(typeof election !== "string");

  const text = await quorate.succeed("dash", "--replay", file, "--explain", "election");
  assert.match(text, /^n1 wins term 2\n1\. /u);
  assert.deepEqual(
    text.split("\n").filter((line) => /^\d/u.test(line)),
    election.foldedSteps?.map(({ sentence }, at) => `${at + 1}. ${sentence}`),
  );

  writeFileSync(`${file}.bare`, failoverRecording().replaceAll(/^\{"kind":"trace".*\n/gmu, ""));
  const { stderr } = await quorate.fail(
    1,
    "dash",
    "--replay",
    `${file}.bare`,
    "--explain",
    "write",
  );
  assert.match(stderr, /contains no traces/u);

  await quorate.succeed("report", page, "--from", file);
  assert.match(readFileSync(page, "utf8"), /<title>n1 wins term 2<[^]*>vote<[^]*<title>A write/u);
});
