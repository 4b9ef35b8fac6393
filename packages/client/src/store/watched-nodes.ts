import { ConnectionError, type StackTimer } from "@quorate/wire/net";
import type { RangeRequest } from "@quorate/wire";
import type { CallContext } from "../connection/call.ts";
import type { LinkRequest } from "../connection/node-link.ts";
import { AnswerError } from "../runtime/request-error.ts";

const PROBE_INTERVAL_MS = 2000;
/** An election takes less than one interval, and a program that blocks its event loop misses one reply. */
const MISSES_MAX = 2;
/** Counts, because the key may hold a large value. */
const COUNT_ONE_KEY: Omit<RangeRequest, "type" | "requestId" | "key"> = {
  rangeEnd: new Uint8Array(0),
  revision: 0,
  limit: 0,
  sortOrder: "none",
  sortTarget: "key",
  keysOnly: false,
  countOnly: true,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
  consistency: "linearizable",
  maxStalenessMs: null,
  minRevision: 0,
};

/** A watch that a node is serving. */
export interface ServedWatch {
  /** The start of its range: a key that the client is permitted to read. */
  readonly firstKey: Uint8Array;
  /** The node no longer applies the cluster's changes. */
  leave(endpoint: string, why: AnswerError | ConnectionError): void;
}

interface WatchedNode {
  readonly watches: Set<ServedWatch>;
  /** Null: no probe is in flight. */
  probe: LinkRequest | null;
  /** Consecutive intervals without a sign that the node is keeping up. */
  misses: number;
  hasProgress: boolean;
  refusal: AnswerError | null;
}

/**
 * Moves watches away from a node that has stopped applying changes, where they would just go
 * silent. The probe is a linearizable read, which a node serves only once it has applied everything
 * committed. So it fails on a node that is partitioned, removed, or held back by its disk or
 * network.
 */
export class WatchedNodes {
  readonly #context: CallContext;
  readonly #nodes: Map<string, WatchedNode> = new Map();
  #timer: StackTimer | null = null;

  constructor(context: CallContext) {
    this.#context = context;
  }

  add(endpoint: string, watch: ServedWatch): void {
    const node = this.#nodes.get(endpoint) ?? {
      watches: new Set(),
      probe: null,
      misses: 0,
      hasProgress: true,
      refusal: null,
    };
    node.watches.add(watch);
    this.#nodes.set(endpoint, node);
    this.#timer ??= this.#context.platform.stack.after(PROBE_INTERVAL_MS, () => this.#probeAll());
  }

  remove(endpoint: string, watch: ServedWatch): void {
    const node = this.#nodes.get(endpoint);
    node?.watches.delete(watch);
    if (node?.watches.size !== 0) return;
    node.probe?.abandon();
    this.#nodes.delete(endpoint);
    if (this.#nodes.size > 0) return;
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** The node has sent events. On a slow link, the reply to a probe may be queued behind them. */
  noteEvents(endpoint: string): void {
    const node = this.#nodes.get(endpoint);
    if (node !== undefined) node.hasProgress = true;
  }

  #probeAll(): void {
    this.#timer = this.#context.platform.stack.after(PROBE_INTERVAL_MS, () => this.#probeAll());
    for (const [endpoint, node] of this.#nodes) {
      node.misses = node.hasProgress ? 0 : node.misses + 1;
      node.hasProgress = false;
      if (node.misses >= MISSES_MAX) this.#leave(endpoint, node);
      else node.probe ??= this.#probe(endpoint, node);
    }
  }

  #probe(endpoint: string, node: WatchedNode): LinkRequest {
    const [watch] = node.watches;
    const read = { ...COUNT_ONE_KEY, key: watch?.firstKey ?? Uint8Array.of(0) };
    return this.#context.nodes
      .link(endpoint)
      .request((requestId) => ({ type: "Range", requestId, ...read }), {
        onReply: (reply) => {
          node.probe = null;
          node.refusal = reply.type === "ErrorReply" ? new AnswerError(reply) : null;
          node.hasProgress ||= node.refusal === null;
        },
        // The watches get their own failure notifications.
        onFailure: () => {
          node.probe = null;
        },
      });
  }

  #leave(endpoint: string, { watches, refusal }: WatchedNode): void {
    const message = `it has not caught up with the cluster for ${MISSES_MAX * PROBE_INTERVAL_MS} ms`;
    const why = refusal ?? new ConnectionError("timeout", endpoint, { message, accepted: true });
    for (const watch of watches) watch.leave(endpoint, why);
  }
}
