/** Proves that a full store, a flood and a catch-up together fit a real memory limit. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { op, RequestError } from "@quorate/client/lib";
import { memoryOfKeys } from "@quorate/wire";
import { report, Terminal } from "./deploy/terminal.ts";
import { checkNode } from "./exhaustion/exhaustion-proof.ts";
import { addGreedyUsers, startFlood } from "./exhaustion/flood.ts";
import { freezeUntilBehind, waitUntil } from "./exhaustion/frozen-follower.ts";
import { LARGE_KEY } from "./exhaustion/greedy-plan.ts";
import {
  FREE_BYTES,
  LimitedCluster,
  SHARED_CORES_ELECTION_MS,
} from "./exhaustion/limited-cluster.ts";
import { limitNodes, watchMemory } from "./exhaustion/memory-cgroup.ts";
import { proveInFolder } from "./prove/parts.ts";
import { requireFreePorts } from "./terminal/own-ports.ts";
import { readOptions } from "./terminal/read-options.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/worst-case.ts [options]

  --limit-mib <n>    each node's memory; default: 1024
  --key-bytes <n>    default: 16
  --value-bytes <n>  default: 40
  --base-port <n>    first of 23 ports; default: 7890
  --help             show this help

Three secure nodes are filled to their default quota, and their keys are overwritten at random. A follower is frozen
until it needs a snapshot, and loads it while greedy clients flood all three. Then all keys are deleted at once.
It is skipped unless it may create cgroups.
`;

const PREFIX = "data/k/";
const KEYS_PER_WRITE = 125;
const WRITERS = 6;
/** Long enough for several rounds of each greedy client. */
const FLOOD_MS = 60_000;

interface Shape {
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** Writes the keys that `next` numbers, until it returns null. Returns how many writes failed. */
async function write(
  { admin }: LimitedCluster,
  { keyBytes, valueBytes }: Shape,
  next: () => number[] | null,
): Promise<number> {
  const value = "x".repeat(valueBytes);
  const keyOf = (n: number): string => PREFIX + String(n).padStart(keyBytes - PREFIX.length, "0");
  let failures = 0;
  const writer = async (): Promise<void> => {
    for (let numbers; (numbers = next()) !== null;) {
      try {
        await admin.txn({ success: numbers.map((n) => op.put(keyOf(n), value)) });
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        failures += 1;
        await sleep(100);
      }
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
  return failures;
}

/** Returns the number of keys. */
async function fill(cluster: LimitedCluster, shape: Shape): Promise<number> {
  await cluster.admin.put(LARGE_KEY, Buffer.alloc(1_000_000));
  const { storeBytes = 0, storeMaxBytes = 0 } = await cluster.leaderStatus();
  const payloadBytes = KEYS_PER_WRITE * (shape.keyBytes + shape.valueBytes);
  const writeBytes = memoryOfKeys({ payloadBytes, keyCount: KEYS_PER_WRITE });
  const keyCount =
    KEYS_PER_WRITE * Math.floor((storeMaxBytes - storeBytes - FREE_BYTES) / writeBytes);
  let written = 0;
  const next = () =>
    written < keyCount ? Array.from({ length: KEYS_PER_WRITE }, () => written++) : null;
  assert.equal(await write(cluster, shape, next), 0, "writes failed before the store was full");
  return keyCount;
}

async function prove(cluster: LimitedCluster, shape: Shape, memory: () => string): Promise<void> {
  await cluster.start();
  const users = await addGreedyUsers(cluster);
  const keyCount = await fill(cluster, shape);
  report("ok", `${keyCount} keys fill the store; ${memory()}`);

  // Overwrites in the keys' order would leave no gaps in memory.
  const stride = keyCount / KEYS_PER_WRITE;
  const draw = (_: unknown, at: number): number => at * stride + Math.floor(Math.random() * stride);
  const over = new AbortController();
  using ending = new DisposableStack();
  ending.defer(() => over.abort());
  const overwrites = write(cluster, shape, () =>
    over.signal.aborted ? null : Array.from({ length: KEYS_PER_WRITE }, draw),
  );
  const { nodeId } = await cluster.leaderStatus();
  const frozenId = nodeId === "n1" ? "n2" : "n1";
  const catchUp = await freezeUntilBehind(cluster, frozenId);
  report("ok", `a frozen follower needs a snapshot; ${memory()}`);

  const addressOf = (id: string): string =>
    cluster.nodes.find(({ daemon }) => daemon.id === id)?.native ?? "";
  const status = await cluster.admin.status(addressOf(nodeId));
  // On shared cores, a flood slows the transfer to minutes. The peak comes when the snapshot is loaded.
  const caughtUp = catchUp();
  await waitUntil("the snapshot's transfer", async () => {
    const { snapshotIndex } = await cluster.admin.status(addressOf(frozenId));
    return snapshotIndex >= status.snapshotIndex;
  });
  await using flood = startFlood(cluster, status, { seed: "1", only: [], users });
  await Promise.all([caughtUp, sleep(FLOOD_MS)]);
  over.abort();
  report("ok", `it caught up in a flood, which cost ${await overwrites} writes; ${memory()}`);

  await cluster.admin.deleteRange({ prefix: PREFIX }, { timeoutMs: 600_000 });
  for (const { native } of cluster.nodes) {
    const isEmptied = async () => (await cluster.admin.status(native)).keyCount < keyCount / 2;
    await waitUntil(`the delete at ${native}`, isEmptied);
  }
  await flood.stop();
  report("ok", `all keys were deleted at once; ${memory()}`);
  for (const node of cluster.nodes) await checkNode(node, true);
}

async function main(): Promise<number> {
  const { values } = readOptions("scripts/worst-case.ts", {
    options: {
      "limit-mib": { type: "string", default: "1024" },
      "key-bytes": { type: "string", default: "16" },
      "value-bytes": { type: "string", default: "40" },
      "base-port": { type: "string", default: "7890" },
      help: { type: "boolean", default: false },
    },
  });
  const [limitMib, basePort] = [Number(values["limit-mib"]), Number(values["base-port"])];
  const shape = {
    keyBytes: Number(values["key-bytes"]),
    valueBytes: Number(values["value-bytes"]),
  };
  if (
    values.help ||
    !(limitMib > 0 && shape.keyBytes >= 16 && shape.valueBytes >= 0 && basePort > 0)
  ) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  await requireFreePorts(basePort, 23);
  await using resources = new AsyncDisposableStack();
  const limits = limitNodes(resources, 3);
  if (limits === null) return 0;
  for (const limit of limits) limit.setLimit(limitMib * 2 ** 20);
  const memory = watchMemory(limits, resources);
  const electionMs = SHARED_CORES_ELECTION_MS;
  const flags = electionMs === undefined ? [] : [`--election-timeout-ms=${electionMs}`];
  return await proveInFolder("worst-case", async (folder) => {
    const cluster = resources.use(
      new LimitedCluster(new Terminal(folder), limits, basePort, flags),
    );
    const killed = Promise.withResolvers<never>();
    const timer = setInterval(() => {
      const at = limits.findIndex(({ killCount }) => killCount > 0);
      if (at >= 0) killed.reject(new Error(`the kernel killed n${at + 1}; ${memory()}`));
    }, 500);
    await Promise.race([prove(cluster, shape, memory), killed.promise]).finally(() =>
      clearInterval(timer),
    );
    // The nodes must stop before their folder is removed.
    await resources.disposeAsync();
  });
}

process.exitCode = await main();
