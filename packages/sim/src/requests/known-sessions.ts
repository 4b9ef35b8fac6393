import type { SessionOperation } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";

/**
 * Tracks the client sessions that have been opened, and the serial numbers that generated requests
 * have used in each.
 */
export class KnownSessions {
  readonly #random: SeededRandom;
  /** The last serial number used, by session id. */
  readonly #lastSerials = new Map<number, number>();
  /**
   * How many of a session's latest replies the generated requests leave unacknowledged. Sometimes
   * this deliberately exceeds the number that a session retains.
   */
  readonly #ackLag: number;

  constructor(random: SeededRandom) {
    this.#random = random;
    this.#ackLag = random.pick([0, 3, 10, 100]);
  }

  add(sessionId: number): void {
    if (!this.#lastSerials.has(sessionId)) this.#lastSerials.set(sessionId, 0);
  }

  /** Picks a session id: usually one of the newest, because older sessions have probably ended. */
  pickSessionId(): number {
    const newest = [...this.#lastSerials.keys()].slice(-3);
    const isKnown = newest.length > 0 && this.#random.chance(0.95);
    return isKnown ? this.#random.pick(newest) : this.#random.between(1, 20);
  }

  /**
   * The session fields for a write: usually a session's next serial number, or null for no session.
   * Sometimes a reused or invalid number.
   */
  nextOperation(): SessionOperation | null {
    const random = this.#random;
    if (!random.chance(this.#lastSerials.size > 0 ? 0.6 : 0.03)) return null;
    const sessionId = this.pickSessionId();
    const last = this.#lastSerials.get(sessionId) ?? 0;
    if (random.chance(0.05)) {
      return { sessionId, serial: random.below(last + 2), ackedBelow: random.below(3) };
    }
    if (this.#lastSerials.has(sessionId)) this.#lastSerials.set(sessionId, last + 1);
    return { sessionId, serial: last + 1, ackedBelow: Math.max(1, last + 1 - this.#ackLag) };
  }
}
