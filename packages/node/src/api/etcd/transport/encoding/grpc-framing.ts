import { promisify } from "node:util";
import { Code, EtcdError, GRPC_PREFIX_BYTES } from "@quorate/wire/etcd";
import { ByteQueue, copyIfView } from "./byte-queue.ts";
import { type Framing, TOO_LARGE_FOR_ANONYMOUS, tooLarge } from "./framing.ts";
import { ANONYMOUS_MESSAGE_MAX_BYTES, MESSAGE_MAX_BYTES } from "../limits.ts";

/** The highest compression ratio that deflate can achieve. */
const GZIP_RATIO_MAX = 1032;
/**
 * Compressed messages up to this size are inflated on the main thread, and larger ones in the
 * thread pool. Malicious gzip data can take 45 ms per MiB.
 */
const INLINE_GZIP_MAX_BYTES = 128 * 1024;

/**
 * The latest background decompression. Decompressions run one at a time, so that they leave room in
 * the thread pool for writes to the Raft log.
 */
let lastBackgroundGunzip: Promise<unknown> = Promise.resolve();
const ignore = (): void => undefined;

/**
 * Splits a request body into gRPC messages. Each consists of a compression flag, a length, and the
 * bytes.
 */
export class GrpcFraming implements Framing {
  /** Whether the call is unauthenticated, which lowers the limit on a message's size. */
  isAnonymous = false;
  /** Whether the call's `grpc-encoding` is gzip. */
  readonly #isGzipEncoding: boolean;
  readonly #queue = new ByteQueue();
  /** The length of the message whose prefix has been read, or -1. */
  #messageLength = -1;
  #isCompressed = false;
  #body: Buffer | null = null;
  #filledBytes = 0;

  constructor(encoding: unknown) {
    this.#isGzipEncoding = encoding === "gzip";
  }

  push(chunk: Buffer): void {
    this.#queue.push(chunk);
  }

  /**
   * Copies the unread input, so that it no longer points into a chunk passed to {@link push}.
   * Returns the number of bytes that this object now holds.
   */
  copyBorrowedBytes(): number {
    return this.#queue.copyBorrowedBytes() + (this.#body?.length ?? 0);
  }

  nextMessageMaxBytes(): number {
    if (this.#messageLength < 0 && this.#queue.length >= GRPC_PREFIX_BYTES) this.#readPrefix();
    if (!this.#isCompressed) return this.#messageLength;
    return Math.min(this.#messageLength * GZIP_RATIO_MAX, this.#maxBytes());
  }

  next(): Buffer | Promise<Buffer> | null {
    if (this.#messageLength < 0) return null;
    const queue = this.#queue;
    const body = (this.#body ??= Buffer.allocUnsafeSlow(this.#messageLength));
    const copiedBytes = queue.buffer.copy(body, this.#filledBytes, queue.start, queue.end);
    queue.skip(copiedBytes);
    this.#filledBytes += copiedBytes;
    if (this.#filledBytes < body.length) return null;
    this.#messageLength = -1;
    this.#body = null;
    this.#filledBytes = 0;
    return this.#isCompressed ? this.#gunzip(body) : body;
  }

  finish(): null {
    if (this.#messageLength < 0 && this.#queue.length === 0) return null;
    throw new EtcdError(Code.internal, "grpc: the request ends in the middle of a message");
  }

  clear(): void {
    this.#queue.skip(this.#queue.length);
    this.#body = null;
  }

  #maxBytes(): number {
    return this.isAnonymous ? ANONYMOUS_MESSAGE_MAX_BYTES : MESSAGE_MAX_BYTES;
  }

  #readPrefix(): void {
    const { buffer, start } = this.#queue;
    const length = buffer.readUInt32BE(start + 1);
    this.#isCompressed = buffer[start] !== 0;
    if (length > this.#maxBytes()) {
      throw this.isAnonymous ? TOO_LARGE_FOR_ANONYMOUS : tooLarge(length);
    }
    if (this.#isCompressed && !this.#isGzipEncoding) {
      throw new EtcdError(Code.unimplemented, "grpc: only gzip compression is supported");
    }
    this.#messageLength = length;
    this.#queue.skip(GRPC_PREFIX_BYTES);
  }

  #gunzip(message: Buffer): Buffer | Promise<Buffer> {
    const { gunzip, gunzipSync } = process.getBuiltinModule("node:zlib");
    const options = { maxOutputLength: this.#maxBytes() };
    if (message.length > INLINE_GZIP_MAX_BYTES) {
      const inflated = lastBackgroundGunzip.then(() => promisify(gunzip)(message, options));
      lastBackgroundGunzip = inflated.then(ignore, ignore);
      return inflated.then(copyIfView, (cause: unknown) => this.#throwGzipError(cause));
    }
    try {
      return copyIfView(gunzipSync(message, options));
    } catch (cause) {
      return this.#throwGzipError(cause);
    }
  }

  #throwGzipError(cause: unknown): never {
    if ((cause as NodeJS.ErrnoException).code !== "ERR_BUFFER_TOO_LARGE") {
      throw new EtcdError(Code.internal, "grpc: the message is not valid gzip", { cause });
    }
    if (this.isAnonymous) throw TOO_LARGE_FOR_ANONYMOUS;
    const text = `grpc: received message after decompression larger than max (${MESSAGE_MAX_BYTES})`;
    throw new EtcdError(Code.resourceExhausted, text);
  }
}
