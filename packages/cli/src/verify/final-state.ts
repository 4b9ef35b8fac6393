import { setTimeout as sleep } from "node:timers/promises";

import type { NodeId, NodeStatus } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/client/lib";
import type { Operation } from "@quorate/checker";

import { fetchForwardedStatus } from "../cluster/observation/follow-member.ts";
import { onlyEndpoints } from "../connection/connection-settings.ts";
import type { Acknowledged, Loss } from "./acknowledged.ts";
import { OperationRunner } from "./operation-runner.ts";

/** The number of reads in flight. */
const CONCURRENT_READS = 16;
const RETRY_MS = 50;
const COMPARE_INTERVAL_MS = 50;

export interface ReadBackOptions {
  readonly client: QuorateClient;
  readonly keys: readonly string[];
  /** The newest acknowledged write of each key. */
  readonly acknowledged: Acknowledged;
  /** Adds an operation to the history for the linearizability check. */
  readonly record: (operation: Operation) => void;
  /** Timeout for the whole read-back. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | null;
}

export interface ReadBack {
  /** The keys whose final state contradicts the acknowledged writes. */
  readonly losses: readonly Loss[];
  /** Keys that could not be read in time. */
  readonly unread: readonly string[];
}

/**
 * Reads every key one last time, to find lost writes. Each result is compared with the key's newest
 * acknowledged write. The reads are also recorded in the history for the linearizability check.
 */
export async function readBack(options: ReadBackOptions): Promise<ReadBack> {
  const deadline = performance.now() + options.timeoutMs;
  const remainingKeys = options.keys.toReversed();
  const losses: Loss[] = [];
  const unread: string[] = [];
  const readAndCheckKey = async (runner: OperationRunner, key: string): Promise<void> => {
    while (performance.now() < deadline && options.signal?.aborted !== true) {
      const { outcome, found } = await runner.get(key, {});
      if (outcome === "ok") {
        const loss = options.acknowledged.lossAt(key, found);
        if (loss !== null) losses.push(loss);
        return;
      }
      await sleep(RETRY_MS);
    }
    unread.push(key);
  };
  const runReader = async (readerIndex: number): Promise<void> => {
    const { client, acknowledged, record } = options;
    const runner = new OperationRunner({
      name: `final${readerIndex + 1}`,
      client,
      acknowledgedWrites: acknowledged,
      record,
      onAcknowledged: () => undefined,
      minValueLength: 0,
    });
    for (let key = remainingKeys.pop(); key !== undefined; key = remainingKeys.pop()) {
      await readAndCheckKey(runner, key);
    }
  };
  await Promise.all(
    Array.from({ length: CONCURRENT_READS }, (_unused, readerIndex) => runReader(readerIndex)),
  );
  return { losses, unread };
}

/** The result of comparing the nodes' states. */
export type Comparison =
  | { readonly kind: "equal"; readonly lastApplied: number; readonly revision: number }
  | { readonly kind: "diverged"; readonly explanation: string }
  /** The nodes never all reached the same applied index. */
  | { readonly kind: "unsettled"; readonly explanation: string };

export interface CompareOptions {
  readonly client: QuorateClient;
  readonly nodes: readonly { readonly id: NodeId; readonly address: string }[];
  readonly timeoutMs: number;
  readonly signal: AbortSignal | null;
}

/**
 * Compares the nodes' state hashes at equal applied indexes (Raft §5.4.3), waiting for lagging
 * nodes.
 */
export async function compareNodes(options: CompareOptions): Promise<Comparison> {
  const deadline = performance.now() + options.timeoutMs;
  const reportedStates = new StatesByIndex();
  for (;;) {
    const statuses = await Promise.all(options.nodes.map((node) => fetchStatus(options, node)));
    const receivedStatuses = statuses.filter((status) => status !== null);
    for (const status of receivedStatuses) {
      const explanation = reportedStates.addAndCompare(status);
      if (explanation !== null) return { kind: "diverged", explanation };
    }
    const [firstStatus] = receivedStatuses;
    const isCaughtUp = receivedStatuses.every(
      ({ lastApplied }) => lastApplied === firstStatus?.lastApplied,
    );
    if (
      firstStatus !== undefined &&
      isCaughtUp &&
      receivedStatuses.length === options.nodes.length
    ) {
      const { lastApplied, revision } = firstStatus;
      return { kind: "equal", lastApplied, revision };
    }
    if (performance.now() > deadline || options.signal?.aborted === true) {
      return { kind: "unsettled", explanation: describeAppliedIndexes(options, statuses) };
    }
    await sleep(COMPARE_INTERVAL_MS);
  }
}

/** The states that nodes have reported, by applied index. */
class StatesByIndex {
  readonly #byIndex = new Map<number, NodeStatus>();

  /** Describes how `status` differs from an earlier one at the same index. Null if it does not. */
  addAndCompare(status: NodeStatus): string | null {
    const other = this.#byIndex.get(status.lastApplied);
    this.#byIndex.set(status.lastApplied, status);
    if (other === undefined) return null;
    if (other.stateHash === status.stateHash && other.revision === status.revision) return null;
    const describe = ({ nodeId, stateHash, revision }: NodeStatus): string =>
      `${nodeId} has state hash ${stateHash} (revision ${revision})`;
    return `at entry ${status.lastApplied} ${describe(other)}, ${describe(status)}`;
  }
}

async function fetchStatus(
  { client }: CompareOptions,
  { id, address }: CompareOptions["nodes"][number],
): Promise<NodeStatus | null> {
  const endpoints = onlyEndpoints();
  if (endpoints?.includes(address) === false) {
    return (await fetchForwardedStatus(client, endpoints, { id, address }))?.status ?? null;
  }
  try {
    return await client.status(address);
  } catch (error) {
    if (error instanceof RequestError) return null;
    throw error;
  }
}

function describeAppliedIndexes(
  { nodes }: CompareOptions,
  statuses: readonly (NodeStatus | null)[],
): string {
  return nodes
    .map(({ id }, nodeIndex) => {
      const status = statuses[nodeIndex] ?? null;
      return status === null ? `${id} is unreachable` : `${id} at entry ${status.lastApplied}`;
    })
    .join(", ");
}
