import type { Readable, Writable } from "node:stream";
import type { EtcdError } from "@quorate/wire/etcd";
import { Code } from "@quorate/wire/etcd";
import type { CallTransport, Route } from "./api-call.ts";
import { copyIfView } from "../encoding/byte-queue.ts";
import { type Exchange, reply } from "../exchange.ts";
import { toJson } from "../encoding/json-codec.ts";
import { JsonFraming } from "../encoding/json-framing.ts";
import { type Metadata, parseMetadata } from "../encoding/metadata.ts";

export const JSON_HEADERS = { "content-type": "application/json" } as const;

type HttpStatus = readonly [code: number, text: string];

const BAD_REQUEST: HttpStatus = [400, "Bad Request"];
const CONFLICT: HttpStatus = [409, "Conflict"];
const SERVER_ERROR: HttpStatus = [500, "Internal Server Error"];

const HTTP_STATUSES: Readonly<Record<number, HttpStatus>> = {
  [Code.canceled]: [499, "Client Closed Request"],
  [Code.invalidArgument]: BAD_REQUEST,
  [Code.deadlineExceeded]: [504, "Gateway Timeout"],
  [Code.notFound]: [404, "Not Found"],
  [Code.alreadyExists]: CONFLICT,
  [Code.permissionDenied]: [403, "Forbidden"],
  [Code.resourceExhausted]: [429, "Too Many Requests"],
  [Code.failedPrecondition]: BAD_REQUEST,
  [Code.aborted]: CONFLICT,
  [Code.outOfRange]: BAD_REQUEST,
  [Code.unimplemented]: [501, "Not Implemented"],
  [Code.unavailable]: [503, "Service Unavailable"],
  [Code.unauthenticated]: [401, "Unauthorized"],
};

/**
 * The HTTP input and output of one call to etcd's JSON gateway. A streaming call sends each
 * response as one line of JSON.
 */
export class GatewayCallTransport implements CallTransport {
  readonly encoding = "json";
  readonly input: Readable;
  readonly output: Writable;
  readonly metadata: Metadata;
  readonly framing: JsonFraming;
  readonly #httpExchange: Exchange;
  readonly #method: Route["method"];
  #hasSentHeaders = false;

  constructor(exchange: Exchange, method: Route["method"], maxTxnOps: number) {
    this.input = exchange.input;
    this.output = exchange.output;
    this.metadata = parseMetadata(exchange.headers);
    const declaredBytes = Number(exchange.headers["content-length"]);
    this.framing = new JsonFraming(
      method.request,
      method.kind !== "bidirectional",
      declaredBytes,
      maxTxnOps,
    );
    this.#httpExchange = exchange;
    this.#method = method;
  }

  encode(response: object): Buffer {
    const result = toJson(this.#method.response, response);
    const isUnary = this.#method.kind === "unary";
    return Buffer.from(isUnary ? JSON.stringify(result) : `${JSON.stringify({ result })}\n`);
  }

  write(bytes: Buffer, onSent: () => void): void {
    this.#sendHeadersOnce(200);
    this.output.write(bytes, onSent);
  }

  finish(error: EtcdError | undefined, body?: Buffer): void {
    if (body !== undefined) {
      this.#httpExchange.respond(200, { ...JSON_HEADERS, "content-length": body.length });
      this.output.end(copyIfView(body));
    } else if (error === undefined) {
      this.#sendHeadersOnce(200);
      this.output.end();
    } else if (this.#method.kind === "unary") {
      // Once part of the body is sent, it is too late for an error status. Abort the response, so
      // that it does not look complete.
      if (this.#hasSentHeaders) this.output.destroy(error);
      else replyWithJsonError(this.#httpExchange, error);
    } else {
      const { code, message } = error;
      const [status, text] = HTTP_STATUSES[code] ?? SERVER_ERROR;
      // Clients of etcd 3.6 read `code`, and older ones `grpc_code`.
      const details = { code, message, grpc_code: code, http_code: status, http_status: text };
      this.#sendHeadersOnce(status);
      this.output.end(`${JSON.stringify({ error: details })}\n`);
    }
  }

  #sendHeadersOnce(status: number): void {
    if (!this.#hasSentHeaders) this.#httpExchange.respond(status, JSON_HEADERS);
    this.#hasSentHeaders = true;
  }
}

/**
 * Replies with an error in JSON. Its text appears twice: in `error` for older clients, and in
 * `message` for newer ones.
 */
export function replyWithJsonError(exchange: Exchange, { code, message }: EtcdError): void {
  const [status] = HTTP_STATUSES[code] ?? SERVER_ERROR;
  reply(exchange, status, JSON.stringify({ error: message, code, message }), JSON_HEADERS);
}
