import type { NodeId } from "@quorate/wire";
import type { SnapshotStatus } from "@quorate/node/internal/driver/driver-outcomes";

interface Receiver {
  readonly id: NodeId;
  receivingSnapshot(): SnapshotStatus["receiving"];
}

/**
 * Measures the progress of snapshot transfers, for the liveness checks. A transfer that stalls, or
 * keeps restarting, makes none. Each snapshot counts by itself, because a new leader sends its own
 * from the start, however far its predecessor had come.
 */
export class SnapshotProgress {
  readonly #maxBytes = new Map<string, number>();

  /** The sum of the most bytes that each node was ever seen to have of each snapshot. */
  measure(nodes: readonly Receiver[]): number {
    for (const node of nodes) {
      const receiving = node.receivingSnapshot();
      if (receiving === null) continue;
      const key = `${node.id} ${receiving.from} ${receiving.index}`;
      this.#maxBytes.set(key, Math.max(this.#maxBytes.get(key) ?? 0, receiving.bytes));
    }
    return [...this.#maxBytes.values()].reduce((sum, bytes) => sum + bytes, 0);
  }
}
