import type { LeaseId } from "@quorate/wire";
import type { Lock } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/model/checkers/invariant-violation";

/** A lock or a leadership. */
export type HeldLock = Pick<Lock, "key" | "token" | "signal">;

interface LockHolder {
  readonly holder: string;
  readonly name: string;
  readonly held: HeldLock;
}

/**
 * Checks the holders of locks and leaderships for mutual exclusion, until the cluster is rebuilt or
 * restored. Assumes accurate clocks.
 */
export class LockLedger {
  readonly #holders = new Map<string, LockHolder>();

  acquired(holder: string, name: string, held: HeldLock): void {
    // The lock is already lost, and its holder knows that: the process was paused between the
    // cluster's reply and this call.
    if (held.signal.aborted) return;
    const before = this.#holders.get(name);
    if (before !== undefined) {
      requireInvariant(
        before.held.signal.aborted,
        "Locks Exclude",
        () => `${holder} got ${name} while ${before.holder} still believes that it holds it`,
      );
      requireInvariant(
        before.held.token < held.token,
        "Locks Exclude",
        () => `${holder} got ${name} with token ${held.token}, after ${before.held.token}`,
      );
    }
    this.#holders.set(name, { holder, name, held });
  }

  /** The cluster has ended this lease. Its holder must already have stopped relying on it. */
  leaseEnded(id: LeaseId): void {
    for (const { holder, name, held } of this.#holders.values()) {
      requireInvariant(
        held.signal.aborted || Buffer.from(held.key).toString() !== `${name}/${id}`,
        "Locks Exclude",
        () => `the lease of ${name} has ended, and ${holder} still believes that it holds it`,
      );
    }
  }
}
