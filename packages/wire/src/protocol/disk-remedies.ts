/* Advice for disk problems, shared by a node's error messages and the CLI's reports. */

/**
 * What a node reports as `storageShortage` when it has no room for a snapshot, but can still append
 * small entries. The CLI matches this exact text, so it must not change.
 */
export const NO_SNAPSHOT_ROOM = "the disk is full, with no room for the next snapshot";

/** Advice on how to make the next snapshot smaller, for a store at `revision`. */
export function shrinkRemedy(revision: number, hasHistory = true): string {
  if (!hasHistory) return "delete keys, then compact at the new revision";
  return `discard the history with your client's compact, or with: quorate compact ${revision} (if the keys are too large, delete some, then compact at the new revision; a node that stays full needs more space)`;
}

/** For a node whose files were deleted or replaced while it ran. */
export const LOST_FILES_REMEDY: string =
  "its memory may be the last copy, so before you stop it, run: quorate snapshot save rescue.snap --stale " +
  "(then see docs/guides/runbooks.md#quoratefileslost)";
