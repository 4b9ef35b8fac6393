/* Frozen: only a cluster whose log holds calls of `defineApplication` comes here. */
import type { NodeId } from "@quorate/wire";
import { pacedMs } from "@quorate/wire";
import type { Forwarder } from "../forwarding/forwarder.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import { ownRequestContext, type RequestContext } from "../request-context.ts";

const ASK_INTERVAL_MS = 50;
const TIMEOUT_MS = 3000;

export interface Dependencies extends ServiceDependencies {
  readonly forwarder: Forwarder;
}

/** `own`: log this node's state. Otherwise the members that hold the majority's state. */
type Verdict = "pending" | "timedOut" | "own" | readonly NodeId[];

/**
 * Logged calls may have left the members with different states, and the state that a leader logs
 * replaces them all. So the leader first compares the voters' hashes at its barrier.
 */
export class MajorityCheck {
  readonly #node: Dependencies;
  readonly #barrierIndex: number;
  readonly #context: RequestContext;
  readonly #deadlineMs: number;
  readonly #hashes = new Map<NodeId, string>();
  readonly #askAgainAtMs = new Map<NodeId, number>();

  constructor(node: Dependencies, barrierIndex: number) {
    this.#node = node;
    this.#barrierIndex = barrierIndex;
    this.#context = ownRequestContext(node.identity);
    this.#deadlineMs = node.clock.nowMs() + pacedMs(TIMEOUT_MS, node.config.slow);
  }

  poll(): Verdict {
    const { driver, identity, clock, log } = this.#node;
    const { voters } = driver.live.configuration;
    const hashes = voters.map((id) => this.#hashes.get(id));
    for (const hash of this.#hashes.values()) {
      const holders = voters.filter((_, at) => hashes[at] === hash);
      if (holders.length <= voters.length / 2 || !this.#hashes.has(identity.nodeId)) continue;
      return holders.includes(identity.nodeId) ? "own" : holders;
    }
    if (!hashes.includes(undefined)) {
      const text =
        "no majority has the same state of the application, so all members take this leader's";
      log.warn({ code: "application" }, text);
      return "own";
    }
    for (const id of voters) if (!this.#hashes.has(id)) this.#ask(id);
    return clock.nowMs() < this.#deadlineMs ? "pending" : "timedOut";
  }

  close(): void {
    this.#node.forwarder.release(this.#context);
  }

  #ask(id: NodeId): void {
    const { forwarder, identity, store, clock } = this.#node;
    if (id === identity.nodeId) return this.#record(id, store.applicationHash());
    if (clock.nowMs() < (this.#askAgainAtMs.get(id) ?? -Infinity)) return;
    this.#askAgainAtMs.set(id, Infinity);
    forwarder.forward(id, { type: "Status", requestId: 0 }, this.#context, (reply) => {
      this.#askAgainAtMs.set(id, clock.nowMs() + ASK_INTERVAL_MS);
      if (!("type" in reply) || reply.type !== "StatusReply") return;
      const { lastApplied, applicationHash = null } = reply.status;
      if (lastApplied >= this.#barrierIndex) this.#record(id, applicationHash);
    });
  }

  /** The prefix is the module's `hashVersion`, and says nothing about the state. */
  #record(id: NodeId, hash: string | null): void {
    if (hash !== null) this.#hashes.set(id, hash.replace(/^\d+:/u, ""));
  }
}
