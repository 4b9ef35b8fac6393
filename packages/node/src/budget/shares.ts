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
  /**
   * `stranger` means an unauthenticated client. `privileged` means a cluster member or an
   * administrator.
   */
  readonly kind: "stranger" | "user" | "privileged";
  /** The user's name. For a client without a user name, the client's host. */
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
   * The memory of connections, watches and waiters. These last until the client ends them, whereas
   * a request's memory is freed as soon as the request completes.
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
   * Whether the requesting user holds far less memory than the user who holds the most. Such a user
   * is not the cause of a shortage.
   */
  readonly isLightUser: boolean;
  /**
   * Used to limit a user's concurrent uploads. An upload is a large request that arrives in parts.
   * The value is the memory held by the user's other uploads in progress.
   *
   * Null means that the limit does not apply. Either this request is not an upload, or most of that
   * memory belongs to slow uploads, which must not block new ones.
   */
  readonly otherUploadsBytes: number | null;
}

/**
 * A connection may always hold this many bytes of requests and replies, so a single small request
 * never waits for memory.
 */
export const CONNECTION_ALLOWANCE_BYTES: number = 8 * 1024;

/**
 * The part of a pool that is reserved for essential requests (`MemoryRequest.isEssential`). Users
 * that hold little memory (`MemoryRequest.isLightUser`) may use half of this reserve for any
 * request.
 */
const ESSENTIAL_RESERVE_FRACTION = 1 / 16;

/**
 * The fraction of a pool that one user's uploads in progress may hold. The first bytes of an
 * upload, such as a large HTTP/2 request, must be buffered while it waits to be granted memory for
 * the rest. This limit leaves room for the buffers of those waiting uploads.
 */
const UPLOAD_FRACTION = 1 / 6;

/**
 * Whether a pool with `freeBytes` can grant `request`. After the grant, a margin must remain free.
 * The more memory the requesting connection and its user hold, the larger that margin is. So the
 * largest holder is the first to wait, and one user cannot take more than three quarters of the
 * pool.
 */
export function canGrant(
  request: MemoryRequest,
  capacityBytes: number,
  freeBytes: number,
): boolean {
  const { use, bytes, isEssential, accountUsage, userUsage } = request;
  const marginBytes = (accountUsage.total + userUsage.total + 2 * bytes) / 4;
  if (isEssential && freeBytes - bytes >= marginBytes / 16) return true;
  if (use === "connections" || use === "watches" || use === "waiters") {
    if (!fitsLongLivedLimit(request, capacityBytes)) return false;
  } else if (
    accountUsage.requests + accountUsage.pending + accountUsage.replies + bytes <=
    CONNECTION_ALLOWANCE_BYTES
  ) {
    if (use !== "backups") return true;
  }
  const reserveBytes = ESSENTIAL_RESERVE_FRACTION * capacityBytes;
  if (request.otherUploadsBytes === 0) {
    // No other upload of this user has been granted memory yet, but some may be waiting with their
    // first bytes buffered. Buffered bytes normally increase the required margin, and are freed
    // only after their upload is granted memory. Ignore them here, or the waiting uploads could
    // block each other forever.
    const marginForBufferedBytes = (accountUsage.requests + userUsage.requests) / 4;
    if (freeBytes - bytes >= marginBytes - marginForBufferedBytes + reserveBytes) return true;
  } else if (
    request.otherUploadsBytes !== null &&
    request.otherUploadsBytes + bytes > UPLOAD_FRACTION * capacityBytes
  ) {
    return false;
  }
  return freeBytes - bytes >= (request.isLightUser ? reserveBytes / 2 : marginBytes + reserveBytes);
}

/**
 * Whether the user stays within its limit for long-lived memory: connections, watches and waiters.
 * Without this limit, long-lived memory could leave no room for the user's requests.
 */
function fitsLongLivedLimit(
  { use, bytes, accountUsage, userUsage }: MemoryRequest,
  capacityBytes: number,
): boolean {
  // The limit is normally half of the pool. For `connections` it is 5/8, so that a user at the
  // normal limit can still connect. But lease keep-alive streams also count as `connections`, so
  // one connection with many streams could use up that extra eighth. To prevent this, a connection
  // that holds over a quarter of the pool gets only the normal limit.
  const share =
    use === "connections" && accountUsage.longLivedBytes <= capacityBytes / 4 ? 5 / 8 : 1 / 2;
  return userUsage.longLivedBytes + bytes <= share * capacityBytes;
}

/**
 * The most memory that one request could be granted once all short-lived memory has been freed. The
 * formula is the margin rule of {@link canGrant}, solved for `bytes`.
 */
export function maxAttainableBytes(
  capacityBytes: number,
  { pool, user, account }: Readonly<Record<"pool" | "user" | "account", Usage>>,
): number {
  const longLivedWithMarginBytes =
    pool.longLivedBytes + (account.longLivedBytes + user.longLivedBytes) / 4;
  return maxRequestBytes(capacityBytes) - Math.ceil(longLivedWithMarginBytes / 1.5);
}

/**
 * The most memory that one request can get from an unused pool. The divisor is 1.5 because
 * {@link canGrant} requires a margin of half the request's size.
 */
export function maxRequestBytes(capacityBytes: number): number {
  return Math.floor((capacityBytes * (1 - ESSENTIAL_RESERVE_FRACTION)) / 1.5);
}
