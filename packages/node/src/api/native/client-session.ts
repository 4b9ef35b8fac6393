import type {
  ClientReply,
  ErrorReply,
  PutRequest,
  RequestId,
  StatusRequest,
  StreamMessage,
  SubscribeRequest,
  WireMessage,
} from "@quorate/wire";
import { HISTORY_CAPABILITY, isClientRequest, SHARED_ENTRIES_CAPABILITY } from "@quorate/wire";
import type { Connection, ConnectionHandlers } from "@quorate/wire/net";
import { ConnectionError } from "@quorate/wire/net";
import type { RequestContext } from "../../service/request-context.ts";
import type { NodeService, OpenSubscription } from "../../service/node-service.ts";
import { AnswerQueue } from "./answer-queue.ts";
import type { AnswerTurns } from "./answer-turns.ts";
import { ClientWatches } from "./client-watches.ts";
import type { LeadershipWaits } from "../../service/leadership-waits.ts";
import { copyRange } from "../../kv/mvcc/key-range.ts";
import type { Log } from "../../reports/log.ts";
import { refuseMalformed } from "./malformed-request.ts";
import type { Refusal } from "../../service/refusal.ts";
import { refuseCrowdedReply, refuseFailedReply } from "./reply-failure.ts";
import type { AnsweredRequest } from "../../service/request-router.ts";
import type { StreamSink } from "../../reports/subscription.ts";
import type { UnreadAnswers } from "./unread-answers.ts";

export interface ClientSessionOptions {
  readonly connection: Connection;
  readonly service: NodeService;
  readonly log: Log;
  /** Shared by all clients of the node. */
  readonly turns: AnswerTurns;
  /** Shared by all clients of the node. */
  readonly unread: UnreadAnswers;
  /** Shared by all clients of the node. */
  readonly leadershipWaits: LeadershipWaits;
}

/** With this many requests unanswered no more are read, until half of them are answered. */
const UNANSWERED_MAX = 512;

/**
 * The same of values that are to be stored: they go through one log, in order, and what others write
 * comes behind them.
 */
const UNANSWERED_MAX_BYTES = 4 * 1024 * 1024;

/** Bounds how long the connection of a lease holder that has vanished stays open. */
const HOLDER_SILENCE_MAX_MS = 5 * 60 * 1000;

/** Replies that may be large, and cannot wait for backpressure: results of writes, and forwarded replies. */
const UNPACED_REPLIES: ReadonlySet<ClientReply["type"]> = new Set([
  "TxnReply",
  "ApplyReply",
  "LeasesReply",
  "LeaseTimeToLiveReply",
]);

/** Streams of one connection. */
const STREAMS_MAX = 16;

/** One client's connection: its requests in, answers out in any order, streams until cancelled. */
export class ClientSession implements ConnectionHandlers {
  readonly #options: ClientSessionOptions;
  readonly #streams = new Map<RequestId, OpenSubscription>();
  readonly #answers: AnswerQueue;
  readonly #watches: ClientWatches;
  readonly #reply = (reply: ClientReply): void => this.#answer(reply);
  readonly #context: RequestContext & { allowsForwarding: boolean };
  #unanswered = 0;
  #unansweredBytes = 0;
  #paused = false;

