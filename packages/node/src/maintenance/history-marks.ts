/** So many marks lie within the limit at most: history is kept longer by what lies between two of them. */
const MARKS = 16;

interface Mark {
  readonly revision: number;
  readonly supersededBytes: number;
}

/**
 * Finds the revision behind which a limit's worth of history lies, without asking how much history there is.
 * That figure is of no use while a snapshot or a watch holds on to what was compacted.
 */
export class HistoryMarks {
  readonly #limitBytes: number;
  /** The oldest first. */
  #marks: Mark[] = [];

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /**
   * Notes where the store is, and returns the newest noted revision after which values of the limit's size
   * or more have become history; 0: there is none.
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

  /** The store may be replaced, and count its bytes anew. */
  clear(): void {
    this.#marks.length = 0;
  }
}
