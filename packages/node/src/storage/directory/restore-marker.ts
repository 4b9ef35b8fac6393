import * as fs from "node:fs";
import { join } from "node:path";

import { makeDurableFolder, syncFolder } from "@quorate/wire/files";

import { RESTORE_MARKER_FILE } from "../contracts/schema.ts";
import { fromSystemError } from "../failures/storage-error.ts";
import { RESTORE_FOLDER } from "./staged-restore.ts";

export function isRestoreUnfinished(directory: string): boolean {
  return [RESTORE_MARKER_FILE, RESTORE_FOLDER].some((name) => fs.existsSync(join(directory, name)));
}

/** Durably creates or removes the marker of an unfinished restore. @throws StorageError. */
export function setRestoreUnfinished(directory: string, isUnfinished: boolean): void {
  const path = join(directory, RESTORE_MARKER_FILE);
  try {
    makeDurableFolder(directory);
    if (isUnfinished) fs.writeFileSync(path, "", { mode: 0o600 });
    else fs.rmSync(path, { force: true });
    syncFolder(directory);
  } catch (error) {
    throw fromSystemError(directory, "recording its restore", error);
  }
}