  constructor(options: ClientSessionOptions) {
    this.#options = options;
    const { connection, service, turns, unread } = options;
    const { capabilities, from } = connection.remoteHello;
    this.#answers = new AnswerQueue(connection, turns, unread);
    this.#context = {
      caller: { name: from, address: connection.remoteAddress },
      sharesEntries: capabilities.includes(SHARED_ENTRIES_CAPABILITY),
      allowsForwarding: false,
      onHistory: (update) => {
        if (capabilities.includes(HISTORY_CAPABILITY)) connection.send(update);
      },
      whenRoom: (requestId, build) =>
        this.#answers.whenRoom(requestId, () => this.#read(requestId, build)),
    };
    this.#watches = new ClientWatches({
      service,
      context: this.#context,
      answers: this.#answers,
      turns,
      refuse: (requestId, refusal) => this.#refuse(requestId, refusal),
    });
  }

  onMessage(message: WireMessage): void {
    if (message.type === "Put") this.#put(message);
    else this.#receiveOther(message);
  }

  #receiveOther(message: WireMessage): void {
    const { connection } = this.#options;
    if (!isClientRequest(message)) {
      connection.reject(
        new ConnectionError("protocol", connection.remoteAddress, {
          message: `a client sent ${message.type}`,
        }),
      );
      return;
    }
    switch (message.type) {
      case "Subscribe":
        this.#subscribe(message);
        break;
      case "Watch":
        this.#watches.open(message);
        break;
      case "EnableForwarding":
        this.#context.allowsForwarding = true;
        break;
      case "Cancel":
        this.#endStream(message.requestId);
        this.#watches.cancel(message.requestId);
        if (this.#answers.cancel(message.requestId)) this.#end();
        break;
      default:
        this.#begin(0);
        this.#handle(message);
    }
  }

  onViolation(error: ConnectionError): ErrorReply {
    const { requestId, refusal } = refuseMalformed(error);
    return this.#options.service.refuse(requestId, refusal);
  }

  onBatchEnd(): void {
    // Each request is taken up as it comes; the driver and the reads batch by themselves.
  }

  onDrain(): void {
    // Before the next large answer, or a client that reads many would hear nothing else.
    for (const subscription of this.#streams.values()) subscription.onDrain();
    this.#answers.drained();
    this.#watches.drained();
  }

  onClose(): void {
    this.#answers.close();
    this.#watches.close();
    this.#options.service.release(this.#context);
    this.#options.leadershipWaits.forget(this);
    for (const requestId of this.#streams.keys()) this.#endStream(requestId);
  }

  #begin(bytes: number): void {
    this.#unanswered += 1;
    this.#unansweredBytes += bytes;
    const isOver =
      this.#unanswered >= UNANSWERED_MAX || this.#unansweredBytes >= UNANSWERED_MAX_BYTES;
    if (!isOver || this.#paused) return;
    this.#paused = true;
    this.#options.connection.pauseReading();
  }

  /** Apart from `#handle`, whose closures would keep the value's frame until the answer. */
  #put(request: PutRequest): void {
    const { length } = request.value;
    this.#begin(length);
    this.#options.service.handle(request, this.#context, (reply) => this.#answer(reply, length));
  }

  #handle(request: AnsweredRequest): void {
    const { requestId } = request;
    if (request.type === "Status") {
      this.#status(request);
    } else if (request.type === "AimFault") {
      // The fault may end the process before this turn does.
      this.#submit(request);
      this.#options.connection.flush();
    } else if (request.type === "ReadLog" || request.type === "ReadTrace") {
      this.#answers.inOwnTurn(requestId, () => this.#read(requestId, () => this.#submit(request)));
    } else if (request.type === "Get") {
      // One that will wait must not hold on to all that was read with it.
      const isWaiting = this.#answers.isWaiting;
      this.#submit(isWaiting ? { ...request, key: new Uint8Array(request.key) } : request);
    } else if (request.type === "Range") {
      this.#submit({ ...request, ...copyRange(request) });
    } else {
      this.#submit(request);
    }
  }

  #submit(request: AnsweredRequest): void {
    this.#options.service.handle(request, this.#context, this.#reply);
  }

  /** A read changes no state, so the node can go on after one has thrown. */
  #read(requestId: RequestId, answer: () => void): void {
    try {
      answer();
    } catch (error) {
      this.#fail(requestId, error, null);
      this.#end();
    }
  }

  #status(request: StatusRequest): void {
    const { leadershipWaits } = this.#options;
    const { requestId, leadWaitMs } = request;
    // It tells whether the node is well: that does not wait behind values.
    const read = (): void => this.#read(requestId, () => this.#submit(request));
    const answer = (): void => this.#answers.whenRoom(requestId, read, true);
    if (leadWaitMs === undefined) answer();
    else leadershipWaits.add(this, leadWaitMs, answer);
  }

  #answer(reply: ClientReply, requestBytes = 0): void {
    // A holder that blocks its event loop cannot finish a new handshake in time, but it can renew on this connection.
    if (reply.type === "LeaseReply") {
      this.#options.connection.tolerateSilence(Math.min(reply.ttlMs, HOLDER_SILENCE_MAX_MS));
    }
    try {
      if (!UNPACED_REPLIES.has(reply.type) || this.#answers.fits(reply)) this.#answers.send(reply);
      else this.#refuse(reply.requestId, refuseCrowdedReply(reply));
    } catch (error) {
      this.#fail(reply.requestId, error, reply);
    }
    this.#end(requestBytes);
  }

  /** Fails one request whose reply could not be built or encoded. */
  #fail(requestId: RequestId, error: unknown, reply: ClientReply | null): void {
    const refusal = refuseFailedReply(error, reply);
    // Any client can ask for too much; everything else is a bug that an operator should see.
    if (refusal.code !== "tooLarge") this.#options.log.warn({ err: error }, "a reply failed");
    this.#refuse(requestId, refusal);
  }

  #refuse(requestId: RequestId, refusal: Refusal): void {
    this.#options.connection.send(this.#options.service.refuse(requestId, refusal));
  }

  /** A request is answered, or not to be. */
  #end(bytes = 0): void {
    this.#unanswered -= 1;
    this.#unansweredBytes -= bytes;
    if (!this.#paused || this.#unanswered > UNANSWERED_MAX / 2) return;
    if (this.#unansweredBytes > UNANSWERED_MAX_BYTES / 2) return;
    this.#paused = false;
    this.#options.connection.resumeReading();
  }

  #subscribe(request: SubscribeRequest): void {
    const { connection, service } = this.#options;
    const { requestId } = request;
    if (this.#streams.has(requestId) || this.#streams.size >= STREAMS_MAX) {
      const message = this.#streams.has(requestId)
        ? `stream ${requestId} is open`
        : `a connection has at most ${STREAMS_MAX} streams`;
      this.#refuse(requestId, { code: "invalid", message });
      return;
    }
    const sink: StreamSink = {
      send: (message) => this.#sendToStream(message),
      get queuedBytes() {
        return connection.queuedBytes;
      },
    };
    const subscription = service.subscribe(request, this.#context, sink);
    if ("code" in subscription) {
      this.#refuse(requestId, subscription);
      return;
    }
    this.#streams.set(requestId, subscription);
    subscription.start();
  }

  #sendToStream(message: StreamMessage): void {
    if (!this.#streams.has(message.requestId)) return;
    try {
      this.#options.connection.send(message);
    } catch (error) {
      this.#endStream(message.requestId);
      this.#fail(message.requestId, error, null);
    }
  }

  #endStream(requestId: RequestId): void {
    const subscription = this.#streams.get(requestId);
    if (subscription === undefined) return;
    this.#streams.delete(requestId);
    subscription.end();
  }
}
