import { unclearedBytes } from "../../protocol/bytes.ts";
import { CODECS, requestIdIn } from "../../protocol/codec/index.ts";
import { FrameError } from "../../protocol/errors.ts";
import { markLasting } from "../../protocol/lasting-memory.ts";
import { FRAME_BODY_MAX_BYTES, FRAME_PREFIX_BYTES } from "../../protocol/limits.ts";

/** A body of at most this size is read without calling `FrameAdmission.admit`. */
export const SMALL_BODY_BYTES: number = 8 * 1024;

/**
 * How much of a large body is read before deciding whether to admit it. This is enough for a
 * request's id, or for the header of a Fragment (one chunk of a larger frame).
 */
const BODY_HEAD_BYTES = 32;

/**
 * A client sends a large frame as several Fragments, and may send keepalive messages (Ping and
 * Pong) between them. The client sends at most one Ping and one Pong per this many bytes of data.
 */
const DATA_PER_PING_MIN_BYTES = 1024;
const PING_MAX_BYTES = 24;

const NO_BYTES: Uint8Array = new Uint8Array(0);

/**
 * Admission control for one client connection. Decides whether each incoming frame is read now,
 * read later or discarded, before the frame is buffered or decoded.
 */
export interface FrameAdmission {
  /**
   * Called before each body is decoded. If it returns false, reading stops until
   * `Connection.resumeFrames` is called.
   */
  isReady(): boolean;
  /**
   * Called before reading a body larger than {@link SMALL_BODY_BYTES}. If it returns `wait`,
   * reading stops until `Connection.resumeFrames`, which calls it again. If it returns `skip`, the
   * body is discarded as it arrives. `requestId` is null if the body is not a request.
   */
  admit(bodyBytes: number, requestId: number | null): "read" | "wait" | "skip";
  /** More of an admitted body has arrived. */
  onProgress(): void;
}

export interface FrameSink {
  isOpen(): boolean;
  onBody(body: Uint8Array): void;
}

/**
 * Splits a client's byte stream into frame bodies, and can pause before any frame. A nested reader
 * reassembles frames that were sent as Fragments. The data of a large Fragment goes straight to
 * that reader, so that it is not buffered twice.
 */
export class AdmissionReader {
  readonly #admission: FrameAdmission;
  readonly #sink: FrameSink;
  /** The nested reader for the frames that Fragments carry. Null in the nested reader itself. */
  readonly #fragmentReader: AdmissionReader | null;
  #chunks: Uint8Array[] = [];
  /** Position in the first chunk. */
  #chunkOffset = 0;
  #state: "prefix" | "head" | "admitting" | "body" | "skipping" | "fragment" = "prefix";
  #prefixBytesRead = 0;
  #bodyBytes = 0;
  /** How much of the body has been consumed. */
  #consumedBytes = 0;
  #buffer: Uint8Array = NO_BYTES;
  /** A complete body that was not delivered yet. */
  #completeBody: Uint8Array | null = null;
  /**
   * How many Pings or Pongs may still be delivered without asking `isReady`. They arrive between
   * the Fragments of an upload. If reading paused at one of them, the Fragments behind it would
   * pile up in the buffer.
   */
  #exemptPingsLeft = 0;
  #isPaused = false;

  constructor(admission: FrameAdmission, sink: FrameSink, fragmentSink: FrameSink | null) {
    this.#admission = admission;
    this.#sink = sink;
    this.#fragmentReader =
      fragmentSink === null ? null : new AdmissionReader(admission, fragmentSink, null);
  }

  get isWaiting(): boolean {
    return this.#isPaused || this.#fragmentReader?.isWaiting === true;
  }

