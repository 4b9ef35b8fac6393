import { createHash } from "node:crypto";
import { parseShallowJson } from "../text/shallow-json.ts";
import type { BackupHeader } from "./backup-header.ts";
import { asBackupHeader } from "./backup-header.ts";
import { BackupError } from "./backup-error.ts";
import type { BackupSummary } from "./backup-format.ts";
import {
  END_MAGIC,
  FORMAT_VERSION,
  HASH_OFFSET,
  HEADER_MAX_BYTES,
  MAGIC,
  PADDING_MAX_BYTES,
  paddingFor,
  PREAMBLE_BYTES,
  TRAILER_BYTES,
} from "./backup-format.ts";
import { fileKindOf } from "./file-kind.ts";

/**
 * Verifies a backup that arrives in chunks, without I/O and in bounded memory. A backup consists of
 * a fixed-size preamble, a JSON header, the content (the store's snapshot), optional padding, and a
 * trailer with the checksum.
 *
 * Do not trust the decoded header or content until {@link finish} has verified the checksum.
 */
export class BackupDecoder {
  readonly #onContent: (chunk: Uint8Array) => void;
  readonly #hash = createHash("sha256");
  /**
   * Bytes that cannot be processed yet. At first these are the incomplete preamble and header.
   * Later they are the last bytes received, which may turn out to be padding or the trailer.
   */
  #buffered: Buffer = Buffer.alloc(0);
  #header: BackupHeader | null = null;
  /** Set if the preamble names another format. Only the checksum can tell that from damage. */
  #unknownVersion: number | null = null;
  #emittedContentBytes = 0;
  #receivedBytes = 0;

  /**
   * @param onContent receives the store's snapshot in chunks, the last of them during
   * {@link finish}. Each chunk is valid only during the call.
   */
  constructor(onContent: (chunk: Uint8Array) => void = () => undefined) {
    this.#onContent = onContent;
  }

  /** Null until enough bytes have arrived, and always for an unknown format. */
  get header(): BackupHeader | null {
    return this.#header;
  }

