import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { releasedPrograms } from "@quorate/testkit/released-programs";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { LocalQuorate } from "./local-quorate.ts";

test("commands on a copy of a running cluster's folder do not affect the original", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  await quorate.succeed("put", "a", "1");
  const root = join(quorate.stateHome, "quorate");
  // Sockets cannot be copied, and nobody needs them.
  const filter = (path: string): boolean => !path.endsWith("/lock");
  cpSync(join(root, "demo"), join(root, "copy"), { recursive: true, filter });
  const [original] = quorate.livingProcesses();
  assert.match(await quorate.succeed("ps", "--name", "copy"), /n1\tdown \(a copy of demo\)/u);
  assert.match(await quorate.succeed("down", "--name", "copy"), /^No node was running\./u);
  for (const args of [["up"], ["kill", "n1"], ["put", "a", "2"]]) {
    const { stderr } = await quorate.fail(9, ...args, "--name", "copy");
    assert.match(stderr, /"copy" is a copy: the original is in .*\/demo\n/u);
  }
  await quorate.succeed("down", "--purge", "-y", "--name", "copy");
  assert.equal(await quorate.succeed("get", "a"), "1\n");
  assert.deepEqual(quorate.livingProcesses(), [original]);
});

test("when a running cluster's folder is renamed, the cluster can still be listed, stopped and restarted", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  await quorate.succeed("put", "a", "1");
  const root = join(quorate.stateHome, "quorate");
  renameSync(join(root, "demo"), join(root, "renamed"));
  assert.match(await quorate.succeed("ps"), /^renamed\tn1\trunning/u);
  assert.match(await quorate.succeed("down"), /^Stopped n1\./u);
  await quorate.succeed("up", "--name", "renamed");
  assert.equal(await quorate.succeed("get", "a"), "1\n");
});

const RELEASED = releasedPrograms("787ceaa");

test(
  "a cluster created by the first release starts under the current release, but cannot be downgraded afterwards",
  { skip: typeof RELEASED === "string" ? RELEASED : false },
  async (context) => {
    assert.ok(typeof RELEASED !== "string");
    const quorate = await LocalQuorate.prepare(context, 1);
    const old = (...args: readonly string[]): string =>
      execFileSync(process.execPath, [RELEASED.quorate, ...args], {
        env: { ...process.env, XDG_STATE_HOME: quorate.stateHome },
        encoding: "utf8",
        timeout: 60_000,
      });
    old("up", "-n", "1", "--base-port", String(quorate.basePort));
    old("put", "a", "1");
    assert.match(await quorate.succeed("ps"), /^demo\tn1\trunning/u);
    await quorate.succeed("down");
    const root = join(quorate.stateHome, "quorate");
    renameSync(join(root, "demo"), join(root, "moved"));
    await quorate.succeed("up", "--name", "moved");
    assert.equal(await quorate.succeed("get", "a"), "1\n");
    await quorate.succeed("down");
    // Its log now has entries that the first release would skip.
    assert.throws(() => old("up", "--name", "moved"), /n1.*\n.*has format \d+.*reads up to 2/u);
    await quorate.succeed("up", "--name", "moved");
    assert.equal(await quorate.succeed("get", "a"), "1\n");
  },
);

const hasStrace = spawnSync("strace", ["-V"]).status === 0;

test(
  "replaceFile fsyncs the file before the rename, and the folder after the rename",
  { skip: hasStrace ? false : "strace is not installed" },
  (context) => {
    const folder = temporaryFolder(context);
    const log = join(folder, "strace");
    const state = join(folder, "state");
    mkdirSync(state);
    const source = fileURLToPath(
      import.meta.resolve("../../src/local-cluster/folders/state-directory.ts"),
    );
    const program = `import { replaceFile } from ${JSON.stringify(source)};
      replaceFile(${JSON.stringify(join(state, "run.json"))}, "new");`;
    const tracer = ["-f", "-y", "-e", "trace=fsync,fdatasync,rename", "-o", log];
    const node = [process.execPath, ...process.execArgv, "--input-type=module", "-e", program];
    execFileSync("strace", [...tracer, ...node]);
    const calls = readFileSync(log, "utf8")
      .split("\n")
      .filter((line) => line.includes(state))
      .map((line) => /\b(?:fsync|fdatasync|rename)\(.*/u.exec(line)?.[0] ?? line);
    assert.equal(calls.length, 3, calls.join("\n"));
    assert.match(calls[0] ?? "", /sync\(\d+<.*run\.json\..*tmp>\) += 0/u);
    assert.match(calls[1] ?? "", /^rename\(".*tmp", ".*run\.json"\) += 0/u);
    assert.match(calls[2] ?? "", /^fsync\(\d+<.*\/state>\) += 0/u);
  },
);
