/**
 * Maximum number of marks within the limit. History can exceed the limit by the gap between two
 * marks.
 */
const MARKS = 16;

interface Mark {
  readonly revision: number;
  readonly supersededBytes: number;
}

/**
 * Finds the revision after which history has reached a size limit, without using the total size of
 * the history. That total is misleading while a snapshot or watch pins compacted versions.
 */
export class RevisionMarks {
  readonly #limitBytes: number;
  /** Oldest first. */
  #marks: Mark[] = [];

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /**
   * Records the store's position. Returns the newest marked revision after which at least the
   * limit's worth of values has been superseded, or 0 if there is none.
   */
  advance({ revision, supersededBytes }: Mark): number {
    const marks = this.#marks;
    const sinceBytes = (mark: Mark): number => supersededBytes - mark.supersededBytes;
    const last = marks.at(-1);
    if (last === undefined || sinceBytes(last) >= this.#limitBytes / MARKS) {
      marks.push({ revision, supersededBytes });
    }
    const at = marks.findLastIndex((mark) => sinceBytes(mark) >= this.#limitBytes);
    if (at < 0) return 0;
    this.#marks = marks.slice(at);
    return marks[at]?.revision ?? 0;
  }

  /** Needed because the store may be replaced, which resets its byte counter. */
  clear(): void {
    this.#marks.length = 0;
  }
}
