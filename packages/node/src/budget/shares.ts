/*
 * The rules for sharing a memory pool between users and connections. Design decision 40 gives the
 * reasons.
 */

/**
 * What memory is held for. The first three last until the client ends them. `requests` are still
 * being received, `pending` ones were accepted, and `replies` are being built or are unread.
 */
export const USES = [
  "connections",
  "watches",
  "waiters",
  "requests",
  "pending",
  "replies",
  "backups",
] as const;

export type MemoryUse = (typeof USES)[number];

/** The user that an account's memory counts against. */
export interface Owner {
  /** A `stranger` has no valid credentials. Members and administrators are `privileged`. */
  readonly kind: "stranger" | "user" | "privileged";
  /** The user's name, or the client's host if it has none. */
  readonly name: string;
}

/** Bytes, in total and by use. */
export class Usage {
  total = 0;
  connections = 0;
  watches = 0;
  waiters = 0;
  requests = 0;
  pending = 0;
  replies = 0;
  backups = 0;

  /**
   * The memory that a disconnect would free. It excludes `pending`, because an accepted write stays
   * in the log after its client disconnects.
   */
  get reclaimable(): number {
    return this.total - this.pending;
  }

  /**
   * The memory that stays in use until clients close their connections, watches or lock waits.
   * Waiting does not free it.
   */
  get lasting(): number {
    return this.connections + this.watches + this.waiters;
  }

  add(use: MemoryUse, bytes: number): void {
    this.total += bytes;
    this[use] += bytes;
  }
}

/** A request for memory, and what its sender holds already. */
export interface Demand {
  readonly use: MemoryUse;
  readonly bytes: number;
  /** Whether the request keeps a lease alive or frees space in the store. */
  readonly isEssential: boolean;
  readonly account: Usage;
  readonly user: Usage;
  /**
   * Whether the requesting user holds far less memory than the largest user, and so is not the
   * cause of a shortage.
   */
  readonly isSmallUser: boolean;
  /** For an upload, what its user's other uploads hold. Otherwise null. */
  readonly uploadBytes: number | null;
}

/** A connection may always have this much in progress, so one small request never waits. */
export const ALLOWANCE_BYTES: number = 8 * 1024;

/**
 * The part of a pool that is reserved for essential requests (`Demand.isEssential`). Users that
 * hold little memory (`Demand.isSmallUser`) may use half of it for any request.
 */
const RESERVE_FRACTION = 1 / 16;

/**
 * An upload is a large request whose first part is buffered while it waits for memory, as in
 * HTTP/2. A user's uploads in progress get only this fraction of a pool, which leaves memory for
 * the buffers of the waiting uploads.
 */
const UPLOAD_FRACTION = 1 / 6;

/**
 * Whether a pool with `freeBytes` can meet `demand`. The sender must leave a margin free that grows
 * with what its connection and its user hold. So the largest holder is the first to wait, and one
 * user cannot take more than three quarters.
 */
export function fits(demand: Demand, capacityBytes: number, freeBytes: number): boolean {
  const { use, bytes, isEssential, account, user } = demand;
  const margin = (account.total + user.total + 2 * bytes) / 4;
  if (isEssential && freeBytes - bytes >= margin / 16) return true;
  if (use === "connections" || use === "watches" || use === "waiters") {
    if (!fitsLongLivedLimit(demand, capacityBytes)) return false;
  } else if (account.requests + account.pending + account.replies + bytes <= ALLOWANCE_BYTES) {
    if (use !== "backups") return true;
  }
  const reserveBytes = RESERVE_FRACTION * capacityBytes;
  if (demand.uploadBytes === 0) {
    // For a user's first upload, leave the waiting uploads' buffers out of the margin: only serving
    // those uploads frees them.
    const waivedBytes = (account.requests + user.requests) / 4;
    if (freeBytes - bytes >= margin - waivedBytes + reserveBytes) return true;
  } else if (
    demand.uploadBytes !== null &&
    demand.uploadBytes + bytes > UPLOAD_FRACTION * capacityBytes
  ) {
    return false;
  }
  return freeBytes - bytes >= (demand.isSmallUser ? reserveBytes / 2 : margin + reserveBytes);
}

/**
 * Connections, watches and waits hold memory until the client ends them, so they must leave some
 * for their user's requests.
 */
function fitsLongLivedLimit({ use, bytes, account, user }: Demand, capacityBytes: number): boolean {
  // The per-user limit is half of the pool. It rises to 5/8 for additional connections, but not for
  // a single connection that already holds much memory in keep-alive streams.
  const share = use === "connections" && account.lasting <= capacityBytes / 4 ? 5 / 8 : 1 / 2;
  return user.lasting + bytes <= share * capacityBytes;
}

/** The most that one request can get once all work in progress has ended. It follows from {@link fits}. */
export function maxAttainableBytes(
  capacityBytes: number,
  { pool, user, account }: Readonly<Record<"pool" | "user" | "account", Usage>>,
): number {
  const takenBytes = pool.lasting + (account.lasting + user.lasting) / 4;
  return maxRequestBytes(capacityBytes) - Math.ceil(takenBytes / 1.5);
}

/** The most that one request can get, from an empty pool. */
export function maxRequestBytes(capacityBytes: number): number {
  return Math.floor((capacityBytes * (1 - RESERVE_FRACTION)) / 1.5);
}
