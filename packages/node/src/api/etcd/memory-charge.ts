import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Account, MemoryRefusal } from "../../budget/account.ts";
import type { MemoryUse } from "../../budget/shares.ts";

/**
 * A resizable amount of memory that is counted against the node's budget. It can move to another
 * account or category (`MemoryUse`).
 */
export class MemoryCharge {
  bytes = 0;
  #account: Account | null = null;
  #use: MemoryUse = "requests";

  /** Charges unconditionally, for memory that is already allocated. */
  set(account: Account, use: MemoryUse, bytes: number): void {
    if (account !== this.#account || use !== this.#use) this.release();
    const grownBytes = bytes - this.bytes;
    this.#account = account;
    this.#use = use;
    this.bytes = bytes;
    if (grownBytes !== 0) account.charge(use, grownBytes);
  }

  /**
   * Releases the current charge, then charges `bytes` if the budget allows it. Returns null on
   * success. Otherwise returns the shortfall, and nothing is charged any more.
   */
  trySet(
    account: Account,
    use: MemoryUse,
    bytes: number,
    isEssential = false,
  ): MemoryRefusal | null {
    this.release();
    const shortfall = account.tryCharge(use, bytes, isEssential);
    this.#account = account;
    this.#use = use;
    if (shortfall === null) this.bytes = bytes;
    return shortfall;
  }

  release(): void {
    const { bytes } = this;
    this.bytes = 0;
    if (bytes !== 0) this.#account?.release(this.#use, bytes);
  }
}

/**
 * The error for a call that was refused, before it had any effect, because it did not fit the
 * memory budget.
 */
export class ShortfallError extends EtcdError {
  readonly shortfall: MemoryRefusal;

  constructor(shortfall: MemoryRefusal) {
    super(Code.resourceExhausted, `quorate: ${shortfall.message}`);
    this.shortfall = shortfall;
  }
}
