/** The backup file: its format, and streaming readers and writers. */
export type { BackupHeader } from "./backup-header.ts";
export { BackupDecoder } from "./backup-decoder.ts";
export { BackupEncoder } from "./backup-encoder.ts";
export { BackupError, type BackupErrorCode } from "./backup-error.ts";
export { BackupPadder } from "./backup-padder.ts";
export type { BackupSource, ReadBackupOptions } from "./backup-file.ts";
export { readBackupFile, storeBackupFile, writeBackupFile } from "./backup-file.ts";
export type { BackupSummary } from "./backup-format.ts";
export { FILE_KIND_BYTES, type FileKind, fileKindOf } from "./file-kind.ts";
