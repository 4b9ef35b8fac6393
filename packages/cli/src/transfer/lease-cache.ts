import type { LeaseId } from "@quorate/wire";

const LEASES_MAX = 16_384;

/** Spares repeated requests about a lease that many keys share. Its size is bounded, so it may forget. */
export class LeaseCache<Result> {
  readonly #results = new Map<LeaseId, Promise<Result>>();

  get(id: LeaseId, request: () => Promise<Result>): Promise<Result> {
    const cached = this.#results.get(id);
    if (cached !== undefined) return cached;
    if (this.#results.size >= LEASES_MAX) this.#results.clear();
    const result = request();
    this.#results.set(id, result);
    return result;
  }
}
