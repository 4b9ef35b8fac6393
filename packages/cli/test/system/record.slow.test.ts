import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { scaled } from "@quorate/testkit/scale";
import { LocalQuorate, PROGRAM } from "./local-quorate.ts";
import { HAS_TMUX, Tmux } from "./tmux.ts";

/**
 * Environment variables that inject a bug into the core, by replacing `find` with `replace` at load
 * time.
 */
function withBug(
  { stateHome }: LocalQuorate,
  find: string,
  replace: string,
): Record<string, string> {
  const path = join(stateHome, "bug.mjs");
  writeFileSync(
    path,
    `process.getBuiltinModule("module").registerHooks({ load(url, context, next) {
    const loaded = next(url, context);
    if (!url.startsWith("file:") || !loaded.source) return loaded;
    return { ...loaded, source: String(loaded.source).replace(${JSON.stringify(find)}, ${JSON.stringify(replace)}) };
  } });`,
  );
  return { NODE_OPTIONS: `--import ${path}`, TMPDIR: stateHome };
}

/** "passed", or what the failed test printed. */
function runTest(file: string, env: Record<string, string> = {}): Promise<string> {
  return new Promise((resolve) =>
    execFile(process.execPath, [file], { env }, (error, stdout) =>
      resolve(error === null ? "passed" : stdout),
    ),
  );
}

const MAJORITY = "quorumValue(state.configuration, (id) => matchIndexOf(state, leader, id))";

test("quorate record captures a real failover for replays, reports and generated tests", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  await quorate.up();
  const at = (name: string): string => join(quorate.stateHome, name);
  const file = at("run.jsonl");
  const recorded = (): string => (existsSync(file) ? readFileSync(file, "utf8") : "");
  const recorder = quorate.spawn(["record", "-o", file]);
  t.after(() => recorder.kill("SIGKILL"));
  await quorate.succeed("put", "a-secret", "a-secret");
  await until(
    "all nodes are recorded",
    () => recorded().split('"checkpoint"').length > 3 && recorded().includes('["propose"'),
  );
  if (scaled(0, 1) === 1) {
    await quorate.succeed("verify", "--duration", "1m", "--faults", "kill,pause,partition");
  }
  const before = recorded().length;
  await quorate.succeed("kill", "leader", "--wait");
  await until("the failover is recorded", () =>
    ["electionWon", '"verdict":"refused"', '"role":"leader"'].every((word) =>
      recorded().includes(word, before),
    ),
  );
  recorder.kill("SIGINT");
  assert.deepEqual(await once(recorder, "exit"), [0, null]);

  await t.test(
    "a recording contains no data from the key-value store, and 'quorate record' refuses to overwrite the recording",
    async () => {
      assert.ok(!recorded().includes("a-secret"));
      assert.equal(statSync(file).mode & 0o777, 0o600);
      await quorate.fail(9, "record", "-o", file);
      await quorate.fail(2, "report", file);
    },
  );
  await quorate.succeed("kill", "all");

  await t.test("dash --replay steps through a recording", { skip: !HAS_TMUX }, async (inner) => {
    const terminal = Tmux.start(inner, [process.execPath, PROGRAM, "dash", "--replay", file], {
      columns: 120,
      rows: 40,
      environment: {},
    });
    await terminal.shows(/3\/3 up.*■ REPLAY \S+ 1\/\d+/u);
    terminal.press("m", "Right");
    await terminal.shows(/■ REPLAY \S+ 2\/\d+/u);
    terminal.press("End", "c");
    await terminal.shows(/→down/u);
    terminal.press("x");
    await terminal.shows(/this is a recording/u);
    terminal.press("q");
    await terminal.shows(/^exit code 0/mu);
  });

  await t.test(
    "dash --animate exports a recorded failover as an SVG without scripts or local paths",
    async () => {
      await quorate.fail(2, "dash", "--replay", file, "--animate");
      await quorate.succeed("dash", "--replay", file, "--svg", at("failover.svg"), "--animate");
      const picture = readFileSync(at("failover.svg"), "utf8");
      const steps = Number(/Step 1 of (\d+)/u.exec(picture)?.[1]);
      for (const text of ["@keyframes", "RequestVote", `Step ${steps} of`]) {
        assert.ok(picture.includes(text), text);
      }
      assert.ok(!picture.includes("<script") && !picture.includes(quorate.stateHome));
    },
  );

  await t.test(
    "a test generated from a recording passes, and fails if the Raft core's behaviour changes",
    async () => {
      assert.match(
        (await quorate.runApart(["record", "--from", file, "--as-test", at("run.test.mjs")]))
          .stdout,
        /with the same outputs/u,
      );
      const typo = ["record", "--from", at("typo"), "--as-test", at("run.test.mjs"), "--force"];
      assert.notEqual((await quorate.runApart(typo)).code, 0);
      assert.equal(await runTest(at("run.test.mjs")), "passed");
      assert.match(
        await runTest(
          at("run.test.mjs"),
          withBug(
            quorate,
            "leader.heartbeatElapsedTicks += 1",
            "leader.heartbeatElapsedTicks += 2",
          ),
        ),
        /output differs/u,
      );
    },
  );

  await t.test(
    "HTML and SVG exports escape markup, accept a truncated recording, and report a damaged line",
    async () => {
      const wild = recorded()
        .replaceAll("leads term", "<script>alert(1)</script>")
        .replace('"demo"', '"</title><img src=x>"');
      writeFileSync(at("wild"), `\uFEFF${wild.replaceAll("\n", "\r\n")}{"kind":"inp`, "utf16le");
      await quorate.succeed("report", at("run.html"), "--from", at("wild"));
      await quorate.succeed("dash", "--once", "--svg", at("run.svg"), "--replay", at("wild"));
      for (const picture of ["run.html", "run.svg"].map((name) => readFileSync(at(name), "utf8"))) {
        assert.match(picture, /&#60;\/title&#62;&#60;img[^]*★ LEADER/u);
        assert.doesNotMatch(picture, /<script|<img/u);
      }
      for (const name of ["run.html", "run.svg"]) {
        assert.equal(statSync(at(name)).mode & 0o777, 0o600);
      }
      writeFileSync(at("damaged"), recorded().replace(/"currentTerm":\d+/u, '"currentTerm":"<b>"'));
      assert.match(
        (await quorate.fail(1, "report", at("run.html"), "--from", at("damaged"))).stderr,
        /line \d+ of .* is damaged/u,
      );
      assert.match(
        (await quorate.fail(2, "report", at("run.html"), "--from", file, "--at", "1h")).stderr,
        /lasts only/u,
      );
    },
  );
});

