import { readFileSync } from "node:fs";

/** A disk writes a sector atomically. */
const SECTOR_BYTES = 512;
const HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
const PAGE_SIZE_AT = 8;
const SALTS_AT = 16;
/** In a frame's header: the database's pages after a commit, or 0 within a transaction. */
const COMMIT_AT = 4;
const FRAME_SALTS_AT = 8;

/**
 * The offset in SQLite's write-ahead log before which corruption can be told apart from a torn
 * write (docs/internals/disk-format.md). It is the start of the last committed transaction
 * (sqlite.org/fileformat2.html §4.1), or one frame earlier if a sector boundary lies between that
 * frame's commit field and its salts. Null if there is no log, or it has fewer than two
 * transactions.
 */
export function endOfDetectableDamage(path: string): number | null {
  let wal: Buffer;
  try {
    wal = readFileSync(path);
  } catch {
    return null;
  }
  if (wal.length < HEADER_BYTES) return null;
  const frameBytes = FRAME_HEADER_BYTES + wal.readUInt32BE(PAGE_SIZE_AT);
  const salts = wal.readBigUInt64BE(SALTS_AT);
  const commitEnds: number[] = [];
  for (let at = HEADER_BYTES; at + frameBytes <= wal.length; at += frameBytes) {
    if (wal.readBigUInt64BE(at + FRAME_SALTS_AT) !== salts) break;
    if (wal.readUInt32BE(at + COMMIT_AT) !== 0) commitEnds.push(at + frameBytes);
  }
  const end = commitEnds.at(-2);
  if (end === undefined) return null;
  const commit = end - frameBytes;
  return (commit + FRAME_SALTS_AT) % SECTOR_BYTES === 0 ? commit : end;
}
