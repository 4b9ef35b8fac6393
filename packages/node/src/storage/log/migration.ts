import type { Database } from "better-sqlite3";

import { FORMAT_FIRST_RELEASE, FORMAT_NEWEST } from "../contracts/schema.ts";
import { damaged, StorageError } from "../failures/storage-error.ts";

/** @throws StorageError `newerFormat` or `damaged`, unless this release can open the database. */
export function migrate(database: Database, path: string): void {
  const rows = database.prepare<[], number>("SELECT formatVersion FROM meta").pluck().all();
  const [format] = rows;
  if (format === undefined || rows.length > 1) {
    throw damaged(path, `table meta has ${rows.length} rows instead of one`);
  }
  if (format > FORMAT_NEWEST) {
    throw new StorageError({
      code: "newerFormat",
      subject: path,
      verb: `has format ${format}; this version of Quorate reads up to ${FORMAT_NEWEST}`,
      remedy: "Start the node with the version that wrote it, or a newer one",
    });
  }
  if (format < FORMAT_FIRST_RELEASE) throw damaged(path, `format version ${format} does not exist`);
}
