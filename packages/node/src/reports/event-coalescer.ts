import type { Clock, Timer } from "../ports/clock.ts";
import type { EventDraft } from "./event-text.ts";

export const COALESCE_WINDOW_MS = 10_000;
/** The most distinct events that are reported in one window. Further ones are only counted. */
export const DISTINCT_EVENTS_MAX = 32;

/**
 * Rate-limits events that clients can cause at will. The first of each text in a window is emitted at
 * once. Its repeats are emitted together when the window ends, and `details.count` says how many an
 * event stands for, so the counts add up to the true number.
 */
export class EventCoalescer {
  readonly #clock: Clock;
  readonly #emit: (draft: EventDraft) => void;
  /** Describes the events beyond {@link DISTINCT_EVENTS_MAX}. */
  readonly #others: EventDraft;
  readonly #repeats = new Map<string, { readonly draft: EventDraft; count: number }>();
  #othersCount = 0;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(clock: Clock, emit: (draft: EventDraft) => void, others: EventDraft) {
    this.#clock = clock;
    this.#emit = emit;
    this.#others = others;
  }

  add(draft: EventDraft): void {
    if (this.#isStopped) return;
    this.#timer ??= this.#clock.after(COALESCE_WINDOW_MS, () => this.#endWindow());
    const known = this.#repeats.get(draft.text);
    if (known !== undefined) {
      known.count += 1;
    } else if (this.#repeats.size >= DISTINCT_EVENTS_MAX) {
      this.#othersCount += 1;
    } else {
      this.#repeats.set(draft.text, { draft, count: 0 });
      this.#emit({ ...draft, details: { ...draft.details, count: 1 } });
    }
  }

  /** Emits the pending counts, and ignores later events. */
  stop(): void {
    this.#isStopped = true;
    this.#endWindow();
  }

  #endWindow(): void {
    this.#timer?.cancel();
    this.#timer = null;
    const pending = [...this.#repeats.values(), { draft: this.#others, count: this.#othersCount }];
    this.#repeats.clear();
    this.#othersCount = 0;
    for (const { draft, count } of pending) {
      if (count === 0) continue;
      const text = `${draft.text} (${count} more)`;
      this.#emit({ ...draft, text, details: { ...draft.details, count } });
    }
  }
}
