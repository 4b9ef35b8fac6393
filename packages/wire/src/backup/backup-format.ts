/*
 * A backup (since 0.2) is one stream of bytes. Integers are big-endian.
 *
 *   preamble  "QrteBkup" | u32 format version | u32 length of the header
 *   header    JSON in UTF-8: a BackupHeader
 *   content   a snapshot of the store, as the state machine writes it
 *   trailer   "QrteDone" | u64 length of the content | SHA-256 of all bytes before the hash
 *
 * The length comes last because the content is streamed while it is produced.
 */
import type { BackupHeader } from "./backup-header.ts";

export const MAGIC: Buffer = Buffer.from("QrteBkup", "latin1");
export const END_MAGIC: Buffer = Buffer.from("QrteDone", "latin1");
export const FORMAT_VERSION = 1;
export const PREAMBLE_BYTES = 16;
export const HEADER_MAX_BYTES: number = 64 * 1024;
export const TRAILER_BYTES = 48;
/** Offset of the hash in the trailer. */
export const HASH_AT = 16;

/** A complete backup. */
export interface BackupSummary {
  /** The SHA-256 in its trailer, as 64 hexadecimal digits. */
  readonly id: string;
  readonly header: BackupHeader;
  /** Size of the store's snapshot. */
  readonly contentBytes: number;
  /** Size of the whole backup. */
  readonly sizeBytes: number;
}
