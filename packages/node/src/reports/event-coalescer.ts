import type { Clock, Timer } from "../ports/clock.ts";
import type { EventDraft } from "./event-text.ts";

export const COALESCE_WINDOW_MS = 10_000;
/** The most distinct events that are reported in one window. Further ones are only counted. */
export const DISTINCT_EVENTS_MAX = 32;

/**
 * Rate-limits events that clients can cause at will. Within a time window, the first event with a
 * given text is emitted at once, and its repeats are emitted as one event when the window ends.
 * `details.count` says how many occurrences an event stands for.
 */
export class EventCoalescer {
  readonly #clock: Clock;
  readonly #emit: (draft: EventDraft) => void;
  /** The event that summarizes all those beyond {@link DISTINCT_EVENTS_MAX}. */
  readonly #overflowSummary: EventDraft;
  readonly #repeats = new Map<string, { readonly draft: EventDraft; count: number }>();
  #overflowCount = 0;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(clock: Clock, emit: (draft: EventDraft) => void, overflowSummary: EventDraft) {
    this.#clock = clock;
    this.#emit = emit;
    this.#overflowSummary = overflowSummary;
  }

  add(draft: EventDraft): void {
    if (this.#isStopped) return;
    this.#timer ??= this.#clock.after(COALESCE_WINDOW_MS, () => this.#endWindow());
    const known = this.#repeats.get(draft.text);
    if (known !== undefined) {
      known.count += 1;
    } else if (this.#repeats.size >= DISTINCT_EVENTS_MAX) {
      this.#overflowCount += 1;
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
    const pending = [
      ...this.#repeats.values(),
      { draft: this.#overflowSummary, count: this.#overflowCount },
    ];
    this.#repeats.clear();
    this.#overflowCount = 0;
    for (const { draft, count } of pending) {
      if (count === 0) continue;
      const text = `${draft.text} (${count} more)`;
      this.#emit({ ...draft, text, details: { ...draft.details, count } });
    }
  }
}
