/*
 * SQLite opens a database whose write-ahead log (WAL) is missing as if nothing had followed the
 * last checkpoint. So a database file that depends on its WAL carries a mark, in the header field
 * `user_version`. The mark is written past SQLite, while the WAL holds a copy of that page without
 * it. Any checkpoint therefore clears it, also one by an older release or the `sqlite3` shell.
 */
import * as fs from "node:fs";

import { APPLICATION_ID } from "../contracts/schema.ts";
import { StorageError } from "../failures/storage-error.ts";

/** See sqlite.org/fileformat2.html §1.3. */
const USER_VERSION_OFFSET = 60;
const APPLICATION_ID_OFFSET = 68;
const MARK = 1;

/** Puts the page with the header into the WAL, without the mark. */
export const UNMARK_PRAGMA = "user_version = 0";

/** Call only once {@link UNMARK_PRAGMA} is durable in the WAL. The caller syncs the file. */
export function writeMark(descriptor: number): void {
  fs.writeSync(descriptor, Uint8Array.of(0, 0, 0, MARK), 0, 4, USER_VERSION_OFFSET);
}

/**
 * Call for a database that has no WAL, and before SQLite opens it, which would create one.
 * @throws StorageError `damaged` if the database has the mark.
 */
export function requireUnmarked(path: string): void {
  const header = Buffer.alloc(APPLICATION_ID_OFFSET + 4);
  const descriptor = fs.openSync(path, "r");
  try {
    fs.readSync(descriptor, header, 0, header.length, 0);
  } finally {
    fs.closeSync(descriptor);
  }
  if (header.readUInt32BE(APPLICATION_ID_OFFSET) !== APPLICATION_ID) return;
  if (header.readUInt32BE(USER_VERSION_OFFSET) !== MARK) return;
  throw new StorageError({
    code: "damaged",
    subject: path,
    verb: "was not closed, and lacks its raft.db-wal, which has the latest writes",
    remedy:
      "Put that file back, or replace this node. If it is the only member, create an empty " +
      "raft.db-wal to accept the loss",
  });
}
