import type { Configuration, EntryId, LogEntry } from "@quorate/wire";
import { decodeConfiguration, decodeKeptEntries, markLasting } from "@quorate/wire";

import { openLogDatabase } from "../storage/log/open-database.ts";
import { DATABASE_FILE } from "../storage/contracts/schema.ts";
import { StorageError } from "../storage/failures/storage-error.ts";
import type { DirectoryContents } from "../storage/contracts/thread-messages.ts";
import type { StoppedDirectory } from "./stopped-directory.ts";

/** What a node would find in its database at its next start. */
export interface StoredLog extends DirectoryContents {
  readonly last: EntryId;
  /** The newest configuration, committed or not, which is the one that a server uses (Raft §6). */
  readonly configuration: Configuration;
  /** Empty unless `keepsEntries` was set. */
  readonly entries: readonly LogEntry[];
}

/**
 * Opens a copy of the database with the same code as a starting node, so that both reach the same
 * result. If there is a `warning`, the result is what remains after the repair.
 *
 * @throws StorageError `damaged`, `newerFormat`, `full` or `io`.
 */
export function readStoredLog(directory: StoppedDirectory, keepsEntries: boolean): StoredLog {
  const databasePath = directory.copy(DATABASE_FILE, ["-wal", "-wal.damaged"]);
  const emptyScan = (): { entries: LogEntry[]; last?: EntryId; configuration?: LogEntry } => ({
    entries: [],
  });
  let scan = emptyScan();
  const listener = {
    onSnapshot: (): void => undefined,
    onAgain: (): void => void (scan = emptyScan()),
    onEntries: (records: Uint8Array): void => {
      for (const entry of decodeKeptEntries(markLasting(records), true)) {
        if (keepsEntries) scan.entries.push(entry);
        if (entry.kind === "configuration") scan.configuration = entry;
        scan.last = { index: entry.index, term: entry.term };
      }
    },
  };
  try {
    const options = { databasePath, expect: {}, sizeMaxBytes: null };
    const { database, contents } = openLogDatabase(options, listener);
    database.close();
    const { identity, snapshot, beforeFirst } = contents;
    const lastConfigEntry = scan.configuration;
    const isInLog =
      lastConfigEntry !== undefined && lastConfigEntry.index > snapshot.lastIncludedIndex;
    return {
      ...contents,
      // Opening the copy incremented its boot number, so undo that.
      identity: { ...identity, bootNumber: identity.bootNumber - 1 },
      last: scan.last ?? beforeFirst,
      configuration: isInLog ? decodeConfiguration(lastConfigEntry.data) : snapshot.configuration,
      entries: scan.entries,
    };
  } catch (error) {
    throw error instanceof StorageError ? directory.translateError(error) : error;
  }
}
