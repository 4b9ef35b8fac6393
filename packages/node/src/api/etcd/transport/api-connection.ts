import type { Identity } from "@quorate/wire";
import { Code, EtcdError, type MethodName } from "@quorate/wire/etcd";
import type { Account } from "../../../budget/account.ts";
import type { MemoryBudget } from "../../../budget/memory-budget.ts";
import type { Owner } from "../../../budget/shares.ts";
import type { Clock } from "../../../ports/clock.ts";
import { sourceKey } from "../../../service/access/source-key.ts";
import type { Caller } from "../../../service/request-context.ts";
import type { ReplyScheduler, ReplySource } from "../../shared/reply-scheduler.ts";
import type { ClientConnection } from "../rpc.ts";
import { CONNECTION_BYTES, maxStreamsFor } from "./calls/call-costs.ts";
import type { ClientSocket } from "./client-socket.ts";
import { ConnectionAccounts } from "./connection-accounts.ts";
import {
  ANONYMOUS_CALLS_MAX,
  CALLS_MAX,
  CONGESTED_BYTES,
  FRAME_LIMITS,
  LARGE_REQUESTS_MAX_BYTES,
  OVERHEAD_LIMITS,
  SATURATED_BYTES,
} from "./limits.ts";
import type { LoginDeadlines, UnauthenticatedConnection } from "./login-deadlines.ts";
import { OverheadMeter, type OverheadPoller } from "./overhead-meter.ts";
import { Semaphore } from "./semaphore.ts";
import type { SessionLimits } from "./session-limits.ts";
import type { Job, JobQueue, JobScheduler } from "./job-scheduler.ts";

/** The memory budget, schedulers and timers that all connections of the etcd API port share. */
export interface SharedConnectionResources {
  readonly budget: MemoryBudget;
  readonly clock: Clock;
  readonly replyScheduler: ReplyScheduler;
  /**
   * These limit the time that each event loop iteration spends on requests. In this file, `users`
   * are authenticated clients and `strangers` are unauthenticated clients. Each group has its own
   * scheduler, so that even a flood of unauthenticated clients barely delays the others.
   */
  readonly jobSchedulers: { readonly users: JobScheduler; readonly strangers: JobScheduler };
  readonly loginDeadlines: LoginDeadlines;
  /** Periodic checks for clients that send far more bytes than their calls need. */
  readonly overheadPollers: { readonly users: OverheadPoller; readonly strangers: OverheadPoller };
}

/** The unsent reply of a unary call, or the unsent responses of a stream. */
type UnsentKind = "reply" | "stream";

interface ConnectionCall {
  readonly name: MethodName;
  readonly isBeingProcessed: boolean;
  /** Whether the call is open-ended: it is a stream, or waits for a lock. */
  readonly mayRunIndefinitely: boolean;
  cancel(): void;
  onWritable(): void;
}

/**
 * One client's connection: its authentication state, its scheduling, and the backpressure on its
 * calls.
 */
