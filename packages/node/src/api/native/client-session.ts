import type {
  ClientReply,
  ErrorReply,
  HistoryUpdate,
  PutRequest,
  RequestId,
  StatusRequest,
  WireMessage,
} from "@quorate/wire";
import {
  ACCESS_CAPABILITY,
  HISTORY_CAPABILITY,
  isClientRequest,
  SHARED_ENTRIES_CAPABILITY,
  SHARED_EVENTS_CAPABILITY,
} from "@quorate/wire";
import type { Connection, ConnectionHandlers } from "@quorate/wire/net";
import { ConnectionError } from "@quorate/wire/net";
import type { RequestContext } from "../../service/request-context.ts";
import type { NodeService } from "../../service/node-service.ts";
import { ReplyQueue } from "./reply-queue.ts";
import type { ReplyScheduler } from "./reply-scheduler.ts";
import { ClientWatches } from "./client-watches.ts";
import type { LeadershipWaits } from "../../service/leadership-waits.ts";
import { copyRange } from "../../kv/mvcc/key-range.ts";
import type { Log } from "../../reports/log.ts";
import type { Meter } from "../../reports/meter.ts";
import { refuseMalformed } from "./malformed-request.ts";
import type { Refusal } from "../../service/refusal.ts";
import { refuseOverflowingReply, refuseFailedReply } from "./reply-failure.ts";
import type { UnaryRequest } from "../../service/request-router.ts";
import type { Clock } from "../../ports/clock.ts";
import { ClientSubscriptions } from "./client-subscriptions.ts";
import { withOlderCode } from "./older-clients.ts";
import { type AdmittedRequest, RequestGate } from "./request-gate.ts";
import { RequestTimer } from "./request-timer.ts";
import type { UnreadReplies } from "./unread-replies.ts";

export interface ClientSessionOptions {
  readonly connection: Connection;
  readonly service: NodeService;
  readonly log: Log;
  readonly clock: Clock;
  readonly meter?: Meter | undefined;
  /** The client has logged in with a password. */
  readonly onLogin: () => void;
  /** Shared by all clients of the node. */
  readonly scheduler: ReplyScheduler;
  /** Shared by all clients of the node. */
  readonly unread: UnreadReplies;
  /** Shared by all clients of the node. */
  readonly leadershipWaits: LeadershipWaits;
}

/** Reading pauses at this many pending requests, and resumes at half as many. */
const PENDING_MAX = 512;

/**
 * The same limit for the value bytes of pending puts. The log is ordered, so they delay other
 * clients' writes.
 */
const PENDING_MAX_BYTES = 4 * 1024 * 1024;

/** Bounds how long the connection of a lease holder that has vanished stays open. */
const HOLDER_SILENCE_MAX_MS = 5 * 60 * 1000;

/** Replies that may be large, and cannot wait for backpressure: results of writes, and forwarded replies. */
const UNPACED_REPLIES: ReadonlySet<ClientReply["type"]> = new Set([
  "TxnReply",
  "ApplyReply",
  "LeasesReply",
  "LeaseTimeToLiveReply",
]);

/** One client's connection. Replies may be sent in any order, and streams run until cancelled. */
export class ClientSession implements ConnectionHandlers {
  readonly #options: ClientSessionOptions;
  readonly #gate: RequestGate;
  readonly #replies: ReplyQueue;
  readonly #timer: RequestTimer | null;
  readonly #watches: ClientWatches;
  readonly #subscriptions: ClientSubscriptions;
  readonly #reply = (reply: ClientReply): void => this.#sendReply(reply);
  readonly #context: RequestContext & { allowsForwarding: boolean };
  /** Whether the client can decode the error codes and events of access control. */
  readonly #knowsAccess: boolean;
  #pendingCount = 0;
  #pendingBytes = 0;
  #isFull = false;
  #isPaused = false;

