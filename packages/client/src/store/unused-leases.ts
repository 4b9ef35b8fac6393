import type { LeaseId } from "@quorate/wire";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls, ClientResource } from "../connection/client-calls.ts";
import { rejectOnThrow } from "../connection/client-calls.ts";

/** Older ones are left to expire. */
const TRACKED_MAX = 4096;

interface UnusedLease {
  readonly endsAtMs: number;
  writesInFlight: number;
  isRevoked: boolean;
}

/**
 * The leases behind `ttlMs` that no key has been attached to, such as that of an increment whose key
 * had a TTL. Closing the client revokes them, or short-lived programs would use up the cluster's leases.
 */
export class UnusedLeases implements ClientResource {
  readonly #calls: ClientCalls;
  readonly #leases = new Map<LeaseId, UnusedLease>();

  constructor(calls: ClientCalls) {
    this.#calls = calls;
  }

  add(id: LeaseId, ttlMs: number): void {
    this.#calls.addResource(this);
    this.#leases.set(id, { endsAtMs: this.#nowMs() + ttlMs, writesInFlight: 0, isRevoked: false });
    const [oldest = id] = this.#leases.keys();
    if (this.#leases.size > TRACKED_MAX) this.#leases.delete(oldest);
  }

  /** Returns false if one is being revoked, which would delete the write's key. */
  beginWrite(ids: readonly LeaseId[]): boolean {
    const leases = ids.flatMap((id) => this.#leases.get(id) ?? []);
    if (leases.some(({ isRevoked }) => isRevoked)) return false;
    for (const lease of leases) lease.writesInFlight += 1;
    return true;
  }

  endWrite(ids: readonly LeaseId[], mayHaveUsed: boolean): void {
    for (const id of ids) {
      const lease = this.#leases.get(id);
      if (mayHaveUsed) this.#leases.delete(id);
      else if (lease !== undefined) lease.writesInFlight -= 1;
    }
  }

  stopBeforeClose(): Promise<unknown> | null {
    const revocations: Promise<unknown>[] = [];
    for (const [leaseId, lease] of this.#leases) {
      if (lease.writesInFlight > 0 || lease.endsAtMs <= this.#nowMs()) continue;
      lease.isRevoked = true;
      const request = callRequest("LeaseRevoke", {
        operationName: "lease revocation",
        fields: () => ({ leaseId, session: null }),
        extractResult: () => true,
      });
      const limits = { timeoutMs: this.#calls.timeoutMs, signal: null };
      revocations.push(rejectOnThrow(() => this.#calls.callUnthrottled(limits, request)));
    }
    return revocations.length === 0 ? null : Promise.allSettled(revocations);
  }

  end(): void {
    this.#leases.clear();
  }

  #nowMs(): number {
    return this.#calls.context.platform.stack.nowMs();
  }
}
