import type { Account, MemoryRefusal } from "../../../budget/account.ts";
import type { MemoryBudget } from "../../../budget/memory-budget.ts";
import type { Owner } from "../../../budget/shares.ts";
import type { Caller } from "../../../service/request-context.ts";
import { MemoryCharge } from "../memory-charge.ts";
import { CALLER_BYTES } from "./calls/call-costs.ts";

export interface ConnectionAccountsOptions {
  /**
   * The node's memory budget. Memory is charged to accounts, and each account counts against the
   * share of its owner: a user or a client machine.
   */
  readonly budget: MemoryBudget;
  /**
   * The owner that represents the client's machine. The connection's memory is charged to this
   * owner until a user authenticates.
   */
  readonly host: Owner;
  /** The memory that the open connection uses, excluding its requests. */
  readonly connectionBytes: number;
  readonly ownerOf: (caller: Caller) => Owner;
  readonly onEvicted: () => void;
}

/**
 * Tracks the memory that one client connection uses, in accounts of the node's memory budget.
 *
 * Each caller (an identity that sends requests) has its own account, because a proxy may send the
 * requests of many users over one connection. One more account covers the connection's own
 * overhead, which is charged to the first authenticated user, if there is one.
 */
export class ConnectionAccounts {
  readonly connectionAccount: Account;
  readonly #options: ConnectionAccountsOptions;
  readonly #byCaller = new Map<Caller, Account>();
  readonly #connectionCharge = new MemoryCharge();

  constructor(options: ConnectionAccountsOptions) {
    this.#options = options;
    this.connectionAccount = options.budget.openAccount(options.host, options.onEvicted);
  }

  get(caller: Caller): Account | undefined {
    return this.#byCaller.get(caller);
  }

  add(caller: Caller): Account {
    if (this.connectionAccount.isClosed) return this.connectionAccount;
    const { budget, ownerOf, onEvicted } = this.#options;
    const account = budget.openAccount(ownerOf(caller), onEvicted);
    this.#byCaller.set(caller, account);
    account.charge("connections", CALLER_BYTES);
    return account;
  }

  /**
   * Updates the owner of each caller's account according to the current access policy. Returns the
   * first authenticated owner, or null if there is none. An unauthenticated owner has the kind
   * `stranger`.
   */
  updateOwners(): Owner | null {
    let firstUser: Owner | null = null;
    for (const [caller, account] of this.#byCaller) {
      account.changeOwner(this.#options.ownerOf(caller));
      if (account.owner.kind !== "stranger") firstUser ??= account.owner;
    }
    return firstUser;
  }

  /**
   * Charges the connection's own memory to the client's host. Returns false, and charges nobody, if
   * the budget for unauthenticated clients has no room.
   */
  chargeToHost(): boolean {
    const { connectionAccount } = this;
    const { host, connectionBytes } = this.#options;
    if (connectionAccount.owner.kind !== "stranger") this.#connectionCharge.release();
    connectionAccount.changeOwner(host);
    if (connectionAccount.hasRoom("connections", connectionBytes)) {
      this.#connectionCharge.set(connectionAccount, "connections", connectionBytes);
    }
    return this.#connectionCharge.bytes > 0;
  }

  /**
   * Charges the connection's own memory to `owner`, and returns null. If the budget refuses, it
   * charges nobody and returns the reason.
   */
  chargeTo(owner: Owner): MemoryRefusal | null {
    const { connectionAccount } = this;
    const isSameOwner =
      connectionAccount.owner.kind === owner.kind && connectionAccount.owner.name === owner.name;
    if (isSameOwner && this.#connectionCharge.bytes > 0) return null;
    this.#connectionCharge.release();
    connectionAccount.changeOwner(owner);
    const { connectionBytes } = this.#options;
    const { connections, watches, waiters } = connectionAccount.user.usage;
    // This user's running requests may have used up the budget. Requests finish soon, so they must
    // not keep the user from connecting. The connection may therefore use the budget's emergency
    // reserve, on one condition: the user's long-lived memory (connections, watches and waiting
    // calls) must stay within `maxReservationBytes`, the most that a single request may use.
    const mayUseReserve =
      connections + watches + waiters + connectionBytes <= connectionAccount.maxReservationBytes;
    return this.#connectionCharge.trySet(
      connectionAccount,
      "connections",
      connectionBytes,
      mayUseReserve,
    );
  }

  close(): void {
    this.connectionAccount.close();
    for (const account of this.#byCaller.values()) account.close();
  }
}
