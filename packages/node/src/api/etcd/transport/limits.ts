/* What one client may cost. docs/reference/limits.md lists those that a client can meet. */
import { LIMITS } from "@quorate/wire";

const MIB = 1024 * 1024;

/** etcd's limit on a gRPC message: a request of 1.5 MiB, and some room to report a larger one. */
export const MESSAGE_MAX_BYTES: number = LIMITS.grpcMessageBytes.value;
/** The same in JSON, where bytes are base64. */
export const JSON_MAX_BYTES: number = LIMITS.jsonMessageBytes.value;
/** A message from a caller that is no valid user, or a login. It has room for a watch of the longest keys. */
export const ANONYMOUS_MESSAGE_MAX_BYTES: number = LIMITS.anonymousMessageBytes.value;
export const FIELDS_MAX: number = LIMITS.grpcFields.value;
export const HEADERS_MAX_BYTES: number = 16 * 1024;

/** Open calls per connection, apart from streams and waits for locks. An HTTP/2 client queues further ones. */
export const CALLS_MAX: number = LIMITS.openCalls.value;
/** The same until a client of a cluster with authentication has logged in. */
export const ANONYMOUS_CALLS_MAX: number = LIMITS.anonymousCalls.value;
/** HTTP/1.1 requests that a client may send ahead of their replies. */
export const PIPELINED_MAX = 32;

/** A request up to this size never waits for others. */
export const SMALL_REQUEST_BYTES: number = 4 * 1024;
/** Larger requests in progress per connection. The log is ordered, so they delay other clients' writes. */
export const LARGE_REQUESTS_MAX_BYTES: number = 4 * 1024 * 1024;

/** HTTP/2's flow control of requests. */
export const WINDOWS = {
  /** Each stream's, which is the protocol's default. A call that waits buffers this much. */
  narrowBytes: 65_535,
  /** The connection's, and each stream's while the client sends large requests. It is charged then. */
  wideBytes: (2 * MIB) as number,
  /** The windows narrow again after this long without a large request. */
  idleMs: 10_000,
} as const;

/** A stream is not writable while it has this much unsent, or any while its connection is congested. */
export const STREAM_UNSENT_MAX_BYTES: number = 256 * 1024;
export const CONGESTED_BYTES: number = 4 * 1024 * 1024;
/** No stream of a connection is writable above this, or less on a small node. Keep-alives are exempt. */
export const SATURATED_BYTES: number = 32 * 1024 * 1024;

/** How long each phase of an event loop iteration may work on requests. */
export const TURN_MS = { users: 10, strangers: 2 } as const;

/** Parts of request bodies that may arrive in one event loop iteration. A new call counts as `call` parts. */
export const FRAMES = {
  call: 4,
  /** On a user's connection, for each stream that it may have. That is room to open them all at once. */
  perStream: 6,
  /** On all connections without a valid user. Beyond it, each may have only `crowdedMax`. */
  strangersMax: (12 * ANONYMOUS_CALLS_MAX) as number,
  crowdedMax: 24,
} as const;

/** Limits on the bytes of a connection that are not request bodies. */
export const OVERHEAD = {
  /**
   * `maxBytes` is for one connection, beyond its credit. `sharedMaxBytes` is for all of a user's
   * connections but the busiest.
   */
  users: { maxBytes: (8 * MIB) as number, sharedMaxBytes: (64 * MIB) as number, pollMs: 200 },
  /** All unauthenticated clients count as one user. */
  strangers: { maxBytes: (128 * 1024) as number, sharedMaxBytes: (2 * MIB) as number, pollMs: 20 },
  /** After this time, bytes count half against `sharedMaxBytes`. */
  halfLifeMs: 500,
  /**
   * The credit per call: its headers, and the window of its stream, which may be in flight when it
   * is refused.
   */
  callBytes: (HEADERS_MAX_BYTES + 64 * 1024) as number,
  /** The framing of one part of a body. */
  partBytes: 64,
  /** For the pings of an idle client. */
  bytesPerMs: 4,
  /** All calls of an unauthenticated client may be refused before their bodies arrive. */
  creditMaxBytes: (ANONYMOUS_CALLS_MAX * (HEADERS_MAX_BYTES + 64 * 1024)) as number,
} as const;
