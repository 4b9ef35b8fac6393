import type { NodeId } from "@quorate/wire";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { ModelRecord } from "../model/store/model-store.ts";
import { WALL_EPOCH_MS } from "../requests/request-parts.ts";

/** A reading may be this far ahead, because a node rounds up the time for which it was suspended. */
const SLACK_MS = 50;

/**
 * The wall clocks of a cluster's machines. All show the true time, except for one machine's, which
 * is always a minority. So no key may ever expire early.
 */
export class WallClocks {
  readonly #nowUs: () => number;
  readonly #isOnlyVoter: (id: NodeId) => boolean;
  #wrongNode: NodeId | null = null;
  #errorMs = 0;

  constructor(nowUs: () => number, isOnlyVoter: (id: NodeId) => boolean) {
    this.#nowUs = nowUs;
    this.#isOnlyVoter = isOnlyVoter;
  }

  get trueMs(): number {
    return WALL_EPOCH_MS + Math.floor(this.#nowUs() / 1000);
  }

  /** A lone voter has to trust its own clock, so that one is right while it is alone. */
  readMs(id: NodeId): number {
    const isWrong = id === this.#wrongNode && !this.#isOnlyVoter(id);
    return this.trueMs + (isWrong ? this.#errorMs : 0);
  }

  /** Sets the wrong clock. It is that of the first `candidate` in a run. */
  skew(candidate: NodeId, errorMs: number): void {
    this.#wrongNode ??= candidate;
    this.#errorMs = errorMs;
  }

  correct(): void {
    this.#errorMs = 0;
  }

  /** No request names a time before the run began, so such a time comes from a clock that is behind. */
  checkExpiry({ key }: Pick<ModelRecord, "key">, expiresAtMs: number): void {
    requireInvariant(
      expiresAtMs >= WALL_EPOCH_MS && expiresAtMs <= this.trueMs + SLACK_MS,
      "Leases Last",
      () =>
        `key ${key} with the expiry time ${expiresAtMs} was deleted at ${this.trueMs}, in a run ` +
        `that began at ${WALL_EPOCH_MS}`,
    );
  }
}
