import type { SessionOperation } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";

/** The sessions that replies have named, and the serials that requests have used in them. */
export class KnownSessions {
  readonly #random: SeededRandom;
  /** The last serial of each session. */
  readonly #serials = new Map<number, number>();
  /** How many replies are left unacknowledged. With the largest number, sessions fill up. */
  readonly #lag: number;

  constructor(random: SeededRandom) {
    this.#random = random;
    this.#lag = random.pick([0, 3, 10, 100]);
  }

  add(sessionId: number): void {
    if (!this.#serials.has(sessionId)) this.#serials.set(sessionId, 0);
  }

  /** Usually one of the newest sessions, because older ones have probably ended. */
  id(): number {
    const newest = [...this.#serials.keys()].slice(-3);
    const isKnown = newest.length > 0 && this.#random.chance(0.95);
    return isKnown ? this.#random.pick(newest) : this.#random.between(1, 20);
  }

  /** Usually the next serial of a session, or null. Sometimes a used or an invalid serial. */
  operation(): SessionOperation | null {
    const random = this.#random;
    if (!random.chance(this.#serials.size > 0 ? 0.6 : 0.03)) return null;
    const sessionId = this.id();
    const last = this.#serials.get(sessionId) ?? 0;
    if (random.chance(0.05)) {
      return { sessionId, serial: random.below(last + 2), ackedBelow: random.below(3) };
    }
    if (this.#serials.has(sessionId)) this.#serials.set(sessionId, last + 1);
    return { sessionId, serial: last + 1, ackedBelow: Math.max(1, last + 1 - this.#lag) };
  }
}
