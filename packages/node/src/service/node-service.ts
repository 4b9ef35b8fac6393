import type {
  ClientReply,
  ClientRequest,
  ErrorReply,
  RequestId,
  SubscribeRequest,
  WatchRequest,
} from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import type { MemoryBudget } from "../budget/memory-budget.ts";
import type { CachedStatusGetter, StreamSink } from "../reports/subscription.ts";
import { cacheStatus, Subscription } from "../reports/subscription.ts";
import type { AccessControl } from "./access/access-control.ts";
import { reducedStatus } from "./access/reduced-status.ts";
import type { BackupRequests } from "./backup/backup-requests.ts";
import type { ClientActivity } from "./client-activity.ts";
import { errorReply } from "./error-reply.ts";
import type { Forwarder } from "./forwarding/forwarder.ts";
import type { ServiceDependencies } from "./member-parts.ts";
import type { ProgressMonitor } from "./progress-monitor.ts";
import type { Refusal } from "./refusal.ts";
import { ReplyMemory } from "./reply-memory.ts";
import type { Caller, RequestContext } from "./request-context.ts";
import type { UnaryRequest, RequestRouter } from "./request-router.ts";
import { traitsOf } from "./request-traits.ts";
import type { WatchSink, WatchHub } from "./watch/watch-hub.ts";
import { type OpenWatch, WatchRequests } from "./watch/watch-requests.ts";

interface Dependencies extends ServiceDependencies {
  readonly access: AccessControl;
  readonly memoryBudget: MemoryBudget;
  readonly router: RequestRouter;
  readonly forwarder: Forwarder;
  readonly backups: BackupRequests;
  readonly watches: WatchHub;
}

/** A stream that must end if the caller who opened it is no longer allowed to read it. */
interface Revocable {
  /**
   * Checks the caller's permission again. Call it whenever {@link AccessControl} reports a change.
   * If it returns a refusal, the stream must be ended at once.
   */
  recheckPermission(): Refusal | null;
}

export type RevocableWatch = OpenWatch & Revocable;

/** A stream of a node's status and events. It sends nothing before `start`. */
export type OpenSubscription = Pick<Subscription, "start" | "onDrain" | "end"> & Revocable;

type ReplyCallback = (reply: ClientReply) => void;

/**
 * The node's API for its front ends, which serve the client protocols (Quorate's own and etcd's).
 * Every request and stream is authorized here.
 */
export class NodeService {
  readonly access: AccessControl;
  /** Front ends count each request here, under the name that it has in their protocol. */
  readonly clientActivity: ClientActivity;
  /**
   * Reports whether this member has stopped applying committed entries. While that lasts, front
   * ends must end their watches.
   */
  readonly progress: ProgressMonitor;
  /**
   * This node's limit on operations per transaction. The leader's limit applies to every write, but
   * the etcd front end checks this node's limit first.
   */
  readonly maxTxnOps: number;
  readonly #node: Dependencies;
  readonly #replyMemory: ReplyMemory;
  readonly #watches: WatchRequests;
  readonly #status: CachedStatusGetter;

  constructor(node: Dependencies) {
    this.#node = node;
    this.access = node.access;
    this.clientActivity = node.router.clientActivity;
    this.progress = node.progress;
    this.#replyMemory = new ReplyMemory(node);
    this.#watches = new WatchRequests(node.watches, node.store);
    this.#status = cacheStatus(() => node.status(), node.clock);
    this.maxTxnOps = node.config.storeLimits.maxTxnOps ?? LIMITS.transactionOperations.value;
  }

  /**
   * Whether this node is stopping. A `stopping` error may come from this node, or from the leader
   * to which it forwarded the request. Front ends use this to tell the two apart, because only the
   * leader's error is worth a retry.
   */
  get isStopping(): boolean {
    return this.#node.router.isStopping;
  }

  /** Calls `reply` once, now or later. */
  handle(request: UnaryRequest, context: RequestContext, reply: ReplyCallback): void {
    const { caller } = context;
    const refusal = this.#authorize(request, caller);
    if (refusal !== null) reply(this.refuse(request.requestId, refusal));
    else if (this.#needsReservation(request, context)) {
      this.#handleWithReservation(request, context, reply);
    } else this.#route(request, context, reply);
  }

  /** Whether such a request can wait for a state machine's handler, here or at the leader. */
  waitsForHandler(type: ClientRequest["type"]): boolean {
    return (type === "Apply" || type === "Query") && this.#node.store.machine !== null;
  }

  /** Estimates the memory needed for the records that `request` would return if it ran now. */
  estimateReplyBytes(request: ClientRequest): number {
    return this.#replyMemory.estimate(request);
  }

