import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { keepRunDirectory, makeRunDirectory, sweepLeftovers } from "./run-directory.ts";

test(
  "chaos cleanup: removes the folders and node processes of a killed run, but leaves other runs alone",
  { skip: process.platform === "linux" ? false : "looks into /proc" },
  async (t) => {
    const parent = mkdtempSync(join(tmpdir(), "quorate-leftovers-"));
    const running = makeRunDirectory(parent);
    const kept = makeRunDirectory(parent);
    keepRunDirectory(kept);
    const left = makeRunDirectory(parent);
    writeFileSync(join(left, "owner.json"), JSON.stringify({ pid: process.pid, startTime: "1" }));
    const program = "console.log('up'); setTimeout(() => {}, 60_000)";
    const command = ["-e", program, "--", `--data-dir=${left}/n1/data`];
    const node = spawn(process.execPath, command, { stdio: ["ignore", "pipe", "ignore"] });
    t.after(() => {
      node.kill("SIGKILL");
      rmSync(parent, { recursive: true, force: true });
    });
    // A process that was only just spawned may have no command line yet.
    await once(node.stdout, "data");
    const ended = once(node, "exit");
    const swept = sweepLeftovers(parent);
    assert.deepEqual(swept, [`process ${node.pid} of ${left}`, left]);
    const [, signal] = (await ended) as [null, string];
    assert.equal(signal, "SIGKILL");
    assert.ok(!existsSync(left));
    assert.ok(existsSync(running) && existsSync(kept));
  },
);
