/**
 * Measures long-term behaviour: of an idle cluster, a watched one, and one under sustained load.
 */
import "../terminal/closed-output.ts";
import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeStatus } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { ClientPool } from "../../packages/cli/src/bench/client-pool.ts";
import type { LoadResult } from "../../packages/cli/src/bench/load.ts";
import { Load } from "../../packages/cli/src/bench/load.ts";
import { costsSince, countCosts, countWakeUps, stolenUs, threadsNs } from "../bench/costs.ts";
import { percentile } from "./load.ts";
import { LocalNodes } from "./local-nodes.ts";
import { printFigure } from "./print.ts";
import { readOptions } from "../terminal/read-options.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/long-run.ts [options]

  --keys N       keys, with values of 256 bytes  (default: 1000000)
  --passes N     writes of each key              (default: 10)
  --rounds N     rounds of each comparison       (default: 12)
  --base-port N  first of six free ports         (default: 7640)
  --help         show this help

Prints:
- the CPU time that five dashboards and 1,000 watches of other keys add to a follower;
- for each pass: puts per second, the slowest put, the longest time without a reply (stall), the
  memory of the largest node, and the CPU time stolen by a virtual machine's host;
- the cluster's speed afterwards, compared with a new cluster;
- the CPU use and wake-ups of idle nodes.`;

const CONNECTIONS = 16;
const CLIENTS = 256;
const QUIET_MS = 5000;
const DASHBOARDS = 5;
const WATCHES = 1000;
/** About one snapshot per node. With fewer puts, chance decides which follower writes one. */
const WATCHED_PUTS = 100_000;
/** A cluster has all its keys after one pass, and all its history after two. */
const YOUNG_PASSES = 2;
/** Interval between samples of stolen time. */
const STOLEN_STEP_MS = 10;
const VALUE = new Uint8Array(256);

const { values } = readOptions("scripts/measure/long-run.ts", {
  options: {
    keys: { type: "string", default: "1000000" },
    passes: { type: "string", default: "10" },
    rounds: { type: "string", default: "12" },
    "base-port": { type: "string", default: "7640" },
    help: { type: "boolean", default: false },
  },
});

interface Pass extends LoadResult {
  /** The longest interval in which no put completed. */
  readonly stallMs: number;
  /** CPU time that the host stole during that interval, summed over all CPUs. */
  readonly stallStolenMs: number;
}

/** Puts `total` keys, starting with key number `first`. */
async function putAll(pool: ClientPool, total: number, first = 0): Promise<Pass> {
  const failed = new AbortController();
  const { signal } = failed;
  let stallMs = 0;
  let stallStolenMs = 0;
  let answeredMs = performance.now();
  let stolen = { atMs: answeredMs, us: stolenUs() };
  const result = await new Load({ clients: CLIENTS, total, ratePerSecond: null, signal }).run(
    async (number, client) => {
      try {
        await pool.of(client).put(String(first + number).padStart(16, "0"), VALUE);
      } catch (error) {
        // Without a quorum, each of a million puts would wait for its timeout.
        failed.abort(error);
      }
      const nowMs = performance.now();
      const before = stolen;
      if (nowMs - before.atMs >= STOLEN_STEP_MS) stolen = { atMs: nowMs, us: stolenUs() };
      if (nowMs - answeredMs > stallMs) {
        stallMs = nowMs - answeredMs;
        stallStolenMs = (stolen.us - before.us) / 1000;
      }
      answeredMs = nowMs;
    },
  );
  signal.throwIfAborted();
  return { ...result, stallMs, stallStolenMs };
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

/** The ratio of the CPU time of `watched`, which serves all dashboards and watches, to `other`. */
async function watchedRatio(
  watched: NodeStatus,
  other: NodeStatus,
  pool: ClientPool,
): Promise<number> {
  await using watching = watchAll(watched.address);
  // Warm up, to exclude the cost of opening and closing the watches.
  await putAll(pool, WATCHED_PUTS / 10);
  const [watchedNs, otherNs] = [threadsNs(watched.pid), threadsNs(other.pid)];
  await putAll(pool, WATCHED_PUTS);
  const ratio = (threadsNs(watched.pid) - watchedNs) / (threadsNs(other.pid) - otherNs);
  const { watches, subscribers } = await watching.status(watched.address);
  assert.deepEqual([watches, subscribers], [WATCHES, DASHBOARDS]);
  return ratio;
}

/**
 * Two followers do the same work at the same time, so changes in the machine's speed cancel out.
 * Each round watches one and then the other, so any difference between them cancels out too.
 */
async function measureWatched(nodes: LocalNodes, pool: ClientPool): Promise<void> {
  await putAll(pool, WATCHED_PUTS);
  const [one, other] = (await nodes.statuses()).filter(({ role }) => role === "follower");
  assert(one !== undefined && other !== undefined, "the cluster must have two followers");
  const percents: number[] = [];
  for (let round = 0; round < Number(values.rounds); round += 1) {
    const product = (await watchedRatio(one, other, pool)) * (await watchedRatio(other, one, pool));
    percents.push(100 * (Math.sqrt(product) - 1));
  }
  printPercents("dashboards and watches add", percents);
}

function printPercents(what: string, percents: readonly number[]): void {
  const sorted = percents.toSorted((a, b) => a - b);
  const [least, median, most] = [0.25, 0.5, 0.75].map((part) => percentile(sorted, part));
  printFigure(what, `${median} % (the middle half: ${least} to ${most})`);
}

/**
 * The machine's speed varies by a fifth from minute to minute, so late passes cannot be compared
 * with early ones. Instead, a new cluster alternates with the old one, a quarter of the keys at a
 * time.
 */
async function measureDrift(old: ClientPool): Promise<void> {
  const keys = Number(values.keys);
  const quarter = Math.ceil(keys / 4);
  await withCluster(Number(values["base-port"]) + 3, async (_nodes, young) => {
    for (let pass = 0; pass < YOUNG_PASSES; pass += 1) await putAll(young, keys);
    const percents: number[] = [];
    for (let round = 0; round < Number(values.rounds); round += 1) {
      // Always in this order, so each turn follows the other cluster's turn and its leftover work.
      const first = (round % 4) * quarter;
      const oldMs = (await putAll(old, quarter, first)).tookMs;
      const youngMs = (await putAll(young, quarter, first)).tookMs;
      percents.push(100 * (youngMs / oldMs - 1));
    }
    printPercents("faster than a young cluster by", percents);
  });
}

async function measurePasses(nodes: LocalNodes, pool: ClientPool): Promise<void> {
  const keys = Number(values.keys);
  for (let pass = 1; pass <= Number(values.passes); pass += 1) {
    const stolenBeforeUs = stolenUs();
    const { tookMs, latencies, stallMs, stallStolenMs } = await putAll(pool, keys);
    const stolen = (stolenUs() - stolenBeforeUs) / (1000 * tookMs * availableParallelism());
    const statuses = await nodes.statuses();
    const megabytes = (field: "residentBytes" | "storeBytes"): string =>
      (Math.max(...statuses.map((status) => status[field] ?? 0)) / 1e6).toFixed(0);
    const times = `p99 ${latencies.at(0.99).toFixed(0)} ms, at most ${latencies.at(1).toFixed(0)} ms, stall ${stallMs.toFixed(0)} ms (${stallStolenMs} stolen)`;
    const memory = `${megabytes("residentBytes")} MB for a store of ${megabytes("storeBytes")} MB`;
    const rate = Math.round((1000 * keys) / tookMs);
    printFigure(
      `pass ${pass}`,
      `${rate}/s, ${times}; ${memory}; ${(100 * stolen).toFixed(0)} % stolen`,
    );
  }
}

async function measure(nodes: LocalNodes, pool: ClientPool): Promise<void> {
  const pids = (await nodes.statuses()).map(({ pid }) => pid);
  await measureWatched(nodes, pool);
  await measurePasses(nodes, pool);
  await measureDrift(pool);
  // Let the last snapshot and its cleanup finish.
  await pool.close();
  await sleep(3 * QUIET_MS);
  const before = countCosts(pids);
  const allWakeUps = (): number => pids.reduce((sum, pid) => sum + countWakeUps(pid), 0);
  const wakeUpsBefore = allWakeUps();
  await sleep(QUIET_MS);
  const wakeUps = (1000 * (allWakeUps() - wakeUpsBefore)) / QUIET_MS / pids.length;
  const { leaderUs, followerUs } = costsSince(before, pids, QUIET_MS * 1000);
  printFigure(
    "an idle node",
    `${((100 * (leaderUs + 2 * followerUs)) / 3).toFixed(1)} % of a core, ${wakeUps.toFixed(0)} wake-ups per second`,
  );
}

async function withCluster(
  basePort: number,
  use: (nodes: LocalNodes, pool: ClientPool) => Promise<void>,
): Promise<void> {
  const nodes = new LocalNodes(resolve(import.meta.dirname, "../.."), basePort);
  const pool = new ClientPool(nodes.endpoints, {
    connections: CONNECTIONS,
    timeoutMs: 30_000,
    isSpread: false,
  });
  try {
    await use(nodes, pool);
  } finally {
    await pool.close();
    await nodes.remove();
  }
}

if (values.help) process.stdout.write(`${USAGE}\n`);
else await withCluster(Number(values["base-port"]), measure);
