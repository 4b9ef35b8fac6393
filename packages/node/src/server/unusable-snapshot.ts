import { join } from "node:path";
import type { KvSnapshotError } from "../kv/encoding/snapshot-error.ts";
import { damaged, SNAPSHOTS_FOLDER, StorageError } from "../storage/index.ts";

/** The error for a snapshot that is intact on disk, but that the state machine rejects. */
export function unusableSnapshot(directory: string, cause: KvSnapshotError): StorageError {
  if (cause.code === "application") {
    return new StorageError(
      {
        code: "otherFormat",
        subject: directory,
        verb: "holds the state of an application that this node was started without",
        remedy: "Nothing was changed. Start the node with that application",
      },
      { cause },
    );
  }
  if (cause.code !== "unsupportedVersion") {
    return damaged(join(directory, SNAPSHOTS_FOLDER), cause.message, cause);
  }
  return new StorageError(
    {
      code: "otherFormat",
      subject: directory,
      verb: `holds a snapshot written by another version: ${cause.message}`,
      remedy:
        "Nothing was changed. Start the node with that version, or replace it with a new node " +
        "that has a new name",
    },
    { cause },
  );
}
