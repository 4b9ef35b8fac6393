/*
 * Limits on the resources of one client. docs/reference/limits.md lists those that a client can run
 * into.
 */
import { LIMITS } from "@quorate/wire";

const MIB = 1024 * 1024;

/**
 * etcd's size limit for a gRPC message: the 1.5 MiB allowed for a request, plus a margin. The
 * margin lets a slightly oversized request get etcd's "request is too large" error instead of a
 * generic gRPC error.
 */
export const MESSAGE_MAX_BYTES: number = LIMITS.grpcMessageBytes.value;
/** The size limit for a message in JSON, where bytes are base64. */
export const JSON_MAX_BYTES: number = LIMITS.jsonMessageBytes.value;
/**
 * The size limit for a login, and for any message from an unauthenticated caller. It is large
 * enough for a watch request whose keys have the maximum length.
 */
export const ANONYMOUS_MESSAGE_MAX_BYTES: number = LIMITS.anonymousMessageBytes.value;
/** The maximum number of protobuf fields in a request, including those of nested messages. */
export const FIELDS_MAX: number = LIMITS.grpcFields.value;
export const HEADERS_MAX_BYTES: number = 16 * 1024;

/**
 * The maximum number of open calls per connection. Streaming calls, and calls that wait for a lock,
 * do not count. An HTTP/2 client queues the calls beyond this limit.
 */
export const CALLS_MAX: number = LIMITS.openCalls.value;
/**
 * Open calls per connection before the client has logged in, if the cluster has authentication
 * enabled.
 */
export const ANONYMOUS_CALLS_MAX: number = LIMITS.anonymousCalls.value;
/**
 * The maximum number of pipelined HTTP/1.1 requests, which a client sends without waiting for
 * earlier replies.
 */
export const PIPELINED_REQUESTS_MAX = 32;

/**
 * A request up to this size is exempt from {@link LARGE_REQUESTS_MAX_BYTES}, so it never waits for
 * other requests.
 */
export const SMALL_REQUEST_BYTES: number = 4 * 1024;
/**
 * The maximum total size of the large requests that one connection has in progress. It is limited
 * because they delay the writes of other clients that follow them in the Raft log.
 */
export const LARGE_REQUESTS_MAX_BYTES: number = 4 * 1024 * 1024;

/** HTTP/2's flow control of requests. */
export const FLOW_CONTROL_WINDOWS = {
  /** Each stream's normal window, which is the protocol's default. A paused call buffers this much. */
  narrowBytes: 65_535,
  /**
   * The connection's window. Each stream's window also grows to this size while the client sends
   * large requests. Only during that time is the window charged to the memory budget.
   */
  wideBytes: (2 * MIB) as number,
  /** Each stream's window shrinks back to `narrowBytes` after this long without a large request. */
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
 * The maximum time spent on requests in each phase of an event loop iteration. `users` is the limit
 * for authenticated clients, and `strangers` for unauthenticated ones.
 */
export const TIME_SLICE_MS = { users: 10, strangers: 2 } as const;

/**
 * Limits on how many request body frames may arrive in one event loop iteration. A connection that
 * exceeds its limit is closed.
 */
export const FRAME_LIMITS = {
  /** Opening a call counts as this many frames. */
  framesPerOpenedCall: 4,
  /**
   * An authenticated connection's frame limit is this number times its maximum number of streams.
   * That limit lets the client open all of its streams at once.
   */
  perStream: 6,
  /**
   * The frame limit for all unauthenticated connections together. Once this limit is exceeded, each
   * of those connections may send only `perConnectionWhenOverloaded` frames.
   */
  unauthenticatedTotalMax: (12 * ANONYMOUS_CALLS_MAX) as number,
  perConnectionWhenOverloaded: 24,
} as const;

/**
 * Limits on overhead: the bytes that a client sends besides request bodies, such as headers and
 * pings. Normal use needs some overhead, so each connection has an allowance of bytes, called its
 * credit. The credit grows with each call, and as time passes.
 */
export const OVERHEAD_LIMITS = {
  /**
   * For authenticated clients, checked every `pollMs`:
   * - `maxBytes`: how far one connection's overhead may exceed its credit.
   * - `sharedMaxBytes`: the limit on the recent overhead of all of a user's connections, not
   * counting the busiest one.
   */
  users: { maxBytes: (8 * MIB) as number, sharedMaxBytes: (64 * MIB) as number, pollMs: 200 },
  /** The same limits for unauthenticated clients, which together count as one user. */
  strangers: { maxBytes: (128 * 1024) as number, sharedMaxBytes: (2 * MIB) as number, pollMs: 20 },
  /** The recent overhead, which `sharedMaxBytes` limits, decays with this half-life. */
  halfLifeMs: 500,
  /**
   * The credit that each call earns. It covers the call's headers, and one flow-control window of
   * body data, which may still be in flight if the call is refused.
   */
  creditBytesPerCall: (HEADERS_MAX_BYTES + 64 * 1024) as number,
  /** The framing bytes allowed for each chunk of a request body. */
  creditBytesPerBodyChunk: 64,
  /** The credit earned per millisecond, which covers the pings of an idle client. */
  creditBytesPerMs: 4,
  /**
   * The most credit that a connection can save up. It is enough for an unauthenticated client that
   * opens as many calls as it may, and has them all refused while their bodies are in flight.
   */
  creditMaxBytes: (ANONYMOUS_CALLS_MAX * (HEADERS_MAX_BYTES + 64 * 1024)) as number,
} as const;
