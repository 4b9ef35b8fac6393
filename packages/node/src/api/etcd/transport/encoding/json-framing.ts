import { LIMITS } from "@quorate/wire";
import type { Message } from "@quorate/wire/etcd";
import { Code, EtcdError, GRPC_PREFIX_BYTES } from "@quorate/wire/etcd";
import { ByteQueue, copyIfView } from "./byte-queue.ts";
import { type Framing, TOO_LARGE_FOR_ANONYMOUS, tooLarge } from "./framing.ts";
import { fromJson } from "./json-codec.ts";
import { JsonScan } from "./json-scan.ts";
import { fieldLimitFor } from "./message-scan.ts";
import {
  ANONYMOUS_MESSAGE_MAX_BYTES,
  JSON_MAX_BYTES,
  MESSAGE_MAX_BYTES,
  SMALL_REQUEST_BYTES,
} from "../limits.ts";

const EMPTY: Buffer = Buffer.alloc(0);
const SPACE = 0x20;

/**
 * Splits the body of a call to etcd's JSON gateway into requests. The body is a sequence of JSON
 * objects, with or without whitespace between them.
 */
export class JsonFraming implements Framing {
  /** Set while the caller has not authenticated. A lower size limit then applies. */
  isAnonymous = false;
  readonly #requestType: Message<unknown>;
  readonly #cappedContentLength: number;
  readonly #jsonValuesMax: number;
  readonly #queue = new ByteQueue();
  /**
   * True if the RPC takes exactly one request, and that request has not arrived yet. If the body
   * ends in this state, the RPC gets an empty request.
   */
  #awaitsRequest: boolean;
  /** The progress in finding the end of the first JSON object in `#queue`. */
  #scan: JsonScan | null = null;

  /** `contentLength` is the value of the `Content-Length` header, or NaN if there is none. */
  constructor(
    type: Message<unknown>,
    takesOneRequest: boolean,
    contentLength: number,
    maxTxnOps: number = LIMITS.transactionOperations.value,
  ) {
    this.#jsonValuesMax = fieldLimitFor(type, LIMITS.jsonValues.value, maxTxnOps);
    this.#requestType = type;
    this.#awaitsRequest = takesOneRequest;
    this.#cappedContentLength = contentLength < JSON_MAX_BYTES ? contentLength : JSON_MAX_BYTES;
  }

  push(chunk: Buffer): void {
    this.#queue.push(chunk);
  }

  /**
   * Copies the unread input out of the chunks that were passed to `push`, so that no reference to
   * those chunks is kept. Returns how many bytes of memory the input queue holds.
   */
  copyBorrowedBytes(): number {
    return this.#queue.copyBorrowedBytes();
  }

  nextMessageMaxBytes(): number {
    const scan = this.#scanNextObject();
    if (scan === null) return 0;
    if (scan.isComplete || scan.scannedBytes <= SMALL_REQUEST_BYTES) return scan.scannedBytes;
    return Math.min(this.#cappedContentLength, this.#maxBytes());
  }

  next(): Buffer | null {
    const scan = this.#scanNextObject();
    if (scan?.isComplete !== true) return null;
    const text = scan.toText(this.#unreadBytes());
    this.#queue.skip(scan.scannedBytes);
    this.#scan = null;
    this.#awaitsRequest = false;
    const frame = this.#requestType.frame(fromJson(this.#requestType, text) as never);
    const message = frame.subarray(GRPC_PREFIX_BYTES);
    if (message.length > MESSAGE_MAX_BYTES) throw tooLarge(message.length);
    return copyIfView(message);
  }

  finish(): Buffer | null {
    if (this.#scan !== null) throw new EtcdError(Code.invalidArgument, "unexpected EOF");
    const message = this.#awaitsRequest ? EMPTY : null;
    this.#awaitsRequest = false;
    return message;
  }

  clear(): void {
    this.#queue.skip(this.#queue.length);
    this.#scan = null;
  }

  #maxBytes(): number {
    return this.isAnonymous ? ANONYMOUS_MESSAGE_MAX_BYTES : JSON_MAX_BYTES;
  }

  #unreadBytes(): Buffer {
    const { buffer, start, end } = this.#queue;
    return buffer.subarray(start, end);
  }

  /**
   * Scans the bytes of the next JSON object that have arrived so far. Returns null if none have
   * arrived.
   */
  #scanNextObject(): JsonScan | null {
    if (this.#scan === null) {
      const start = this.#unreadBytes().findIndex((byte) => byte > SPACE);
      this.#queue.skip(start < 0 ? this.#queue.length : start);
      if (start < 0) return null;
      this.#scan = new JsonScan(this.#jsonValuesMax);
    }
    const scan = this.#scan;
    const maxBytes = this.#maxBytes();
    scan.advance(this.#unreadBytes().subarray(0, maxBytes));
    if (scan.isComplete || this.#queue.length <= maxBytes) return scan;
    throw this.isAnonymous ? TOO_LARGE_FOR_ANONYMOUS : tooLarge(`over ${JSON_MAX_BYTES} of JSON`);
  }
}
