import type { HelloRefused } from "@quorate/wire";
import type { Random } from "../ports/random.ts";
import type { PeerLinkLimits } from "./link-limits.ts";

/** The result of a round of dials, one to each of a peer's addresses, in which every dial failed. */
export interface RoundEnd {
  /** Delay before the next round. */
  readonly pauseMs: number;
  /** The handshake refusal received in this round, if any. */
  readonly refusal: HelloRefused | null;
}

/** Tracks the failures in one round of dials over a peer's addresses, and computes the backoff. */
export class DialRounds {
  readonly #limits: PeerLinkLimits;
  readonly #random: Random;
  /** Failed rounds since the peer was last seen alive. */
  #failedRounds = 0;
  /** Whether a failure in this round may be transient. */
  #hasTransientFailure = false;
  #refusal: HelloRefused | null = null;

  constructor(limits: PeerLinkLimits, random: Random) {
    this.#limits = limits;
    this.#random = random;
  }

  /**
   * Records a failed dial. `refusal` is the reply that refused the handshake, or null if there was
   * no reply.
   */
  recordFailure(refusal: HelloRefused | null): void {
    this.#hasTransientFailure ||= refusal === null || refusal.code === "tooManyConnections";
    // `wrongNode` usually means that some other node answered at this address. Do not let it
    // replace an earlier refusal, which may be from the peer itself.
    const isMoreInformative =
      refusal !== null && (this.#refusal === null || refusal.code !== "wrongNode");
    if (isMoreInformative) this.#refusal = refusal;
  }

  /** Ends the round, after every address has failed. */
  end(): RoundEnd {
    this.#failedRounds += 1;
    const pauseMs = this.#hasTransientFailure ? this.#backoffMs() : this.#limits.refusedPauseMs;
    const refusal = this.#refusal;
    this.#clearRound();
    return { pauseMs, refusal };
  }

  /** Resets the backoff, because the peer was seen alive. */
  resetBackoff(): void {
    this.#failedRounds = 0;
    this.#clearRound();
  }

  #clearRound(): void {
    this.#hasTransientFailure = false;
    this.#refusal = null;
  }

  /** Exponential backoff, reduced by a random jitter of up to half. */
  #backoffMs(): number {
    const { backoffMinMs, backoffMaxMs } = this.#limits;
    const doublings = Math.min(this.#failedRounds - 1, 20);
    const fullMs = Math.min(backoffMaxMs, backoffMinMs * 2 ** doublings);
    return fullMs - this.#random.below(Math.floor(fullMs / 2) + 1);
  }
}
