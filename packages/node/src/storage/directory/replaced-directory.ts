import * as fs from "node:fs";
import { join } from "node:path";

import { REPLACED_FILE } from "@quorate/wire";
import { syncFolder } from "@quorate/wire/files";

import { fromSystemError, StorageError } from "../failures/storage-error.ts";

/**
 * Writes a marker file, which records that a restored or recovered cluster has replaced the
 * directory's cluster. Only the file's existence matters, so a partly written file still counts.
 * `details` are only for the operator.
 * @throws StorageError `full` or `io`.
 */
export function markReplaced(directory: string, details: object): void {
  const text = `${JSON.stringify(details, null, 2)}\n`;
  try {
    fs.writeFileSync(join(directory, REPLACED_FILE), text, { flush: true, mode: 0o600 });
    syncFolder(directory);
  } catch (error) {
    throw fromSystemError(directory, "recording that its lineage was replaced", error);
  }
}

/** Whether a restored or recovered cluster is known to have replaced the directory's cluster. */
export function isReplaced(directory: string): boolean {
  return fs.existsSync(join(directory, REPLACED_FILE));
}

/**
 * The error with which a node stops when the leader lacks entries that the node has committed.
 * `evidence` is inserted into the message.
 */
export function contradictedError(directory: string, evidence: string): StorageError {
  return new StorageError({
    code: "otherCluster",
    subject: directory,
    verb: `has committed entries that the cluster has lost: ${evidence}`,
    remedy:
      "Nothing was deleted. If this directory is a copy, for example from a drill, start the " +
      "member on its original directory. If it is the original, another member's disk was " +
      "reverted while this node was away, and this may be the only copy of those writes: keep " +
      "the directory, look at it with quorate data, and replace this member",
  });
}

/**
 * The error with which a node refuses to run on data that a restore or recovery has replaced. The
 * advice on rejoining depends on the node's `autoJoin` setting.
 */
export function replacedError(directory: string, autoJoin: boolean): StorageError {
  const rejoin = autoJoin
    ? "start the node again: it joins by itself"
    : "start a node with a new name and --join, then run: quorate member add NAME HOST:PORT";
  return new StorageError({
    code: "otherCluster",
    subject: directory,
    verb: "holds the cluster's data from before a restore or recovery, which has replaced it",
    remedy:
      "Nothing was deleted, and it may have writes that the cluster now lacks. " +
      "If this host has been a member since then, check which disk is mounted. " +
      `To rejoin, move its contents elsewhere and ${rejoin}`,
  });
}
