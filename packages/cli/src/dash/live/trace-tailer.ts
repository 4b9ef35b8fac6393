import type { QuorateClient } from "@quorate/client/lib";
import type { DescribedEntry, NodeId, TracePage } from "@quorate/wire";
import { FROM_LATEST } from "@quorate/wire/trace";
import type { EventsByNode } from "../../playback/causal-order.ts";
import { ClusterTraces } from "../../playback/cluster-traces.ts";
import { ENTRIES_SHOWN } from "../../playback/node-detail.ts";
import type { NodeRecord } from "../../playback/trace-event.ts";
import type { Activity } from "./activity.ts";

/**
 * The most trace events kept per node. In a five-node cluster started with `quorate up --slow`, an
 * idle leader produces this many in about eight minutes.
 */
const EVENTS_PER_NODE_MAX = 2000;
const CACHED_ENTRIES_MAX = 5000;
/**
 * The most trace pages that one read fetches. Without a limit a read might never end, because a
 * busy node can write pages as fast as they are fetched. The limit is higher than the number of
 * pages that a node keeps, so one read can still fetch a whole trace.
 */
const PAGES_PER_READ_MAX = 48;

export type Inspector = Pick<ReturnType<QuorateClient["inspect"]>, "trace" | "log">;

/**
 * Follows each node's trace of Raft events, like `tail -f`. It also fetches the contents of the log
 * entries that the events mention.
 */
export class TraceTailer {
  readonly #nowMs: () => number;
  readonly #keepsWholeTrace: boolean;
  readonly #traces: ClusterTraces;
  readonly #cursors = new Map<NodeId, Pick<TracePage, "bootId" | "position">>();
  readonly #lastReadByNode = new Map<NodeId, Promise<void>>();
  /**
   * The contents of log entries, keyed by `index@term` and then by the node that reported them.
   * They are fetched from the nodes' logs, because traces hold no keys or values.
   */
  readonly #entryContents = new Map<string, Map<NodeId, DescribedEntry>>();
  /** The state of each node's log when its entries were last fetched. */
  readonly #logStateAtLastFetch = new Map<NodeId, string>();

  /**
   * With `keepsWholeTrace`, the tailer reads each node's whole trace, from its oldest page, and
   * keeps every event. Otherwise it starts at the latest page and keeps only recent events.
   */
  constructor(
    nowMs: () => number,
    { keepsWholeTrace = false }: { readonly keepsWholeTrace?: boolean } = {},
  ) {
    this.#nowMs = nowMs;
    this.#keepsWholeTrace = keepsWholeTrace;
    this.#traces = new ClusterTraces(keepsWholeTrace ? Infinity : EVENTS_PER_NODE_MAX);
  }

  get records(): readonly NodeRecord[] {
    return this.#traces.records;
  }

  /** Each node's events. */
  get eventsByNode(): EventsByNode {
    return new Map(this.records.map(({ nodeId, detailedEvents }) => [nodeId, detailedEvents]));
  }

  readonly entryAt: Activity["entryAt"] = (index, term, nodeId) => {
    const byNode = this.#entryContents.get(`${index}@${term}`);
    const reports = [...(byNode?.values() ?? [])];
    const preferredReport = byNode?.get(nodeId) ?? reports.at(-1);
    // A node reports an entry's outcome only after applying the entry. The outcome is the same on
    // every node, so if any node has reported this entry with an outcome, use that report.
    return (
      reports.find(
        ({ text, outcome }) => text === preferredReport?.text && outcome !== undefined,
      ) ?? preferredReport
    );
  };

  /**
   * Reads a node's trace to its end, once any earlier read of that node has finished. Rejects if
   * the trace cannot be read.
   */
  read(id: NodeId, inspector: Inspector): Promise<void> {
    const read = async (): Promise<void> => {
      await this.#readPages(id, inspector);
      await this.#fetchEntryContents(id, inspector);
    };
    const queuedRead = this.#lastReadByNode.get(id)?.then(read, read) ?? read();
    this.#lastReadByNode.set(id, queuedRead);
    return queuedRead;
  }

  async #readPages(id: NodeId, inspector: Inspector): Promise<void> {
    const traces = this.#traces;
    for (let pages = 0; pages < PAGES_PER_READ_MAX; pages++) {
      const cursor = this.#cursors.get(id) ?? (this.#keepsWholeTrace ? null : FROM_LATEST);
      const { line, bootId, position, hasMore } = await inspector.trace(cursor);
      const isFromExpectedNode = traces.addLine(Buffer.from(line).toString(), id);
      const problem = isFromExpectedNode ? traces.problems.get(id) : "it comes from another node";
      if (problem !== undefined) {
        this.#cursors.delete(id);
        throw new Error(problem);
      }
      this.#cursors.set(id, { bootId, position });
      if (!hasMore) return traces.estimateSkew(this.#nowMs(), id);
    }
  }

  async #fetchEntryContents(id: NodeId, inspector: Inspector): Promise<void> {
    const { after: stateAfterLastEvent, detail } = this.eventsByNode.get(id)?.at(-1) ?? {};
    if (stateAfterLastEvent === undefined) return;
    const logStateKey = [
      stateAfterLastEvent.lastIndex,
      stateAfterLastEvent.commitIndex,
      detail?.log.at(-1)?.term,
      detail?.lastApplied,
    ].join();
    if (this.#logStateAtLastFetch.get(id) === logStateKey) return;
    const entryContents = this.#entryContents;
    for (const entry of await inspector.log(ENTRIES_SHOWN)) {
      const key = `${entry.index}@${entry.term}`;
      const byNode = entryContents.get(key) ?? new Map<NodeId, DescribedEntry>();
      const cached = byNode.get(id);
      entryContents.set(
        key,
        byNode.set(
          id,
          cached?.text === entry.text && cached.outcome !== undefined ? cached : entry,
        ),
      );
    }
    this.#logStateAtLastFetch.set(id, logStateKey);
    for (const key of [...entryContents.keys()].slice(0, -CACHED_ENTRIES_MAX)) {
      entryContents.delete(key);
    }
  }
}
