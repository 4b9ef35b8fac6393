import type { Database, Statement } from "better-sqlite3";

import { assert } from "../../raft/index.ts";

type WalFramesRow = [busy: number, frames: number, checkpointed: number];

export type WalFramesQuery = Statement<[], WalFramesRow>;

/** Prepares a query for SQLite's frame counters. It does not checkpoint anything. */
export function prepareFramesQuery(database: Database): WalFramesQuery {
  return database.prepare<[], WalFramesRow>("PRAGMA wal_checkpoint(NOOP)").raw();
}

/** The number of frames in the write-ahead log that SQLite considers valid. */
export function countFrames(query: WalFramesQuery): number {
  const [busy, frames] = query.get() ?? [1, -1, -1];
  assert(busy === 0 && frames >= 0, `SQLite counts ${frames} frames in its log`);
  return frames;
}
