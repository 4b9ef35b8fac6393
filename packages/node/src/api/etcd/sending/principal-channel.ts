import type { ClientReply } from "@quorate/wire";
import type { Caller, RequestContext } from "../../../service/request-context.ts";
import type { UnaryRequest } from "../../../service/request-router.ts";
import type { NodeParts } from "../node-parts.ts";
import { SessionPool } from "./session-pool.ts";

export type CallerContext = RequestContext & { caller: Caller };

/**
 * Creates the context in which the node handles an etcd client's requests.
 *
 * `mayShareLogEntries` lets the client's writes be batched with other writes into one log entry.
 *
 * `onHistoryUpdate` receives the ids of the cluster's recent leader terms. Quorate's own clients
 * compare these ids to detect a restore from a backup. etcd clients have no such check, so the ids
 * are ignored here.
 */
export function contextFor(caller: Caller): CallerContext {
  return {
    caller,
    mayShareLogEntries: true,
    allowsForwarding: true,
    onHistoryUpdate: () => undefined,
    whenWritable: (_requestId, build) => build(),
    // Concurrent etcd calls are unordered, so no call needs to hold back later ones.
    holdLaterRequests: () => () => undefined,
  };
}

/**
 * Passes the etcd requests of one principal (user) to the node. All of that user's connections use
 * the same channel. They thus share the sessions that deduplicate writes and, on a follower, the
 * connections that forward requests to the leader.
 *
 * Sharing matters because Kubernetes alone opens over 60 connections, and a client of the JSON
 * gateway may open a connection for each request.
 */
export class PrincipalChannel {
  readonly sessions: SessionPool;
  readonly #nodeParts: NodeParts;
  readonly #requestContext: CallerContext;
  /**
   * Lease keep-alives are forwarded separately, so that they do not wait behind other clients'
   * large writes.
   */
  readonly #keepAliveContext: CallerContext;
  #refCount = 0;

  constructor(parts: NodeParts, caller: Caller) {
    this.#nodeParts = parts;
    this.#requestContext = contextFor(caller);
    this.#keepAliveContext = contextFor(caller);
    this.sessions = new SessionPool(parts.clock, (reply) =>
      this.handle({ type: "OpenSession", requestId: 1 }, this.#requestContext.caller, reply),
    );
  }

  get isUnused(): boolean {
    return this.#refCount === 0 && this.sessions.isEmpty;
  }

  /** `caller` must be the same principal that this channel was created for. */
  handle(request: UnaryRequest, caller: Caller, reply: (reply: ClientReply) => void): void {
    const context =
      request.type === "LeaseKeepAlive" ? this.#keepAliveContext : this.#requestContext;
    context.caller = caller;
    this.#nodeParts.service.handle(request, context, reply);
  }

  /**
   * Adds a reference to the channel. Each connection holds a reference. Each request also holds its
   * own, because a request may outlive its connection.
   */
  retain(): void {
    this.#refCount += 1;
  }

  release(): void {
    this.#refCount -= 1;
    if (this.#refCount > 0) return;
    this.#nodeParts.service.release(this.#requestContext);
    this.#nodeParts.service.release(this.#keepAliveContext);
  }
}

/** The channel of each principal. */
export class PrincipalChannels {
  readonly #nodeParts: NodeParts;
  readonly #channels = new Map<string, PrincipalChannel>();
  #pruneAtSize = 0;

  constructor(parts: NodeParts) {
    this.#nodeParts = parts;
  }

  getOrCreate(caller: Caller): PrincipalChannel {
    const key = JSON.stringify([caller.principal, caller.node, caller.isEncrypted]);
    let channel = this.#channels.get(key);
    if (channel === undefined) {
      if (this.#channels.size >= this.#pruneAtSize) this.#pruneUnusedChannels();
      channel = new PrincipalChannel(this.#nodeParts, caller);
      this.#channels.set(key, channel);
    }
    return channel;
  }

  #pruneUnusedChannels(): void {
    for (const [key, channel] of this.#channels) if (channel.isUnused) this.#channels.delete(key);
    this.#pruneAtSize = 2 * this.#channels.size;
  }
}
