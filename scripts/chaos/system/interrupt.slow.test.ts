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
import { processesIn } from "../run-directory.ts";

const CHAOS = fileURLToPath(new URL("../../chaos.ts", import.meta.url));
const HARNESS = fileURLToPath(new URL("harness.slow.test.ts", import.meta.url));
const skip = process.platform === "linux" ? false : "looks into /proc";
/** A hundred operations. */
const HISTORY_BYTES = 20_000;

const ENDS: readonly { title: string; end: (child: ChildProcess) => void }[] = [
  { title: "Ctrl-C", end: (child) => void child.kill("SIGINT") },
  {
    title: "its parent process exits,",
    end: (child) => child.disconnect(),
  },
];

/** Whether clients have had replies, so that the run has a history to check. */
function hasHistory(folder: string): boolean {
  const histories = globSync(join(folder, "*", "history-1.ndjson"));
  return histories.some((path) => statSync(path).size > HISTORY_BYTES);
}

for (const { title, end } of ENDS) {
  test(
    `chaos: after ${title}, the run removes its faults, stops its nodes, prints its result and exits with code 130`,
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
      await until("three nodes", () => processesIn(folder).length >= 3);
      await until("a history", () => hasHistory(folder));
      end(child);
      const [code] = (await ended) as [number | null];
      assert.equal(code, 130);
      assert.match(printed, /operations {2}\d+ checked in 1 histories/u);
      assert.match(printed, /0 acknowledged writes lost/u);
      assert.deepEqual(processesIn(folder), []);
    },
  );
}

test(
  "chaos: SIGINT makes the test harness stop its nodes when they run without Linux namespaces",
  { skip },
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "quorate-interrupt-"));
    const child = spawn(process.execPath, [...process.execArgv, HARNESS], {
      stdio: "ignore",
      env: { ...process.env, TMPDIR: folder },
    });
    t.after(() => {
      child.kill("SIGKILL");
      for (const pid of processesIn(folder)) process.kill(pid, "SIGKILL");
      rmSync(folder, { recursive: true, force: true });
    });
    const ended = once(child, "exit");
    await until("three nodes", () => processesIn(folder).length >= 3);
    child.kill("SIGINT");
    await ended;
    await until("the nodes to end", () => processesIn(folder).length === 0);
  },
);
