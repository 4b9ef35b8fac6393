/** Formats, streaming readers and writers for backup files and for archives (continuous backups). */
export type * from "./archive-job.ts";
export type {
  ArchiveLister,
  ArchivePart,
  ArchivePosition,
  ListedSegment,
} from "./archive-layout.ts";
export {
  fullName,
  GROUP_SEGMENTS,
  headName,
  lineageName,
  inFolder,
  listFulls,
  listGroups,
  listSegments,
  parseLineageName,
  segmentName,
} from "./archive-layout.ts";
export {
  ANY_STAMPS,
  decodeSegment,
  encodeSegment,
  joinStamps,
  type Segment,
  type SegmentHeader,
} from "./archive-segment.ts";
export type { StampRange } from "../protocol/log-entry.ts";
export type { BackupHeader } from "./backup-header.ts";
export { BackupDecoder } from "./backup-decoder.ts";
export { BackupEncoder } from "./backup-encoder.ts";
export { BackupError, type BackupErrorCode } from "./backup-error.ts";
export { BackupPadder } from "./backup-padder.ts";
export type { BackupSource, ReadBackupOptions } from "./backup-file.ts";
export { readBackupFile, storeBackupFile, writeBackupFile } from "./backup-file.ts";
export type { BackupSummary } from "./backup-format.ts";
export { FILE_KIND_BYTES, type FileKind, fileKindOf } from "./file-kind.ts";
