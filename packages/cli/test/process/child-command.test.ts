import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { until } from "@quorate/testkit/eventually";
import { ChildCommand } from "../../src/process/child-command.ts";
import { observeProcess } from "../../src/process/process-identity.ts";

const IGNORES_SIGTERM = `sh -c 'trap "" TERM; echo $$ > "$PID_FILE"; exec sleep 60'`;
const EXITS_ON_SIGTERM = `sh -c 'echo $$ > "$PID_FILE"; exec sleep 60'`;
const CLOSING_DESCRIPTORS = `bash -c 'for n in $(ls /dev/fd); do ((n < 3)) || eval "exec $n<&-"; done; exec "$@"' bash`;

/** The file is named only once the orphan's parent has ended. */
const asOrphan = (wrapper: string): string =>
  `(PID_FILE="$PID_FILE.early"; ${wrapper} ${IGNORES_SIGTERM} &)
  until [ -s "$PID_FILE.early" ]; do sleep 0.01; done; mv "$PID_FILE.early" "$PID_FILE"; sleep 60`;

const SCRIPTS = [
  ["a child that ignores SIGTERM and outlives the script", `${IGNORES_SIGTERM} & wait`, 100],
  [
    "a child that exits on SIGTERM, without waiting for the grace period",
    `${EXITS_ON_SIGTERM} & wait`,
    3_600_000,
  ],
  ["an orphan", asOrphan(""), 100],
  ["an orphan with an empty environment", asOrphan(`env -i PID_FILE="$PID_FILE"`), 100],
  ["an orphan with closed descriptors", asOrphan(CLOSING_DESCRIPTORS), 100],
] as const;

for (const isDetached of [true, false]) {
  for (const [what, script, graceMs] of SCRIPTS) {
    test(`ChildCommand.terminate ${isDetached ? "without" : "with"} a terminal: stops ${what}`, async (context) => {
      if (what.startsWith("an orphan") && !isDetached && process.platform !== "linux") {
        context.skip("only /proc shows whose orphan it is");
        return;
      }
      const file = join(temporaryFolder(context), "pid");
      writeFileSync(file, "");
      const options = { environment: process.env, input: new Uint8Array(0), isDetached };
      const bystander = await ChildCommand.start(["sleep", "60"], options);
      const command = await ChildCommand.start(["sh", "-c", script], {
        ...options,
        environment: { ...process.env, PID_FILE: file },
      });
      await until("the child to start", () => readFileSync(file, "utf8") !== "", 10);
      await command.terminate(graceMs);
      bystander.signal("SIGALRM");
      assert.equal(observeProcess(Number(readFileSync(file, "utf8"))), null);
      assert.equal(await bystander.ended, 128 + 14, "no other signal reached it");
    });
  }
}

for (const [signal, hasGroupGotIt, expected] of [
  ["SIGINT", true, "SIGTERM"],
  ["SIGQUIT", true, "SIGTERM"],
  ["SIGINT", false, "SIGINT"],
  ["SIGHUP", true, "SIGHUP"],
] as const) {
  const verb = signal === expected ? "reaches" : "spares";
  test(`ChildCommand.signal: ${signal} to ${hasGroupGotIt ? "the group" : "this process"} ${verb} a descendant that left the group`, async (context) => {
    const file = join(temporaryFolder(context), "ending");
    writeFileSync(file, "");
    const script = `for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => {});
      child_process.spawn("sleep", ["60"], { detached: true })
        .on("exit", (_, signal) => fs.writeFileSync(process.argv[1], signal));
      fs.writeFileSync(process.argv[1], "started");`;
    const options = { environment: process.env, input: new Uint8Array(0), isDetached: false };
    const command = await ChildCommand.start([process.execPath, "-e", script, file], options);
    await until("the worker to start", () => readFileSync(file, "utf8") !== "", 10);
    command.signal(signal, hasGroupGotIt);
    command.signal("SIGTERM");
    await command.ended;
    assert.equal(readFileSync(file, "utf8"), expected);
  });
}

test("ChildCommand.killAfter: a ps that fails does not mean that the job has ended", async (context) => {
  const folder = temporaryFolder(context);
  const file = join(folder, "pid");
  const options = { environment: process.env, input: new Uint8Array(0), isDetached: true };
  const command = await ChildCommand.start(
    ["sh", "-c", 'sleep 60 & echo $! > "$0"', file],
    options,
  );
  context.after(() => command.signal("SIGKILL"));
  await command.ended;
  {
    using outsideLinuxWithoutPs = new DisposableStack();
    const { platform, env } = process;
    outsideLinuxWithoutPs.defer(() => {
      Object.defineProperty(process, "platform", { value: platform }).env = env;
    });
    Object.defineProperty(process, "platform", { value: "darwin" }).env = { PATH: folder };
    const waited = command.waitForAll(Infinity, context.signal).then(() => "ended");
    assert.equal(await Promise.race([waited, nextTurn("waiting")]), "waiting");
    await command.killAfter(0);
  }
  const pid = Number(readFileSync(file, "utf8"));
  await until("the worker to be killed", () => observeProcess(pid) === null, 10);
  await command.waitForAll(Infinity);
});

test(
  "ChildCommand.start: the job inherits a file that is already deleted",
  { skip: process.platform !== "linux" && "it needs /proc" },
  async () => {
    const script = `ls -l /proc/$$/fd | grep -q "QUORATE_JOB_.* (deleted)"`;
    const options = { environment: process.env, input: new Uint8Array(0), isDetached: false };
    const command = await ChildCommand.start(["sh", "-c", script], options);
    assert.equal(await command.ended, 0);
  },
);
