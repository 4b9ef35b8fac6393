/** Proves that the example job queue stays available when it is full, under a real memory limit. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { type ApplicationClient, QuorateClient, RequestError } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";
import { report, Terminal } from "./deploy/terminal.ts";
import { LimitedCluster } from "./exhaustion/limited-cluster.ts";
import { limitThreeNodes } from "./exhaustion/memory-cgroup.ts";
import { proveInFolder } from "./prove/parts.ts";
import { requireFreePorts } from "./terminal/own-ports.ts";
import { readOptions } from "./terminal/read-options.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/full-queue.ts [options]

  --job-bytes <n>  the size of a job; default: 100
  --base-port <n>  first of 23 ports; default: 7830
  --help           show this help

Three secure nodes run docs/examples/jobs.ts under a limit of 512 MiB each, with default timeouts. Three times,
the queue fills up, loses its leader and is emptied. It is skipped unless it may create child cgroups.
`;

const MODULE = resolve(import.meta.dirname, "../docs/examples/jobs.ts");
const ROUNDS = 3;
const WORKERS = Array.from({ length: 64 }, (_, at) => `worker ${at}`);

/** False if the write was refused for lack of room. Any other error, such as a timeout, fails the proof. */
async function fits(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (error instanceof RequestError && error.message.includes("store-max-bytes")) return false;
    throw error;
  }
}

/** Returns the acknowledged jobs. */
async function fill(queue: ApplicationClient, jobBytes: number): Promise<Set<unknown>> {
  const jobs = new Set<unknown>();
  let count = 0;
  const produce = async (): Promise<void> => {
    for (;;) {
      const job = String(count++).padEnd(jobBytes);
      if (!(await fits(queue.apply("add", job)))) return;
      jobs.add(job);
    }
  };
  await Promise.all(WORKERS.map(produce));
  assert.ok(jobs.size > 0, "the empty queue refused every job");
  return jobs;
}

async function empty(queue: ApplicationClient, jobs: ReadonlySet<unknown>): Promise<void> {
  const left = new Set(jobs);
  const work = async (worker: string): Promise<void> => {
    for (let job; (job = await queue.apply("take", worker)) !== undefined;) {
      assert.ok(left.delete(job), "a job was taken twice, or had been refused");
      await queue.apply("finish", worker);
    }
  };
  await Promise.all(WORKERS.map(work));
  assert.equal(left.size, 0, "jobs were lost");
}

async function proveRound(
  cluster: LimitedCluster,
  client: QuorateClient,
  jobBytes: number,
): Promise<void> {
  const daemons = cluster.nodes.map(({ daemon }) => daemon);
  const jobs = await fill(client.application(), jobBytes);
  const { nodeId } = await cluster.leaderStatus();
  const leader = daemons.find(({ id }) => id === nodeId) ?? assert.fail(nodeId);
  await leader.terminate();
  await empty(client.application(), jobs);
  // The state's size is measured in the background.
  await until("room for a put", () => fits(client.put("k", "v")));
  leader.launch();
  await leader.waitUntilReady();
  const mib: number[] = [];
  // This also shows that the limit has killed no node.
  for (const { native: endpoint } of cluster.nodes) {
    const isEmpty = (): Promise<boolean> =>
      client
        .application()
        .query("next", "", { endpoint })
        .then(
          (job) => job === null,
          () => false,
        );
    await until(`an empty queue at ${endpoint}`, isEmpty);
    mib.push((await client.status(endpoint)).residentBytes >>> 20);
  }
  report(
    "ok",
    `full at ${jobs.size} jobs, ${nodeId} killed, each job taken once; the nodes hold ${mib.join(", ")} MiB`,
  );
}

async function main(): Promise<number> {
  const { values } = readOptions("scripts/full-queue.ts", {
    options: {
      "job-bytes": { type: "string", default: "100" },
      "base-port": { type: "string", default: "7830" },
      help: { type: "boolean", default: false },
    },
  });
  const [jobBytes, basePort] = [Number(values["job-bytes"]), Number(values["base-port"])];
  if (values.help || !(jobBytes > 0 && basePort > 0)) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  await requireFreePorts(basePort, 23);
  await using resources = new AsyncDisposableStack();
  const limits = limitThreeNodes(resources);
  if (limits === null) return 0;
  return await proveInFolder("full-queue", async (folder) => {
    const cluster = resources.use(
      new LimitedCluster(new Terminal(folder), limits, basePort, [`--app=${MODULE}`]),
    );
    await cluster.start();
    await until(
      "the state machine",
      async () => (await cluster.leaderStatus()).stateMachineLog === "effects",
    );
    const endpoints = cluster.nodes.map(({ native }) => native);
    const client = new QuorateClient({ endpoints, credentials: cluster.clusterKey });
    resources.defer(() => client.close());
    for (let round = 0; round < ROUNDS; round++) await proveRound(cluster, client, jobBytes);
    // The nodes must stop before their folder is removed.
    await resources.disposeAsync();
  });
}

process.exitCode = await main();
