/** Proves that a job queue in the state, and states of the costliest shapes, stay available when they are full, under a real memory limit. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import assert from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { type ApplicationClient, QuorateClient } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";
import { report, Terminal } from "./deploy/terminal.ts";
import { LimitedCluster } from "./exhaustion/limited-cluster.ts";
import { limitNodes } from "./exhaustion/memory-cgroup.ts";
import { fits, prepareShapes, proveShape, worstShapes } from "./exhaustion/full-shapes.ts";
import { proveInFolder } from "./prove/parts.ts";
import { requireFreePorts } from "./terminal/own-ports.ts";
import { readOptions } from "./terminal/read-options.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/full-queue.ts [options]

  --job-bytes <n>  the size of a job; default: 100
  --seed <n>       of the generated shapes; default: 1
  --base-port <n>  first of 23 ports; default: 7830
  --help           show this help

Three secure nodes run a queue in the state under a limit of 512 MiB each, with default timeouts. Three times,
the queue fills up, loses its leader and is emptied. Then so does a state of each of the three generated shapes
that take the most memory. It is skipped unless it may create cgroups.
`;

const MODULE = resolve(
  import.meta.dirname,
  "../packages/node/test/embedding/earlier-examples/jobs.ts",
);
const ROUNDS = 3;
const WORKERS = Array.from({ length: 64 }, (_, at) => `worker ${at}`);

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
      assert.ok(
        left.delete((job as { body: string }).body),
        "a job was taken twice, or had been refused",
      );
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
  // The state's size is measured in the background, and the client retries meanwhile.
  await client.put("k", "v", { timeoutMs: 60_000 });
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
      seed: { type: "string", default: "1" },
      "base-port": { type: "string", default: "7830" },
      help: { type: "boolean", default: false },
    },
  });
  const [jobBytes, basePort] = [Number(values["job-bytes"]), Number(values["base-port"])];
  const seed = Number(values.seed);
  if (values.help || !(Number.isInteger(seed) && jobBytes > 0 && basePort > 0)) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  await requireFreePorts(basePort, 23);
  await using resources = new AsyncDisposableStack();
  const limits = limitNodes(resources, 3);
  if (limits === null) return 0;
  const withCluster = async (
    folder: string,
    flags: string[],
    prove: (cluster: LimitedCluster, client: QuorateClient) => Promise<void>,
  ): Promise<void> => {
    // The nodes must stop before their folder is removed, and also at a signal.
    await using running = resources.use(new AsyncDisposableStack());
    await mkdir(folder);
    const cluster = running.use(new LimitedCluster(new Terminal(folder), limits, basePort, flags));
    await cluster.start();
    await until(
      "the state machine",
      async () => (await cluster.leaderStatus()).stateMachineLog === "effects",
    );
    const endpoints = cluster.nodes.map(({ native }) => native);
    const client = new QuorateClient({ endpoints, credentials: cluster.clusterKey });
    running.defer(() => client.close());
    await prove(cluster, client);
  };
  return await proveInFolder("full-queue", async (folder) => {
    await withCluster(join(folder, "queue"), [`--app=${MODULE}`], async (cluster, client) => {
      for (let round = 0; round < ROUNDS; round++) await proveRound(cluster, client, jobBytes);
    });
    const shapes = await worstShapes(seed);
    await withCluster(join(folder, "shapes"), prepareShapes(folder), async (cluster, client) => {
      for (const shape of shapes) await proveShape(cluster, client, shape);
    });
  });
}

process.exitCode = await main();
