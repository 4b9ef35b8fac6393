import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http";
import type { Readable, Writable } from "node:stream";

/** One HTTP request and its response, over HTTP/1.1 or HTTP/2. */
export interface Exchange {
  readonly method: string;
  /** The path and the query. */
  readonly target: string;
  readonly headers: IncomingHttpHeaders;
  readonly input: Readable;
  /** Emits `close` last, whether or not the response was completed. */
  readonly output: Writable;
  /** Sends the response's headers. Does nothing if the client has gone. */
  respond(status: number, headers: OutgoingHttpHeaders): void;
}

/** Sends a whole response, and discards the rest of the request. */
export function reply(
  exchange: Exchange,
  status: number,
  text: string,
  headers: OutgoingHttpHeaders = { "content-type": "text/plain; charset=utf-8" },
): void {
  exchange.input.resume();
  exchange.respond(status, { ...headers, "content-length": Buffer.byteLength(text) });
  // For a HEAD request over HTTP/2, Node.js ends the response as soon as the headers are sent.
  if (!exchange.output.writableEnded) exchange.output.end(text);
}
