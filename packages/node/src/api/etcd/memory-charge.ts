import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Account, Shortfall } from "../../budget/account.ts";
import type { MemoryUse } from "../../budget/shares.ts";

/** One charge to the memory budget, whose size, use and account may change. */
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
   * Replaces the charge if the budget allows `bytes`. Otherwise returns the shortfall, and the
   * previous charge is released too.
   */
  trySet(account: Account, use: MemoryUse, bytes: number, isEssential = false): Shortfall | null {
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

/** The status of a call that the budget has refused before it had any effect. */
export class ShortfallError extends EtcdError {
  readonly shortfall: Shortfall;

  constructor(shortfall: Shortfall) {
    super(Code.resourceExhausted, `quorate: ${shortfall.message}`);
    this.shortfall = shortfall;
  }
}
