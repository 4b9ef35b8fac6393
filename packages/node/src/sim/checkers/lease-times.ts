import type { Term } from "@quorate/wire";
import type { Coverage } from "../campaign/coverage.ts";
import type { ModelLease } from "../store/store-model.ts";
import { requireInvariant } from "./invariant-violation.ts";

/** Clocks tell the time that a machine was suspended in steps, and rather too long. */
const SLACK_MS = 50;

/** When a command got its cluster time, and who led. */
interface Stamp {
  readonly atUs: number;
  readonly term: Term;
}

/**
 * Holds the ends of leases against true time, which no server knows: whoever leads, and however often
 * that changes, a lease has its whole time, as far as clocks are true.
 */
export class LeaseTimes {
  readonly #coverage: Coverage;
  readonly #nowUs: () => number;
  /** How fast a clock runs at most; null: clocks jump, and promise nothing. */
  readonly #clockRateMax: number | null;
  /** The first of each cluster time. */
  readonly #stamps = new Map<number, Stamp>();

  constructor(coverage: Coverage, nowUs: () => number, clockRateMax: number | null) {
    this.#coverage = coverage;
    this.#nowUs = nowUs;
    this.#clockRateMax = clockRateMax;
  }

  /** A leader puts this time on a command. */
  stamped(clusterTimeMs: number, term: Term): void {
    if (this.#stamps.has(clusterTimeMs)) return;
    this.#stamps.set(clusterTimeMs, { atUs: this.#nowUs(), term });
  }

  /** The log ends a lease by its time, as a leader of `term` had it. */
  ended(lease: ModelLease, term: Term): void {
    const begun = this.#stamps.get(lease.endsAtMs - lease.ttlMs);
    this.#coverage.add("leasesEnded");
    if (begun === undefined || this.#clockRateMax === null) return;
    if (begun.term !== term) this.#coverage.add("leasesEndedByOtherLeaders");
    const lastedMs = (this.#nowUs() - begun.atUs) / 1000;
    requireInvariant(
      lastedMs * this.#clockRateMax + SLACK_MS >= lease.ttlMs,
      "Leases Last",
      () => `lease ${lease.id} of ${lease.ttlMs} ms ended after ${lastedMs} ms, in term ${term}`,
    );
  }

  /** Whether its time is over for whoever has a true clock. */
  isOver({ endsAtMs, ttlMs }: ModelLease): boolean {
    const begun = this.#stamps.get(endsAtMs - ttlMs);
    return begun !== undefined && this.#nowUs() > begun.atUs + ttlMs * 1000;
  }
}
