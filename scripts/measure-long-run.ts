/** Measures what shows only in time: a quiet cluster, one that is watched, and one under a long load. */
import "./terminal/closed-output.ts";
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeStatus } from "@quorate/wire";
import { QuorateClient } from "@quorate/wire/client";
import { ClientPool } from "../packages/cli/src/bench/client-pool.ts";
import type { LoadResult } from "../packages/cli/src/bench/load.ts";
import { Load } from "../packages/cli/src/bench/load.ts";
import { costsSince, countCosts, countWakeUps, threadsNs } from "./bench/costs.ts";
import { spreadOf } from "./bench/report.ts";
import { percentile } from "./measure/load.ts";
import { LocalNodes } from "./measure/local-nodes.ts";
import { printFigure } from "./measure/print.ts";
import { readOptions } from "./terminal/read-options.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure-long-run.ts [options]

  --keys N       keys, with values of 256 bytes  (default: 1000000)
  --passes N     times that each is written      (default: 10)
  --rounds N     of watching each follower       (default: 12)
  --base-port N  first of three free ports       (default: 7640)
  --help         print this

Prints processor time and wake-ups of quiet nodes; what five dashboards and 1,000 watches of other keys add to
a follower's; and for each pass its puts a second, its slowest put, the longest time without an
answer (stall), and the largest node's memory.`;

const CONNECTIONS = 16;
const CLIENTS = 256;
const QUIET_MS = 5000;
const DASHBOARDS = 5;
const WATCHES = 1000;
/** About one snapshot of each node: in less, chance decides which follower has one to write. */
const WATCHED_PUTS = 100_000;
const VALUE = new Uint8Array(256);

const { values } = readOptions("scripts/measure-long-run.ts", {
  options: {
    keys: { type: "string", default: "1000000" },
    passes: { type: "string", default: "10" },
    rounds: { type: "string", default: "12" },
    "base-port": { type: "string", default: "7640" },
    help: { type: "boolean", default: false },
  },
});

interface Pass extends LoadResult {
  /** The longest time in which no put was answered. */
  readonly stallMs: number;
}

async function putAll(pool: ClientPool, total: number): Promise<Pass> {
  const failed = new AbortController();
  const { signal } = failed;
  let stallMs = 0;
  let answeredMs = performance.now();
  const result = await new Load({ clients: CLIENTS, total, ratePerSecond: null, signal }).run(
    async (number, client) => {
      try {
        await pool.of(client).put(String(number).padStart(16, "0"), VALUE);
      } catch (error) {
        // Without a quorum each of a million puts would wait out its time.
        failed.abort(error);
      }
      const nowMs = performance.now();
      stallMs = Math.max(stallMs, nowMs - answeredMs);
      answeredMs = nowMs;
    },
  );
  signal.throwIfAborted();
  return { ...result, stallMs };
}

function watchAll(endpoint: string): QuorateClient {
  const client = new QuorateClient({ endpoints: [endpoint] });
  const ignore = (): void => undefined;
  const handlers = {
    onState: ignore,
    onEvents: ignore,
    onGap: ignore,
    onDelta: ignore,
    onTick: ignore,
    onDisconnect: ignore,
  };
  for (let at = 0; at < DASHBOARDS; at += 1) {
    client.subscribe(endpoint, handlers, { stateRateMaxHz: 10 });
  }
  for (let at = 0; at < WATCHES; at += 1) client.watch(`watched/${at}`).next().catch(ignore);
  return client;
}

/** The processor time of `watched` to that of `other`, while the first has all dashboards and watches. */
async function watchedRatio(
  watched: NodeStatus,
  other: NodeStatus,
  pool: ClientPool,
): Promise<number> {
  await using watching = watchAll(watched.address);
  // What it costs to open and to close the watches is over after this.
  await putAll(pool, WATCHED_PUTS / 10);
  const [watchedNs, otherNs] = [threadsNs(watched.pid), threadsNs(other.pid)];
  await putAll(pool, WATCHED_PUTS);
  const ratio = (threadsNs(watched.pid) - watchedNs) / (threadsNs(other.pid) - otherNs);
  const { watches, subscribers } = await watching.status(watched.address);
  assert.deepEqual([watches, subscribers], [WATCHES, DASHBOARDS]);
  return ratio;
}

