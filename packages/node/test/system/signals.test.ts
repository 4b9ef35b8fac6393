import assert from "node:assert/strict";
import { existsSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Daemons } from "@quorate/testkit/daemons";
import { eventually } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

test("signals: SIGHUP, SIGUSR1 and SIGUSR2 reopen the log file and do not start the debugger", async (t) => {
  const logFile = join(temporaryFolder(t), "n1.log");
  const cluster = await Daemons.start(t, { flags: ["--log-file", logFile] });
  const daemon = await cluster.waitForLeader();
  for (const signal of ["SIGHUP", "SIGUSR1", "SIGUSR2"] as const) {
    renameSync(logFile, `${logFile}.${signal}`);
    daemon.signal(signal);
    await eventually(`a new log after ${signal}`, () =>
      existsSync(logFile) && readFileSync(logFile, "utf8").includes(`"signal":"${signal}"`)
        ? true
        : null,
    );
  }
  assert.doesNotMatch(daemon.output, /debugger/iu);
});

test("signals: the daemon logs which signal stopped it", async (t) => {
  const cluster = await Daemons.start(t);
  const daemon = await cluster.waitForLeader();
  for (const signal of ["SIGQUIT", "SIGPWR", "SIGINT", "SIGTERM"] as const) {
    if (signal === "SIGPWR" && process.platform !== "linux") continue;
    if (!daemon.isRunning) daemon.launch();
    await daemon.waitUntilReady();
    assert.equal(await daemon.terminate(signal), 0, signal);
    assert.ok(
      daemon.log.some(({ msg }) => msg === `stopping: ${signal}`),
      signal,
    );
  }
});

test("signals: SIGTERM during startup terminates the daemon", async (t) => {
  const cluster = await Daemons.start(t);
  const daemon = await cluster.waitForLeader();
  await daemon.terminate();
  daemon.launch();
  await daemon.waitForLog(({ msg }) => msg === "starting");
  const end = await daemon.terminate("SIGTERM");
  // Where the start was quicker than the signal it stops in order.
  assert.ok(end === "SIGTERM" || end === 0, String(end));
  assert.ok(daemon.log.some((line) => line["signal"] === "SIGTERM"));
});