export class ApiConnection implements ClientConnection, ReplySource, UnauthenticatedConnection {
  readonly address: string;
  readonly hostName: string;
  readonly isEncrypted: boolean;
  readonly identity: Identity | null;
  readonly socket: ClientSocket;
  /**
   * Counts the bytes that the client sends beyond what its calls need. `overheadPollers` checks this
   * count periodically.
   */
  readonly overheadMeter: OverheadMeter;
  /** If the connection was refused, the error with which all of its calls fail. */
  refusal: EtcdError | null;
  readonly largeRequests: Semaphore = new Semaphore(LARGE_REQUESTS_MAX_BYTES);
  /** The calls whose replies are not yet sent in full. */
  readonly calls: Set<ConnectionCall> = new Set();
  /**
   * Tells the client to start no more calls on this connection, and closes the connection once the
   * open calls have ended.
   */
  drain: () => void = () => this.disconnect();
  /**
   * Asks the client to move to a new connection. Unlike {@link drain}, it leaves an idle HTTP/1.1
   * connection open, because the client may be about to send a request on it.
   */
  requestReconnect: () => void = () => this.drain();
  /** Before a disconnect: tells the client which calls were not started, so that it retries them. */
  sendGoaway: (() => void) | null = null;
  /** The HTTP/2 session's limits on concurrent calls and streams. Null for HTTP/1.1. */
  limits: SessionLimits | null = null;
  /** The number of open calls that may run indefinitely. */
  openEndedCallCount = 0;
  /** Whether the client has closed its side. Only for HTTP/1.1. */
  isHalfClosed = false;
  /** When the client's last request arrived. Only for HTTP/1.1. */
  lastRequestAtMs = 0;
  readonly #shared: SharedConnectionResources;
  readonly #accounts: ConnectionAccounts;
  readonly #jobs: JobQueue = new Set();
  /** Reads of the store that wait until the connection has room for their replies. */
  readonly #queuedStoreReads = new Set<() => void>();
  /** The streams that wait for space in the connection's send buffer, oldest first. */
  readonly #blockedStreams = new Set<ConnectionCall>();
  #closeListeners: (() => void)[] | null = [];
  readonly #unsentBytes: Record<UnsentKind, number> = { reply: 0, stream: 0 };
  #hasReceivedCall = false;
  #storeBytesRead = 0;
  #framesThisIteration = 0;
  #lastCountedIteration = -1;

