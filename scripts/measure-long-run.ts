/** Measures what shows only in time: a quiet cluster, one that is watched, and one under a long load. */
import "./terminal/closed-output.ts";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { QuorateClient } from "@quorate/wire/client";
import { ClientPool } from "../packages/cli/src/bench/client-pool.ts";
import type { LoadResult } from "../packages/cli/src/bench/load.ts";
import { Load } from "../packages/cli/src/bench/load.ts";
import { costsSince, countCosts } from "./bench/costs.ts";
import { percentile } from "./measure/load.ts";
import { LocalNodes } from "./measure/local-nodes.ts";
import { printFigure } from "./measure/print.ts";
import { readOptions } from "./terminal/read-options.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure-long-run.ts [options]

  --keys N       keys, with values of 256 bytes  (default: 1000000)
  --passes N     times that each is written      (default: 10)
  --base-port N  first of three free ports       (default: 7640)
  --help         print this

Prints the processor time of quiet nodes; what five dashboards and 1,000 watches of other keys add to
that of a put; and for each pass its puts a second, its slowest put, and the largest node's memory.`;

const CONNECTIONS = 16;
const CLIENTS = 256;
const QUIET_MS = 5000;
const DASHBOARDS = 5;
const WATCHES = 1000;
/** Many short ones: the median then leaves out those that met a snapshot. */
const WATCHED_ROUNDS = 31;
const WATCHED_PUTS = 10_000;
const VALUE = new Uint8Array(256);

const { values } = readOptions("scripts/measure-long-run.ts", {
  options: {
    keys: { type: "string", default: "1000000" },
    passes: { type: "string", default: "10" },
    "base-port": { type: "string", default: "7640" },
    help: { type: "boolean", default: false },
  },
});

async function putAll({ endpoints }: LocalNodes, total: number): Promise<LoadResult> {
  const pool = new ClientPool(endpoints, {
    connections: CONNECTIONS,
    timeoutMs: 30_000,
    isSpread: false,
  });
  const { signal } = new AbortController();
  const result = await new Load({ clients: CLIENTS, total, ratePerSecond: null, signal }).run(
    (number, client) => pool.of(client).put(String(number).padStart(16, "0"), VALUE),
  );
  await pool.close();
  if (result.firstFailure !== null) throw result.firstFailure;
  return result;
}

function watchAll({ endpoints }: LocalNodes): QuorateClient {
  const client = new QuorateClient({ endpoints });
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
    for (const endpoint of endpoints) client.subscribe(endpoint, handlers, { stateRateMaxHz: 10 });
  }
  for (let at = 0; at < WATCHES; at += 1) client.watch(`watched/${at}`).next().catch(ignore);
  return client;
}

async function measureWatched(nodes: LocalNodes, pids: readonly number[]): Promise<void> {
  const costOfPut = async (): Promise<number> => {
    await sleep(200);
    const before = countCosts(pids);
    await putAll(nodes, WATCHED_PUTS);
    const { leaderUs, followerUs } = costsSince(before, pids, WATCHED_PUTS);
    return leaderUs + 2 * followerUs;
  };
  await putAll(nodes, 10 * WATCHED_PUTS);
  const percents: number[] = [];
  for (let round = 0; round < WATCHED_ROUNDS; round += 1) {
    const aloneUs = await costOfPut();
    await using _watching = watchAll(nodes);
    percents.push(100 * ((await costOfPut()) / aloneUs - 1));
  }
  percents.sort((a, b) => a - b);
  const [least, median, most] = [0, 0.5, 1].map((part) => percentile(percents, part));
  printFigure("dashboards and watches add", `${median} % (${least} to ${most})`);
}

async function measure(nodes: LocalNodes): Promise<void> {
  const pids = (await nodes.statuses()).map(({ pid }) => pid);
  await measureWatched(nodes, pids);
  const keys = Number(values.keys);
  for (let pass = 1; pass <= Number(values.passes); pass += 1) {
    const { tookMs, latencies } = await putAll(nodes, keys);
    const statuses = await nodes.statuses();
    const megabytes = (field: "residentBytes" | "storeBytes"): string =>
      (Math.max(...statuses.map((status) => status[field] ?? 0)) / 1e6).toFixed(0);
    const times = `p99 ${latencies.at(0.99).toFixed(0)} ms, at most ${latencies.at(1).toFixed(0)} ms`;
    const memory = `${megabytes("residentBytes")} MB for a store of ${megabytes("storeBytes")} MB`;
    printFigure(`pass ${pass}`, `${Math.round((1000 * keys) / tookMs)}/s, ${times}; ${memory}`);
  }
  // The last snapshot and what it replaced take their time.
  await sleep(3 * QUIET_MS);
  const before = countCosts(pids);
  await sleep(QUIET_MS);
  const { leaderUs, followerUs } = costsSince(before, pids, QUIET_MS * 1000);
  printFigure(
    "a quiet node",
    `${((100 * (leaderUs + 2 * followerUs)) / 3).toFixed(1)} % of a core`,
  );
}

if (values.help) {
  process.stdout.write(`${USAGE}\n`);
} else {
  const nodes = new LocalNodes(resolve(import.meta.dirname, ".."), Number(values["base-port"]));
  try {
    await measure(nodes);
  } finally {
    await nodes.remove();
  }
}
