export { BlankDirectory, removeWaitingRecord, staysLearner } from "./directory/blank-directory.ts";
export type { BootstrapOptions } from "./directory/bootstrap-directory.ts";
export { bootstrapDirectory } from "./directory/bootstrap-directory.ts";
export { isBootstrapped, requireNoOrphanedFiles } from "./directory/check-directory.ts";
export { coveredError } from "./failures/directory-guard.ts";
export { readLock } from "./directory/directory-lock.ts";
export {
  contradictedError,
  isReplaced,
  markReplaced,
  replacedError,
} from "./directory/replaced-directory.ts";
export { isRestoreUnfinished, setRestoreUnfinished } from "./directory/restore-marker.ts";
export { readSeal, SealedDirectory, sealStoreOf } from "./sealed-directory.ts";
export type { DirectoryListener } from "./contracts/directory-listener.ts";
export type { OpenStorageOptions } from "./open-storage.ts";
export { openStorage, readOwner } from "./open-storage.ts";
export { SNAPSHOTS_FOLDER } from "./contracts/schema.ts";
export { shortageOf } from "./failures/shortage.ts";
export type { Shortage } from "./failures/shortage.ts";
export { RESERVE_BYTES } from "./volume.ts";
export type { Volume, VolumeSpace } from "./volume.ts";
export type { SqliteStorage } from "./sqlite-storage.ts";
export type { StorageErrorCode } from "./failures/storage-error.ts";
export { isOutOfSpace, damaged, StorageError } from "./failures/storage-error.ts";