  /**
   * Whether memory must be reserved for the reply before the request runs. Normally the node limits
   * its memory use by building a large reply only when the client is ready to read it. Some replies
   * cannot be delayed, such as the leader's reply to a forwarded request. Those need a reservation.
   */
  #needsReservation({ type }: UnaryRequest, { allowsForwarding }: RequestContext): boolean {
    const { router } = this.#node;
    const { reservesReplyMemory } = traitsOf(type);
    if (reservesReplyMemory === "always") return allowsForwarding || router.servesHere(type);
    return reservesReplyMemory === "ifForwarded" && allowsForwarding && !router.servesHere(type);
  }

  #handleWithReservation(
    request: UnaryRequest,
    context: RequestContext,
    reply: ReplyCallback,
  ): void {
    const serve = (onReply: ReplyCallback): void => this.#route(request, context, onReply);
    this.#replyMemory.admit(
      request,
      context,
      serve,
      this.#createResultCallback(request.requestId, reply),
    );
  }

  /**
   * Creates a callback that sends a reply, or turns a refusal into an error reply. It is a separate
   * method so that the closure does not keep the request in memory.
   */
  #createResultCallback(
    requestId: RequestId,
    reply: ReplyCallback,
  ): (result: ClientReply | Refusal) => void {
    return (result) => reply("type" in result ? result : this.refuse(requestId, result));
  }

  #route(request: UnaryRequest, context: RequestContext, reply: ReplyCallback): void {
    const { router, access } = this.#node;
    const { caller } = context;
    if (caller.isEncrypted || access.policy.isAuthEnabled || request.type === "ChangeAccess") {
      if (router.servesHere(request.type)) access.audit.reportAccepted(request, caller);
      router.handle(request, this.#withAuditAndRedaction(request.type, caller, reply), context);
    } else {
      router.handle(request, reply, context);
    }
  }

  watch(
    request: WatchRequest,
    { caller }: RequestContext,
    sink: WatchSink,
  ): RevocableWatch | Refusal {
    const watch = this.#authorize(request, caller) ?? this.#watches.open(request, sink);
    return "code" in watch ? watch : this.#makeRevocable(watch, watch.request, caller);
  }

  subscribe(
    request: SubscribeRequest,
    { caller }: RequestContext,
    sink: StreamSink,
  ): OpenSubscription | Refusal {
    const refusal = this.#authorize(request, caller);
    if (refusal !== null) return refusal;
    const { telemetry, identity, clock } = this.#node;
    const source = { bootId: identity.bootId, events: telemetry.events, status: this.#status };
    const subscription = new Subscription({ ...source, clock, request, sink });
    telemetry.addListener(subscription);
    const stream = {
      start: () => subscription.start(),
      onDrain: () => subscription.onDrain(),
      end: () => {
        telemetry.removeListener(subscription);
        subscription.end();
      },
    };
    return this.#makeRevocable(stream, request, caller);
  }

  /** Call when the caller has disconnected. */
  release(context: RequestContext): void {
    this.#node.router.release(context);
    this.#node.forwarder.release(context);
    this.#node.backups.release(context);
  }

  /** Builds the reply to a failed request, and counts the failure. */
  refuse(requestId: RequestId, refusal: Refusal): ErrorReply {
    return errorReply(this.#node, requestId, refusal);
  }

  #authorize(request: ClientRequest, caller: Caller): Refusal | null {
    const refusal = this.access.policy.authorize(request, caller);
    return refusal === null ? null : this.access.deny(request.type, caller, refusal);
  }

  #makeRevocable<Stream extends object>(
    stream: Stream,
    request: ClientRequest,
    caller: Caller,
  ): Stream & Revocable {
    return Object.assign(stream, { recheckPermission: () => this.#authorize(request, caller) });
  }

  /**
   * Wraps `reply` to record refusals in the audit log, and to redact a node status that the caller
   * may not see in full. It is a separate method so that the closure does not keep the request in
   * memory.
   */
  #withAuditAndRedaction(
    type: UnaryRequest["type"],
    caller: Caller,
    reply: ReplyCallback,
  ): ReplyCallback {
    return (outgoing) => {
      const { policy, audit } = this.access;
      if (outgoing.type === "ErrorReply") audit.reportRefused(type, caller, outgoing);
      const mustRedact = outgoing.type === "StatusReply" && !policy.seesFullStatus(caller);
      reply(mustRedact ? { ...outgoing, status: reducedStatus(outgoing.status) } : outgoing);
    };
  }
}
