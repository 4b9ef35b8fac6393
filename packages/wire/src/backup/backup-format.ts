/*
 * A backup (since 0.2) is one stream of bytes. Integers are big-endian.
 *
 *   preamble  "QrteBkup" | u32 format version | u32 length of the header
 *   header    JSON in UTF-8: a BackupHeader
 *   content   a snapshot of the store, as the state machine writes it
 *   padding   none, or zeros that make the size 32 more than a multiple of 512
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
export const HASH_OFFSET = 16;
export const PADDING_MAX_BYTES = 511;

/**
 * The number of padding bytes for a backup of this size. `etcdctl snapshot save` accepts only a
 * size that is a multiple of 512, plus 32 bytes for a SHA-256.
 */
export function paddingFor(sizeBytes: number): number {
  return (32 - sizeBytes) & PADDING_MAX_BYTES;
}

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
