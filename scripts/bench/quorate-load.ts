/* The clients of a benchmark, with the client library of any clone. Started by `quorate-system.ts`. */
import { pathToFileURL } from "node:url";
import { Latencies } from "../../packages/cli/src/bench/latencies.ts";
import type { LoadFigures } from "./system.ts";
import type { Workload } from "./workloads.ts";

const [library = "", addresses = "", asked = ""] = process.argv.slice(2);
const { QuorateClient } = (await import(
  pathToFileURL(library).href
)) as typeof import("@quorate/wire/client");
const workload = JSON.parse(asked) as Workload;
const { operation, connections, clients, valueBytes } = workload;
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

async function repeat(line: Line, end: number, latencies: Latencies): Promise<void> {
  let lastMs = performance.now();
  while (next < end) {
    next += 1;
    try {
      await request(line, next);
    } catch {
      failed += 1;
    }
    const nowMs = performance.now();
    latencies.add(nowMs - lastMs);
    lastMs = nowMs;
  }
}

async function load(total: number): Promise<LoadFigures> {
  const latencies = new Latencies();
  const end = next + total;
  const users = Array.from({ length: clients }).flatMap((_, at) => lines[at % connections] ?? []);
  const before = process.cpuUsage();
  const beganMs = performance.now();
  await Promise.all(users.map((line) => repeat(line, end, latencies)));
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
for (const total of [workload.warmUp, workload.total]) {
  process.stdout.write(`${JSON.stringify(await load(total))}\n`);
}
await Promise.all(lines.map(({ client }) => client.close()));
