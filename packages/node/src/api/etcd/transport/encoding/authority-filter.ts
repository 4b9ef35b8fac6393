/*
 * Replaces the `:authority` header in the HTTP/2 frames that a client sends. Some of etcd's Go
 * clients send an invalid value, which node:http2 would reject. Quorate never reads this header.
 * The value is overwritten in place, so no frame length changes.
 * Client and server each keep recent headers in an HPACK (header compression) table of limited
 * size. The new value is never longer than the old one, so our table does not fill up sooner and
 * evict entries that the client still uses.
 */
import { ByteQueue } from "./byte-queue.ts";

const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
/**
 * The maximum frame payload that this server allows. node:http2 ends a connection that sends a
 * longer frame.
 */
const PAYLOAD_MAX_BYTES = 16_384;
const FRAME_TYPE = { headers: 1, settings: 4, windowUpdate: 8 } as const;
const FLAG_ACK = 0x1;
const FLAGS_PADDED_OR_PRIORITY = 0x28;
const SETTING_BYTES = 6;
/**
 * The ids of SETTINGS_INITIAL_WINDOW_SIZE and SETTINGS_MAX_HEADER_LIST_SIZE. Go's gRPC sends no
 * other settings, so any other id rules out a Go client.
 */
const GO_GRPC_SETTING_IDS: ReadonlySet<number> = new Set([4, 6]);

/**
 * Indexes into HPACK's static table. Entries 1 to 7 are the pseudo-headers of a request, and the
 * first is `:authority`.
 */
const AUTHORITY_INDEX = 1;
const LAST_PSEUDO_HEADER_INDEX = 7;
const HUFFMAN_FLAG = 0x80;
/**
 * The character `#` in ASCII, and as its 12-bit Huffman code. Version 3.5.0 of etcd's Go client
 * sends an `:authority` that starts with `#`.
 */
const HASH_SIGN = { plain: 0x23, huffman: 0xffa } as const;

/**
 * Which requests of a connection need their `:authority` replaced.
 * - `undecided`: not known yet, because no request has arrived.
 * - `once`: at most the first request.
 * - `always`: every request, because the client is, or may be, etcd's Go client 3.5.0.
 */
export type ReplacementMode = "undecided" | "once" | "always";

/**
 * Parses the HTTP/2 frames of one connection, starting at the connection preface, and replaces
 * `:authority` in them.
 */
export class AuthorityFilter {
  replacementMode: ReplacementMode = "undecided";
  /** Whether the client's settings have arrived. */
  hasSettings = false;
  /**
   * Whether to drop the client's next SETTINGS acknowledgement. Set after we wrote a SETTINGS frame
   * directly to the socket: node:http2 did not send that frame, and expects no acknowledgement.
   */
  dropsNextSettingsAck = false;
  readonly #queue = new ByteQueue();
  /** The remaining bytes of a frame that is forwarded without inspection. */
  #passThroughBytes = PREFACE_BYTES;

  /** Returns the bytes that can be passed on. It may modify `chunk`. */
  process(chunk: Buffer): Buffer {
    const queue = this.#queue;
    queue.push(chunk);
    let bytes = queue.buffer.subarray(queue.start, queue.end);
    const receivedBytes = bytes.length;
    let offset = this.#passThroughBytes;
    while (offset + FRAME_HEADER_BYTES <= bytes.length) {
      const length = bytes.readUIntBE(offset, 3);
      const type = bytes.readUInt8(offset + 3);
      const flags = bytes.readUInt8(offset + 4);
      const end = offset + FRAME_HEADER_BYTES + length;
      const isInspected =
        (type === FRAME_TYPE.headers || !this.hasSettings) && length <= PAYLOAD_MAX_BYTES;
      if (isInspected && end > bytes.length) break;
      if (
        this.dropsNextSettingsAck &&
        type === FRAME_TYPE.settings &&
        flags === FLAG_ACK &&
        length === 0
      ) {
        this.dropsNextSettingsAck = false;
        bytes = Buffer.concat([bytes.subarray(0, offset), bytes.subarray(end)]);
        continue;
      }
      if (isInspected) {
        this.#inspectFrame(type, flags, bytes.subarray(offset + FRAME_HEADER_BYTES, end));
      } else if (type !== FRAME_TYPE.windowUpdate && type !== FRAME_TYPE.settings) {
        this.#setModeIfUndecided("always");
      }
      offset = end;
    }
    const forwarded = bytes.subarray(0, offset);
    this.#passThroughBytes = offset - forwarded.length;
    queue.skip(forwarded.length + receivedBytes - bytes.length);
    queue.copyBorrowedBytes();
    return forwarded;
  }

