import type { StackTimer } from "@quorate/wire/net";
import type { PinnedLineage } from "../connection/pinned-lineage.ts";
import type { ClientPlatform } from "../runtime/client-platform.ts";
import { Confirmations, elapsedMs, type Moment, momentOf } from "../store/confirmations.ts";

/**
 * An older mirror is not current. A healthy one waits up to 2 s for the next probe, and on idle keys up
 * to 2.5 s more for its node's progress report.
 */
export const CURRENT_MAX_AGE_MS = 6000;

/** The parts of a mirror that its age depends on. */
interface AgingCopy {
  revision(): number;
  /** Called when the age may have crossed {@link CURRENT_MAX_AGE_MS}, in either direction. */
  review(): void;
}

/** How long ago a mirror was known to be up to date. */
export class MirrorAge {
  readonly #platform: ClientPlatform;
  readonly #copy: AgingCopy;
  readonly #review = (): void => this.#copy.review();
  /** Those of the copy's lineage. Null before the first load. */
  #confirmations: Confirmations | null = null;
  #upToDate: Moment;
  #timer: StackTimer | null = null;

  constructor(platform: ClientPlatform, copy: AgingCopy) {
    this.#platform = platform;
    this.#copy = copy;
    this.#upToDate = momentOf(platform);
  }

  /** Computed on each read, because a process that was paused gets here before its timers fire. */
  get ms(): number {
    const known = this.#upToDate;
    this.#upToDate = this.#confirmations?.latest(this.#copy.revision(), known) ?? known;
    return Math.ceil(elapsedMs(this.#upToDate, this.#platform));
  }

  /** The copy was replaced with the result of a linearizable read, which began at `began`. */
  loaded(lineage: PinnedLineage, began: Moment): void {
    this.stop();
    this.#upToDate = began;
    this.#confirmations = Confirmations.of(lineage);
  }

  /** Returns whether the copy is young enough, and schedules a review for when that may change. */
  check(): boolean {
    const leftMs = CURRENT_MAX_AGE_MS - this.ms;
    if (leftMs < 0) {
      this.#confirmations?.listeners.add(this.#review);
      return false;
    }
    this.#confirmations?.listeners.delete(this.#review);
    this.#timer ??= this.#platform.stack.after(leftMs + 1, () => {
      this.#timer = null;
      this.#review();
    });
    return true;
  }

  /** Cancels the reviews. The age stays readable. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#confirmations?.listeners.delete(this.#review);
  }
}
