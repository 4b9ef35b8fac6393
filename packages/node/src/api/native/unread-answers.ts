/** One client's connection, and what it has been sent and has not read. */
export interface UnreadLine {
  /** Bytes that the system does not take before the client reads. */
  countUnread(): number;
  /** The client is let go: the node needs its memory for others. */
  giveUp(): void;
}

/** Answers that all clients of a node together may leave unread, in bytes. */
const UNREAD_ALL_MAX_BYTES: number = 128 * 1024 * 1024;

/**
 * Bounds what a node holds for clients that do not read, however many there are. Beyond the bound
 * the one that has read nothing for the longest time is let go; the others notice nothing.
 */
export class UnreadAnswers {
  readonly #maxBytes: number;
  /** In the order in which they fell behind, with what was unread then. */
  readonly #lines = new Map<UnreadLine, number>();
  #totalBytes = 0;

  constructor(maxBytes: number = UNREAD_ALL_MAX_BYTES) {
    this.#maxBytes = maxBytes;
  }

  /** More waits for the client of `line`. */
  note(line: UnreadLine): void {
    this.#count(line);
    if (this.#totalBytes <= this.#maxBytes) return;
    // Nobody tells when the system has taken the rest of an answer: most of these may have read.
    for (const known of this.#lines.keys()) this.#count(known);
    while (this.#totalBytes > this.#maxBytes) {
      const [oldest] = this.#lines.keys();
      if (oldest === undefined) return;
      this.forget(oldest);
      oldest.giveUp();
    }
  }

  /** Its client has read, or is gone. */
  forget(line: UnreadLine): void {
    if (this.#lines.size === 0) return;
    this.#totalBytes -= this.#lines.get(line) ?? 0;
    this.#lines.delete(line);
  }

  #count(line: UnreadLine): void {
    const unreadBytes = line.countUnread();
    if (unreadBytes === 0) {
      this.forget(line);
      return;
    }
    this.#totalBytes += unreadBytes - (this.#lines.get(line) ?? 0);
    this.#lines.set(line, unreadBytes);
  }
}
