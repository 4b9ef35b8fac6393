import { op, RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import { Deployment } from "./deployment.ts";
import type { Testbed } from "../machine/testbed.ts";

const BUDGET_BYTES: number = 1024 * 1024;
const VALUE_BYTES = 40_000;
const CONCURRENT_WRITES_PER_CLIENT = 8;
const LIVENESS_LIMIT_MS = 60_000;

/**
 * The outcome of each write: true if acknowledged, false if refused, and absent if unknown. Each
 * write also puts a unique key under `done/`, to show later whether the write took effect. The map
 * is indexed by those keys.
 */
type WriteOutcomes = Map<string, boolean>;

/**
 * Checks that nodes with a tiny memory budget report correct outcomes and release all memory.
 * Several clients send more than the budget allows. One client can reach only one node, which may
 * have to forward its requests to the leader. Meanwhile a client is paused and a node restarts.
 */
export async function checkTightBudget(testbed: Testbed): Promise<void> {
  const random = testbed.random.fork("tight budget");
  const hosts = ["t1", "t2", "t3"];
  const options = { name: "tight", hosts, memoryBudgetBytes: BUDGET_BYTES };
  const cluster = new Deployment(testbed, options);
  const startClient = (name: string, endpoints = cluster.endpoints): SimProgram =>
    new SimProgram(name, testbed, random.fork(name), { endpoints, timeoutMs: 10_000 });
  const eventually = async (isDone: () => boolean, text: string): Promise<void> =>
    requireInvariant(await testbed.runUntil(isDone, LIVENESS_LIMIT_MS), "Liveness", () => text);
  cluster.start();
  await eventually(() => cluster.leader !== null, "a new cluster elects no leader");
  await testbed.runFor(500);

  const reachableNodeIndex = random.below(hosts.length);
  testbed.partition("far", hosts.toSpliced(reachableNodeIndex, 1));
  const heavyClients = [
    startClient("g1"),
    startClient("g2"),
    startClient("far", [cluster.endpoints[reachableNodeIndex] ?? ""]),
  ];
  const outcomes: WriteOutcomes = new Map();
  let activeWriters = 0;
  for (const program of heavyClients) {
    for (let writerIndex = 0; writerIndex < CONCURRENT_WRITES_PER_CLIENT; writerIndex++) {
      activeWriters += 1;
      program.run(() =>
        sendLargeRequests(program, `${program.name}-${writerIndex}`, outcomes).then(
          () => (activeWriters -= 1),
        ),
      );
    }
  }
  testbed.after(random.below(300), () => {
    testbed.after(random.below(4000), random.pick(heavyClients).pause());
  });
  const restarted = random.pick(cluster.servers);
  testbed.after(random.below(1000), () => {
    restarted.crash(true);
    testbed.after(random.below(500), () => restarted.start());
  });
  await testbed.runFor(1500);
  await eventually(() => activeWriters === 0, "requests hang while the memory budget is short");

  const reader = startClient("modest");
  const listing: { keys?: Set<string> } = {};
  reader.run(async () => {
    const { kvs } = await reader.client.list({ prefix: "done/" });
    listing.keys = new Set(kvs.map((record) => record.keyText()));
  });
  await eventually(() => listing.keys !== undefined, "a cluster with a tiny budget serves no read");
  for (const [key, isApplied] of outcomes) {
    const text = isApplied ? "was acknowledged, and is lost" : "was refused, and took effect";
    requireInvariant(
      listing.keys?.has(key) === isApplied,
      "Acknowledged Writes Survive",
      () => `${key} ${text}`,
    );
  }
  const hasAppliedWrite = [...outcomes.values()].includes(true);
  requireInvariant(
    hasAppliedWrite,
    "Liveness",
    () => "a cluster with a tiny budget accepts no write",
  );

  for (const program of [...heavyClients, reader]) {
    program.run(() => program.client.close());
  }
  const isMemoryReleased = (): boolean =>
    cluster.servers.every(({ servingNode }) => servingNode?.budget.usedBytes === 0);
  await eventually(isMemoryReleased, "a node holds memory for clients that have left");
  cluster.stop();
}

async function sendLargeRequests(
  { client, random }: SimProgram,
  name: string,
  outcomes: WriteOutcomes,
): Promise<void> {
  for (let round = 0; round < 2; round++) {
    const marker = `done/${name}-${round}`;
    const largePut = op.put(`large/${random.below(3)}`, new Uint8Array(VALUE_BYTES));
    const steps = random.chance(0.5) ? [largePut] : [largePut, op.list({ prefix: "large/" })];
    const result = await resultOrError(client.txn({ success: [op.put(marker, ""), ...steps] }));
    if (!(result instanceof RequestError)) outcomes.set(marker, true);
    else if (result.outcome === "notApplied") outcomes.set(marker, false);
    await resultOrError(client.list({ prefix: "large/" }));
  }
}
