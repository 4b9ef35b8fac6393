import type { RangeRequest } from "@quorate/wire";
import type { CallContext } from "../connection/call.ts";
import type { LinkRequest } from "../connection/node-link.ts";
import { AnswerError } from "../runtime/request-error.ts";
import { Confirmations, momentOf } from "./confirmations.ts";

/** A reply older than this says nothing about how its node is doing now. */
const REPLY_KEPT_MS = 5000;
/** Counts, because the key may hold a large value. */
const COUNT_ONE_KEY: Omit<RangeRequest, "type" | "requestId" | "key" | "minRevision"> = {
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
};

export interface ProbeReply {
  readonly endpoint: string;
  readonly revision: number;
  readonly receivedMs: number;
}

/**
 * A probe is a linearizable read, which a node serves only once it has applied everything committed.
 * So it fails on a node that is partitioned, removed, or held back by its disk or network. At most
 * one is in flight for each node.
 */
export class NodeProbes {
  readonly #context: CallContext;
  readonly #onReply: (endpoint: string, refusal: AnswerError | null) => void;
  readonly #inFlight = new Map<string, LinkRequest>();
  #replies: ProbeReply[] = [];

  constructor(
    context: CallContext,
    onReply: (endpoint: string, refusal: AnswerError | null) => void,
  ) {
    this.#context = context;
    this.#onReply = onReply;
  }

  /** @param key one that the client is permitted to read. */
  send(endpoint: string, key: Uint8Array): void {
    if (this.#inFlight.has(endpoint)) return;
    const { nodes, platform } = this.#context;
    const sent = momentOf(platform);
    // A cluster that was rolled back must not confirm a copy that has its lost revisions.
    const read = { ...COUNT_ONE_KEY, key, minRevision: nodes.lineage.revision };
    const probe = nodes
      .link(endpoint)
      .request((requestId) => ({ type: "Range", requestId, ...read }), {
        onReply: (reply) => {
          this.#inFlight.delete(endpoint);
          this.#onReply(endpoint, reply.type === "ErrorReply" ? new AnswerError(reply) : null);
          if (reply.type !== "RangeReply") return;
          const { revision } = reply;
          const receivedMs = platform.stack.nowMs();
          this.#replies = [...this.#recent(), { endpoint, revision, receivedMs }];
          Confirmations.of(nodes.lineage).add(sent, revision);
        },
        // The watches get their own failure notifications.
        onFailure: () => this.#inFlight.delete(endpoint),
      });
    this.#inFlight.set(endpoint, probe);
  }

  /** Whether `endpoint` has replied within the last `withinMs`. */
  hasReplied(endpoint: string, withinMs: number): boolean {
    const sinceMs = this.#context.platform.stack.nowMs() - withinMs;
    return this.#replies.some((one) => one.endpoint === endpoint && one.receivedMs > sinceMs);
  }

  /** Of the recent replies of other nodes that are at least `minAgeMs` old, the most advanced. */
  bestOther(endpoint: string, minAgeMs: number): ProbeReply | null {
    const untilMs = this.#context.platform.stack.nowMs() - minAgeMs;
    let best: ProbeReply | null = null;
    for (const reply of this.#recent()) {
      if (reply.endpoint === endpoint || reply.receivedMs > untilMs) continue;
      if (reply.revision >= (best?.revision ?? 0)) best = reply;
    }
    return best;
  }

  cancel(endpoint: string): void {
    this.#inFlight.get(endpoint)?.abandon();
    this.#inFlight.delete(endpoint);
  }

  /** Cancels all probes and discards their replies, which the next lineage must not see. */
  clear(): void {
    for (const endpoint of this.#inFlight.keys()) this.cancel(endpoint);
    this.#replies = [];
  }

  #recent(): ProbeReply[] {
    const sinceMs = this.#context.platform.stack.nowMs() - REPLY_KEPT_MS;
    return this.#replies.filter(({ receivedMs }) => receivedMs > sinceMs);
  }
}
