import type { Term } from "@quorate/wire";
import { OUTAGE_MIN_MS } from "./outages.ts";

/** While any lease exists, a healthy leader proposes a timestamped command at least this often. */
export const TIMESTAMP_GAP_MAX_MS = 1250;

/** A period without messages from the leader, in local time. */
interface Silence {
  readonly startMs: number;
  readonly endMs: number;
  /** Local time minus cluster time, before the silence. */
  readonly clockOffsetMs: number;
}

/**
 * Recognizes messages that a leader sent long before they arrived. When a partition heals or a
 * frozen follower resumes, TCP delivers them in one burst, even if that leader has stepped down.
 * They would hide the outage from a follower that then wins the election.
 */
export class LateMessages {
  readonly #clockOffsetMs: () => number;
  #lastTerm: Term = 0;
  #lastArrivalMs = -Infinity;
  /** Null once the leader has kept sending after it. */
  #silence: Silence | null = null;

  /** `getClockOffsetMs` returns the newest command's arrival time minus its timestamp. */
  constructor(getClockOffsetMs: () => number) {
    this.#clockOffsetMs = getClockOffsetMs;
  }

  /** Call before the log changes. */
  onLeaderMessage(term: Term, nowMs: number): void {
    const startMs = this.#lastArrivalMs;
    if (term !== this.#lastTerm) this.#silence = null;
    else if (nowMs - startMs > OUTAGE_MIN_MS) {
      this.#silence = { startMs, endMs: nowMs, clockOffsetMs: this.#clockOffsetMs() };
    } else if (nowMs - (this.#silence?.endMs ?? nowMs) > OUTAGE_MIN_MS) this.#silence = null;
    this.#lastTerm = term;
    this.#lastArrivalMs = nowMs;
  }

  /**
   * If the leader's last messages were late, returns the local time at which it stopped working.
   * Otherwise returns null. Call once on winning an election; the result holds only if leases exist.
   */
  takeOutageStartMs(newestTimestampMs: number): number | null {
    const silence = this.#silence;
    this.#silence = null;
    if (silence === null) return null;
    const proposedAtMs = newestTimestampMs + silence.clockOffsetMs;
    // A recent timestamp shows that only this node was cut off, and that the leader kept working.
    if (silence.endMs - proposedAtMs <= TIMESTAMP_GAP_MAX_MS) return null;
    // A leader's clock runs on until it notices the outage.
    return Math.max(silence.startMs, proposedAtMs - OUTAGE_MIN_MS);
  }
}
