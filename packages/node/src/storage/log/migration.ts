import type { Configuration } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { Database } from "better-sqlite3";

import { rowChecksum } from "./checksum.ts";
import { logBoundsValues, metaValues, snapshotValues } from "./rows.ts";
import { FORMAT_2_TABLES, FORMAT_FIRST_RELEASE, FORMAT_NEWEST } from "../contracts/schema.ts";
import { damaged, StorageError } from "../failures/storage-error.ts";

interface Format1MetaRow {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly incarnation: string;
  readonly createdAt: string;
  readonly checksum: number;
  readonly openCount: number;
}

interface Format1SnapshotRow {
  readonly lastIncludedIndex: number;
  readonly lastIncludedTerm: number;
  readonly configuration: string;
  readonly checksum: number;
}

/**
 * Migrates an older database to {@link FORMAT_FIRST_RELEASE} in one transaction, so a crash leaves
 * either the old or the new format. Rows are verified against their old checksums before they get
 * new ones.
 *
 * @throws StorageError `newerFormat` or `damaged`. Nothing was changed.
 */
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
  if (format >= FORMAT_FIRST_RELEASE) return;
  if (format !== 1) throw damaged(path, `format version ${format} does not exist`);
  database.transaction(() => migrateFromFormat1(database, path))();
}

function migrateFromFormat1(database: Database, path: string): void {
  const meta = database.prepare<[], Format1MetaRow>("SELECT * FROM meta").get();
  const snapshots = database.prepare<[], Format1SnapshotRow>("SELECT * FROM snapshot").all();
  const [snapshot] = snapshots;
  if (meta === undefined || snapshot === undefined || snapshots.length > 1) {
    throw damaged(path, `table snapshot has ${snapshots.length} rows instead of one`);
  }
  const { clusterId, nodeId, incarnation, createdAt } = meta;
  if (meta.checksum !== rowChecksum(1, clusterId, nodeId, incarnation, createdAt)) {
    throw damaged(path, "a row of table meta does not match its checksum");
  }
  const { lastIncludedIndex, lastIncludedTerm } = snapshot;
  if (
    snapshot.checksum !== rowChecksum(lastIncludedIndex, lastIncludedTerm, snapshot.configuration)
  ) {
    throw damaged(path, "a row of table snapshot does not match its checksum");
  }
  // The cast is safe: the checksum shows that bootstrap wrote these bytes.
  const configuration = configurationOf(JSON.parse(snapshot.configuration) as Configuration);
  database.exec(`DROP TABLE meta; DROP TABLE snapshot; ${FORMAT_2_TABLES}`);
  const identity = {
    formatVersion: FORMAT_FIRST_RELEASE,
    clusterId,
    nodeId,
    incarnation,
    createdAt,
    bootNumber: meta.openCount,
  };
  const snapshotPoint = {
    lastIncludedIndex,
    lastIncludedTerm,
    configuration,
    configurationIndex: 0,
  };
  database.prepare("INSERT INTO meta VALUES (1, ?, ?, ?, ?, ?, ?, ?)").run(metaValues(identity));
  database
    .prepare("INSERT INTO snapshot VALUES (1, ?, ?, ?, ?, ?)")
    .run(snapshotValues(snapshotPoint));
  database
    .prepare("INSERT INTO log_bounds VALUES (1, ?, ?, ?, ?, ?)")
    .run(logBoundsValues({ index: 0, term: 0 }, null));
}
