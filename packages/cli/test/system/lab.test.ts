import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { scaled } from "@quorate/testkit/scale";
import { Daemons } from "../../src/lab/daemons.ts";
import { FilmEditor } from "../../src/lab/film/film-editor.ts";
import { RecordingStoryRunner } from "../../src/lab/film/recording-story-runner.ts";
import { STORIES } from "../../src/lab/stories/index.ts";
import { assertWellEdited } from "../lab/well-edited.ts";
import { LocalQuorate } from "./local-quorate.ts";

test("Raft demo: each scenario ends as the Raft paper predicts, and prints the logs and the rule being demonstrated", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const isLong = scaled(0, 1) === 1;
  const { code, stdout, stderr } = await quorate.runApart([
    "lab",
    "run",
    isLong ? "--all" : "leader-crash-2",
    "-o",
    "json",
  ]);
  assert.equal(code, 0, stderr);
  const { stories } = JSON.parse(stdout) as {
    stories: { narration: { kind: string; text: string }[] }[];
  };
  assert.equal(stories.length, isLong ? STORIES.length : 1);
  for (const { narration } of stories) {
    assert.ok(["logs", "check"].every((wanted) => narration.some(({ kind }) => kind === wanted)));
    assert.match(narration.at(-2)?.text ?? "", /^The rule: /u);
  }
});

for (const story of STORIES.filter(({ name }) => scaled(0, 1) === 1 || name === "leader-crash-2")) {
  test(`Raft demo: the animation of ${story.name} says something in each step, ends with the five properties, and includes PreVote messages only if the scenario is about pre-voting`, async (t) => {
    await using daemons = await Daemons.reserve();
    const film = new FilmEditor(story.name, story.question);
    await new RecordingStoryRunner(daemons, film, t.signal).run(story);
    const labels = film.steps.flatMap(({ frameAt }) =>
      frameAt(1).scene.messages.map(({ label }) => label),
    );
    assert.notDeepEqual(labels, []);
    assertWellEdited(film);
    assert.equal(film.steps.at(-1)?.violations?.size, 0);
    assert.equal(labels.includes("PreVote"), daemons.setup.preVotes === "shown");
    assert.equal(await Promise.race([daemons.killedFromOutside, Promise.resolve(null)]), null);
    const [victim = ""] = daemons.runningIds;
    daemons.processOf(victim).signal("SIGKILL");
    assert.equal(await daemons.killedFromOutside, victim);
  });
}

test("Raft demo: lists its scenarios, and suggests the right name after a typo", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  assert.equal((await quorate.succeed("lab", "list")).trim().split("\n").length, 28);
  assert.match((await quorate.fail(3, "lab", "run", "figure8")).stderr, /lab run figure-8/u);
  await quorate.fail(2, "lab", "run");
  assert.match((await quorate.fail(2, "lab", "lst")).stderr, /unknown command.*lab list/su);
  assert.match(await quorate.succeed("lab"), /^Usage: /u);
});

for (const signal of ["SIGINT", "SIGKILL"] as const) {
  test(`Raft demo: no node keeps running after the lab process gets ${signal}`, async (t) => {
    const quorate = await LocalQuorate.prepare(t);
    const lab = quorate.spawn(["lab", "run", "even-cluster", "--step"], {
      TMPDIR: quorate.stateHome,
    });
    t.after(() => lab.kill("SIGKILL"));
    const daemons = (): number =>
      spawnSync("ps", ["axww"], { encoding: "utf8" }).stdout.split(
        `--data-dir ${quorate.stateHome}`,
      ).length - 1;
    await until("its nodes run", () => daemons() === 2);
    lab.kill(signal);
    const [code] = await once(lab, "exit");
    await until("its nodes are gone", () => daemons() === 0);
    if (signal === "SIGINT") {
      assert.deepEqual(
        [code, readdirSync(quorate.stateHome).filter((name) => name.startsWith("quorate-lab"))],
        [130, []],
      );
    }
  });
}

test("help takes a command of two words, and suggests the right one after a slip", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  assert.match(await quorate.succeed("help", "lab", "run"), /^Usage: .* lab run /u);
  assert.match((await quorate.fail(2, "help", "data", "insp")).stderr, /help data inspect$/mu);
});
