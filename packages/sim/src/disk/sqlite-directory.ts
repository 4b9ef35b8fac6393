import * as fs from "node:fs";
import { join } from "node:path";

import type { Configuration, NodeId } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";
import type { Database } from "better-sqlite3";
import type { SeededRandom } from "@quorate/wire/random";

import { writeNewDatabase } from "@quorate/node/internal/storage/log/new-database";
import { DATABASE_FILE, PAGE_BYTES } from "@quorate/node/internal/storage/contracts/schema";

/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512;
/** The database header, which precedes the header of the first page. */
const DATABASE_HEADER_BYTES = 100;
const PAGE_HEADER_BYTES = 12;
const WAL_HEADER_BYTES = 32;
const WAL_FRAME_HEADER_BYTES = 24;
/**
 * Offset of the salts in a WAL frame header. The salts are two numbers that SQLite changes whenever
 * it resets the WAL, to tell current frames from old ones. The four bytes before the salts are the
 * commit field, which is non-zero only in a transaction's last frame.
 */
const WAL_SALTS_OFFSET = 8;
const WAL_FRAME_BYTES = WAL_FRAME_HEADER_BYTES + PAGE_BYTES;
/**
 * When corrupting a header in the WAL, the probability of choosing the last frame in which damage
 * can still be detected (see {@link detectableCorruptionEnd}). That frame is favoured because
 * detection is hardest when few frames follow the damage.
 */
const LAST_FRAME_HEADER_CHANCE = 0.5;
/** How many random offsets to try when looking for a non-zero byte to corrupt. */
const NONZERO_BYTE_TRIES = 30;

/** A copy of the bytes of a node's database file and write-ahead log (WAL). */
export interface DirectoryImage {
  readonly database: Buffer;
  readonly wal: Buffer;
}

/**
 * The data directory of one simulated node: a real database in real files. A crash simulates a
 * power cut: the process cannot clean up, and unsynced data survives only in part.
 */
export class SqliteDirectory {
  readonly #rootFolder: string;
  readonly #nodeId: NodeId;
  /**
   * Names the current subfolder. Each crash switches to a new one, so that the crashed process's
   * open handles cannot change the files in use.
   */
  #generation = 0;
  #isCorrupted = false;

