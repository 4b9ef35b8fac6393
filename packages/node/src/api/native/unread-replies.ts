/** The replies that were sent to one client and that it has not read yet. */
export interface ReplyBacklog {
  /** The number of bytes that the kernel will not accept until the client reads. */
  countUnread(): number;
  /** Disconnects the client, to free memory for others. */
  disconnect(): void;
}

/** Limit on the unread replies of all clients of a node together. */
const UNREAD_ALL_MAX_BYTES: number = 128 * 1024 * 1024;

/**
 * Bounds the memory that a node holds for clients that do not read, however many there are. Above
 * the limit, the client that has been behind the longest is disconnected. The others are
 * unaffected.
 */
export class UnreadReplies {
  readonly #maxBytes: number;
  /** Unread bytes at the last count, in the order in which the clients fell behind. */
  readonly #backlogs = new Map<ReplyBacklog, number>();
  #totalBytes = 0;

  constructor(maxBytes: number = UNREAD_ALL_MAX_BYTES) {
    this.#maxBytes = maxBytes;
  }

  /** Call when `backlog` has grown. */
  update(backlog: ReplyBacklog): void {
    this.#count(backlog);
    if (this.#totalBytes <= this.#maxBytes) return;
    // Recount first: no event reports that the kernel has accepted the rest of a reply, so most of
    // these clients may have caught up.
    for (const known of this.#backlogs.keys()) this.#count(known);
    while (this.#totalBytes > this.#maxBytes) {
      const [oldest] = this.#backlogs.keys();
      if (oldest === undefined) return;
      this.remove(oldest);
      oldest.disconnect();
    }
  }

  /** Call when the client has caught up or disconnected. */
  remove(backlog: ReplyBacklog): void {
    if (this.#backlogs.size === 0) return;
    this.#totalBytes -= this.#backlogs.get(backlog) ?? 0;
    this.#backlogs.delete(backlog);
  }

  #count(backlog: ReplyBacklog): void {
    const unreadBytes = backlog.countUnread();
    if (unreadBytes === 0) {
      this.remove(backlog);
      return;
    }
    this.#totalBytes += unreadBytes - (this.#backlogs.get(backlog) ?? 0);
    this.#backlogs.set(backlog, unreadBytes);
  }
}
