import type { IncomingHttpHeaders } from "node:http";
import type { OutgoingHttpHeaders, ServerHttp2Stream } from "node:http2";
import type { EtcdError, Message } from "@quorate/wire/etcd";
import type { CallTransport } from "./api-call.ts";
import { copyIfView } from "../encoding/byte-queue.ts";
import { GrpcFraming } from "../encoding/grpc-framing.ts";
import { type Metadata, parseMetadata } from "../encoding/metadata.ts";

const RESPONSE_HEADERS = { ":status": 200, "content-type": "application/grpc" } as const;
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false } as const;
const TRAILERS_ONLY = { endStream: true, sendDate: false } as const;
const OK_TRAILERS = { "grpc-status": "0" } as const;

/** Clients limit the size of headers, some to 8 KiB. */
const STATUS_MAX_CHARACTERS = 800;

/** A reply below this size is passed to Node.js as a string instead of a buffer. See `finish`. */
const STRING_REPLY_MAX_BYTES = 4096;

/**
 * After a call is refused, the rest of its request is read and discarded for this long. Then its
 * stream is reset.
 */
export const REFUSED_REQUEST_DRAIN_MS = 1000;

/** The gRPC transport of one call, on one HTTP/2 stream. */
export class GrpcWire implements CallTransport {
  readonly encoding = "grpc";
  readonly input: ServerHttp2Stream;
  readonly output: ServerHttp2Stream;
  readonly metadata: Metadata;
  readonly framing: GrpcFraming;
  readonly #responseType: Message<object>;

  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    responseType: Message<object>,
  ) {
    this.input = stream;
    this.output = stream;
    this.metadata = parseMetadata(headers);
    this.framing = new GrpcFraming(headers["grpc-encoding"]);
    this.#responseType = responseType;
  }

  encode(response: object): Buffer {
    return this.#responseType.frame(response);
  }

  write(bytes: Buffer, onSent: () => void): void {
    const stream = this.output;
    if (isStreamClosed(stream)) return;
    if (!stream.headersSent) stream.respond(RESPONSE_HEADERS, WITH_TRAILERS);
    stream.write(bytes, onSent);
  }

  finish(error: EtcdError | undefined, reply?: Buffer): void {
    const stream = this.output;
    if (isStreamClosed(stream)) return;
    if (!stream.headersSent) {
      if (reply === undefined) return refuseGrpc(stream, error);
      stream.respond(RESPONSE_HEADERS, WITH_TRAILERS);
    }
    stream.on("wantTrailers", () => {
      if (isStreamClosed(stream)) return;
      stream.sendTrailers(statusTrailers(error));
      if (!stream.readableEnded) closeSoon(stream);
    });
    // `reply` may be a view into a much larger buffer. Send a copy, so that a slow client does not
    // keep that buffer alive. A small reply is converted to a Latin-1 string, which preserves its
    // bytes, and which Node.js copies itself. That is cheaper than `copyIfView`, which may allocate
    // outside the buffer pool.
    if (reply === undefined) stream.end();
    else if (reply.length < STRING_REPLY_MAX_BYTES) stream.end(reply.toString("latin1"), "latin1");
    else stream.end(copyIfView(reply));
  }
}

/** Ends a call that has sent nothing yet. */
export function refuseGrpc(stream: ServerHttp2Stream, error: EtcdError | undefined): void {
  if (isStreamClosed(stream)) return;
  stream.respond({ ...RESPONSE_HEADERS, ...statusTrailers(error) }, TRAILERS_ONLY);
  stream.resume();
  // The client may still be sending its request, so wait before resetting the stream. Node.js reads
  // data that arrives after a reset, but never passes it to the stream. overhead-meter.ts would
  // count that data as protocol overhead, and could conclude that the client is flooding the
  // connection.
  const timer = setTimeout(
    () => isStreamClosed(stream) || stream.close(),
    REFUSED_REQUEST_DRAIN_MS,
  ).unref();
  stream.once("close", () => clearTimeout(timer));
}

/**
 * Whether the stream is closed. Check this instead of relying on the `close` event: a request and
 * the client's reset can arrive in the same socket read, and the event fires only later.
 */
export function isStreamClosed(stream: ServerHttp2Stream): boolean {
  return stream.destroyed || stream.closed;
}

/** Stops a client that is still sending, once the status has been written (RFC 9113 §8.1). */
function closeSoon(stream: ServerHttp2Stream): void {
  setImmediate(() => stream.readableEnded || stream.close());
}

function statusTrailers(error: EtcdError | undefined): OutgoingHttpHeaders {
  if (error === undefined) return OK_TRAILERS;
  const text = error.message.slice(0, STATUS_MAX_CHARACTERS).toWellFormed();
  return {
    "grpc-status": String(error.code),
    "grpc-message": text.trim().replaceAll(/[^ -$&-~]+/gu, encodeURIComponent),
  };
}
