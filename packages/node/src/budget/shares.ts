/*
 * The rules for sharing a memory pool between users and connections. Each connection has an
 * account, which counts the memory that the connection holds. For the reasons, see
 * docs/internals/decisions/0040-one-memory-budget.md.
 */

/**
 * The purposes for which memory is held.
 * - `connections`, `watches` and `waiters` (calls that wait, as for a lock) last until the client
 * ends them.
 * - `requests` are still being received.
 * - `pending` requests were accepted, and have not completed.
 * - `replies` are being built, or the client has not read them yet.
 */
export const MEMORY_USES = [
  "connections",
  "watches",
  "waiters",
  "requests",
  "pending",
  "replies",
  "backups",
] as const;

export type MemoryUse = (typeof MEMORY_USES)[number];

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
  get reclaimableBytes(): number {
    return this.total - this.pending;
  }

  /**
   * The long-lived memory: connections, watches and waiters. Unlike a request's memory, it is not
   * freed when work completes, but only when the client ends them.
   */
  get longLivedBytes(): number {
    return this.connections + this.watches + this.waiters;
  }

  add(use: MemoryUse, bytes: number): void {
    this.total += bytes;
    this[use] += bytes;
  }
}

/** A request for memory, and what its sender holds already. */
export interface MemoryRequest {
  readonly use: MemoryUse;
  readonly bytes: number;
  /** Whether the request keeps a lease alive or frees space in the store. */
  readonly isEssential: boolean;
  readonly accountUsage: Usage;
  readonly userUsage: Usage;
  /**
   * Whether the requesting user holds far less memory than the largest user, and so is not the
   * cause of a shortage.
   */
  readonly userHoldsLittle: boolean;
  /**
   * If this request is an upload (see {@link UPLOAD_FRACTION}), the bytes that the same user's
   * other uploads hold. Otherwise null.
   */
  readonly otherUploadsBytes: number | null;
}

/**
 * A connection may always hold this many bytes of requests and replies, so a single small request
 * never waits for memory.
 */
export const CONNECTION_ALLOWANCE_BYTES: number = 8 * 1024;

/**
 * The part of a pool that is reserved for essential requests (`Demand.isEssential`). Users that
 * hold little memory (`Demand.userHoldsLittle`) may use half of it for any request.
 */
const ESSENTIAL_RESERVE_FRACTION = 1 / 16;

/**
 * The fraction of a pool that one user's uploads in progress may hold. An upload is a large
 * request, as on HTTP/2, whose first bytes must be buffered before memory is granted for the rest.
 * So even a waiting upload uses memory, and this limit leaves room for that.
 */
const UPLOAD_FRACTION = 1 / 6;

/**
 * Whether a pool with `freeBytes` can grant `demand`. After the grant, a margin must remain free.
 * The more memory the requesting connection and its user hold, the larger that margin is. So the
 * largest holder is the first to wait, and one user cannot take more than three quarters of the
 * pool.
 */
export function canGrant(demand: MemoryRequest, capacityBytes: number, freeBytes: number): boolean {
  const { use, bytes, isEssential, accountUsage, userUsage } = demand;
  const marginBytes = (accountUsage.total + userUsage.total + 2 * bytes) / 4;
  if (isEssential && freeBytes - bytes >= marginBytes / 16) return true;
  if (use === "connections" || use === "watches" || use === "waiters") {
    if (!fitsLongLivedLimit(demand, capacityBytes)) return false;
  } else if (
    accountUsage.requests + accountUsage.pending + accountUsage.replies + bytes <=
    CONNECTION_ALLOWANCE_BYTES
  ) {
    if (use !== "backups") return true;
  }
  const reserveBytes = ESSENTIAL_RESERVE_FRACTION * capacityBytes;
  if (demand.otherUploadsBytes === 0) {
    // The user has no other upload in progress. The buffers of its waiting uploads raise the
    // margin, and are freed only when those uploads are served. Leave them out of the margin, or
    // else no upload might ever start.
    const waivedBytes = (accountUsage.requests + userUsage.requests) / 4;
    if (freeBytes - bytes >= marginBytes - waivedBytes + reserveBytes) return true;
  } else if (
    demand.otherUploadsBytes !== null &&
    demand.otherUploadsBytes + bytes > UPLOAD_FRACTION * capacityBytes
  ) {
    return false;
  }
  return (
    freeBytes - bytes >= (demand.userHoldsLittle ? reserveBytes / 2 : marginBytes + reserveBytes)
  );
}

/**
 * Whether the user stays within its limit for long-lived memory: connections, watches and waiters.
 * Without this limit, they could leave no memory for the user's requests.
 */
function fitsLongLivedLimit(
  { use, bytes, accountUsage, userUsage }: MemoryRequest,
  capacityBytes: number,
): boolean {
  // The limit is normally half of the pool. For `connections` it is 5/8, so that a user at the
  // limit can still connect. Lease keep-alive streams also count as `connections`, so a single
  // connection that already holds over a quarter of the pool does not get the higher limit.
  const share =
    use === "connections" && accountUsage.longLivedBytes <= capacityBytes / 4 ? 5 / 8 : 1 / 2;
  return userUsage.longLivedBytes + bytes <= share * capacityBytes;
}

/**
 * The most memory that one request can get by waiting until only long-lived memory remains in use.
 * The formula is the margin rule of {@link canGrant}, solved for `bytes`.
 */
export function maxAttainableBytes(
  capacityBytes: number,
  { pool, user, account }: Readonly<Record<"pool" | "user" | "account", Usage>>,
): number {
  const longLivedWithMarginBytes =
    pool.longLivedBytes + (account.longLivedBytes + user.longLivedBytes) / 4;
  return maxRequestBytes(capacityBytes) - Math.ceil(longLivedWithMarginBytes / 1.5);
}

/** The most that one request can get, from an empty pool. */
export function maxRequestBytes(capacityBytes: number): number {
  return Math.floor((capacityBytes * (1 - ESSENTIAL_RESERVE_FRACTION)) / 1.5);
}
