import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type NodeStatus, quotaOfKeys } from "@quorate/wire";
import { op, QuorateClient } from "@quorate/client/lib";
import { Daemon } from "@quorate/testkit/daemon";
import { eventually } from "@quorate/testkit/eventually";
import { onProcessExit } from "@quorate/testkit/process-exit";
import { memoryBytes, processorUs } from "../bench/costs.ts";
import { median } from "../bench/report.ts";
import { quotaOfSetting } from "../../packages/node/src/config/memory-quota.ts";
import { MemoryCgroup } from "../exhaustion/memory-cgroup.ts";

interface SizingOptions {
  /** The fraction of the quota that is filled by the keys that are overwritten. */
  readonly liveShare: number;
  /** Each node's memory limit, or 0 for none. */
  readonly limitBytes: number;
  readonly basePort: number;
}

export interface SizingResult {
  readonly keys: number;
  readonly emptyBytes: number;
  /** The peak memory of the leader, a follower, and the follower that received a snapshot. */
  readonly peakBytes: readonly number[];
  readonly restartedBytes: number;
  /** The largest size that any data directory reached. */
  readonly diskBytes: number;
  /** Medians, from the start of the process until it has applied its log. */
  readonly restartMs: number;
  readonly restartCpuMs: number;
}

const KEY_BYTES = 16;
const WRITERS = 8;
const TRANSACTION_KEYS = 100;
const TRANSACTION_BYTES = 256 * 1024;
/** Enough for the leader to compact the log that the frozen follower needs. */
const OVERWRITTEN_MIN_BYTES = 64 * 1024 * 1024;
const DEADLINE_MS = 300_000;
/**
 * A command prefix that starts `quorated` through its launcher, which sets the Node.js flags that
 * save memory.
 */
export const LAUNCHER_PREFIX: readonly string[] = ["sh", "-c", 'QUORATE_NODEJS=$0 exec "$@"'];

export async function measureSizing(
  quotaBytes: number,
  valueBytes: number,
  { liveShare, limitBytes, basePort }: SizingOptions,
): Promise<SizingResult> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-sizing-"));
  const flags = [
    "--cluster-id=measure",
    `--store-max-bytes=${quotaBytes}`,
    // A busy machine must not change the roles during a run.
    "--election-timeout-ms=3000",
  ];
  const ids = ["n1", "n2", "n3"];
  const limits = (limitBytes === 0 ? [] : ids).map(
    (id) => new MemoryCgroup(`quorate-sizing-${process.pid}-${id}`, limitBytes),
  );
  const nodes = ids.map((id, at) => {
    const commandPrefix = limits[at]?.commandPrefix ?? LAUNCHER_PREFIX;
    const files = { dataDirectory: join(folder, id), logFile: join(folder, `${id}.log`) };
    const address = `127.0.0.1:${basePort + at}`;
    return new Daemon({ ...files, id, address, flags, commandPrefix });
  });
  for (const node of nodes) {
    node.initialCluster = nodes.map(({ id, address }) => `${id}=${address}`).join();
    node.launch({ flags: ["--bootstrap"] });
  }
  const remove = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  const removeExitHook = onProcessExit(remove);
  let diskBytes = 0;
  const sampler = setInterval(() => {
    diskBytes = Math.max(diskBytes, ...nodes.map(diskBytesOf));
  }, 50);
  try {
    return { ...(await run(nodes, quotaBytes, valueBytes, liveShare)), diskBytes };
  } catch (error) {
    for (const node of nodes) process.stderr.write(`${node.outputTail}\n`);
    throw error;
  } finally {
    clearInterval(sampler);
    await Promise.all(nodes.map((node) => node.terminate()));
    for (const limit of limits) limit.remove();
    remove();
    removeExitHook();
  }
}

function diskBytesOf({ dataDirectory }: Daemon): number {
  return [dataDirectory, join(dataDirectory, "snapshots")]
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
    .reduce((sum, path) => sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0), 0);
}