/**
 * Two followers do the same work at the same time, however the machine's speed changes. A round watches one
 * and then the other, so that it does not matter which of them is faster by itself.
 */
async function measureWatched(nodes: LocalNodes, pool: ClientPool): Promise<void> {
  await putAll(pool, WATCHED_PUTS);
  const [one, other] = (await nodes.statuses()).filter(({ role }) => role === "follower");
  assert(one !== undefined && other !== undefined, "two nodes follow");
  const percents: number[] = [];
  for (let round = 0; round < Number(values.rounds); round += 1) {
    const product = (await watchedRatio(one, other, pool)) * (await watchedRatio(other, one, pool));
    percents.push(100 * (Math.sqrt(product) - 1));
  }
  percents.sort((a, b) => a - b);
  const [least, median, most] = [0.25, 0.5, 0.75].map((part) => percentile(percents, part));
  printFigure("dashboards and watches add", `${median} % (the middle half: ${least} to ${most})`);
}

/** Of the later half of the passes that overwrite to the earlier, by medians: single ones differ by chance. */
function printDrift([, ...rates]: readonly number[]): void {
  const half = Math.floor(rates.length / 2);
  if (half === 0) return;
  const ratio = spreadOf(rates.slice(-half)).median / spreadOf(rates.slice(0, half)).median;
  printFigure("later passes to earlier ones", ratio.toFixed(2));
}

async function measurePasses(nodes: LocalNodes, pool: ClientPool): Promise<void> {
  const keys = Number(values.keys);
  const rates: number[] = [];
  for (let pass = 1; pass <= Number(values.passes); pass += 1) {
    const { tookMs, latencies, stallMs } = await putAll(pool, keys);
    const statuses = await nodes.statuses();
    const megabytes = (field: "residentBytes" | "storeBytes"): string =>
      (Math.max(...statuses.map((status) => status[field] ?? 0)) / 1e6).toFixed(0);
    const times = `p99 ${latencies.at(0.99).toFixed(0)} ms, at most ${latencies.at(1).toFixed(0)} ms, stall ${stallMs.toFixed(0)} ms`;
    const memory = `${megabytes("residentBytes")} MB for a store of ${megabytes("storeBytes")} MB`;
    const rate = Math.round((1000 * keys) / tookMs);
    rates.push(rate);
    printFigure(`pass ${pass}`, `${rate}/s, ${times}; ${memory}`);
  }
  printDrift(rates);
}

async function measure(nodes: LocalNodes, pool: ClientPool): Promise<void> {
  const pids = (await nodes.statuses()).map(({ pid }) => pid);
  await measureWatched(nodes, pool);
  await measurePasses(nodes, pool);
  // The last snapshot and what it replaced take their time.
  await pool.close();
  await sleep(3 * QUIET_MS);
  const before = countCosts(pids);
  const allWakeUps = (): number => pids.reduce((sum, pid) => sum + countWakeUps(pid), 0);
  const wakeUpsBefore = allWakeUps();
  await sleep(QUIET_MS);
  const wakeUps = (1000 * (allWakeUps() - wakeUpsBefore)) / QUIET_MS / pids.length;
  const { leaderUs, followerUs } = costsSince(before, pids, QUIET_MS * 1000);
  printFigure(
    "a quiet node",
    `${((100 * (leaderUs + 2 * followerUs)) / 3).toFixed(1)} % of a core, ${wakeUps.toFixed(0)} wake-ups a second`,
  );
}

if (values.help) {
  process.stdout.write(`${USAGE}\n`);
} else {
  const nodes = new LocalNodes(resolve(import.meta.dirname, ".."), Number(values["base-port"]));
  const pool = new ClientPool(nodes.endpoints, {
    connections: CONNECTIONS,
    timeoutMs: 30_000,
    isSpread: false,
  });
  try {
    await measure(nodes, pool);
  } finally {
    await pool.close();
    await nodes.remove();
  }
}