  /** Bytes buffered for incomplete bodies and unprocessed input. */
  get bufferedBytes(): number {
    let bytes =
      this.#buffer.length +
      (this.#completeBody?.length ?? 0) +
      (this.#fragmentReader?.bufferedBytes ?? 0);
    for (const chunk of this.#chunks) bytes += chunk.length;
    return bytes;
  }

  /**
   * @throws FrameError in the same cases as `FrameDecoder.push`. Errors from the sink are passed
   * on.
   */
  push(chunk: Uint8Array): void {
    if (chunk.length > 0) this.#chunks.push(chunk);
    this.#read();
  }

  /** Passes the data of a Fragment to the nested reader. `isFirst` marks the start of a new frame. */
  pushFragment(isFirst: boolean, data: Uint8Array): void {
    if (this.#fragmentReader === null) return;
    if (isFirst) this.#fragmentReader.#reset();
    if (data.length >= DATA_PER_PING_MIN_BYTES) this.#exemptPingsLeft = 2;
    this.#fragmentReader.push(data);
  }

  /** @throws the same errors as {@link push}. */
  resume(): void {
    this.#fragmentReader?.resume();
    this.#isPaused = false;
    this.#read();
  }

  #read(): void {
    while (!this.isWaiting && this.#sink.isOpen()) {
      const [chunk] = this.#chunks;
      if (this.#completeBody !== null) this.#deliver(this.#completeBody);
      else if (this.#state === "admitting") this.#admit();
      else if (chunk === undefined) return;
      else if (this.#state === "prefix") this.#readPrefix(chunk);
      else this.#readBody(chunk);
    }
  }

  #deliver(body: Uint8Array): void {
    const mayBeFragment = this.#fragmentReader !== null && body.length >= DATA_PER_PING_MIN_BYTES;
    const dataOffset = mayBeFragment ? fragmentDataOffset(body, body.length) : null;
    if (
      this.#exemptPingsLeft > 0 &&
      body.length <= PING_MAX_BYTES &&
      PING_AND_PONG_CODES.has(body[1])
    ) {
      this.#exemptPingsLeft -= 1;
    } else if (dataOffset === null && !this.#admission.isReady()) {
      this.#isPaused = true;
      return;
    }
    this.#completeBody = null;
    if (dataOffset === null) this.#sink.onBody(body);
    else this.pushFragment(body[2] === MSGPACK_TRUE, body.subarray(dataOffset));
  }

  #readPrefix(chunk: Uint8Array): void {
    const from = this.#chunkOffset;
    const count = Math.min(FRAME_PREFIX_BYTES - this.#prefixBytesRead, chunk.length - from);
    for (let at = from; at < from + count; at++) {
      this.#bodyBytes = this.#bodyBytes * 256 + (chunk[at] ?? 0);
    }
    this.#advance(chunk, count);
    this.#prefixBytesRead += count;
    if (this.#prefixBytesRead < FRAME_PREFIX_BYTES) return;
    const bodyBytes = this.#bodyBytes;
    if (bodyBytes === 0) throw new FrameError("bodyEmpty", 0, FRAME_BODY_MAX_BYTES);
    if (bodyBytes > FRAME_BODY_MAX_BYTES) {
      throw new FrameError("bodyTooLarge", bodyBytes, FRAME_BODY_MAX_BYTES);
    }
    this.#state = bodyBytes > SMALL_BODY_BYTES ? "head" : "body";
  }

  #readBody(chunk: Uint8Array): void {
    const state = this.#state;
    const wantedBytes = state === "head" ? BODY_HEAD_BYTES : this.#bodyBytes;
    const count = Math.min(wantedBytes - this.#consumedBytes, chunk.length - this.#chunkOffset);
    const part = new Uint8Array(chunk.buffer, chunk.byteOffset + this.#chunkOffset, count);
    this.#advance(chunk, count);
    if (count === this.#bodyBytes) {
      this.#reset();
      this.#completeBody = part;
      return;
    }
    if (state === "head" || state === "body") this.#append(part, wantedBytes);
    this.#consumedBytes += count;
    const body = this.#buffer;
    if (this.#consumedBytes === wantedBytes) {
      if (state === "head") this.#state = "admitting";
      else this.#reset();
      if (state === "body") this.#completeBody = markLasting(body);
    }
    if (state === "fragment") this.pushFragment(false, part);
  }

  #append(part: Uint8Array, wantedBytes: number): void {
    if (this.#consumedBytes === 0) this.#buffer = unclearedBytes(wantedBytes);
    if (wantedBytes > SMALL_BODY_BYTES) this.#admission.onProgress();
    this.#buffer.set(part, this.#consumedBytes);
  }

  #admit(): void {
    const head = this.#buffer;
    const dataOffset =
      this.#fragmentReader === null ? null : fragmentDataOffset(head, this.#bodyBytes);
    if (dataOffset !== null) {
      this.#state = "fragment";
      this.#buffer = NO_BYTES;
      this.pushFragment(head[2] === MSGPACK_TRUE, head.subarray(dataOffset));
      return;
    }
    const decision = this.#admission.admit(this.#bodyBytes, requestIdIn(head));
    if (decision === "wait") {
      this.#isPaused = true;
    } else if (decision === "skip") {
      this.#state = "skipping";
    } else {
      this.#state = "body";
      this.#buffer = unclearedBytes(this.#bodyBytes);
      this.#buffer.set(head);
    }
  }

  #advance(chunk: Uint8Array, count: number): void {
    this.#chunkOffset += count;
    if (this.#chunkOffset < chunk.length) return;
    this.#chunks.shift();
    this.#chunkOffset = 0;
  }

  #reset(): void {
    this.#state = "prefix";
    this.#prefixBytesRead = 0;
    this.#bodyBytes = 0;
    this.#consumedBytes = 0;
    this.#buffer = NO_BYTES;
  }
}

const MSGPACK_ARRAY_OF_4 = 0x94;
const PING_AND_PONG_CODES: ReadonlySet<number | undefined> = new Set([
  CODECS.Ping.code,
  CODECS.Pong.code,
]);
const MSGPACK_FALSE = 0xc2;
const MSGPACK_TRUE = 0xc3;
/**
 * These two tables map a MessagePack type byte to a size in bytes. The first gives the size of an
 * unsigned integer, and the second the size of a binary value's length field.
 */
const UINT_BYTES: Readonly<Record<number, number>> = { 0xcc: 1, 0xcd: 2, 0xce: 4 };
const BIN_LENGTH_BYTES: Readonly<Record<number, number>> = { 0xc5: 2, 0xc6: 4 };

/**
 * The offset of a Fragment's data within the body. We write a Fragment as a MessagePack array of
 * its message code, `isFirst`, an unsigned integer and the binary data. Returns null unless the
 * body has exactly that encoding. A Fragment that is encoded differently is admitted and decoded
 * like a request.
 */
function fragmentDataOffset(head: Uint8Array, bodyBytes: number): number | null {
  const [arrayHeader, code, isFirst, uintTypeByte = 0] = head;
  const uintBytes = uintTypeByte < 0x80 ? 0 : UINT_BYTES[uintTypeByte];
  if (
    arrayHeader !== MSGPACK_ARRAY_OF_4 ||
    code !== CODECS.Fragment.code ||
    uintBytes === undefined
  ) {
    return null;
  }
  const lengthOffset = 5 + uintBytes;
  const lengthBytes = BIN_LENGTH_BYTES[head[lengthOffset - 1] ?? 0];
  if (lengthBytes === undefined || (isFirst !== MSGPACK_TRUE && isFirst !== MSGPACK_FALSE)) {
    return null;
  }
  const dataOffset = lengthOffset + lengthBytes;
  const dataBytes = head
    .subarray(lengthOffset, dataOffset)
    .reduce((sum, byte) => sum * 256 + byte, 0);
  return dataOffset + dataBytes === bodyBytes ? dataOffset : null;
}
