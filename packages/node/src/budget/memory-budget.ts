import type { Clock } from "../ports/clock.ts";
import { Account, type BudgetOperations, type MemoryRefusal } from "./account.ts";
import { Pool, type User } from "./pool.ts";
import type { Owner, MemoryUse } from "./shares.ts";
import { maxRequestBytes, MEMORY_USES } from "./shares.ts";

const MIB = 1024 * 1024;
/** Unauthenticated clients get an eighth of the budget, within these bounds. */
const UNAUTHENTICATED_MIN_BYTES = 8 * MIB;
const UNAUTHENTICATED_MAX_BYTES = 32 * MIB;

/** How many of the users that hold the most memory are listed by `largestUsers`. */
export const LARGEST_USERS_COUNT = 5;

export interface MemoryBudgetOptions {
  readonly totalBytes: number;
  readonly clock: Clock;
  /**
   * Called each time a client is refused or disconnected for lack of memory. That can be very
   * often, so rate-limit any logging.
   */
  readonly onShortage?: (text: string) => void;
}

/**
 * Limits the memory that a node holds for clients, across all its ports. Unauthenticated clients
 * have a small, separate pool. They therefore cannot starve authenticated users, and there is
 * memory for logins even when the users' pool is full.
 */
export class MemoryBudget {
  readonly totalBytes: number;
  readonly authenticatedPool: Pool;
  readonly unauthenticatedPool: Pool;
  /** How many requests for memory were refused, by what the memory was for. */
  readonly refusals: Map<MemoryUse, number> = new Map(MEMORY_USES.map((use) => [use, 0]));
  /** How many connections were closed to free memory. */
  evictions = 0;
  readonly #onShortage: MemoryBudgetOptions["onShortage"];
  readonly #accountCallbacks: BudgetOperations;

  constructor({ totalBytes, clock, onShortage }: MemoryBudgetOptions) {
    const clampedShareBytes = Math.max(
      UNAUTHENTICATED_MIN_BYTES,
      Math.min(UNAUTHENTICATED_MAX_BYTES, totalBytes / 8),
    );
    const unauthenticatedBytes = Math.floor(Math.min(clampedShareBytes, totalBytes / 4));
    this.totalBytes = totalBytes;
    this.authenticatedPool = new Pool(totalBytes - unauthenticatedBytes, clock);
    this.unauthenticatedPool = new Pool(unauthenticatedBytes, clock);
    this.#onShortage = onShortage;
    this.#accountCallbacks = {
      clock,
      poolOf: (owner) => this.#poolOf(owner),
      noteRefusal: (...refused) => this.#refuse(...refused),
      noteEviction: (...evicted) => this.#noteEviction(...evicted),
    };
  }

  get usedBytes(): number {
    return this.authenticatedPool.usage.total + this.unauthenticatedPool.usage.total;
  }

  /**
   * Opens an account, which tracks one connection's memory. If the budget later closes the account
   * to free memory, it calls `onEvicted`, which must close the connection.
   */
  openAccount(owner: Owner, onEvicted: (reason: string) => void): Account {
    return new Account(this.#accountCallbacks, owner, onEvicted);
  }

  largestUsers(): User[] {
    const allUsers = [
      ...this.authenticatedPool.users.values(),
      ...this.unauthenticatedPool.users.values(),
    ];
    return allUsers.toSorted((a, b) => b.usage.total - a.usage.total).slice(0, LARGEST_USERS_COUNT);
  }

  stop(): void {
    this.authenticatedPool.stop();
    this.unauthenticatedPool.stop();
  }

  /** Chooses the pool for a client. The kind `stranger` means that the client has not authenticated. */
  #poolOf({ kind }: Owner): Pool {
    return kind === "stranger" ? this.unauthenticatedPool : this.authenticatedPool;
  }

  #refuse(owner: Owner, use: MemoryUse, bytes: number): MemoryRefusal {
    const pool = this.#poolOf(owner);
    const requestLimitBytes = maxRequestBytes(pool.capacityBytes);
    const heldBytes = pool.users.get(owner.name)?.usage.total ?? 0;
    const budgetText = this.#describeBudget(pool);
    this.refusals.set(use, (this.refusals.get(use) ?? 0) + 1);
    this.#onShortage?.(
      `${budgetText} has no room for ${use} of ${owner.name}, which holds ${formatMib(heldBytes)}`,
    );
    if (bytes > requestLimitBytes) {
      const message = `the request needs ${formatMib(bytes)}, and ${budgetText} allows one request ${formatMib(requestLimitBytes)}: ask for less at a time, or give the node more memory`;
      return { code: "tooLarge", message };
    }
    const remedy = owner.kind === "stranger" ? "log in, or retry later" : REMEDIES[use];
    const message = `${budgetText} has no room, and this user holds ${formatMib(heldBytes)} of it: ${remedy}`;
    return { code: "overloaded", message };
  }

  #noteEviction(owner: Owner, bytes: number): string {
    const reason = `it held ${formatMib(bytes)}, and ${this.#describeBudget(this.#poolOf(owner))} had no room for other clients`;
    this.evictions += 1;
    this.#onShortage?.(`closed a connection of ${owner.name}: ${reason}`);
    return reason;
  }

  #describeBudget(pool: Pool): string {
    return pool === this.unauthenticatedPool
      ? `the node's memory budget of ${formatMib(pool.capacityBytes)} for clients that have not logged in`
      : `the node's memory budget of ${formatMib(this.totalBytes)}`;
  }
}

const REMEDIES: Readonly<Record<MemoryUse, string>> = {
  connections: "close some connections, or use another node",
  watches: "cancel some watches, or use another node",
  waiters: "wait for fewer locks at once, or use another node",
  requests: "retry later",
  pending: "retry later",
  replies: "read the replies to earlier requests, and retry",
  backups: "retry later, or use another node",
};

function formatMib(bytes: number): string {
  return `${Number((bytes / MIB).toFixed(1))} MiB`;
}
