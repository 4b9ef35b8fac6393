import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  closeSync,
  fstatSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { SeededRandom } from "@quorate/wire/random";
import { eventually } from "@quorate/testkit/eventually";
import { Daemons } from "@quorate/testkit/daemons";
import { scaled } from "@quorate/testkit/scale";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { Draw } from "./cut-disk.ts";
import { PowerCuts } from "./power-cuts.ts";
import { CHANGING, cutOffCalls, isComplete, straceCommand } from "./strace-log.ts";

const PUTS = scaled(5, 200);
const AT_ONCE = scaled(5, 10);
const SEED = process.env["QUORATE_POWER_SEED"] ?? "1";
/** A folder kept by a failed run. Its trace is checked again instead of a new one. */
const KEPT = process.env["QUORATE_POWER_TRACE"];
const WITHOUT_SYNCS = new URL("without-syncs.mjs", import.meta.url).href;
const skip = spawnSync("strace", ["-V"]).status === 0 ? false : "strace is not installed";

/** What a run has left behind. */
interface Run {
  /** The node's data lay in it. */
  readonly directory: string;
  /** One trace for each start of the process: its disk operations and its replies to clients. */
  readonly traces: readonly string[];
}

/** The last lines of a file, which may be long. */
function endOf(path: string): string {
  const descriptor = openSync(path, "r");
  try {
    const bytes = Buffer.alloc(16 * 1024);
    const from = Math.max(0, fstatSync(descriptor).size - bytes.length);
    return bytes.toString("latin1", 0, readSync(descriptor, bytes, 0, bytes.length, from));
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Runs one node, which decides alone, under strace: it is bootstrapped, takes writes, one at a time
 * and many at once, overwrites and deletes, makes snapshots, is stopped, started, killed and
 * started again.
 */
async function runOnce(t: TestContext, environment: Record<string, string>): Promise<Run> {
  const folder = temporaryFolder(t);
  const trace = join(folder, "trace");
  const flags = ["--snapshot-log-bytes", "8192", "--trailing-entries", "5"];
  const cluster = await Daemons.start(t, {
    commandPrefix: () => straceCommand(trace, CHANGING),
    flags: [...flags, "--heartbeat-ms", "100", "--election-timeout-ms", "500"],
    environment: () => environment,
  });
  const client = new QuorateClient({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  t.after(() => client.close());
  const node = await cluster.waitForLeader();
  const traces: string[] = [];
  for (const [life, signal] of (["SIGTERM", "SIGKILL", "SIGTERM"] as const).entries()) {
    if (life > 0) node.launch();
    await cluster.waitForLeader();
    for (let put = 0; put < PUTS; put += 1) {
      await client.put(`key-${put % 7}`, `life ${life} put ${put} ${"x".repeat(400)}`);
    }
    const keys = Array.from({ length: AT_ONCE }, (_, number) => `key-${life}-${number}`);
    await Promise.all(keys.map((key) => client.put(key, `all at once, ${key}`)));
    await client.delete("key-3");
    const { pid } = node;
    await node.terminate(signal);
    await eventually("the trace", () => (isComplete(endOf(trace), pid) ? true : null));
    traces.push(readFileSync(trace, "latin1"));
  }
  return { directory: cluster.directory, traces };
}

/**
 * A run with a complete trace. If the kill interrupts a file operation, the state that the next
 * process found is unknown, so the run is repeated.
 */
async function scriptedRun(t: TestContext, environment: Record<string, string>): Promise<Run> {
  for (let tries = 1; ; tries++) {
    const run = await runOnce(t, environment);
    const cutOff = run.traces.flatMap(cutOffCalls).filter((name) => CHANGING.includes(name));
    if (cutOff.length === 0) return run;
    assert.ok(tries < RUNS_MAX, `the kill came in the middle of a ${cutOff.join()} each time`);
    t.diagnostic(`run again: the kill came in the middle of a ${cutOff.join()}`);
  }
}

const RUNS_MAX = 5;
const RUN_FILE = "run.json";

/** Saves a failed run, and returns the folder to pass as {@link KEPT}. */
function keep(run: Run): string {
  const folder = mkdtempSync(join(tmpdir(), "quorate-power-kept-"));
  writeFileSync(join(folder, RUN_FILE), JSON.stringify(run));
  return folder;
}

function readKept(folder: string): Run {
  return JSON.parse(readFileSync(join(folder, RUN_FILE), "utf8")) as Run;
}

test(
  "power cut: no acknowledged write is lost, wherever in the sequence of disk writes the power fails (Raft §5.1)",
  { skip },
  async (t) => {
    const run = KEPT === undefined ? await scriptedRun(t, {}) : readKept(KEPT);
    const random = new SeededRandom(`power cut ${SEED}`);
    const some: Draw = () => random.below(1_000_000) / 1_000_000;
    try {
      const found = await new PowerCuts(run.directory, [null, some], 5).everywhere(run.traces);
      t.diagnostic(`${found.cuts} cuts, ${found.acknowledged} acknowledged writes (seed ${SEED})`);
      assert.deepEqual(found.lost, []);
      assert.ok(found.acknowledged >= 3 * PUTS, `only ${found.acknowledged} were acknowledged`);
      assert.ok(found.cuts >= 2 * found.acknowledged, `only ${found.cuts} cuts`);
    } catch (error) {
      const again = `QUORATE_POWER_TRACE=${KEPT ?? keep(run)} QUORATE_POWER_SEED=${SEED}`;
      t.diagnostic(`the same again: ${again} npm test -- power-cut`);
      throw error;
    }
  },
);

/** The next test shows that the one above can fail. It runs only with the long tests. */
const isLong = process.env["QUORATE_LONG_TESTS"] === "1";
test(
  "power cut: with fsync disabled, the test harness detects the loss of an acknowledged write",
  { skip: isLong ? skip : "in the long form only: npm run prove -- long" },
  async (t) => {
    const { directory, traces } = await scriptedRun(t, {
      NODE_OPTIONS: `--import=${WITHOUT_SYNCS}`,
    });
    const found = await new PowerCuts(directory, [null], 1).everywhere(traces);
    t.diagnostic(`after ${found.cuts} cuts: ${found.lost.join()}`);
    assert.equal(found.lost.length, 1);
  },
);
