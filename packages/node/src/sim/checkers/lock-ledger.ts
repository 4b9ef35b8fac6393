import type { LeaseId } from "@quorate/wire";
import type { Lock } from "@quorate/wire/client";
import { requireInvariant } from "./invariant-violation.ts";

/** A lock or a leadership. */
export type Held = Pick<Lock, "key" | "token" | "signal">;

interface Holding {
  readonly holder: string;
  readonly name: string;
  readonly held: Held;
}

/** The holders of locks and leaderships in one history. It assumes true clocks. */
export class LockLedger {
  readonly #holdings = new Map<string, Holding>();

  acquired(holder: string, name: string, held: Held): void {
    // Its process was stopped between the cluster's reply and this line, and its signal says so.
    if (held.signal.aborted) return;
    const before = this.#holdings.get(name);
    if (before !== undefined) {
      requireInvariant(
        before.held.signal.aborted,
        "Locks Exclude",
        () => `${holder} got ${name} while ${before.holder} believes that it has it`,
      );
      requireInvariant(
        before.held.token < held.token,
        "Locks Exclude",
        () => `${holder} got ${name} with token ${held.token}, after ${before.held.token}`,
      );
    }
    this.#holdings.set(name, { holder, name, held });
  }

  /** The cluster has ended this lease: its holder must have stopped relying on it before. */
  leaseEnded(id: LeaseId): void {
    for (const { holder, name, held } of this.#holdings.values()) {
      requireInvariant(
        Buffer.from(held.key).toString() !== `${name}/${id}` || held.signal.aborted,
        "Locks Exclude",
        () => `the lease of ${name} has ended, and ${holder} believes that it has it`,
      );
    }
  }
}
