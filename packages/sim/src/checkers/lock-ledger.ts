import type { LeaseId } from "@quorate/wire";
import type { Lock } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";

/** A client's handle for a lock that it acquired or an election that it won. */
export type HeldLock = Pick<Lock, "key" | "token" | "signal">;

interface LockHolder {
  readonly holder: string;
  readonly name: string;
  readonly held: HeldLock;
}

/**
 * Checks that each lock or election has at most one holder at a time. Valid only until the cluster
 * is rebuilt or restored, and only with accurate clocks.
 */
export class LockLedger {
  readonly #holders = new Map<string, LockHolder>();

  onAcquired(holder: string, name: string, held: HeldLock): void {
    // Ignore a lock that its holder already knows to be lost. This happens if the process was
    // paused between the cluster's reply and this call.
    if (held.signal.aborted) return;
    const previous = this.#holders.get(name);
    if (previous !== undefined) {
      requireInvariant(
        previous.held.signal.aborted,
        "Locks Exclude",
        () => `${holder} got ${name} while ${previous.holder} still believes that it holds it`,
      );
      requireInvariant(
        previous.held.token < held.token,
        "Locks Exclude",
        () => `${holder} got ${name} with token ${held.token}, after ${previous.held.token}`,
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
