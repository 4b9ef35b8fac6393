/*
 * Limits on the resources of one client. docs/reference/limits.md lists those that a client can run
 * into.
 */
import { LIMITS } from "@quorate/wire";

const MIB = 1024 * 1024;

/**
 * etcd's limit on a gRPC message: a request of 1.5 MiB, plus a margin so that a slightly larger one
 * gets a specific error.
 */
export const MESSAGE_MAX_BYTES: number = LIMITS.grpcMessageBytes.value;
/** The size limit for a message in JSON, where bytes are base64. */
export const JSON_MAX_BYTES: number = LIMITS.jsonMessageBytes.value;
/**
 * The size limit for a login, and for any message from an unauthenticated caller. A watch request
 * with the longest keys fits.
 */
export const ANONYMOUS_MESSAGE_MAX_BYTES: number = LIMITS.anonymousMessageBytes.value;
export const FIELDS_MAX: number = LIMITS.grpcFields.value;
export const HEADERS_MAX_BYTES: number = 16 * 1024;

/** Open calls per connection, apart from streams and waits for locks. An HTTP/2 client queues further ones. */
export const CALLS_MAX: number = LIMITS.openCalls.value;
/**
 * Open calls per connection before the client has logged in, if the cluster has authentication
 * enabled.
 */
export const ANONYMOUS_CALLS_MAX: number = LIMITS.anonymousCalls.value;
/** HTTP/1.1 requests that a client may send ahead of their replies. */
export const PIPELINED_MAX = 32;

/** A request up to this size never waits for others. */
export const SMALL_REQUEST_BYTES: number = 4 * 1024;
/**
 * The total size of one connection's larger requests in progress. The Raft log is ordered, so they
 * delay other clients' writes.
 */
export const LARGE_REQUESTS_MAX_BYTES: number = 4 * 1024 * 1024;

/** HTTP/2's flow control of requests. */
export const WINDOWS = {
  /** Each stream's normal window, which is the protocol's default. A paused call buffers this much. */
  narrowBytes: 65_535,
  /**
   * The connection's window, and each stream's while the client sends large requests. During that
   * time it is charged to the memory budget.
   */
  wideBytes: (2 * MIB) as number,
  /** The windows narrow again after this long without a large request. */
  idleMs: 10_000,
} as const;

/** A stream is not writable while it has this many unsent bytes. */
export const STREAM_UNSENT_MAX_BYTES: number = 256 * 1024;
/**
 * A connection is congested when its streams together have this many unsent bytes. A stream is then
 * writable only if it has nothing unsent.
 */
export const CONGESTED_BYTES: number = 4 * 1024 * 1024;
/**
 * When a connection's streams together have this many unsent bytes, only lease keep-alive streams
 * remain writable. The threshold is lower on a node with little memory.
 */
export const SATURATED_BYTES: number = 32 * 1024 * 1024;

/**
 * How long each phase of an event loop iteration may work on requests of users, and of
 * unauthenticated clients (`strangers`).
 */
export const TURN_MS = { users: 10, strangers: 2 } as const;

/**
 * Limits on the request body frames that may arrive in one event loop iteration. A new call counts
 * as `call` frames.
 */
export const FRAMES = {
  call: 4,
  /**
   * The limit on an authenticated connection, per stream that it may have. It allows opening all
   * streams at once.
   */
  perStream: 6,
  /**
   * The limit for all unauthenticated connections together. Once it is exceeded, each may send only
   * `perConnectionWhenOverloaded`.
   */
  strangersMax: (12 * ANONYMOUS_CALLS_MAX) as number,
  perConnectionWhenOverloaded: 24,
} as const;

/** Limits on the bytes of a connection that are not request bodies. */
export const OVERHEAD = {
  /**
   * `maxBytes` limits one connection, beyond the allowance (credit) that its calls have earned.
   * `sharedMaxBytes` limits the total of a user's connections, excluding the busiest.
   */
  users: { maxBytes: (8 * MIB) as number, sharedMaxBytes: (64 * MIB) as number, pollMs: 200 },
  /** All unauthenticated clients count as one user. */
  strangers: { maxBytes: (128 * 1024) as number, sharedMaxBytes: (2 * MIB) as number, pollMs: 20 },
  /** The half-life of the byte count that is compared with `sharedMaxBytes`. */
  halfLifeMs: 500,
  /**
   * The credit that each call earns. It covers the call's headers, and one flow-control window of
   * body data, which may still be in flight if the call is refused.
   */
  callBytes: (HEADERS_MAX_BYTES + 64 * 1024) as number,
  /** The framing of one part of a body. */
  partBytes: 64,
  /** The credit earned per millisecond, which covers the pings of an idle client. */
  bytesPerMs: 4,
  /**
   * The cap on accumulated credit. It covers an unauthenticated client whose calls are all refused
   * before their bodies arrive.
   */
  creditMaxBytes: (ANONYMOUS_CALLS_MAX * (HEADERS_MAX_BYTES + 64 * 1024)) as number,
} as const;
