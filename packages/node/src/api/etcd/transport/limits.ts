/* What one client may cost. The manual lists these in docs/guides/etcd-api.md. */
import { LIMITS } from "@quorate/wire";

/** etcd's limit on a gRPC message: a request of 1.5 MiB, and some room to report a larger one. */
export const MESSAGE_MAX_BYTES: number = LIMITS.grpcMessageBytes.value;
/** The same in JSON, where bytes are base64. */
export const JSON_MAX_BYTES: number = LIMITS.jsonMessageBytes.value;
export const HEADERS_MAX_BYTES: number = 16 * 1024;

/** Open calls per connection. An HTTP/2 client queues further ones. */
export const CALLS_MAX = 4096;
/** The same until a client of a cluster with authentication has logged in. */
export const ANONYMOUS_CALLS_MAX = 128;
/** HTTP/1.1 requests that a client may send ahead of their replies. */
export const PIPELINED_MAX = 32;

/** A request up to this size never waits for others. */
export const SMALL_REQUEST_BYTES: number = 4 * 1024;
/** Larger requests in progress per connection. The log is ordered, so they delay other clients' writes. */
export const LARGE_REQUESTS_MAX_BYTES: number = 4 * 1024 * 1024;
/** What a call that is not being read can buffer: its flow control window, and Node's stream. */
export const PAUSED_CALL_MAX_BYTES: number = 128 * 1024;

/** A stream is not writable while it has this much unsent, or any while its connection is congested. */
export const STREAM_UNSENT_MAX_BYTES: number = 256 * 1024;
export const CONGESTED_BYTES: number = 4 * 1024 * 1024;
/** No stream of a connection is writable above this. One large change may be due to thousands of them. */
export const SATURATED_BYTES: number = 32 * 1024 * 1024;

/** Unsent replies and unfinished requests of all clients together. Then the slowest is disconnected. */
export const BUFFERED_MAX_BYTES: number = 256 * 1024 * 1024;
export const ANONYMOUS_BUFFERED_MAX_BYTES: number = 32 * 1024 * 1024;
/** A message counts this much at most, so that a single huge reply can still be sent. */
export const MESSAGE_COUNTS_MAX_BYTES: number = 16 * 1024 * 1024;