  /**
   * Decodes the next chunk, and keeps no reference to it. The backup may be split into chunks at
   * any byte.
   *
   * @throws {BackupError} if the data does not begin with a valid preamble and header.
   */
  write(chunk: Uint8Array): void {
    this.#receivedBytes += chunk.length;
    const needsHeader = this.#header === null && this.#unknownVersion === null;
    const afterHeader = needsHeader ? this.#readPreambleAndHeader(chunk) : chunk;
    if (afterHeader === null) return;
    const buffered = this.#buffered;
    const contentBytes = Math.max(
      0,
      buffered.length + afterHeader.length - PADDING_MAX_BYTES - TRAILER_BYTES,
    );
    const bufferedContentBytes = Math.min(buffered.length, contentBytes);
    this.#emitContent(buffered.subarray(0, bufferedContentBytes));
    this.#emitContent(afterHeader.subarray(0, contentBytes - bufferedContentBytes));
    this.#buffered = Buffer.concat([
      buffered.subarray(bufferedContentBytes),
      afterHeader.subarray(contentBytes - bufferedContentBytes),
    ]);
  }

  /** @throws {BackupError} unless the chunks are exactly one intact backup. */
  finish(): BackupSummary {
    const [header, trailer] = [this.#header, this.#buffered.subarray(-TRAILER_BYTES)];
    if (this.#receivedBytes === 0) throw new BackupError("incomplete", "it is empty");
    if (this.#unknownVersion !== null) {
      this.#verifyHash(this.#buffered);
      throw new BackupError(
        "unsupportedVersion",
        `it has format ${this.#unknownVersion}, and this version of Quorate reads format ${FORMAT_VERSION}`,
      );
    }
    if (header === null || trailer.length < TRAILER_BYTES || !matchesMagic(trailer, END_MAGIC)) {
      throw new BackupError("incomplete", "it does not end with a trailer, so it is incomplete");
    }
    const contentBytes = Number(trailer.readBigUInt64BE(END_MAGIC.length));
    const tail = this.#buffered.subarray(0, -TRAILER_BYTES);
    const remainingContentBytes = contentBytes - this.#emittedContentBytes;
    const padding = tail.subarray(remainingContentBytes);
    const isValidPadding =
      paddingFor(this.#receivedBytes) === 0 && padding.every((byte) => byte === 0);
    if (
      remainingContentBytes < 0 ||
      remainingContentBytes > tail.length ||
      (padding.length > 0 && !isValidPadding)
    ) {
      throw damagedBackupError("its size differs from the size in its trailer");
    }
    this.#emitContent(tail.subarray(0, remainingContentBytes));
    const hash = this.#verifyHash(this.#buffered.subarray(remainingContentBytes));
    return { id: hash.toString("hex"), header, contentBytes, sizeBytes: this.#receivedBytes };
  }

  /** `rest` is the end of the backup, from the first byte that has not been hashed. */
  #verifyHash(rest: Buffer): Buffer {
    const hashBytes = TRAILER_BYTES - HASH_OFFSET;
    const hash = this.#hash.update(rest.subarray(0, -hashBytes)).digest();
    if (!hash.equals(rest.subarray(-hashBytes))) {
      throw damagedBackupError("its SHA-256 does not match");
    }
    return hash;
  }

  /** Returns the bytes that it did not consume, or null if the header is still incomplete. */
  #readPreambleAndHeader(chunk: Uint8Array): Uint8Array | null {
    const bytes = Buffer.concat([this.#buffered, chunk]);
    this.#buffered = bytes;
    if (!matchesMagic(bytes, MAGIC)) throw new BackupError("foreign", explainNotABackup(bytes));
    if (bytes.length < PREAMBLE_BYTES) return null;
    const version = bytes.readUInt32BE(8);
    if (version !== FORMAT_VERSION) {
      this.#unknownVersion = version;
      this.#buffered = Buffer.alloc(0);
      return bytes;
    }
    const headerBytes = bytes.readUInt32BE(12);
    if (headerBytes > HEADER_MAX_BYTES) throw damagedBackupError("its header is too large");
    const end = PREAMBLE_BYTES + headerBytes;
    if (bytes.length < end) return null;
    this.#header = parseHeader(bytes.toString("utf8", PREAMBLE_BYTES, end));
    this.#hash.update(bytes.subarray(0, end));
    this.#buffered = Buffer.alloc(0);
    return bytes.subarray(end);
  }

  #emitContent(content: Uint8Array): void {
    if (content.length === 0) return;
    this.#hash.update(content);
    this.#emittedContentBytes += content.length;
    if (this.#unknownVersion === null) this.#onContent(content);
  }
}

/**
 * Whether `bytes` begins with `magic`. If `bytes` is shorter than `magic`, only the bytes present
 * are compared.
 */
function matchesMagic(bytes: Buffer, magic: Buffer): boolean {
  return bytes.subarray(0, magic.length).equals(magic.subarray(0, bytes.length));
}

/** Explains why the data is not a backup, and identifies the file types most often mistaken for one. */
function explainNotABackup(bytes: Buffer): string {
  const notABackupText = "it is not a Quorate backup";
  const kind = fileKindOf(bytes);
  if (kind === "gzip" || kind === "zstd") {
    return `${notABackupText}, but compressed with ${kind}: decompress it first`;
  }
  if (kind === "etcdSnapshot") {
    return `${notABackupText}, but a snapshot of etcd: restore it with etcd, and copy the keys with quorate import`;
  }
  return `${notABackupText}: if you stored it encrypted or compressed, undo that first`;
}

function parseHeader(json: string): BackupHeader {
  try {
    return asBackupHeader(parseShallowJson(json), "header");
  } catch (cause) {
    throw damagedBackupError("its header is invalid", { cause });
  }
}

function damagedBackupError(what: string, options?: ErrorOptions): BackupError {
  return new BackupError("damaged", `it is damaged: ${what}`, options);
}