  /** Creates the directory, in `parent`, for a server that starts with `configuration`. */
  constructor(parent: string, nodeId: NodeId, configuration: Configuration) {
    this.#rootFolder = join(parent, nodeId);
    this.#nodeId = nodeId;
    fs.mkdirSync(this.#currentFolder, { recursive: true });
    const identity = {
      clusterId: "sim",
      nodeId,
      incarnation: "0".repeat(32),
      formatVersion: 2,
      createdAt: new Date(0).toISOString(),
      bootNumber: 0,
    };
    const contents = {
      identity,
      addresses: [],
      peers: [],
      hardState: { currentTerm: 0, votedFor: null, commitIndex: 0 },
      snapshot: { lastIncludedIndex: 0, lastIncludedTerm: 0, configuration, configurationIndex: 0 },
      beforeFirst: { index: 0, term: 0 },
      voteFloor: null,
    };
    writeNewDatabase(this.databasePath, contents, () => undefined);
  }

  get nodeId(): NodeId {
    return this.#nodeId;
  }

  /** The folder that currently holds the node's files. */
  get folder(): string {
    return this.#currentFolder;
  }

  get databasePath(): string {
    return join(this.#currentFolder, DATABASE_FILE);
  }

  /** Whether the files were corrupted since the database was last opened. */
  get isCorrupted(): boolean {
    return this.#isCorrupted;
  }

  /** Resets {@link isCorrupted}. Call it once the database has been opened and its contents checked. */
  markOpened(): void {
    this.#isCorrupted = false;
  }

  read(): DirectoryImage {
    return { database: readFileOrEmpty(this.databasePath), wal: readFileOrEmpty(this.#walPath) };
  }

  /**
   * Simulates a power cut that leaves `image` on the disk. Open handles keep the old files, which
   * are now orphaned. Close them before calling {@link SqliteDirectory.removeOldFiles}.
   */
  crash(image: DirectoryImage): void {
    this.#generation += 1;
    fs.mkdirSync(this.#currentFolder);
    fs.writeFileSync(this.databasePath, image.database);
    if (image.wal.length > 0) fs.writeFileSync(this.#walPath, image.wal);
  }

  /** Removes the files from before the last crash. */
  removeOldFiles(): void {
    for (const name of fs.readdirSync(this.#rootFolder)) {
      if (name !== `${this.#generation}`) {
        fs.rmSync(join(this.#rootFolder, name), { recursive: true });
      }
    }
  }

  /**
   * Corrupts one stored byte. The last transaction of the write-ahead log is spared, because damage
   * there is indistinguishable from a torn write. The byte is usually chosen from a Raft log entry
   * or a header, which a purely random choice would rarely hit in a small test database.
   */
  corrupt(random: SeededRandom): void {
    const tryTargetedCorruption = random.pick([
      () => this.#corruptEntry(random),
      () => this.#corruptFrameHeader(random),
      () => this.#corruptPageHeader(random),
      () => false,
    ]);
    if (!tryTargetedCorruption()) this.#corruptAnywhere(random);
    this.#isCorrupted = true;
  }

  /** Returns false if no entry has any data. */
  #corruptEntry(random: SeededRandom): boolean {
    return this.#withCheckpoint((database) => {
      const entries = database
        .prepare<[], { idx: number; data: Buffer }>("SELECT idx, data FROM log WHERE data != x''")
        .all();
      if (entries.length === 0) return false;
      const { idx, data } = random.pick(entries);
      invertByte(data, random.below(data.length));
      database.prepare("UPDATE log SET data = ? WHERE idx = ?").run(data, idx);
      return true;
    });
  }

  /**
   * Corrupts a database page's header, which records the page's type and the layout of its
   * contents.
   */
  #corruptPageHeader(random: SeededRandom): boolean {
    this.#withCheckpoint((database) => database.pragma("schema_version"));
    const { database } = this.read();
    const page = random.below(database.length / PAGE_BYTES);
    const start = page === 0 ? DATABASE_HEADER_BYTES : page * PAGE_BYTES;
    invertByte(database, start + random.below(PAGE_HEADER_BYTES));
    fs.writeFileSync(this.databasePath, database);
    return true;
  }

  /**
   * Opens the database, calls `use`, and closes the database, which checkpoints the write-ahead
   * log. Without a checkpoint, newer pages in the write-ahead log could hide corruption in the main
   * file.
   */
  #withCheckpoint<Result>(use: (database: Database) => Result): Result {
    const database = new SqliteDatabase(this.databasePath);
    try {
      return use(database);
    } finally {
      database.close();
    }
  }

  /** Corrupts a header in the write-ahead log. Returns false if no damage there is detectable. */
  #corruptFrameHeader(random: SeededRandom): boolean {
    const { wal } = this.read();
    const detectableBytes = detectableCorruptionEnd(wal);
    if (detectableBytes === 0) return false;
    invertByte(wal, randomWalHeaderOffset(detectableBytes, random));
    fs.writeFileSync(this.#walPath, wal);
    return true;
  }

  #corruptAnywhere(random: SeededRandom): void {
    const { database, wal } = this.read();
    const bytes = Buffer.concat([database, wal]);
    const end = database.length + detectableCorruptionEnd(wal);
    let offset = random.below(end);
    // Look for a non-zero byte, because most of a small database is empty.
    for (let tries = 0; bytes[offset] === 0 && tries < NONZERO_BYTE_TRIES; tries++) {
      offset = random.below(end);
    }
    invertByte(bytes, offset);
    fs.writeFileSync(this.databasePath, bytes.subarray(0, database.length));
    if (wal.length > 0) fs.writeFileSync(this.#walPath, bytes.subarray(database.length));
  }

  get #currentFolder(): string {
    return join(this.#rootFolder, `${this.#generation}`);
  }

  get #walPath(): string {
    return `${this.databasePath}-wal`;
  }

  /** Names the directory in error messages. */
  get label(): string {
    return `the directory of ${this.#nodeId}`;
  }
}

/**
 * Simulates a torn write. `before` and `after` are the write-ahead log before and after some
 * writes. In the result, the first new transaction lacks at least one random sector. The WAL header
 * is never torn, because SQLite syncs it before writing frames.
 */
export function tearWal(before: Buffer, after: Buffer, random: SeededRandom): Buffer {
  const paddedBefore = Buffer.concat([
    before,
    Buffer.alloc(Math.max(0, after.length - before.length)),
  ]);
  after.copy(paddedBefore, 0, 0, WAL_HEADER_BYTES);
  const committedEnd = transactionEnds(paddedBefore).at(-1) ?? WAL_HEADER_BYTES;
  const firstNewTransactionEnd =
    transactionEnds(after).find((transactionEnd) => transactionEnd > committedEnd) ?? after.length;
  const torn = Buffer.concat([
    after.subarray(0, firstNewTransactionEnd),
    paddedBefore.subarray(firstNewTransactionEnd),
  ]);
  const changed = changedSectors(paddedBefore, torn);
  const randomlyLostSectors = changed.filter(() => random.chance(0.5));
  const alwaysLost = changed.length === 0 ? [] : [random.pick(changed)];
  for (const start of [...randomlyLostSectors, ...alwaysLost]) {
    paddedBefore.copy(torn, start, start, Math.min(start + SECTOR_BYTES, torn.length));
  }
  return torn;
}

/**
 * Simulates a crash during a checkpoint. Each sector of the returned database file comes at random
 * from either `before` or `after`.
 */
export function tearDatabase(before: Buffer, after: Buffer, random: SeededRandom): Buffer {
  const torn = Buffer.from(after);
  const paddedBefore = Buffer.concat([
    before,
    Buffer.alloc(Math.max(0, after.length - before.length)),
  ]);
  for (const start of changedSectors(paddedBefore, after)) {
    if (random.chance(0.5)) {
      paddedBefore.copy(torn, start, start, Math.min(start + SECTOR_BYTES, torn.length));
    }
  }
  return torn;
}

function changedSectors(before: Buffer, after: Buffer): number[] {
  const changed: number[] = [];
  for (let start = 0; start < after.length; start += SECTOR_BYTES) {
    const end = Math.min(start + SECTOR_BYTES, after.length);
    if (after.compare(before, start, end, start, end) !== 0) changed.push(start);
  }
  return changed;
}

/**
 * Returns the WAL offset up to which corruption can be detected. Later damage looks like a write
 * torn by a crash. Returns 0 if the WAL has no transaction.
 *
 * Normally the offset is the start of the newest transaction. But the header of the frame just
 * before that transaction may straddle a sector boundary, between its commit field and its salts. A
 * crash could write only one of the two sectors, so that frame is then excluded too.
 */
function detectableCorruptionEnd(wal: Buffer): number {
  const [last, secondLast] = transactionEnds(wal).toReversed();
  if (last === undefined) return 0;
  if (secondLast === undefined) return WAL_HEADER_BYTES;
  const commitFrameOffset = secondLast - WAL_FRAME_BYTES;
  return (commitFrameOffset + WAL_SALTS_OFFSET) % SECTOR_BYTES === 0
    ? commitFrameOffset
    : secondLast;
}

/** A random offset before `endOffset` that lies in the WAL's header or in a frame header. */
function randomWalHeaderOffset(endOffset: number, random: SeededRandom): number {
  const frameCount = Math.floor((endOffset - WAL_HEADER_BYTES) / WAL_FRAME_BYTES);
  const headerIndex = random.chance(LAST_FRAME_HEADER_CHANCE)
    ? frameCount
    : random.below(frameCount + 1);
  if (headerIndex === 0) return random.below(WAL_HEADER_BYTES);
  const start = WAL_HEADER_BYTES + (headerIndex - 1) * WAL_FRAME_BYTES;
  return start + random.below(WAL_FRAME_HEADER_BYTES);
}

/** The end offset of each transaction written since the WAL was last reset. */
function transactionEnds(wal: Buffer): number[] {
  if (wal.length < WAL_HEADER_BYTES) return [];
  const salts = wal.readBigUInt64BE(16);
  const ends: number[] = [];
  for (let at = WAL_HEADER_BYTES; at + WAL_FRAME_BYTES <= wal.length; at += WAL_FRAME_BYTES) {
    if (wal.readBigUInt64BE(at + WAL_SALTS_OFFSET) !== salts) break;
    if (wal.readUInt32BE(at + 4) !== 0) ends.push(at + WAL_FRAME_BYTES);
  }
  return ends;
}

function readFileOrEmpty(path: string): Buffer {
  return fs.existsSync(path) ? fs.readFileSync(path) : Buffer.alloc(0);
}

function invertByte(bytes: Buffer, offset: number): void {
  bytes[offset] = ~(bytes[offset] ?? 0);
}
