import type { Readable, Writable } from "node:stream";
import type { Message, Method, MethodKind, MethodName } from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Account } from "../../../../budget/account.ts";
import type { MemoryUse } from "../../../../budget/shares.ts";
import type { Clock } from "../../../../ports/clock.ts";
import type { Log } from "../../../../reports/log.ts";
import type { Meter, MeteredType } from "../../../../reports/meter.ts";
import type { ClientActivity } from "../../../../service/client-activity.ts";
import type { Caller } from "../../../../service/request-context.ts";
import { MemoryCharge, ShortfallError } from "../../memory-charge.ts";
import type { Call, RequestStream, ResponseStream } from "../../rpc.ts";
import type { ApiConnection } from "../api-connection.ts";
import { copyIfView } from "../encoding/byte-queue.ts";
import { type CallCost, costOf, RESPONSE_OVERHEAD_BYTES } from "./call-costs.ts";
import type { CallGate, GatedCall } from "./call-gate.ts";
import { toMeteredCode, toEtcdError } from "./call-outcome.ts";
import type { Framing } from "../encoding/framing.ts";
import { STREAM_UNSENT_MAX_BYTES } from "../limits.ts";
import type { Metadata } from "../encoding/metadata.ts";
import type { OpenCall, OpenCalls } from "./open-calls.ts";
import type { HeldRequest } from "./held-request.ts";
import { RequestReader, type RequestReceiver } from "./request-reader.ts";

/**
 * A method and its handler. The types are erased here; the `Handlers` table has already checked
 * that they match.
 */
export interface Route {
  readonly name: MethodName;
  readonly metricsLabel: MeteredType;
  readonly method: Method<unknown, object, MethodKind>;
  readonly handler: (...args: unknown[]) => Promise<unknown>;
}

/** The services that all etcd API calls on this node share. */
export interface CallContext {
  readonly openCalls: OpenCalls;
  /** Checks a call's credentials before the call is admitted. */
  readonly gate: CallGate;
  readonly clock: Clock;
  readonly log: Log;
  readonly meter: Meter | undefined;
  readonly clientActivity: ClientActivity;
}

/** The transport of one call: gRPC, or the JSON gateway. */
export interface CallTransport {
  readonly input: Readable;
  readonly output: Writable;
  readonly metadata: Metadata;
  readonly framing: Framing;
  readonly encoding: Call["encoding"];
  encode(response: object): Buffer;
  /** Sends one response of a stream, or one part of a reply that is sent in parts. */
  write(bytes: Buffer, onSent: () => void): void;
  /**
   * Sends the reply of a unary call, if there is one, and then the status. `reply` may be a view
   * into a much larger buffer, which this method must not keep in memory.
   */
  finish(error: EtcdError | undefined, reply?: Buffer): void;
}

const CANCELED = new EtcdError(Code.canceled, "context canceled");

/**
 * One call to the etcd API, from the arrival of its request headers until its final status is sent.
 * The call checks the credentials, reads the requests, runs the handler, and sends the responses.
 */
export class ApiCall implements GatedCall, ResponseStream<object>, OpenCall, RequestReceiver {
  readonly name: MethodName;
  readonly connection: ApiConnection;
  readonly token: string | null;
  readonly requiresLeader: boolean;
  readonly deadlineMs: number | null;
  /**
   * Counts the memory that the node holds for this client. All memory that the call uses is charged
   * to this account.
   */
  account: Account;
  requestBytes = 0;
  isEnded = false;
  readonly #route: Route;
  readonly #transport: CallTransport;
  readonly #context: CallContext;
  readonly #reader: RequestReader;
  readonly #memoryCost: CallCost;
  /** The memory of the call itself, charged until its stream has closed. */
  readonly #memory = new MemoryCharge();
  readonly #startMs: number;
  #requestStream: RequestStream<unknown> | null = null;
  #largeRequestPermit: HeldRequest["permit"] = null;
  #endListeners: Set<() => void> | null = null;
  #onDrain: (() => void) | null = null;
  #onReplyPartSent: (() => void) | null = null;
  #unsentBytes = 0;
  /** Null until the call is admitted. */
  #caller: Caller | null = null;
  #isPaused = false;
  #hasRecordedMetrics = false;

  constructor(
    route: Route,
    transport: CallTransport,
    connection: ApiConnection,
    context: CallContext,
  ) {
    const { token, requiresLeader, timeoutMs } = transport.metadata;
    this.name = route.name;
    this.connection = connection;
    this.account = connection.account;
    this.#memoryCost = costOf(route.name);
    this.token = token;
    this.requiresLeader = requiresLeader;
    this.#route = route;
    this.#transport = transport;
    this.#context = context;
    this.#startMs = context.clock.nowMs();
    this.deadlineMs = timeoutMs === null ? null : this.#startMs + timeoutMs;
    this.#reader = new RequestReader(transport.input, transport.framing, this);
  }