  constructor(
    socket: ClientSocket,
    refusal: EtcdError | null,
    shared: SharedConnectionResources,
    ownerOf: (caller: Caller) => Owner,
  ) {
    this.address = socket.remoteAddress;
    this.hostName = `host ${sourceKey(this.address)}`;
    this.isEncrypted = socket.isEncrypted;
    this.identity = socket.remoteIdentity;
    this.socket = socket;
    this.refusal = refusal;
    this.#shared = shared;
    this.overheadMeter = new OverheadMeter(socket.stream, shared.clock.nowMs());
    this.#accounts = new ConnectionAccounts({
      budget: shared.budget,
      host: { kind: "stranger", name: this.hostName },
      connectionBytes: CONNECTION_BYTES[this.isEncrypted ? "encrypted" : "plain"],
      ownerOf,
      onEvicted: () => this.evict(),
    });
    socket.owner = () => this.account.owner;
    socket.isLoggingIn = () => this.activity === "served";
    socket.onceClosed(() => this.disconnect());
  }

  get isClosed(): boolean {
    return this.#closeListeners === null;
  }

  get isCongested(): boolean {
    return this.#unsentBytes.stream >= CONGESTED_BYTES;
  }

  /**
   * Whether room for this connection has been reserved in the node's memory budget. Such a
   * connection is called admitted.
   */
  get isAdmitted(): boolean {
    return this.socket.isAdmitted;
  }

  get callsMax(): number {
    return this.socket.isAuthenticated ? CALLS_MAX : ANONYMOUS_CALLS_MAX;
  }

  get userName(): string {
    return this.socket.isAuthenticated ? this.account.owner.name : "strangers";
  }

  /**
   * `served` while the node is working on a call, `open` if all calls are waiting for the client,
   * and `idle` if there are no calls.
   */
  get activity(): UnauthenticatedConnection["activity"] {
    for (const call of this.calls) if (call.isBeingProcessed) return "served";
    return this.calls.size > 0 ? "open" : "idle";
  }

  /**
   * The memory budget account that is charged for the connection itself, and for calls whose caller
   * is not known.
   */
  get account(): Account {
    return this.#accounts.connectionAccount;
  }

  accountOf(caller: Caller): Account {
    const known = this.#accounts.get(caller);
    if (known !== undefined) return known;
    const account = this.#accounts.add(caller);
    this.updateOwner();
    return account;
  }

  noteLogin(caller: Caller): void {
    this.accountOf(caller);
  }

  /**
   * Decides who is charged for the connection's memory: the authenticated user, or else the
   * client's host. Also updates whether the connection counts as authenticated. Call once after
   * construction, and whenever a login or a change to the cluster's users may affect the answer.
   */
  updateOwner(): void {
    if (this.isClosed) return;
    const { loginDeadlines, overheadPollers } = this.#shared;
    const accounts = this.#accounts;
    const user = accounts.updateOwners();
    const budgetError = user === null || this.refusal !== null ? null : accounts.chargeTo(user);
    // If the user's memory budget is exhausted, the client is treated as unauthenticated, and its
    // calls fail with that reason.
    if (budgetError !== null) {
      this.refusal = new EtcdError(Code.unavailable, `quorate: ${budgetError.message}`);
    }
    const isAuthenticated = user !== null && this.refusal === null;
    this.socket.isAuthenticated = isAuthenticated;
    overheadPollers[isAuthenticated ? "strangers" : "users"].remove(this);
    overheadPollers[isAuthenticated ? "users" : "strangers"].add(this);
    if (isAuthenticated) {
      this.socket.isAdmitted = true;
      loginDeadlines.remove(this);
      this.limits?.raiseCallsMax(CALLS_MAX);
    } else {
      loginDeadlines.add(this);
      if (!this.isAdmitted) this.tryAdmit();
      else if (!loginDeadlines.admitOrEvictOthers(this)) this.evict();
    }
  }

  /**
   * Tries to reserve memory for an unauthenticated connection, charged to the client's host.
   * Returns false if the budget has no room.
   */
  tryAdmit(): boolean {
    return (this.socket.isAdmitted = this.#accounts.chargeToHost());
  }

  /**
   * A job processes a request in steps. Returns whether `job` may run its next step now. If not,
   * the job scheduler resumes the job later.
   */
  mayRunNow(job: Job): boolean {
    return !this.isClosed && this.#jobScheduler().mayRunNow(job, this.#jobs);
  }

  /**
   * Records that the client has started a call. Each call raises the client's allowance (credit) of
   * protocol overhead bytes.
   */
  noteCall(): void {
    if (!this.#hasReceivedCall && !this.isAdmitted && !this.isClosed) {
      this.#shared.loginDeadlines.admitOrEvictOthers(this);
    }
    this.#hasReceivedCall = true;
    this.overheadMeter.addCredit(OVERHEAD_LIMITS.creditBytesPerCall);
    this.#enforceFrameLimit(FRAME_LIMITS.framesPerOpenedCall);
  }

  /** A part of a request's body has arrived. */
  noteBodyChunk(bytes: number): void {
    this.overheadMeter.recordBodyBytes(OVERHEAD_LIMITS.creditBytesPerBodyChunk + bytes);
    this.#enforceFrameLimit(1);
  }

  /** Whether a stream's response can be buffered now. If not, `call` is notified once it can. */
  hasCapacityFor(call: ConnectionCall): boolean {
    if (!this.#isStreamBufferFull()) return true;
    this.#blockedStreams.add(call);
    return false;
  }

  addCall(call: ConnectionCall): void {
    this.calls.add(call);
    if (call.mayRunIndefinitely) this.#adjustOpenEndedCallCount(1);
  }

  /** Returns false if `call` was removed before. */
  removeCall(call: ConnectionCall): boolean {
    this.#blockedStreams.delete(call);
    if (!this.calls.delete(call)) return false;
    if (call.mayRunIndefinitely) this.#adjustOpenEndedCallCount(-1);
    return true;
  }

  onClose(listener: () => void): void {
    if (this.#closeListeners === null) listener();
    else this.#closeListeners.push(listener);
  }

  whenWritable(read: () => void): void {
    if (
      this.isClosed ||
      (this.#queuedStoreReads.size === 0 && this.#canSendReplies() && this.#hasSendBudget())
    ) {
      read();
    } else {
      this.#queuedStoreReads.add(read);
      this.#shared.replyScheduler.add(this);
    }
  }

  noteStoreBytesRead(bytes: number): void {
    this.#storeBytesRead += bytes;
    this.#shared.replyScheduler.charge(bytes);
  }

  /**
   * Runs the oldest queued read of the store, if there is room for its reply. Returns the number of
   * bytes read.
   */
  sendNext(): number {
    const [read] = this.#queuedStoreReads;
    if (read === undefined || !(this.isClosed || this.#canSendReplies())) return 0;
    this.#queuedStoreReads.delete(read);
    const readBytesBefore = this.#storeBytesRead;
    read();
    if (this.#queuedStoreReads.size > 0) this.#shared.replyScheduler.add(this);
    return this.#storeBytesRead - readBytesBefore;
  }

  /** Adjusts the count of bytes buffered for the client. `bytes` is negative once they are sent. */
  adjustUnsentBytes(bytes: number, kind: UnsentKind): void {
    this.#unsentBytes[kind] += bytes;
    if (this.isClosed || bytes > 0) return;
    if (kind === "stream") this.#resumeBlockedStreams();
    else if (this.#queuedStoreReads.size > 0) this.#shared.replyScheduler.add(this);
  }

  evict(): void {
    if (!this.socket.isAuthenticated) this.sendGoaway?.();
    this.disconnect();
  }

  disconnect(): void {
    const listeners = this.#closeListeners;
    if (listeners === null) return;
    this.#closeListeners = null;
    this.socket.close();
    this.#accounts.close();
    this.#jobs.clear();
    this.#shared.loginDeadlines.remove(this);
    for (const poll of Object.values(this.#shared.overheadPollers)) poll.remove(this);
    // Deferred, because an RPC handler may be in the middle of sending a response.
    queueMicrotask(() => {
      for (const call of this.calls) call.cancel();
      for (const listener of listeners) listener();
      // The node counts each queued read as a pending request until the read has run. So queued
      // reads must run even though the connection is closed.
      if (this.#queuedStoreReads.size > 0) this.#shared.replyScheduler.add(this);
    });
  }

  #adjustOpenEndedCallCount(change: number): void {
    this.openEndedCallCount += change;
    this.limits?.setOpenEndedCallCount(
      this.openEndedCallCount,
      maxStreamsFor(this.account.maxReservationBytes),
    );
  }

  /**
   * Disconnects a client that sends too many frames in one event loop iteration. Throttling is
   * impossible: Node.js parses all data that a socket has ready.
   */
  #enforceFrameLimit(count: number): void {
    const jobScheduler = this.#jobScheduler();
    if (this.#lastCountedIteration !== jobScheduler.iteration) this.#framesThisIteration = 0;
    this.#lastCountedIteration = jobScheduler.iteration;
    this.#framesThisIteration += count;
    jobScheduler.noteFrames(count);
    const isOverloaded = jobScheduler.framesThisIteration > FRAME_LIMITS.unauthenticatedTotalMax;
    const strangerFramesMax = isOverloaded
      ? FRAME_LIMITS.perConnectionWhenOverloaded
      : FRAME_LIMITS.unauthenticatedTotalMax;
    const userFramesMax = FRAME_LIMITS.perStream * (this.limits?.streamsMax ?? CALLS_MAX);
    if (
      this.#framesThisIteration > (this.socket.isAuthenticated ? userFramesMax : strangerFramesMax)
    ) {
      this.disconnect();
    }
  }

  #jobScheduler(): JobScheduler {
    return this.#shared.jobSchedulers[this.socket.isAuthenticated ? "users" : "strangers"];
  }

  /**
   * Whether too much stream data is unsent. The limit keeps unread streams from using up the memory
   * budget that the user's other calls need.
   */
  #isStreamBufferFull(): boolean {
    return (
      this.#unsentBytes.stream >= Math.min(SATURATED_BYTES, this.account.maxReservationBytes / 4)
    );
  }

  #resumeBlockedStreams(): void {
    for (const call of this.#blockedStreams) {
      if (this.#isStreamBufferFull()) return;
      this.#blockedStreams.delete(call);
      call.onWritable();
    }
  }

  /**
   * Whether there is room for more unary replies. Unsent stream data does not count, so a client
   * that stops reading a stream still gets replies to its unary calls.
   */
  #canSendReplies(): boolean {
    return this.#unsentBytes.reply < CONGESTED_BYTES;
  }

  /**
   * Whether the node may send more reply bytes in this event loop iteration. This limit is separate
   * from the memory budget.
   */
  #hasSendBudget(): boolean {
    return this.#shared.replyScheduler.hasBudget;
  }
}