  constructor(options: ClientSessionOptions) {
    this.#options = options;
    const { connection, service, scheduler, unread } = options;
    const { capabilities } = connection.remoteHello;
    const refuse = (requestId: RequestId, refusal: Refusal): void =>
      this.#refuse(requestId, refusal);
    const knowsAccess = connection.isEncrypted || capabilities.includes(ACCESS_CAPABILITY);
    this.#knowsAccess = knowsAccess;
    this.#timer =
      options.meter === undefined ? null : new RequestTimer(options.meter, options.clock);
    this.#replies = new ReplyQueue(connection, scheduler, unread);
    const gate = new RequestGate({
      ...options,
      access: service.access,
      dispatch: (request) => this.#dispatch(request),
      refuse,
      onIdentified: (requestId) => this.#timer?.end(requestId, "ok"),
      onHolding: () => this.#updatePause(),
    });
    this.#gate = gate;
    const context = {
      get caller() {
        return gate.caller;
      },
      sharesEntries: capabilities.includes(SHARED_ENTRIES_CAPABILITY),
      allowsForwarding: false,
      onHistory: (update: HistoryUpdate) => {
        if (capabilities.includes(HISTORY_CAPABILITY)) connection.send(update);
      },
      whenWritable: (requestId: RequestId, build: () => void) =>
        this.#replies.whenWritable(requestId, () => this.#read(requestId, build)),
      hold: () => gate.hold(),
    };
    this.#context = context;
    this.#watches = new ClientWatches({
      service,
      context,
      replies: this.#replies,
      scheduler,
      sharesEvents: capabilities.includes(SHARED_EVENTS_CAPABILITY),
      refuse,
    });
    this.#subscriptions = new ClientSubscriptions({
      ...options,
      context,
      knowsAccess,
      refuse,
      fail: (requestId, error) => this.#fail(requestId, error, null),
    });
    service.access.addListener(this.#recheck);
  }

  onMessage(message: WireMessage): void {
    if (message.type === "Put" || isClientRequest(message)) {
      this.#timer?.received(message);
      this.#gate.receive(message);
      return;
    }
    const { connection } = this.#options;
    connection.reject(
      new ConnectionError("protocol", connection.remoteAddress, {
        message: `a client sent ${message.type}`,
      }),
    );
  }

  #dispatch(request: AdmittedRequest): void {
    switch (request.type) {
      case "Put":
        this.#put(request);
        break;
      case "Subscribe":
        this.#subscriptions.open(request);
        this.#timer?.end(request.requestId, "ok");
        break;
      case "Watch":
        this.#watches.open(request);
        this.#timer?.end(request.requestId, "ok");
        break;
      case "EnableForwarding":
        this.#context.allowsForwarding = true;
        this.#timer?.end(request.requestId, "ok");
        break;
      case "Cancel":
        this.#subscriptions.cancel(request.requestId);
        this.#watches.cancel(request.requestId);
        if (this.#replies.cancel(request.requestId)) this.#end();
        this.#timer?.end(request.requestId, "cancelled");
        break;
      default:
        this.#begin(0);
        this.#handle(request);
    }
  }

  readonly #recheck = (): void => {
    this.#watches.recheck();
    this.#subscriptions.recheck();
    this.#gate.checkDeadline();
  };

  onViolation(error: ConnectionError): ErrorReply {
    const { requestId, refusal } = refuseMalformed(error);
    const reply = this.#options.service.refuse(requestId, refusal);
    this.#timer?.replied(reply);
    return reply;
  }

  onBatchEnd(): void {
    // Each request is handled on arrival. The driver and the read path do their own batching.
    this.#gate.checkBuffers();
  }

  onDrain(): void {
    // Subscriptions go first, or a steady flow of large replies would starve them.
    this.#subscriptions.drained();
    this.#replies.drained();
    this.#watches.drained();
  }

  onClose(): void {
    this.#replies.close();
    this.#watches.close();
    this.#options.service.release(this.#context);
    this.#options.leadershipWaits.cancel(this);
    this.#subscriptions.close();
    this.#gate.close();
    this.#timer?.close();
    this.#options.service.access.removeListener(this.#recheck);
  }

  #begin(bytes: number): void {
    this.#pendingCount += 1;
    this.#pendingBytes += bytes;
    const isOver = this.#pendingCount >= PENDING_MAX || this.#pendingBytes >= PENDING_MAX_BYTES;
    if (!isOver || this.#isFull) return;
    this.#isFull = true;
    this.#updatePause();
  }

  #updatePause(): void {
    const { connection } = this.#options;
    const isPaused = this.#isFull || this.#gate.isHolding;
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) connection.pauseReading();
    else connection.resumeReading();
  }

  /** Separate from `#handle`, whose closures would retain the value's frame until the reply. */
  #put(request: PutRequest): void {
    const { length } = request.value;
    this.#begin(length);
    this.#options.service.handle(request, this.#context, (reply) => this.#sendReply(reply, length));
  }

  #handle(request: UnaryRequest): void {
    const { requestId } = request;
    if (request.type === "Status") {
      this.#status(request);
    } else if (request.type === "AimFault") {
      // Flush now: the fault may end the process within this event loop iteration.
      this.#submit(request);
      this.#options.connection.flush();
    } else if (request.type === "ReadLog" || request.type === "ReadTrace") {
      this.#replies.whenWritableAlone(requestId, () =>
        this.#read(requestId, () => this.#submit(request)),
      );
    } else if (request.type === "Get") {
      // Copy the key of a request that will wait, so that it does not retain the whole read buffer.
      const isWaiting = this.#replies.isWaiting;
      this.#submit(isWaiting ? { ...request, key: new Uint8Array(request.key) } : request);
    } else if (request.type === "LeaseKeepAlive") {
      this.#options.service.handle(request, this.#context, (reply) => this.#sendRenewal(reply));
    } else if (request.type === "Range") {
      this.#submit({ ...request, ...copyRange(request) });
    } else {
      this.#submit(request);
    }
  }

  #submit(request: UnaryRequest): void {
    this.#options.service.handle(request, this.#context, this.#reply);
  }

  /** A read changes no state, so the node can continue after one has thrown. */
  #read(requestId: RequestId, build: () => void): void {
    try {
      build();
    } catch (error) {
      this.#fail(requestId, error, null);
      this.#end();
    }
  }

  #status(request: StatusRequest): void {
    const { leadershipWaits } = this.#options;
    const { requestId, leadWaitMs } = request;
    // Status serves as a health check, so it does not wait behind large replies.
    const read = (): void => this.#read(requestId, () => this.#submit(request));
    const enqueue = (): void => this.#replies.whenWritable(requestId, read, true);
    if (leadWaitMs === undefined) enqueue();
    else leadershipWaits.add(this, leadWaitMs, enqueue);
  }

  /** On a slow link, the large replies ahead of a keep-alive's can take longer than its lease lasts. */
  #sendRenewal(reply: ClientReply): void {
    const { connection } = this.#options;
    if (reply.type !== "LeaseReply" || connection.backlogBytes === 0) {
      this.#sendReply(reply);
      return;
    }
    this.#tolerateHolder(reply);
    connection.sendUrgent(reply);
    this.#timer?.replied(reply);
    this.#end();
  }

  /** A holder that blocks its event loop cannot finish a new handshake in time, but it can renew on this connection. */
  #tolerateHolder(reply: { readonly ttlMs: number }): void {
    this.#options.connection.tolerateSilence(Math.min(reply.ttlMs, HOLDER_SILENCE_MAX_MS));
  }

  #sendReply(reply: ClientReply, requestBytes = 0): void {
    if (reply.type === "LeaseReply") this.#tolerateHolder(reply);
    try {
      const fits = !UNPACED_REPLIES.has(reply.type) || this.#replies.fits(reply);
      if (fits) this.#replies.send(reply.type === "ErrorReply" ? this.#decodable(reply) : reply);
      else this.#refuse(reply.requestId, refuseOverflowingReply(reply));
      if (fits) this.#timer?.replied(reply);
    } catch (error) {
      this.#fail(reply.requestId, error, reply);
    }
    this.#end(requestBytes);
  }

  /** Fails one request whose reply could not be built or encoded. */
  #fail(requestId: RequestId, error: unknown, reply: ClientReply | null): void {
    const refusal = refuseFailedReply(error, reply);
    // Any client can request too much. Any other failure is a bug that an operator should see.
    if (refusal.code !== "tooLarge") this.#options.log.warn({ err: error }, "a reply failed");
    this.#refuse(requestId, refusal);
  }

  #refuse(requestId: RequestId, refusal: Refusal): void {
    const { connection, service } = this.#options;
    const reply = service.refuse(requestId, refusal);
    this.#timer?.replied(reply);
    connection.send(this.#decodable(reply));
  }

  #decodable(reply: ErrorReply): ErrorReply {
    return this.#knowsAccess ? reply : withOlderCode(reply);
  }

  /** Call when a request has been replied to or cancelled. */
  #end(bytes = 0): void {
    this.#pendingCount -= 1;
    this.#pendingBytes -= bytes;
    if (!this.#isFull || this.#pendingCount > PENDING_MAX / 2) return;
    if (this.#pendingBytes > PENDING_MAX_BYTES / 2) return;
    this.#isFull = false;
    this.#updatePause();
  }
}
