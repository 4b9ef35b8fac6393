/*
 * A benchmark's load generator, which can use the client library of any checkout. Started by
 * `quorate-system.ts`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { Latencies } from "../../packages/cli/src/bench/load-generator.ts";
import type { BenchConnection } from "./quorate-operations.ts";
import { Operations } from "./quorate-operations.ts";
import type { LoadFigures } from "./system.ts";
import type { Workload } from "./workloads.ts";

const [library = "", addresses = "", workloadJson = "", credentials] = process.argv.slice(2);
const clientModule = (await import(
  pathToFileURL(library).href
)) as typeof import("@quorate/client/lib");
const workload = JSON.parse(workloadJson) as Workload;
const { connections, clients, rate } = workload;
const endpoints = addresses.split(",");
const access = credentials === undefined ? {} : { credentials };
const operations = new Operations(clientModule, workload);

const newClient: BenchConnection["newClient"] = () =>
  new clientModule.QuorateClient({ endpoints, timeoutMs: 30_000, ...access });

/** As with etcd's client, a connection reads from one node. */
const pool = Array.from({ length: connections }, (_, at): BenchConnection => ({
  client: newClient(),
  newClient,
  endpoint: endpoints[at % endpoints.length] ?? "",
}));

/** One for each member. They connect only if the workload uses them. */
const watchers = endpoints.map(
  (endpoint) => new clientModule.QuorateClient({ endpoints: [endpoint], ...access }),
);

let next = 0;
let failed = 0;

interface Run {
  readonly first: number;
  readonly end: number;
  readonly beganMs: number;
  readonly untilMs: number;
}

async function runClient(
  connection: BenchConnection,
  run: Run,
  latencies: Latencies,
): Promise<void> {
  let lastMs = performance.now();
  while (next < run.end && lastMs < run.untilMs) {
    next += 1;
    const number = next;
    if (rate !== undefined) {
      lastMs = run.beganMs + (1000 * (number - run.first)) / rate;
      while (performance.now() < lastMs) await sleep(Math.max(1, lastMs - performance.now()));
    }
    try {
      await operations.request(connection, number);
    } catch (error) {
      if (failed === 0) process.stderr.write(`a request failed: ${String(error)}\n`);
      failed += 1;
    }
    const nowMs = performance.now();
    latencies.add(nowMs - lastMs);
    lastMs = nowMs;
  }
}

async function load(total: number, limitMs: number): Promise<LoadFigures> {
  const latencies = new Latencies();
  const clientConnections = Array.from({ length: clients }).flatMap(
    (_, at) => pool[at % connections] ?? [],
  );
  const before = process.cpuUsage();
  const beganMs = performance.now();
  const run = { first: next, end: next + total, beganMs, untilMs: beganMs + limitMs };
  await Promise.all(clientConnections.map((connection) => runClient(connection, run, latencies)));
  await operations.waitForWatchers();
  const seconds = (performance.now() - beganMs) / 1000;
  const { user, system } = process.cpuUsage(before);
  return {
    perSecond: (total - failed) / seconds,
    p50Ms: latencies.quantile(0.5),
    p99Ms: latencies.quantile(0.99),
    maxMs: latencies.quantile(1),
    failed,
    clientUs: (user + system) / total,
    ...(workload.operation === "mixed" ? { mixed: operations.mixed.takeLatencies() } : {}),
  };
}

await operations.prepare(pool, watchers);
await load(workload.warmUp, workload.warmUpMaxMs);
process.stdout.write("warm\n");
process.stdout.write(`${JSON.stringify(await load(workload.total, Infinity))}\n`);
await operations.close();
await Promise.all(pool.map(({ client }) => client.close()));
await Promise.all(watchers.map((client) => client.close()));