  /** The beginning of a frame that {@link process} has held back. */
  unforwardedBytes(): Buffer {
    const { buffer, start, end } = this.#queue;
    return buffer.subarray(start, end);
  }

  #inspectFrame(type: number, flags: number, payload: Buffer): void {
    if (this.hasSettings) {
      const startsWithHash = (flags & FLAGS_PADDED_OR_PRIORITY) === 0 && replaceAuthority(payload);
      return this.#setModeIfUndecided(startsWithHash ? "always" : "once");
    }
    this.hasSettings = true;
    if (type !== FRAME_TYPE.settings || !mayBeFromGoClient(payload)) {
      this.#setModeIfUndecided("once");
    }
  }

  #setModeIfUndecided(mode: ReplacementMode): void {
    if (this.replacementMode === "undecided") this.replacementMode = mode;
  }
}

function mayBeFromGoClient(settings: Buffer): boolean {
  for (let offset = 0; offset + SETTING_BYTES <= settings.length; offset += SETTING_BYTES) {
    if (!GO_GRPC_SETTING_IDS.has(settings.readUInt16BE(offset))) return false;
  }
  return true;
}

/**
 * Overwrites the `:authority` header in a header block. Returns whether the old value began with
 * `#`, which identifies etcd's Go client 3.5.0. Only Go's encoding is recognized: the header must
 * be among the first fields, and its name must be an index into HPACK's static table.
 */
function replaceAuthority(block: Buffer): boolean {
  let offset = 0;
  /**
   * Reads an HPACK integer (RFC 7541 §5.1). Returns Infinity if it takes more than three bytes,
   * because such a length would not fit in a frame.
   */
  const readInteger = (prefixBits: number): number => {
    const prefixMax = 2 ** prefixBits - 1;
    let value = (block[offset++] ?? 0) & prefixMax;
    if (value < prefixMax) return value;
    for (const weight of [1, 128]) {
      const byte = block[offset++] ?? 0;
      value += (byte & 0x7f) * weight;
      if (byte < 0x80) return value;
    }
    return Infinity;
  };
  // Scan at most six fields: two dynamic table size updates, and four pseudo-headers.
  for (let fields = 0; fields < 6 && offset < block.length; fields += 1) {
    const firstByte = block.readUInt8(offset);
    if (firstByte >= 0x80 || firstByte >> 5 === 1) {
      readInteger(firstByte >= 0x80 ? 7 : 5);
      continue;
    }
    const nameIndex = readInteger(firstByte >= 0x40 ? 6 : 4);
    const lengthOffset = offset;
    const length = readInteger(7);
    if (nameIndex === 0 || nameIndex > LAST_PSEUDO_HEADER_INDEX || offset + length > block.length) {
      break;
    }
    const value = block.subarray(offset, offset + length);
    if (nameIndex === AUTHORITY_INDEX) return overwriteHeaderValue(block, lengthOffset, value);
    offset += length;
  }
  return false;
}

/**
 * Fills the value with `x`s, without Huffman coding, and returns whether the old value began with
 * `#`. The decoded value does not grow, even if the old one was Huffman-coded: encoders use that
 * coding only if the result is no longer than the plain text.
 */
function overwriteHeaderValue(block: Buffer, lengthOffset: number, value: Buffer): boolean {
  const lengthByte = block.readUInt8(lengthOffset);
  const startsWithHash =
    lengthByte < HUFFMAN_FLAG
      ? value[0] === HASH_SIGN.plain
      : value.length > 1 && value.readUInt16BE(0) >> 4 === HASH_SIGN.huffman;
  block.writeUInt8(lengthByte & ~HUFFMAN_FLAG, lengthOffset);
  value.fill("x");
  return startsWithHash;
}
