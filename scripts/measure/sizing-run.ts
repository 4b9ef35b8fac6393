import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeStatus } from "@quorate/wire";
import { op, QuorateClient } from "@quorate/client/lib";
import { MeasuredDaemon } from "./measured-daemon.ts";

export interface SizingResult {
  readonly keys: number;
  readonly emptyBytes: number;
  /** Of the leader, a follower, and the follower that received a snapshot. */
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

export async function measureSizing(
  quotaBytes: number,
  valueBytes: number,
  basePort: number,
): Promise<SizingResult> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-sizing-"));
  const members = [0, 1, 2].map((at) => ({
    name: `n${at + 1}`,
    address: `127.0.0.1:${basePort + at}`,
  }));
  const flags = [
    `--initial-cluster=${members.map(({ name, address }) => `${name}=${address}`).join()}`,
    `--store-max-bytes=${quotaBytes}`,
    // A busy machine must not change the roles during a run.
    "--election-timeout-ms=3000",
  ];
  const nodes = members.map((member) => new MeasuredDaemon(folder, member, flags));
  const remove = (): void => {
    for (const node of nodes) node.signal("SIGKILL");
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  const interrupted = (): never => process.exit(1);
  process.once("exit", remove).once("SIGINT", interrupted).once("SIGTERM", interrupted);
  let diskBytes = 0;
  const sampler = setInterval(() => {
    diskBytes = Math.max(diskBytes, ...nodes.map((node) => node.diskBytes()));
  }, 50);
  try {
    return { ...(await run(nodes, quotaBytes, valueBytes)), diskBytes };
  } catch (error) {
    for (const node of nodes) process.stderr.write(`${node.name}:\n${node.logTail()}`);
    throw error;
  } finally {
    clearInterval(sampler);
    await Promise.all(nodes.map((node) => node.kill()));
    remove();
    process.off("exit", remove).off("SIGINT", interrupted).off("SIGTERM", interrupted);
  }
}

async function run(
  nodes: readonly MeasuredDaemon[],
  quotaBytes: number,
  valueBytes: number,
): Promise<Omit<SizingResult, "diskBytes">> {
  for (const node of nodes) node.start("--bootstrap");
  const endpoints = nodes.map(({ address }) => address);
  await using client = new QuorateClient({ endpoints, timeoutMs: DEADLINE_MS });
  await client.txn({ success: [] });
  const { leaderId } = await statusOnce(nodes[0], (status) => status.leaderId !== null);
  const leader = nodes.find(({ name }) => name === leaderId);
  const [follower, frozen] = nodes.filter((node) => node !== leader);
  if (leader === undefined || follower === undefined || frozen === undefined) {
    throw new Error("the cluster has no leader");
  }
  const emptyBytes = leader.memory().residentBytes;
  const pairBytes = KEY_BYTES + valueBytes;
  const keys = Math.floor((0.85 * quotaBytes) / pairBytes);
  await write(client, valueBytes, [0, keys]);
  frozen.signal("SIGSTOP");
  const overwrites = Math.max(keys, Math.ceil(OVERWRITTEN_MIN_BYTES / pairBytes));
  await write(client, valueBytes, [0, keys], overwrites);
  frozen.signal("SIGCONT");
  await write(client, valueBytes, [keys, Math.floor((0.99 * quotaBytes) / pairBytes)]);
  const { commitIndex, keyCount } = await statusOnce(leader, () => true);
  const hasAll = (status: NodeStatus): boolean => status.lastApplied >= commitIndex;
  for (const node of [follower, frozen]) await statusOnce(node, hasAll);
  const peakBytes = [leader, follower, frozen].map((node) => node.memory().peakBytes);
  return { keys: keyCount, emptyBytes, peakBytes, ...(await restart(follower, hasAll)) };
}

async function restart(
  node: MeasuredDaemon,
  hasAll: (status: NodeStatus) => boolean,
): Promise<Pick<SizingResult, "restartedBytes" | "restartMs" | "restartCpuMs">> {
  const [tookMs, cpuMs]: [number[], number[]] = [[], []];
  while (tookMs.length < 3) {
    await node.kill();
    const beganMs = performance.now();
    node.start();
    await statusOnce(node, hasAll);
    tookMs.push(performance.now() - beganMs);
    cpuMs.push(node.cpuMs());
  }
  const median = (times: number[]): number => times.toSorted((a, b) => a - b)[1] ?? 0;
  const restartedBytes = node.memory().peakBytes;
  return { restartedBytes, restartMs: median(tookMs), restartCpuMs: median(cpuMs) };
}

/** Makes `count` puts, which go round the keys numbered from `first` to before `end`. */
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
async function statusOnce(
  node: MeasuredDaemon | undefined,
  isWanted: (status: NodeStatus) => boolean,
): Promise<NodeStatus> {
  const address = node?.address ?? "";
  await using client = new QuorateClient({ endpoints: [address] });
  for (const endMs = performance.now() + DEADLINE_MS; performance.now() < endMs;) {
    const status = await client.status(address).catch(() => null);
    if (status !== null && isWanted(status)) return status;
    await sleep(20);
  }
  throw new Error(`${address} did not reach the expected state`);
}