test("record --as-test: the test generated from an incident fails with the bug and passes without it", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const bug = withBug(quorate, MAJORITY, "state.persistence.durableIndex");
  const file = join(quorate.stateHome, "incident.test.mjs");
  await once(
    quorate.spawn(["up", "--nodes", "2", "--base-port", String(quorate.basePort)], bug),
    "exit",
  );
  for (const id of ["n1", "n2"]) {
    await quorate.succeed("gate", id, "drop", "--send", "AppendEntries", "--index", "1");
  }
  await quorate.succeed("put", "a", "1", "--timeout", "30s");
  await once(quorate.spawn(["record", "--as-test", file], bug), "exit");
  assert.match(await runTest(file, bug), /the core breaks a rule/u);
  assert.equal(await runTest(file), "passed");
});

test("a crashed node writes a trace that can be exported as a test", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const bug = withBug(
    quorate,
    'state.appendAsLeader("command", data)',
    'state.appendAsLeader("command", data.length > 999 ? null : data)',
  );
  const file = join(quorate.stateHome, "crash.test.mjs");
  await once(
    quorate.spawn(["up", "--nodes", "1", "--base-port", String(quorate.basePort)], bug),
    "exit",
  );
  await until("it ends", async () => {
    await quorate.run(["put", "a", "1".repeat(1000), "--timeout", "300ms"]);
    return quorate.livingProcesses().length === 0;
  });
  const [trace = ""] =
    /\/[^\s"=]*quorate-trace-[^\s"]+/u.exec(await quorate.succeed("logs", "n1")) ?? [];
  await once(quorate.spawn(["record", "--from", trace, "--as-test", file], bug), "exit");
  assert.match(await runTest(file, bug), /n1 at \["propose"/u);
  assert.equal(await runTest(file), "passed");
});