  get mayRunIndefinitely(): boolean {
    return this.#route.method.kind !== "unary" || this.name === "Lock" || this.name === "Campaign";
  }

  /** When the last request arrived, if the client has half-closed the connection. Otherwise null. */
  get halfClosedRequestAtMs(): number | null {
    return this.connection.isHalfClosed ? this.connection.lastRequestAtMs : null;
  }

  get clock(): Clock {
    return this.#context.clock;
  }

  get maxTxnOps(): number {
    return this.#context.gate.maxTxnOps;
  }

  get isBidirectional(): boolean {
    return this.#route.method.kind === "bidirectional";
  }

  /**
   * Whether the node is working on the call. That is so during the credential check, and while the
   * handler of a call with a single request is running.
   */
  get isBeingProcessed(): boolean {
    // When the node must close an unauthenticated connection to make room, it spares those with a
    // call being processed. Anybody can keep a health watch open, so a health watch must not count.
    if (this.name === "HealthWatch") return false;
    return !this.isEnded && (this.#caller === null || this.requestBytes > 0);
  }

  get requestType(): Message<unknown> {
    return this.#route.method.request;
  }

  /**
   * The memory budget category that a request is charged to once it has been read:
   * - `requests` for a bidirectional stream.
   * - `waiters` for any other stream, a lock or a campaign.
   * - `pending` for the rest. These may be writes, which stay in memory even if their client
   * disconnects.
   */
  get requestMemoryUse(): MemoryUse {
    if (this.isBidirectional) return "requests";
    return this.mayRunIndefinitely ? "waiters" : "pending";
  }

  get encoding(): Call["encoding"] {
    return this.#transport.encoding;
  }

  get isWritable(): boolean {
    const maxBytes = this.connection.isCongested ? 1 : STREAM_UNSENT_MAX_BYTES;
    if (this.isEnded || this.#unsentBytes >= maxBytes) return false;
    return this.#memoryCost.mayUseReserve === "yes" || this.connection.hasCapacityFor(this);
  }

  start(): void {
    this.connection.addCall(this);
    this.#transport.output.on("close", () => this.cancel());
    const refusal = this.#context.openCalls.add(this);
    if (refusal !== null) this.end(refusal);
    else this.#context.gate.check(this);
    // A call that was refused, or still awaits its credential check, is charged too, because its
    // HTTP stream already takes memory.
    if (this.#memory.bytes === 0) this.#memory.set(this.account, "requests", this.#overheadBytes());
  }

  onAdmitted(account: Account, caller: Caller): void {
    if (this.isEnded) return;
    const { use, mayUseReserve } = this.#memoryCost;
    this.account = account;
    this.#caller = caller;
    // Some memory is reserved for essential calls, such as lease renewals. Thousands of open
    // keep-alive streams could exhaust that reserve. Such streams are charged to the `connections`
    // category, and may not use the reserve once that category exceeds a quarter of the account's
    // limit.
    const exceedsKeepAliveShare =
      use === "connections" && account.usage[use] > account.maxReservationBytes / 4;
    const isEssential = mayUseReserve !== "no" && !exceedsKeepAliveShare;
    const shortfall = this.#memory.trySet(account, use, this.#overheadBytes(), isEssential);
    if (shortfall !== null) this.end(new ShortfallError(shortfall));
    else if (this.isBidirectional) void this.#serveBidirectional();
    else this.#reader.setPaused(false);
  }

  fail(error: unknown): void {
    this.end(toEtcdError(error, this.#context));
  }

  onEnd(listener: () => void): () => void {
    if (this.isEnded) listener();
    else (this.#endListeners ??= new Set()).add(listener);
    return () => void this.#endListeners?.delete(listener);
  }

  onDrain(listener: () => void): void {
    this.#onDrain = listener;
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (this.#requestStream !== null) this.#reader.setPaused(isPaused);
  }

  send(response: object): void {
    if (!this.isEnded) this.write(this.#transport.encode(response));
  }

  write(encoded: Buffer): void {
    if (this.isEnded || this.connection.isClosed) return;
    const bytes = copyIfView(encoded);
    const countedBytes = RESPONSE_OVERHEAD_BYTES + bytes.length;
    this.#recordMetrics(undefined);
    this.#transport.write(bytes, () => this.#onSent(countedBytes));
    this.#adjustUnsentBytes(countedBytes);
  }

  sendReplyPart(bytes: Buffer, isLast: boolean, onSent: () => void): void {
    if (this.isEnded) return onSent();
    this.#onReplyPartSent = onSent;
    this.#transport.write(bytes, () => this.#notifyReplyPartSent());
    if (isLast) this.end();
  }

  end(error?: EtcdError): void {
    if (this.isEnded) return;
    // If this node's store is not keeping up with the cluster, ask the client to reconnect. Behind
    // a load balancer, only a new connection can reach another node.
    if (error?.code === Code.unavailable && this.#context.openCalls.isStuck) {
      this.connection.requestReconnect();
    }
    this.#transport.finish(error);
    this.#onEnded(error);
  }

  /**
   * Releases the call's resources, once the client has disconnected or has received the whole
   * response.
   */
  cancel(): void {
    if (!this.connection.removeCall(this)) return;
    if (!this.isEnded) this.#onEnded(CANCELED);
    this.#adjustUnsentBytes(-this.#unsentBytes);
    this.#notifyReplyPartSent();
    this.#memory.release();
  }

  onWritable(): void {
    try {
      if (this.isWritable) this.#onDrain?.();
    } catch (error) {
      this.fail(error);
    }
  }

  onRequest(request: unknown, heldRequest: HeldRequest): void {
    if (this.#caller !== null) {
      this.#context.clientActivity.count(this.#caller, this.#route.metricsLabel);
    }
    // Each connection limits its large requests with a semaphore, so holding a permit can block
    // other large requests. A streaming call may never end, so such a call releases its permit as
    // soon as its request has been read.
    if (this.#route.method.kind !== "unary") heldRequest.permit?.release();
    if (this.#requestStream === null) {
      this.#largeRequestPermit = heldRequest.permit;
      this.requestBytes = heldRequest.messageBytes;
      this.#reader.stop();
      void this.#serve(request, heldRequest);
    } else {
      this.#requestStream.onRequest(request, heldRequest);
    }
  }

  /** Call when a lock or campaign has written its key, and now only waits for other clients. */
  noteWaitingForLock(): void {
    this.#largeRequestPermit?.release();
  }

  onInputEnd(): void {
    if (this.#requestStream !== null) this.#requestStream.onHalfClose();
    else this.end(new EtcdError(Code.internal, "grpc: the call has no request"));
  }

  #overheadBytes(): number {
    return this.#memoryCost.bytes + this.#transport.metadata.bytes;
  }

  async #serve(request: unknown, heldRequest: HeldRequest): Promise<void> {
    try {
      const response = await this.#route.handler(request, this, this);
      if (this.#route.method.kind !== "unary") this.end();
      else this.#reply(response as object);
    } catch (error) {
      this.fail(error);
    }
    // Release the request's memory only after the handler has finished, even if the call was
    // cancelled earlier. Cancelling does not remove a proposed write from the log.
    heldRequest.close();
  }

  async #serveBidirectional(): Promise<void> {
    try {
      this.#requestStream = (await this.#route.handler(this, this)) as RequestStream<unknown>;
      if (this.isEnded) return;
      this.#recordMetrics(undefined);
      this.#reader.setPaused(this.#isPaused);
    } catch (error) {
      this.fail(error);
    }
  }

  #reply(response: object): void {
    if (this.isEnded || this.connection.isClosed) return;
    const bytes = this.#transport.encode(response);
    this.#transport.finish(undefined, bytes);
    this.#adjustUnsentBytes(bytes.length);
    this.#onEnded(undefined);
  }

  #notifyReplyPartSent(): void {
    const onSent = this.#onReplyPartSent;
    this.#onReplyPartSent = null;
    onSent?.();
  }

  #onSent(countedBytes: number): void {
    if (!this.connection.calls.has(this)) return;
    this.#adjustUnsentBytes(-countedBytes);
    if (this.#unsentBytes === 0) this.onWritable();
  }

  #adjustUnsentBytes(bytes: number): void {
    if (bytes === 0) return;
    this.#unsentBytes += bytes;
    this.account.charge("replies", bytes);
    this.connection.adjustUnsentBytes(
      bytes,
      this.#route.method.kind === "unary" ? "reply" : "stream",
    );
  }

  #onEnded(error: EtcdError | undefined): void {
    this.isEnded = true;
    this.#reader.stop();
    this.#context.openCalls.remove(this);
    this.#recordMetrics(error);
    for (const listener of this.#endListeners ?? []) listener();
    this.#endListeners = null;
  }

  /**
   * Records the call in the metrics, once. A stream is recorded when it opens. No duration is
   * recorded for streams and lock waits, because how long they last says nothing about the node's
   * latency.
   */
  #recordMetrics(error: EtcdError | undefined): void {
    const { meter, clock } = this.#context;
    if (meter === undefined || this.#hasRecordedMetrics) return;
    this.#hasRecordedMetrics = true;
    const durationMs = this.mayRunIndefinitely ? null : clock.nowMs() - this.#startMs;
    meter.onRequest(this.#route.metricsLabel, toMeteredCode(error), durationMs);
  }
}
