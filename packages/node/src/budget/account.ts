import type { Clock } from "../ports/clock.ts";
import type { PoolAccount, MemoryNeed, Pool, User, Waiter } from "./pool.ts";
import type { Owner, MemoryUse } from "./shares.ts";
import {
  CONNECTION_ALLOWANCE_BYTES,
  maxAttainableBytes,
  maxRequestBytes,
  Usage,
  MEMORY_USES,
} from "./shares.ts";

/**
 * When memory runs short, the node looks for clients to evict (disconnect). If that search fails,
 * it is not repeated for this long, because it visits every connection's account.
 */
const EVICTION_RETRY_MS = 100;

/** Why memory was refused. `tooLarge` if it could never be granted. */
export interface MemoryRefusal {
  readonly code: "overloaded" | "tooLarge";
  readonly message: string;
}

/** Memory that was granted, or is being waited for. */
export interface Reservation {
  readonly isGranted: boolean;
  /**
   * Corrects a granted reservation to the number of bytes actually in use, even if that exceeds the
   * budget.
   */
  resize(bytes: number, use?: MemoryUse): void;
  /**
   * Ends the wait early. The `done` callback of `Account.reserve` is called now: with a grant if
   * memory can be freed, otherwise with a refusal. Does nothing if the reservation is not waiting.
   */
  grantOrRefuseNow(): void;
  /** Returns the memory, or stops waiting. Idempotent. */
  release(): void;
}

/** The operations that an account needs from its memory budget. */
export interface BudgetOperations {
  readonly clock: Clock;
  poolOf(owner: Owner): Pool;
  /** Counts a refused request for memory in the statistics, and returns the error for the client. */
  noteRefusal(owner: Owner, use: MemoryUse, bytes: number): MemoryRefusal;
  /**
   * Counts an eviction in the statistics, and returns the explanation to send to the evicted
   * client.
   */
  noteEviction(owner: Owner, bytes: number): string;
}

/**
 * Tracks the memory that a node holds for one connection. Charging adds bytes to the account, and
 * every charge must later be released. The bytes also count against the account's owner (the
 * client's user), and against a `Pool`: a fixed amount of memory that several users share.
 */
export class Account implements PoolAccount {
  readonly usage: Usage = new Usage();
  readonly waiters: Set<Waiter> = new Set();
  user: User;
  /** When the client last sent or read part of a large message. Used to detect stalled clients. */
  lastProgressAtMs = 0;
  isClosed = false;
  readonly #budget: BudgetOperations;
  readonly #onEvicted: (reason: string) => void;
  #owner: Owner;
  #pool: Pool;
  #lastFailedEvictionAtMs = -Infinity;

  constructor(budget: BudgetOperations, owner: Owner, onEvicted: (reason: string) => void) {
    this.#budget = budget;
    this.#onEvicted = onEvicted;
    this.#owner = owner;
    this.#pool = budget.poolOf(owner);
    this.user = this.#pool.userOf(owner);
    this.user.accounts.add(this);
  }

  get owner(): Owner {
    return this.#owner;
  }

