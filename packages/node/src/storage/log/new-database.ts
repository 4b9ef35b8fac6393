import * as fs from "node:fs";

import { decodeEntries, entryChecksum } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";
import type { Database } from "better-sqlite3";

import { rowChecksum } from "./checksum.ts";
import {
  hardStateValues,
  logBoundsValues,
  metaValues,
  peerValues,
  snapshotValues,
} from "./rows.ts";
import { APPLICATION_ID, PAGE_BYTES, SCHEMA } from "../contracts/schema.ts";
import type { DirectoryContents } from "../contracts/thread-messages.ts";

/** The contents of every table except the log. */
export type NewDatabaseContents = Omit<DirectoryContents, "warning">;

/**
 * Creates a database file, either for a new data directory or to salvage the intact part of a
 * damaged database. On return the file's contents are durable, but its parent directory has not
 * been synced. `supplyLog` supplies the Raft log: it must call `onEntries` with each chunk, in the
 * format of `encodeEntries`.
 */
export function writeNewDatabase(
  path: string,
  contents: NewDatabaseContents,
  supplyLog: (onEntries: (records: Uint8Array) => void) => void,
): void {
  // Create the file first with mode 0600, because SQLite would make it readable by everyone. The
  // WAL file takes the mode of the database.
  fs.closeSync(fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_CREAT, 0o600));
  const database = new SqliteDatabase(path);
  try {
    database.pragma(`page_size = ${PAGE_BYTES}`);
    database.pragma("auto_vacuum = INCREMENTAL");
    database.pragma("journal_mode = MEMORY");
    // SQLite need not sync each write. The file is synced once below, and nothing relies on it
    // until the caller has moved it into place.
    database.pragma("synchronous = OFF");
    database.pragma(`application_id = ${APPLICATION_ID}`);
    database.exec(SCHEMA);
    database.transaction(() => {
      insertRows(database, contents);
      const insertEntry = database.prepare("INSERT INTO log VALUES (?, ?, ?, ?, ?)");
      supplyLog((records) => {
        for (const entry of decodeEntries(records)) {
          const { index, term, kind, data } = entry;
          insertEntry.run(index, term, kind, data, entryChecksum(entry));
        }
      });
    })();
    database.pragma("journal_mode = WAL");
  } finally {
    database.close();
  }
  const descriptor = fs.openSync(path, "r+");
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}

function insertRows(database: Database, contents: NewDatabaseContents): void {
  const insert = (table: string, values: readonly (string | number | null)[]): void => {
    const placeholders = values.map(() => "?").join(", ");
    database.prepare(`INSERT INTO ${table} VALUES (${placeholders})`).run(values);
  };
  insert("meta", [1, ...metaValues(contents.identity)]);
  insert("hard_state", [1, ...hardStateValues(contents.hardState)]);
  insert("snapshot", [1, ...snapshotValues(contents.snapshot)]);
  insert("log_bounds", [1, ...logBoundsValues(contents.beforeFirst, contents.voteFloor)]);
  for (const [nodeId, address] of contents.addresses) {
    insert("members", [nodeId, address, rowChecksum(nodeId, address)]);
  }
  for (const [nodeId, peer] of contents.peers) insert("peers", peerValues(nodeId, peer));
}
