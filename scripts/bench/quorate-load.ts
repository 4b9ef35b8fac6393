/* The clients of a benchmark, with the client library of any clone. Started by `quorate-system.ts`. */
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { Latencies } from "../../packages/cli/src/bench/latencies.ts";
import type { LoadFigures } from "./system.ts";
import type { Workload } from "./workloads.ts";

const [library = "", addresses = "", asked = ""] = process.argv.slice(2);
const { QuorateClient } = (await import(
  pathToFileURL(library).href
)) as typeof import("@quorate/wire/client");
const workload = JSON.parse(asked) as Workload;
const { operation, connections, clients, valueBytes, rate } = workload;
const endpoints = addresses.split(",");
const value = Buffer.alloc(valueBytes, "v");
const READ_KEY = keyOf(0);

function keyOf(number: number): string {
  return `bench/${String(number).padStart(10, "0")}`;
}

/** As with etcd's client, a connection reads stale values of one node. */
const lines = Array.from({ length: connections }, (_, at) => ({
  client: new QuorateClient({ endpoints, timeoutMs: 30_000 }),
  stale: { consistency: "stale", endpoint: endpoints[at % endpoints.length] ?? "" } as const,
}));

type Line = (typeof lines)[number];

function request({ client, stale }: Line, number: number): Promise<unknown> {
  if (operation === "put") return client.put(keyOf(number), value);
  return operation === "get" ? client.get(READ_KEY) : client.get(READ_KEY, stale);
}

let next = 0;
let failed = 0;

interface Run {
  readonly first: number;
  readonly end: number;
  readonly beganMs: number;
  readonly untilMs: number;
}

async function repeat(line: Line, run: Run, latencies: Latencies): Promise<void> {
  let lastMs = performance.now();
  while (next < run.end && lastMs < run.untilMs) {
    next += 1;
    const number = next;
    if (rate !== undefined) {
      lastMs = run.beganMs + (1000 * (number - run.first)) / rate;
      while (performance.now() < lastMs) await sleep(Math.max(1, lastMs - performance.now()));
    }
    try {
      await request(line, number);
    } catch {
      failed += 1;
    }
    const nowMs = performance.now();
    latencies.add(nowMs - lastMs);
    lastMs = nowMs;
  }
}

async function load(total: number, limitMs: number): Promise<LoadFigures> {
  const latencies = new Latencies();
  const users = Array.from({ length: clients }).flatMap((_, at) => lines[at % connections] ?? []);
  const before = process.cpuUsage();
  const beganMs = performance.now();
  const run = { first: next, end: next + total, beganMs, untilMs: beganMs + limitMs };
  await Promise.all(users.map((line) => repeat(line, run, latencies)));
  const seconds = (performance.now() - beganMs) / 1000;
  const { user, system } = process.cpuUsage(before);
  return {
    perSecond: (total - failed) / seconds,
    p50Ms: latencies.at(0.5),
    p99Ms: latencies.at(0.99),
    maxMs: latencies.at(1),
    failed,
    clientUs: (user + system) / total,
  };
}

for (const { client } of lines) await client.put(READ_KEY, value);
await load(workload.warmUp, workload.warmUpMaxMs);
process.stdout.write("warm\n");
process.stdout.write(`${JSON.stringify(await load(workload.total, Infinity))}\n`);
await Promise.all(lines.map(({ client }) => client.close()));
