import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { until } from "@quorate/testkit/eventually";
import { processesOf } from "./processes-of.ts";

const CHAOS = fileURLToPath(new URL("../../chaos.ts", import.meta.url));
const HARNESS = fileURLToPath(new URL("harness.slow.test.ts", import.meta.url));
const skip = process.platform === "linux" ? false : "looks into /proc";
/** A hundred operations. */
const HISTORY_BYTES = 20_000;

const ENDS: readonly { title: string; end: (child: ChildProcess) => void }[] = [
  { title: "Ctrl-C", end: (child) => void child.kill("SIGINT") },
  {
    title: "the end of the process that started it",
    end: (child) => child.disconnect(),
  },
];

/** Whether clients have been answered: the run has something to judge. */
function hasHistory(folder: string): boolean {
  const histories = globSync(join(folder, "*", "history-1.ndjson"));
  return histories.some((path) => statSync(path).size > HISTORY_BYTES);
}

for (const { title, end } of ENDS) {
  test(
    `chaos: after ${title} everything is healed and ended, the verdict so far is told, and the code is 130`,
    { skip },
    async (t) => {
      const folder = mkdtempSync(join(tmpdir(), "quorate-interrupt-"));
      const few = "--nodes 3 --clients 8 --rate 200 --faults pause,partition".split(" ");
      const args = [CHAOS, "--minutes", "10", ...few, "--keep", folder];
      const child = spawn(process.execPath, [...process.execArgv, ...args], {
        stdio: ["ignore", "pipe", "pipe", "ipc"],
      });
      t.after(() => {
        child.kill("SIGKILL");
        rmSync(folder, { recursive: true, force: true });
      });
      let printed = "";
      child.stdout?.setEncoding("utf8").on("data", (text: string) => {
        printed += text;
      });
      child.stderr?.resume();
      const ended = once(child, "exit");
      await until("three nodes", () => processesOf(folder).length >= 3);
      await until("a history", () => hasHistory(folder));
      end(child);
      const [code] = (await ended) as [number | null];
      assert.equal(code, 130);
      assert.match(printed, /operations {2}\d+ checked in 1 histories/u);
      assert.match(printed, /0 acknowledged writes lost/u);
      assert.deepEqual(processesOf(folder), []);
    },
  );
}

test(
  "chaos: a test of the rig that is interrupted takes its nodes along, without namespaces too",
  { skip },
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "quorate-interrupt-"));
    const child = spawn(process.execPath, [...process.execArgv, HARNESS], {
      stdio: "ignore",
      env: { ...process.env, TMPDIR: folder },
    });
    t.after(() => {
      child.kill("SIGKILL");
      for (const pid of processesOf(folder)) process.kill(Number(pid), "SIGKILL");
      rmSync(folder, { recursive: true, force: true });
    });
    const ended = once(child, "exit");
    await until("three nodes", () => processesOf(folder).length >= 3);
    child.kill("SIGINT");
    await ended;
    await until("the nodes to end", () => processesOf(folder).length === 0);
  },
);
