import type { ClientReply } from "@quorate/wire";
import type { Caller, RequestContext } from "../../../service/request-context.ts";
import type { UnaryRequest } from "../../../service/request-router.ts";
import type { NodeParts } from "../node-parts.ts";
import { SessionPool } from "./session-pool.ts";

export type CallerContext = RequestContext & { caller: Caller };

export function contextFor(caller: Caller): CallerContext {
  return {
    caller,
    sharesEntries: true,
    allowsForwarding: true,
    onLineage: () => undefined,
    whenWritable: (_requestId, build) => build(),
    // Concurrent calls have no order.
    hold: () => () => undefined,
  };
}

/**
 * What the connections of one principal share: sessions, and a follower's connections to the leader.
 * Kubernetes alone has over 60 connections, and a client of the gateway may open one for each request.
 */
export class Lane {
  readonly sessions: SessionPool;
  readonly #parts: NodeParts;
  readonly #requests: CallerContext;
  /** Forwarded separately, so that they do not wait behind other clients' large writes. */
  readonly #keepAlives: CallerContext;
  #users = 0;

  constructor(parts: NodeParts, caller: Caller) {
    this.#parts = parts;
    this.#requests = contextFor(caller);
    this.#keepAlives = contextFor(caller);
    this.sessions = new SessionPool(parts.clock, (reply) =>
      this.handle({ type: "OpenSession", requestId: 1 }, this.#requests.caller, reply),
    );
  }

  get isUnused(): boolean {
    return this.#users === 0 && this.sessions.isEmpty;
  }

  /** `caller` must have the lane's principal. */
  handle(request: UnaryRequest, caller: Caller, reply: (reply: ClientReply) => void): void {
    const context = request.type === "LeaseKeepAlive" ? this.#keepAlives : this.#requests;
    context.caller = caller;
    this.#parts.service.handle(request, context, reply);
  }

  /** Counts a connection, or a request, which may outlive its connection. */
  enter(): void {
    this.#users += 1;
  }

  leave(): void {
    this.#users -= 1;
    if (this.#users > 0) return;
    this.#parts.service.release(this.#requests);
    this.#parts.service.release(this.#keepAlives);
  }
}

/** The lane of each principal. */
export class Lanes {
  readonly #parts: NodeParts;
  readonly #lanes = new Map<string, Lane>();
  #sweepAtSize = 0;

  constructor(parts: NodeParts) {
    this.#parts = parts;
  }

  of(caller: Caller): Lane {
    const key = JSON.stringify([caller.principal, caller.node, caller.isEncrypted]);
    let lane = this.#lanes.get(key);
    if (lane === undefined) {
      if (this.#lanes.size >= this.#sweepAtSize) this.#sweep();
      lane = new Lane(this.#parts, caller);
      this.#lanes.set(key, lane);
    }
    return lane;
  }

  #sweep(): void {
    for (const [key, lane] of this.#lanes) if (lane.isUnused) this.#lanes.delete(key);
    this.#sweepAtSize = 2 * this.#lanes.size;
  }
}
