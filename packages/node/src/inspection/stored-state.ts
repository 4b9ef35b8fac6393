import { open } from "node:fs/promises";
import { join } from "node:path";

import type { LogIndex } from "@quorate/wire";

import { KvStateMachine } from "../kv/kv-state-machine.ts";
import { LoggedMachine } from "../kv/machine/logged-machine.ts";
import { LoggedStateReader } from "../kv/machine/logged-state-reader.ts";
import type { KvRestorer } from "../kv/snapshot/kv-restorer.ts";
import { KvSnapshotError } from "../kv/encoding/snapshot-error.ts";
import { unusableSnapshot } from "../server/unusable-snapshot.ts";
import { stagedPath } from "../storage/directory/staged-restore.ts";
import { SNAPSHOTS_FOLDER } from "../storage/contracts/schema.ts";
import {
  HEADER_BYTES,
  readHeader,
  snapshotFileName,
  verifyContent,
} from "../storage/snapshot/snapshot-file.ts";
import { damaged, errorCode, fromSystemError } from "../storage/failures/storage-error.ts";
import type { StoredLog } from "./stored-log.ts";

/**
 * A summary of the key-value store, rebuilt offline from a node's data directory. It describes the
 * store after the last entry that the node knew to be committed.
 */
export interface StoredState {
  readonly index: LogIndex;
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  /** The size of the current keys and values, without their history. */
  readonly storeBytes: number;
  readonly hasApplication: boolean;
  /**
   * Null if the replayed entries include commands for an application, which is a user's own state
   * machine. The hash depends on the results of those commands, and an offline replay does not run
   * the application. Logged effects need none.
   */
  readonly stateHash: string | null;
  /**
   * The leader periodically records its state hash in a maintenance entry. Applying such an entry
   * compares that hash with the replayed store's hash, and gives a result of kind `maintained`.
   * This field is the index of the first mismatch. Null if there was none, or if a later hash
   * matched again.
   */
  readonly hashMismatchIndex: LogIndex | null;
}

/** Receives the fraction of the work that is done, from 0 to 1. */
export type OnProgress = (fraction: number) => void;

/**
 * Loads the snapshot and applies the committed entries.
 *
 * @throws StorageError `damaged`, `otherFormat` or `io`.
 */
export async function replayState(
  directory: string,
  log: StoredLog,
  onProgress: OnProgress,
): Promise<StoredState> {
  const application = new CallSkippingMachine();
  const store = new KvStateMachine(application);
  const { lastIncludedIndex } = log.snapshot;
  const hasApplicationState =
    lastIncludedIndex > 0 &&
    (await loadSnapshot(store, directory, log, (fraction) => onProgress(fraction / 2)));
  const index = Math.max(lastIncludedIndex, log.hardState.commitIndex);
  let hashMismatchIndex: LogIndex | null = null;
  for (const entry of log.entries) {
    if (entry.kind !== "command" || entry.index <= lastIncludedIndex) continue;
    if (entry.index > index) break;
    const result = store.apply(entry);
    if (result.kind === "maintained" && !application.hasAppliedCommand) {
      hashMismatchIndex =
        result.isConfirmed === true
          ? null
          : (hashMismatchIndex ?? result.difference?.index ?? null);
    }
    onProgress((1 + (entry.index - lastIncludedIndex) / (index - lastIncludedIndex)) / 2);
  }
  return {
    index,
    revision: store.revision,
    keys: store.keyCount,
    leases: store.leaseCount,
    storeBytes: store.payloadBytes,
    hasApplication: application.hasAppliedCommand || application.version > 0 || hasApplicationState,
    stateHash: application.hasAppliedCommand ? null : store.stateHash(),
    hashMismatchIndex,
  };
}

/**
 * Loads the snapshot into `store`. Returns whether the snapshot also contains an application's
 * state.
 */
async function loadSnapshot(
  store: KvStateMachine,
  directory: string,
  log: StoredLog,
  onProgress: OnProgress,
): Promise<boolean> {
  const reader = new LoggedStateReader();
  const restorer = store.restore("storeOnly", reader) as KvRestorer;
  await checkSnapshot(directory, log, (chunk, fraction) => {
    restorer.write(chunk);
    onProgress(fraction);
  });
  try {
    restorer.finish();
    if (store.machine !== null) await reader.loadInto(store.machine);
    return restorer.hasApplication;
  } catch (error) {
    throw error instanceof KvSnapshotError ? unusableSnapshot(directory, error) : error;
  }
}

/**
 * Checks the header and the size of the snapshot that precedes the log, if there is one. With
 * `onContent`, also reads the snapshot's content and checks its hash.
 * @throws StorageError `damaged` or `io`.
 */
export async function checkSnapshot(
  directory: string,
  { snapshot: { lastIncludedIndex, lastIncludedTerm } }: StoredLog,
  onContent?: (chunk: Uint8Array, fraction: number) => void,
): Promise<void> {
  if (lastIncludedIndex === 0) return;
  const name = snapshotFileName(lastIncludedIndex, lastIncludedTerm);
  // Also look in the staging location, where an interrupted restore leaves the snapshot until the
  // next start.
  const stagedSnapshotPath = stagedPath(directory);
  const path =
    stagedSnapshotPath?.endsWith(`.${name}`) === true
      ? stagedSnapshotPath
      : join(directory, SNAPSHOTS_FOLDER, name);
  try {
    await using handle = await open(path, "r");
    const header = await readHeader(handle);
    if (
      header?.name.lastIncludedIndex !== lastIncludedIndex ||
      header.name.lastIncludedTerm !== lastIncludedTerm
    ) {
      throw damaged(path, "its header failed verification");
    }
    const extraBytes = (await handle.stat()).size - HEADER_BYTES - header.totalBytes;
    if (extraBytes !== 0) {
      const shorterOrLonger = extraBytes < 0 ? "shorter" : "longer";
      throw damaged(
        path,
        `it is ${Math.abs(extraBytes)} bytes ${shorterOrLonger} than its header states`,
      );
    }
    if (onContent === undefined) return;
    let readBytes = 0;
    const isIntact = await verifyContent(handle, header, (chunk) => {
      readBytes += chunk.length;
      onContent(chunk, readBytes / header.totalBytes);
      return true;
    });
    if (!isIntact) throw damaged(path, "its content does not match its SHA-256");
  } catch (error) {
    if (errorCode(error) !== "ENOENT") throw fromSystemError(path, "reading it", error);
    throw damaged(path, "the file is missing, but the log starts after this snapshot");
  }
}

/** Stands in for any application: it applies logged effects, and skips what needs the user's code. */
class CallSkippingMachine extends LoggedMachine {
  hasAppliedCommand = false;

  override apply(): Uint8Array {
    this.hasAppliedCommand = true;
    return new Uint8Array(0);
  }
}
