import { Code, EtcdError, GRPC_PREFIX_BYTES } from "@quorate/wire/etcd";
import { MESSAGE_MAX_BYTES } from "./limits.ts";
import type { Framing } from "./request-reader.ts";

const EMPTY: Buffer = Buffer.alloc(0);

/** Deflate expands no input by more. */
const GZIP_RATIO_MAX = 1032;

/** gRPC's messages: a flag for compression, a length, and the bytes. */
export class GrpcFraming implements Framing {
  /** The call's `grpc-encoding`. */
  readonly #encoding: unknown;
  #pending = EMPTY;
  /** The length of the message whose prefix has been read, or -1. */
  #length = -1;
  #isCompressed = false;
  /** A message that spans chunks. They are copied, because each may keep a whole socket read alive. */
  #body: Buffer | null = null;
  #filledBytes = 0;

  constructor(encoding: unknown) {
    this.#encoding = encoding;
  }

  get bufferedBytes(): number {
    return this.#pending.length + (this.#body?.length ?? 0);
  }

  push(chunk: Buffer): void {
    this.#pending = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
  }

  expectedBytes(): number {
    if (this.#length < 0 && this.#pending.length >= GRPC_PREFIX_BYTES) this.#readPrefix();
    if (!this.#isCompressed) return this.#length;
    return Math.min(this.#length * GZIP_RATIO_MAX, MESSAGE_MAX_BYTES);
  }

  next(): Buffer | null {
    const length = this.#length;
    if (length < 0) {
      if (this.#pending.length > 0) this.#pending = Buffer.from(this.#pending);
      return null;
    }
    let message = this.#take(length - this.#filledBytes);
    if (message.length < length) {
      this.#body ??= Buffer.allocUnsafe(length);
      this.#filledBytes += message.copy(this.#body, this.#filledBytes);
      if (this.#filledBytes < length) return null;
      message = this.#body;
    }
    this.#length = -1;
    this.#body = null;
    this.#filledBytes = 0;
    return this.#isCompressed ? gunzip(message) : message;
  }

  finish(): null {
    if (this.#length < 0 && this.#pending.length === 0) return null;
    throw new EtcdError(Code.internal, "grpc: the request ends in the middle of a message");
  }

  #readPrefix(): void {
    const length = this.#pending.readUInt32BE(1);
    this.#isCompressed = this.#pending[0] !== 0;
    if (length > MESSAGE_MAX_BYTES) {
      const text = `grpc: received message larger than max (${length} vs. ${MESSAGE_MAX_BYTES})`;
      throw new EtcdError(Code.resourceExhausted, text);
    }
    if (this.#isCompressed && this.#encoding !== "gzip") {
      throw new EtcdError(Code.unimplemented, "grpc: only gzip compression is supported");
    }
    this.#length = length;
    this.#pending = this.#pending.subarray(GRPC_PREFIX_BYTES);
  }

  #take(maxBytes: number): Buffer {
    const pending = this.#pending;
    const isAll = pending.length <= maxBytes;
    this.#pending = isAll ? EMPTY : pending.subarray(maxBytes);
    return isAll ? pending : pending.subarray(0, maxBytes);
  }
}

function gunzip(message: Buffer): Buffer {
  try {
    const options = { maxOutputLength: MESSAGE_MAX_BYTES };
    return process.getBuiltinModule("node:zlib").gunzipSync(message, options);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE") {
      const text = `grpc: received message after decompression larger than max (${MESSAGE_MAX_BYTES})`;
      throw new EtcdError(Code.resourceExhausted, text);
    }
    throw new EtcdError(Code.internal, "grpc: the message is not valid gzip", { cause });
  }
}
