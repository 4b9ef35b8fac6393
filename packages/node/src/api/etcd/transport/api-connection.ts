import type { Identity } from "@quorate/wire";
import type { EtcdError } from "@quorate/wire/etcd";
import type { Account } from "../../../budget/account.ts";
import type { MemoryBudget } from "../../../budget/memory-budget.ts";
import { sourceOf } from "../../../service/access/source-of.ts";
import type { Caller } from "../../../service/request-context.ts";
import type { Callers } from "../callers.ts";
import type { ReplyScheduler, ReplySource } from "../../native/reply-scheduler.ts";
import type { ReplyBacklog, UnreadReplies } from "../../native/unread-replies.ts";
import type { ClientConnection } from "../rpc.ts";
import type { ClientSocket } from "./client-socket.ts";
import { CONGESTED_BYTES, LARGE_REQUESTS_MAX_BYTES, SATURATED_BYTES } from "./limits.ts";
import { Semaphore } from "./semaphore.ts";

/** Below this, a connection's buffers are not worth counting. */
const COUNTED_MIN_BYTES = 32 * 1024;

/** What all connections of the port share. */
export interface SharedBudgets {
  readonly budget: MemoryBudget;
  readonly scheduler: ReplyScheduler;
  /** Anonymous clients have their own, so that they cannot get others disconnected. */
  backlogOf(socket: ClientSocket): UnreadReplies;
}

/** An unfinished request, the unsent reply of a unary call, or the unsent responses of a stream. */
type Buffered = "request" | "reply" | "stream";

interface ConnectionCall {
  cancel(): void;
  onWritable(): void;
}

/** One client's connection, and the memory that its calls hold. */
export class ApiConnection implements ClientConnection, ReplyBacklog, ReplySource {
  readonly address: string;
  readonly isEncrypted: boolean;
  readonly identity: Identity | null;
  readonly socket: ClientSocket;
  /** For what belongs to no valid user. */
  readonly account: Account;
  /** The status of every call, if the client was not admitted. */
  readonly refusal: EtcdError | null;
  readonly largeRequests: Semaphore = new Semaphore(LARGE_REQUESTS_MAX_BYTES);
  /** The calls whose replies are not yet sent in full. */
  readonly calls: Set<ConnectionCall> = new Set();
  /** Tells the client to open no more calls here, and closes once the open ones have ended. */
  drain: () => void = () => this.disconnect();
  onLogin: (() => void) | null = null;
  readonly #shared: SharedBudgets;
  readonly #accounts = new Map<Caller, Account>();
  readonly #reads = new Set<() => void>();
  /** The streams that found the connection saturated, in that order. */
  readonly #blocked = new Set<ConnectionCall>();
  #closeListeners: (() => void)[] | null = [];
  #backlog: UnreadReplies | null = null;
  readonly #bufferedBytes: Record<Buffered, number> = { request: 0, reply: 0, stream: 0 };
  #readBytes = 0;

  constructor(socket: ClientSocket, refusal: EtcdError | null, shared: SharedBudgets) {
    this.address = socket.remoteAddress;
    this.isEncrypted = socket.isEncrypted;
    this.identity = socket.remoteIdentity;
    this.socket = socket;
    this.refusal = refusal;
    this.#shared = shared;
    const owner = { kind: "stranger", name: `host ${sourceOf(this.address)}` } as const;
    this.account = shared.budget.open(owner, () => this.disconnect());
    socket.onceClosed(() => this.disconnect());
  }

  get isClosed(): boolean {
    return this.#closeListeners === null;
  }

  get isCongested(): boolean {
    return this.#bufferedBytes.stream >= CONGESTED_BYTES;
  }

  accountOf(caller: Caller | null, callers: Callers): Account {
    if (caller === null || this.isClosed) return this.account;
    let account = this.#accounts.get(caller);
    if (account === undefined) {
      account = this.#shared.budget.open(callers.ownerOf(caller), () => this.disconnect());
      this.#accounts.set(caller, account);
    }
    return account;
  }

  /** If it has no room for a stream's response, `call` is told once it has. */
  hasRoomFor(call: ConnectionCall): boolean {
    if (this.#bufferedBytes.stream < SATURATED_BYTES) return true;
    this.#blocked.add(call);
    return false;
  }

  /** Returns false if `call` was removed before. */
  remove(call: ConnectionCall): boolean {
    this.#blocked.delete(call);
    return this.calls.delete(call);
  }

  onClose(listener: () => void): void {
    if (this.#closeListeners === null) listener();
    else this.#closeListeners.push(listener);
  }

  noteLogin(): void {
    if (this.socket.hasLoggedIn) return;
    this.socket.hasLoggedIn = true;
    this.onLogin?.();
  }

  whenWritable(read: () => void): void {
    if (this.isClosed || (this.#reads.size === 0 && this.#takesReplies() && this.#hasBudget())) {
      read();
    } else {
      this.#reads.add(read);
      this.#shared.scheduler.add(this);
    }
  }

  noteRead(bytes: number): void {
    this.#readBytes += bytes;
    this.#shared.scheduler.charge(bytes);
  }

  sendNext(): number {
    const [read] = this.#reads;
    if (read === undefined || !(this.isClosed || this.#takesReplies())) return 0;
    this.#reads.delete(read);
    const before = this.#readBytes;
    read();
    if (this.#reads.size > 0) this.#shared.scheduler.add(this);
    return this.#readBytes - before;
  }

  /** Counts bytes that wait for the client, or takes them back. */
  buffer(bytes: number, kind: Buffered): void {
    this.#bufferedBytes[kind] += bytes;
    if (this.isClosed) return;
    const backlog = this.countUnread() === 0 ? null : this.#shared.backlogOf(this.socket);
    if (backlog !== this.#backlog) this.#backlog?.remove(this);
    this.#backlog = backlog;
    if (bytes > 0) backlog?.update(this);
    else if (kind === "stream") this.#unblock();
    else if (kind === "reply" && this.#reads.size > 0) this.#shared.scheduler.add(this);
  }

  countUnread(): number {
    const { request, reply, stream } = this.#bufferedBytes;
    const bytes = request + reply + stream;
    return bytes < COUNTED_MIN_BYTES ? 0 : bytes;
  }

  disconnect(): void {
    const listeners = this.#closeListeners;
    if (listeners === null) return;
    this.#closeListeners = null;
    this.#backlog?.remove(this);
    this.socket.close();
    for (const account of [this.account, ...this.#accounts.values()]) account.close();
    // Deferred, because a service may be in the middle of sending.
    queueMicrotask(() => {
      for (const call of this.calls) call.cancel();
      for (const listener of listeners) listener();
      // The node's service has counted these reads as pending.
      if (this.#reads.size > 0) this.#shared.scheduler.add(this);
    });
  }

  #unblock(): void {
    for (const call of this.#blocked) {
      if (this.#bufferedBytes.stream >= SATURATED_BYTES) return;
      this.#blocked.delete(call);
      call.onWritable();
    }
  }

  /** A stream that the client does not read must not hold up its other calls, so it does not count. */
  #takesReplies(): boolean {
    return this.#bufferedBytes.reply < CONGESTED_BYTES;
  }

  #hasBudget(): boolean {
    return this.#shared.scheduler.hasBudget;
  }
}
