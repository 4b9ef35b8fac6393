import type { QuorateClient } from "@quorate/client/lib";
import type { DescribedEntry, NodeId, TracePage } from "@quorate/wire";
import { FROM_LATEST } from "@quorate/wire/trace";
import type { EventsByNode } from "../../playback/causal-order.ts";
import { ClusterTraces } from "../../playback/cluster-traces.ts";
import { ENTRIES_SHOWN } from "../../playback/node-detail.ts";
import type { NodeRecord } from "../../playback/trace-event.ts";
import type { Activity } from "./activity.ts";

/**
 * The events kept per node: about eight minutes for an idle leader with four followers in slow mode
 * (`up --slow`).
 */
const EVENTS_MAX = 2000;
const DESCRIBED_MAX = 5000;
/**
 * Bounds one read, because a busy node may write trace pages as fast as they are fetched. It is
 * more pages than a node retains.
 */
const PAGES_MAX = 48;

export type Inspector = Pick<ReturnType<QuorateClient["inspect"]>, "trace" | "log">;

/** Fetches what is new in the nodes' traces, and the contents of the entries that they mention. */
export class TraceTailer {
  readonly #nowMs: () => number;
  readonly #isWhole: boolean;
  readonly #traces: ClusterTraces;
  readonly #cursors = new Map<NodeId, Pick<TracePage, "bootId" | "position">>();
  readonly #reading = new Map<NodeId, Promise<void>>();
  /**
   * The contents of entries, by index and term, and then by node. They are fetched separately,
   * because traces hold no keys or values.
   */
  readonly #described = new Map<string, Map<NodeId, DescribedEntry>>();
  /** The state of each node's log when its entries were last fetched. */
  readonly #describedAt = new Map<NodeId, string>();

  /** With `isWhole`, it starts at each node's oldest page and keeps every event. */
  constructor(nowMs: () => number, { isWhole = false }: { readonly isWhole?: boolean } = {}) {
    this.#nowMs = nowMs;
    this.#isWhole = isWhole;
    this.#traces = new ClusterTraces(isWhole ? Infinity : EVENTS_MAX);
  }

  get records(): readonly NodeRecord[] {
    return this.#traces.records;
  }

  get lanes(): EventsByNode {
    return new Map(this.records.map(({ nodeId, events }) => [nodeId, events]));
  }

  readonly entryAt: Activity["entryAt"] = (index, term, nodeId) => {
    const byNode = this.#described.get(`${index}@${term}`);
    const all = [...(byNode?.values() ?? [])];
    const own = byNode?.get(nodeId) ?? all.at(-1);
    // An entry has the same outcome everywhere, but not every node has reported it.
    return all.find(({ text, outcome }) => text === own?.text && outcome !== undefined) ?? own;
  };

  /**
   * Reads a node's trace to its end, once any earlier read of that node has finished. Rejects if
   * the trace cannot be read.
   */
  read(id: NodeId, inspector: Inspector): Promise<void> {
    const read = async (): Promise<void> => {
      await this.#readPages(id, inspector);
      await this.#describe(id, inspector);
    };
    const reading = this.#reading.get(id)?.then(read, read) ?? read();
    this.#reading.set(id, reading);
    return reading;
  }

  async #readPages(id: NodeId, inspector: Inspector): Promise<void> {
    const traces = this.#traces;
    for (let pages = 0; pages < PAGES_MAX; pages++) {
      const after = this.#cursors.get(id) ?? (this.#isWhole ? null : FROM_LATEST);
      const { line, bootId, position, hasMore } = await inspector.trace(after);
      const isOwn = traces.addLine(Buffer.from(line).toString(), id);
      const problem = isOwn ? traces.problems.get(id) : "it comes from another node";
      if (problem !== undefined) {
        this.#cursors.delete(id);
        throw new Error(problem);
      }
      this.#cursors.set(id, { bootId, position });
      if (!hasMore) return traces.estimateSkew(this.#nowMs(), id);
    }
  }

  async #describe(id: NodeId, inspector: Inspector): Promise<void> {
    const { after, detail } = this.lanes.get(id)?.at(-1) ?? {};
    if (after === undefined) return;
    const state = [
      after.lastIndex,
      after.commitIndex,
      detail?.log.at(-1)?.term,
      detail?.lastApplied,
    ].join();
    if (this.#describedAt.get(id) === state) return;
    const described = this.#described;
    for (const entry of await inspector.log(ENTRIES_SHOWN)) {
      const key = `${entry.index}@${entry.term}`;
      const byNode = described.get(key) ?? new Map<NodeId, DescribedEntry>();
      const known = byNode.get(id);
      described.set(
        key,
        byNode.set(id, known?.text === entry.text && known.outcome !== undefined ? known : entry),
      );
    }
    this.#describedAt.set(id, state);
    for (const key of [...described.keys()].slice(0, -DESCRIBED_MAX)) described.delete(key);
  }
}
