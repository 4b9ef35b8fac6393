import type { Clock } from "../../ports/clock.ts";

/** One connection's answers that wait for their turn. */
export interface AnswerSource {
  /**
   * Gives the next answer; none where the connection has no room. Adds itself again where there is
   * another one to give.
   *
   * @returns the bytes of the answer.
   */
  answerNext(): number;
}

/**
 * Each part of a turn of the loop, the one in which sockets are read and the one after it, answers
 * this much and at most one large value more.
 */
export const TURN_BYTES: number = 512 * 1024;

/**
 * Bounds what a node answers in one turn of the loop, however many clients ask for however much:
 * heartbeats, votes and writers wait for no more than that. Connections take turns, one answer each.
 */
export class AnswerTurns {
  readonly #clock: Clock;
  /** In the order of their turns. */
  readonly #sources = new Set<AnswerSource>();
  /** Answered as soon as it was asked for, since the sources had their last turn. */
  #promptBytes = 0;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether what is asked for now may be answered now. */
  get hasRoom(): boolean {
    return this.#promptBytes < TURN_BYTES;
  }

  /** An answer of `bytes` was given where there was room. */
  answered(bytes: number): void {
    this.#promptBytes += bytes;
    if (!this.hasRoom) this.#schedule();
  }

  /** `source` has an answer to give, and its turn comes. */
  add(source: AnswerSource): void {
    this.#sources.add(source);
    this.#schedule();
  }

  remove(source: AnswerSource): void {
    this.#sources.delete(source);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      this.#isScheduled = false;
      this.#takeTurns();
    });
  }

  #takeTurns(): void {
    this.#promptBytes = 0;
    let bytes = 0;
    // One that adds itself again comes up once more, behind the others.
    for (const source of this.#sources) {
      this.#sources.delete(source);
      bytes += source.answerNext();
      if (bytes >= TURN_BYTES) break;
    }
    if (this.#sources.size > 0) this.#schedule();
  }
}