async function run(
  nodes: readonly Daemon[],
  quotaBytes: number,
  valueBytes: number,
  liveShare: number,
): Promise<Omit<SizingResult, "diskBytes">> {
  const endpoints = nodes.map(({ address }) => address);
  await using client = new QuorateClient({ endpoints, timeoutMs: DEADLINE_MS });
  await client.txn({ success: [] });
  const { leaderId } = await waitForStatus(nodes[0], (status) => status.leaderId !== null);
  const leader = nodes.find(({ id }) => id === leaderId);
  const [follower, frozen] = nodes.filter((node) => node !== leader);
  if (leader === undefined || follower === undefined || frozen === undefined) {
    throw new Error("the cluster has no leader");
  }
  const emptyBytes = memoryBytes(leader.pid, "VmRSS");
  const pairBytes = KEY_BYTES + valueBytes;
  const fittingKeys =
    quotaBytes / quotaOfKeys({ payloadBytes: pairBytes, keyCount: 1 }, quotaOfSetting(quotaBytes));
  const keys = Math.floor(liveShare * fittingKeys);
  await write(client, valueBytes, [0, keys]);
  const history = Math.ceil(quotaBytes / pairBytes) - keys;
  await write(client, valueBytes, [0, keys], history);
  frozen.pause();
  const overwrites = Math.max(keys, history, Math.ceil(OVERWRITTEN_MIN_BYTES / pairBytes));
  await write(client, valueBytes, [0, keys], overwrites);
  frozen.resume();
  await write(client, valueBytes, [keys, Math.floor(0.99 * fittingKeys)]);
  const { commitIndex, keyCount } = await waitForStatus(leader, () => true);
  const isCaughtUp = (status: NodeStatus): boolean => status.lastApplied >= commitIndex;
  for (const node of [follower, frozen]) await waitForStatus(node, isCaughtUp);
  const peakBytes = [leader, follower, frozen].map((node) => memoryBytes(node.pid, "VmHWM"));
  return { keys: keyCount, emptyBytes, peakBytes, ...(await restart(follower, isCaughtUp)) };
}

async function restart(
  node: Daemon,
  isCaughtUp: (status: NodeStatus) => boolean,
): Promise<Pick<SizingResult, "restartedBytes" | "restartMs" | "restartCpuMs">> {
  const [tookMs, cpuMs]: [number[], number[]] = [[], []];
  while (tookMs.length < 3) {
    await node.terminate();
    const beganMs = performance.now();
    node.launch();
    await waitForStatus(node, isCaughtUp);
    tookMs.push(performance.now() - beganMs);
    cpuMs.push(processorUs(node.pid) / 1000);
  }
  const restartedBytes = memoryBytes(node.pid, "VmHWM");
  return { restartedBytes, restartMs: median(tookMs), restartCpuMs: median(cpuMs) };
}

/** Makes `count` puts, cycling through the keys numbered from `first` up to but not including `end`. */
async function write(
  client: QuorateClient,
  valueBytes: number,
  [first, end]: readonly [number, number],
  count = end - first,
): Promise<void> {
  const value = new Uint8Array(valueBytes).fill(0x78);
  const step = Math.min(TRANSACTION_KEYS, Math.ceil(TRANSACTION_BYTES / valueBytes));
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < count) {
      const from = next;
      next += step;
      const success = Array.from({ length: Math.min(step, count - from) }, (_, at) =>
        op.put(String(first + ((from + at) % (end - first))).padStart(KEY_BYTES, "0"), value),
      );
      // While history fills the store, the client retries until the leader has compacted it.
      await client.txn({ success });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

/** The node's first status for which `isWanted` holds. */
async function waitForStatus(
  node: Daemon | undefined,
  isWanted: (status: NodeStatus) => boolean,
): Promise<NodeStatus> {
  const address = node?.address ?? "";
  await using client = new QuorateClient({ endpoints: [address] });
  const poll = async (): Promise<NodeStatus | null> => {
    const status = await client.status(address).catch(() => null);
    return status !== null && isWanted(status) ? status : null;
  };
  return await eventually(`the expected state of ${address}`, poll, DEADLINE_MS, 20);
}