  /** The most that one request of this account can ever get. */
  get maxReservationBytes(): number {
    return maxRequestBytes(this.#pool.capacityBytes);
  }

  /**
   * The most memory that this account can get by waiting for other requests to finish. It excludes
   * the memory of open connections and watches, which is freed only when they close.
   */
  get attainableBytes(): number {
    const { capacityBytes, usage: pool } = this.#pool;
    return maxAttainableBytes(capacityBytes, { pool, user: this.user.usage, account: this.usage });
  }

  /**
   * Moves all of the account's charges to `owner`: after a login, or when credentials stop being
   * valid.
   */
  changeOwner(owner: Owner): void {
    if (this.isClosed || (owner.kind === this.#owner.kind && owner.name === this.#owner.name)) {
      return;
    }
    for (const use of MEMORY_USES) this.#pool.addUsage(this, use, -this.usage[use]);
    this.#pool.removeAccount(this);
    this.#owner = owner;
    this.#pool = this.#budget.poolOf(owner);
    this.#attachToUser();
    for (const use of MEMORY_USES) this.#pool.addUsage(this, use, this.usage[use]);
    if (this.waiters.size > 0) this.#pool.markBlocked(this);
    this.#pool.evictUntilWithinCapacity();
  }

  /**
   * Whether `bytes` of memory would be granted now. Lease renewals and deletes count as essential
   * work, for which the pool keeps some memory in reserve.
   */
  hasRoom(use: MemoryUse, bytes: number, isEssential = false): boolean {
    return !this.isClosed && this.#pool.fits(this, { use, bytes, isEssential });
  }

  /** Charges `bytes` now or refuses, for work that cannot wait. Returns null on success. */
  tryCharge(use: MemoryUse, bytes: number, isEssential = false): MemoryRefusal | null {
    const isPrivileged = use === "connections" && this.#owner.kind === "privileged";
    const need = { use, bytes, isEssential: isEssential || isPrivileged };
    if (!this.tryMakeRoom(need)) return this.#budget.noteRefusal(this.#owner, use, bytes);
    this.charge(use, bytes);
    return null;
  }

  /**
   * Charges unconditionally, for memory that is already allocated. If the pool then exceeds its
   * capacity, it finds the user who holds the most memory and closes that user's largest
   * connection. That may be this account's connection.
   */
  charge(use: MemoryUse, bytes: number): void {
    if (this.isClosed && use !== "pending") return;
    if (this.isClosed && this.usage.total === 0) this.#attachToUser();
    const { usage } = this;
    const wasIdle = usage.requests + usage.replies <= CONNECTION_ALLOWANCE_BYTES;
    usage.add(use, bytes);
    this.#pool.addUsage(this, use, bytes);
    if (wasIdle || (bytes < 0 && (use === "replies" || use === "requests"))) this.noteProgress();
    if (bytes > 0) this.#pool.evictUntilWithinCapacity();
    if (this.isClosed && usage.total === 0) this.#pool.removeAccount(this);
  }

  release(use: MemoryUse, bytes: number): void {
    this.charge(use, -bytes);
  }

  /**
   * Borrows memory that makes a client faster but is not required. Returns a function that releases
   * the memory, or null if other work is already waiting for memory. If other work needs the memory
   * later, `onMemoryNeeded` is called and must release it.
   */
  borrow(bytes: number, onMemoryNeeded: () => void): (() => void) | null {
    const endLoan = this.#pool.lend(onMemoryNeeded);
    if (endLoan === null) return null;
    this.charge("connections", bytes);
    return () => {
      endLoan();
      this.release("connections", bytes);
    };
  }

  /**
   * Records that the client or the node has made progress on a large message, so that the client
   * does not count as stalled.
   */
  noteProgress(): void {
    const { requests, replies } = this.usage;
    if (requests + replies > CONNECTION_ALLOWANCE_BYTES) {
      this.lastProgressAtMs = this.#budget.clock.nowMs();
    }
  }

  /**
   * Reserves memory for work that can wait. If the memory is available now, the returned
   * reservation is already granted and `done` is never called. Otherwise `done` is called once,
   * asynchronously: with null for a grant, or with a refusal. Releasing the reservation cancels
   * that call.
   * An account's reservations for the same `use` are served in order. The caller must limit how
   * many are waiting.
   */
  reserve(
    use: MemoryUse,
    bytes: number,
    done: (refusal: MemoryRefusal | null) => void,
    isEssential = false,
  ): Reservation {
    return this.reserveFor({ use, bytes, isEssential }, done);
  }

  /** Like {@link reserve}, with all fields of a {@link MemoryNeed}. */
  reserveFor(need: MemoryNeed, done: (refusal: MemoryRefusal | null) => void): Reservation {
    const { use, bytes, isEssential } = need;
    const reservation = new AccountReservation(this, need, this.#budget, done);
    const isFirstInLine = isEssential || !this.#hasWaiterFor(use);
    if (isFirstInLine && !this.isClosed && this.#pool.fits(this, reservation)) {
      reservation.grant();
    } else if (this.isClosed || bytes > this.maxReservationBytes) {
      reservation.refuseSoon();
    } else {
      reservation.waitingSinceMs = this.#budget.clock.nowMs();
      this.waiters.add(reservation);
      this.#pool.markBlocked(this);
    }
    return reservation;
  }

  /**
   * Whether the pool has room for `need` now. If necessary, this first evicts clients that are
   * stalled, or that hold much more memory than this one.
   */
  tryMakeRoom(need: MemoryNeed): boolean {
    return !this.isClosed && (this.#pool.fits(this, need) || this.#evictFor(need));
  }

  /**
   * Refuses all waiting reservations and releases the account's memory. The exception is `pending`
   * memory, which belongs to accepted requests: each of them still calls `release` when it ends.
   * All other calls of `release` are ignored from now on.
   */
  close(): void {
    if (this.isClosed) return;
    for (const use of MEMORY_USES) if (use !== "pending") this.release(use, this.usage[use]);
    this.isClosed = true;
    for (const waiter of this.waiters) {
      if (waiter instanceof AccountReservation) waiter.refuseSoon();
    }
    if (this.usage.total === 0) this.#pool.removeAccount(this);
  }

  /**
   * Closes the account to free its memory. The connection is notified asynchronously, because it
   * may be in the middle of sending.
   */
  evict(): void {
    const reason = this.#budget.noteEviction(this.#owner, this.usage.reclaimableBytes);
    this.close();
    this.#budget.clock.soon(() => this.#onEvicted(reason));
  }

  #attachToUser(): void {
    this.user = this.#pool.userOf(this.#owner);
    this.user.accounts.add(this);
  }

  #hasWaiterFor(use: MemoryUse): boolean {
    if (this.waiters.size === 0) return false;
    for (const waiter of this.waiters) if (waiter.use === use) return true;
    return false;
  }

  #evictFor(need: MemoryNeed): boolean {
    const nowMs = this.#budget.clock.nowMs();
    if (nowMs < this.#lastFailedEvictionAtMs + EVICTION_RETRY_MS) return false;
    if (this.#pool.makeRoom(this, need)) return true;
    this.#lastFailedEvictionAtMs = nowMs;
    return false;
  }
}

class AccountReservation implements Reservation, Waiter {
  readonly isEssential: boolean;
  readonly isUpload: boolean;
  readonly shouldKeepWaiting: MemoryNeed["shouldKeepWaiting"];
  use: MemoryUse;
  bytes: number;
  waitingSinceMs = 0;
  isGranted = false;
  readonly #account: Account;
  readonly #budget: BudgetOperations;
  /**
   * The callback for the result. Null once it has been called, or the reservation was granted or
   * released.
   */
  #done: ((refusal: MemoryRefusal | null) => void) | null;

  constructor(
    account: Account,
    need: MemoryNeed,
    budget: BudgetOperations,
    done: (refusal: MemoryRefusal | null) => void,
  ) {
    this.use = need.use;
    this.bytes = need.bytes;
    this.isEssential = need.isEssential;
    this.isUpload = need.isUpload === true;
    this.shouldKeepWaiting = need.shouldKeepWaiting;
    this.#account = account;
    this.#budget = budget;
    this.#done = done;
  }

  grant(): void {
    this.#done = null;
    this.isGranted = true;
    this.#account.charge(this.use, this.bytes);
  }

  settle(isGranted: boolean): void {
    const done = this.#done;
    this.#account.waiters.delete(this);
    this.#done = null;
    if (isGranted) this.grant();
    done?.(isGranted ? null : this.#budget.noteRefusal(this.#account.owner, this.use, this.bytes));
  }

  grantOrRefuseNow(): void {
    if (this.#account.waiters.has(this)) this.settle(this.#account.tryMakeRoom(this));
  }

  refuseSoon(): void {
    this.#account.waiters.delete(this);
    this.#budget.clock.soon(() => this.settle(false));
  }

  resize(bytes: number, use: MemoryUse = this.use): void {
    if (!this.isGranted) return;
    const [previousBytes, previousUse] = [this.bytes, this.use];
    this.bytes = bytes;
    this.use = use;
    if (use === previousUse) return this.#account.charge(use, bytes - previousBytes);
    this.#account.release(previousUse, previousBytes);
    this.#account.charge(use, bytes);
  }

  release(): void {
    this.#done = null;
    if (this.isGranted) this.#account.release(this.use, this.bytes);
    else this.#account.waiters.delete(this);
    this.isGranted = false;
  }
}
