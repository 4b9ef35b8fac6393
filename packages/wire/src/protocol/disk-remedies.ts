/* Advice that a node gives in its refusals, and the commands in their reports. */

/** How to make the next snapshot smaller, for a store at `revision`. */
export function shrinkRemedy(revision: number): string {
  return `discard the history: quorate compact ${revision} (if the keys are too large, delete some, then compact at the new revision; a node that stays full needs more space)`;
}

/** For a node whose files were deleted or replaced while it ran. */
export const LOST_FILES_REMEDY: string =
  "its memory may be the last copy, so before you stop it, run: quorate snapshot save rescue.snap --stale " +
  "(then see docs/guides/runbooks.md#quoratefileslost)";
