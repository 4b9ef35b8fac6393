import type { StackTimer } from "@quorate/wire/net";
import type { LeaseId } from "@quorate/wire";
import { addAbortListener } from "../runtime/abort-listeners.ts";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import { type ClientLease, leaseLost } from "./lease.ts";

const CHECK_INTERVAL_MS = 1000;
/** Bounds the load from a client with very many leases, which are checked in rotation. */
const CHECKS_MAX = 32;

/**
 * The live leases of one client. Another program may revoke one at any time, and its next keep-alive may be
 * minutes away, so the leader is asked every second whether they still exist.
 */
export class HeldLeases {
  readonly #calls: ClientCalls;
  /** In the order of their next checks. */
  readonly #leases = new Map<LeaseId, ClientLease>();
  readonly #inFlight = new Set<LeaseId>();
  #timer: StackTimer | null = null;

  constructor(calls: ClientCalls) {
    this.#calls = calls;
  }

  get isEmpty(): boolean {
    return this.#leases.size === 0;
  }

  add(lease: ClientLease): void {
    const { signal, id } = lease;
    if (signal.aborted) return;
    this.#leases.set(id, lease);
    addAbortListener(signal, () => this.#leases.delete(id));
    if (this.#timer === null) this.#checkLater();
  }

  /** Aborts the lease's signal, if this client holds the lease. */
  end(id: LeaseId, why: string): void {
    this.#leases.get(id)?.end(leaseLost(`lease ${id} ${why}`));
  }

  #checkLater(): void {
    this.#timer = this.#calls.context.platform.stack.after(CHECK_INTERVAL_MS, () => {
      this.#timer = null;
      if (this.#leases.size === 0) return;
      this.#checkLater();
      this.#checkSome();
    });
    this.#timer.unref();
  }

  #checkSome(): void {
    const due: ClientLease[] = [];
    for (const lease of this.#leases.values()) {
      if (due.length >= CHECKS_MAX) break;
      due.push(lease);
    }
    for (const lease of due) {
      // Reading the signal also ends a lease that expired while the machine was suspended.
      if (lease.signal.aborted) continue;
      this.#leases.delete(lease.id);
      this.#leases.set(lease.id, lease);
      if (!this.#inFlight.has(lease.id) && this.#inFlight.size < CHECKS_MAX) {
        void this.#check(lease);
      }
    }
  }

  async #check({ id, signal }: ClientLease): Promise<void> {
    const request = callRequest("LeaseTimeToLive", {
      verb: "lease check",
      fields: () => ({ leaseId: id, keys: false }),
      read: ({ ttlMs }) => ({ isOver: ttlMs === null }),
    });
    this.#inFlight.add(id);
    try {
      const { isOver } = await this.#calls.callUnthrottled(
        { timeoutMs: this.#calls.timeoutMs, signal },
        request,
      );
      if (isOver) this.end(id, "was revoked or has expired");
    } catch {
      // Without a leader or valid credentials, the lease's own timer decides.
    } finally {
      this.#inFlight.delete(id);
    }
  }
}
