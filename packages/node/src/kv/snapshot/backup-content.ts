import type { BackupHeader } from "@quorate/wire/backup";
import { BackupError } from "@quorate/wire/backup";
import type { KvRestorer } from "./kv-restorer.ts";
import { KvSnapshotError } from "../encoding/snapshot-error.ts";

/**
 * Finishes loading or checking the content of a backup. The commands that save, check and restore a
 * backup all call this, so they agree on which files are valid.
 *
 * @throws BackupError if no node could restore it.
 */
export function finishBackupContent(restorer: KvRestorer, header: BackupHeader): void {
  try {
    const { stateHash } = restorer.finish();
    if (stateHash === header.stateHash) return;
    throw new BackupError("damaged", `its state hash is ${stateHash}, not ${header.stateHash}`);
  } catch (cause) {
    if (!(cause instanceof KvSnapshotError)) throw cause;
    const code = cause.code === "unsupportedVersion" ? cause.code : "damaged";
    // Only the message reaches the user when a node refuses a restore.
    const remedy = code === "damaged" ? "" : ", so it needs a newer version of Quorate";
    throw new BackupError(code, `its content cannot be loaded: ${cause.message}${remedy}`, {
      cause,
    });
  }
}
