import { type QuorateClient, RequestError } from "@quorate/client/lib";
import { type DescribedEntry, isSlow, type NodeId, type NodeStatus } from "@quorate/wire";
import type { ClusterState } from "../../dash-state/cluster-state.ts";
import { type LiveEvent, LiveTrace } from "./live-trace.ts";

/** Longer than any election or write that a sentence tells. */
const WINDOW_MS = 30_000;
const RETRY_MS = 1000;
const DESCRIBED_MAX = 1000;

/** How many of the latest entries the live view may draw. */
export const ENTRIES_SHOWN = 100;

/** What the nodes of a slow cluster have just done. */
export interface Activity {
  /** Oldest first. */
  readonly events: readonly LiveEvent[];
  readonly entryAt: (index: number, term: number) => DescribedEntry | undefined;
  /** Why a running node's messages are missing, as a sentence. */
  readonly problem: string | null;
}

type Inspector = Pick<ReturnType<QuorateClient["inspect"]>, "trace" | "log">;

interface Followed {
  trace: LiveTrace;
  nextReadMs: number;
  problem: string | null;
}

/** Follows the traces of slow nodes. It sends no request to any other node. */
export class LiveTraces {
  readonly #inspect: (address: string) => Inspector;
  readonly #nowMs: () => number;
  readonly #nodes = new Map<string, Followed>();
  /** Traces hold no keys or values. An index and a term identify an entry in every log. */
  #described = new Map<string, DescribedEntry>();
  #generation = 0;

  constructor(inspect: (address: string) => Inspector, nowMs: () => number) {
    this.#inspect = inspect;
    this.#nowMs = nowMs;
  }

  get isFollowing(): boolean {
    return this.#nodes.size > 0;
  }

  /** Reads what is new, from each node that is not being read already. Call it for every frame. */
  poll({ links, generation }: ClusterState): void {
    if (generation !== this.#generation) {
      this.#generation = generation;
      this.#nodes.clear();
      this.#described = new Map();
    }
    for (const address of this.#nodes.keys()) if (!links.has(address)) this.#nodes.delete(address);
    for (const { address, status, verdict } of links.values()) {
      if (status === null || !isSlow(status)) continue;
      const node = this.#nodes.get(address) ?? this.#follow(address, status.nodeId);
      if (verdict !== "live" || status.members.length === 0) node.problem = null;
      else if (node.nextReadMs <= this.#nowMs()) void this.#read(node, address, status);
    }
  }

  /** Null unless the cluster is slow. */
  at(atMs: number): Activity | null {
    if (!this.isFollowing) return null;
    const nodes = [...this.#nodes.values()];
    const events = nodes.flatMap(({ trace }) => trace.between(atMs - WINDOW_MS, atMs));
    return {
      events: events.toSorted((one, other) => one.atMs - other.atMs),
      entryAt: (index, term) => this.#described.get(`${index}@${term}`),
      problem: nodes.find(({ problem }) => problem !== null)?.problem ?? null,
    };
  }

  #follow(address: string, id: NodeId): Followed {
    const node = { trace: new LiveTrace(id), nextReadMs: 0, problem: null };
    this.#nodes.set(address, node);
    return node;
  }

  async #read(node: Followed, address: string, status: NodeStatus): Promise<void> {
    const { trace } = node;
    const described = this.#described;
    const isRetry = node.nextReadMs > 0;
    node.nextReadMs = Infinity;
    try {
      const inspector = this.#inspect(address);
      trace.take(await inspector.trace(trace.cursor), this.#nowMs());
      // The trace is usually ahead of the status, but a lone node exchanges no messages.
      const ends = [trace.logEnd, { index: status.lastLogIndex, term: status.lastLogTerm }];
      if (ends.some(({ index, term }) => index > 0 && !described.has(`${index}@${term}`))) {
        for (const entry of await inspector.log(ENTRIES_SHOWN)) {
          described.set(`${entry.index}@${entry.term}`, entry);
        }
        for (const key of [...described.keys()].slice(0, -DESCRIBED_MAX)) described.delete(key);
      }
      node.problem = null;
      node.nextReadMs = 0;
    } catch (error) {
      if (!(error instanceof RequestError)) node.trace = new LiveTrace(status.nodeId);
      const why = error instanceof Error ? error.message : String(error);
      // The first failure may be that of a node that has just been killed.
      if (isRetry) {
        node.problem = `${status.nodeId}'s messages are missing: cannot read its trace: ${why}`;
      }
      node.nextReadMs = this.#nowMs() + RETRY_MS;
    }
  }
}
