import type { LogEntry } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { crc32 } from "node:zlib";
import type { SnapshotPoint } from "../../../packages/node/src/raft/index.ts";
import {
  findAndPruneSnapshots,
  openSnapshot,
} from "../../../packages/node/src/storage/snapshot/find-snapshots.ts";
import type { SqliteStorage } from "../../../packages/node/src/storage/index.ts";
import {
  bootstrapDirectory,
  openStorage,
  StorageError,
} from "../../../packages/node/src/storage/index.ts";
import {
  ContentHash,
  encodeHeader,
  HEADER_BYTES,
} from "../../../packages/node/src/storage/snapshot/snapshot-file.ts";
import { SnapshotDisk } from "../../../packages/node/src/storage/snapshot/snapshot-disk.ts";
import { FileSnapshotStore } from "../../../packages/node/src/storage/snapshot/snapshot-store.ts";
import { writeSnapshot } from "../../../packages/node/test/contracts/snapshot-store.ts";
import { concatBytes } from "../mutations.ts";
import type { Mutation, Target } from "../target.ts";
import { assertProperty } from "../target.ts";

const ENTRIES = 12;
const POINT: SnapshotPoint = {
  lastIncludedIndex: 5,
  lastIncludedTerm: 2,
  configuration: configurationOf({ voters: ["n1", "n2", "n3"] }),
  configurationIndex: 0,
};
const CONTENT = new Uint8Array(500).map((_, at) => at % 251);
const NUMBERS = [0, 1, 2, 5, 6, 9, 12, 13, 2 ** 31, 2 ** 32, Number.MAX_SAFE_INTEGER] as const;

/**
 * Corruptions that a manual edit or a bad disk could cause; `?` is a number. None deletes
 * uncommitted rows from the end of the log, because the result would be a valid shorter log.
 */
const SQL_CORRUPTIONS = [
  "UPDATE log SET term = ? WHERE idx = 8",
  "UPDATE log SET checksum = ? WHERE idx = 9",
  "UPDATE OR REPLACE log SET idx = ? WHERE idx = 12",
  "UPDATE log SET kind = 'configuration' WHERE idx = 1 + ?",
  "UPDATE log SET data = zeroblob(min(?, 100000)) WHERE idx = 10",
  "DELETE FROM log WHERE idx BETWEEN ? AND 9",
  "DELETE FROM log WHERE idx = ? AND idx < 12",
  "UPDATE hard_state SET currentTerm = ?",
  "UPDATE hard_state SET commitIndex = ?",
  "UPDATE hard_state SET votedFor = 'n' || ?",
  "DELETE FROM hard_state WHERE id <= ?",
  "UPDATE meta SET formatVersion = ?",
  "UPDATE meta SET nodeId = char(0, ?)",
  "UPDATE meta SET bootNumber = ?",
  "DELETE FROM meta WHERE id <= ?",
  "UPDATE snapshot SET lastIncludedIndex = ?",
  "UPDATE snapshot SET configuration = '{\"voters\":' || ? || '}'",
  "UPDATE snapshot SET configurationIndex = ?",
  "DELETE FROM snapshot WHERE id <= ?",
  "UPDATE members SET address = ?",
  "DROP TABLE log",
  "DROP TABLE snapshot",
  "PRAGMA user_version = 7",
  "PRAGMA application_id = 7",
] as const;

/*
 * An input is a list of corruptions: u8 kind, u32 position, u8 length, bytes. Kinds: 0 overwrites
 * the database, 1 truncates it, 2 overwrites the write-ahead log, 3 truncates it, 4 runs an SQL
 * statement, 5 overwrites the snapshot file, 6 truncates it, 7 adds a partly received snapshot.
 */
const KINDS = 8;
const CORRUPTION_HEAD_BYTES = 6;
const CORRUPTIONS_MAX = 12;

/**
 * A corrupted data directory must either be rejected, or open with its intact data and report the
 * loss.
 */
export async function storageTarget(): Promise<Target> {
  const root = fs.mkdtempSync(join(tmpdir(), "quorate-fuzz-"));
  const [closed, crashed] = await makeImages(root);
  const directory = join(root, "data");
  return {
    name: "storage",
    seeds: [new Uint8Array(0), Uint8Array.of(0, 0, 0, 0, 0, 0)],
    mutations: [addCorruption, addCorruption, addCorruption],
    cost: { baseMs: 2000 },
    check: async (input) => {
      const isCrashed = input.length % 2 === 1;
      fs.rmSync(directory, { recursive: true, force: true });
      fs.cpSync(isCrashed ? crashed : closed, directory, { recursive: true });
      const kinds = parseCorruptions(input).map((corruption) => apply(directory, corruption));
      let opened: SqliteStorage;
      try {
        opened = await openStorage({ directory, onFailure: fail });
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        return `refused ${error.code} ${error.verb.replaceAll(/\d+/gu, "#").slice(0, 60)}`;
      }
      try {
        return `ok ${checkRecovered(opened, kinds)}`;
      } finally {
        await opened.close();
      }
    },
    close: () => {
      fs.rmSync(root, { recursive: true, force: true });
      return Promise.resolve();
    },
  };
}

function fail(error: Error): never {
  throw error;
}

/** Checks that every recovered entry was written, and that any loss is reported. */
function checkRecovered({ recovered, warning }: SqliteStorage, kinds: readonly number[]): string {
  const { entries, beforeFirst, voteFloor } = recovered;
  for (const [offset, entry] of entries.entries()) {
    const index = beforeFirst.index + 1 + offset;
    const isWritten = Buffer.compare(entry.data, entryAt(index).data) === 0;
    assertProperty(
      entry.index === index && isWritten,
      () => `recovers entry ${index} as ${entry.index}`,
    );
    assertProperty(
      entry.term === 2 || index > ENTRIES,
      () => `recovers entry ${index} of term ${entry.term}`,
    );
  }
  const last = entries.at(-1)?.index ?? beforeFirst.index;
  // A crash may lose unsynced writes, so the write-ahead log may end anywhere.
  const isLossReported = warning !== null || voteFloor !== null;
  const mayLose = kinds.some((kind) => kind === 2 || kind === 3);
  assertProperty(
    last >= ENTRIES || isLossReported || mayLose,
    () => `loses entries after ${last} in silence`,
  );
  return `${last} ${voteFloor === null} ${warning?.replaceAll(/\d+/gu, "#").slice(0, 60)}`;
}

function entryAt(index: number): LogEntry {
  return { index, term: 2, kind: "command", data: Buffer.from(`entry ${index} of term 2`) };
}

/** Creates two data directories: one that was closed cleanly, and one as a killed process leaves it. */
async function makeImages(root: string): Promise<[closed: string, crashed: string]> {
  const [closed, crashed] = [join(root, "closed"), join(root, "crashed")];
  bootstrapDirectory({
    directory: closed,
    clusterId: "c1",
    nodeId: "n1",
    configuration: POINT.configuration,
    addresses: new Map(["n1", "n2", "n3"].map((id) => [id, "127.0.0.1:7001"])),
  });
  const storage = await openStorage({ directory: closed, onFailure: fail });
  const persist = (batch: Parameters<SqliteStorage["persist"]>[0]): Promise<void> =>
    new Promise((done) => storage.persist(batch, done));
  const entries = Array.from({ length: ENTRIES }, (_, offset) => entryAt(offset + 1));
  const hardState = { currentTerm: 4, votedFor: "n1", commitIndex: 6 };
  await persist({ sequence: 1, hardState, entries });
  await writeSnapshot(storage.snapshots, POINT.lastIncludedIndex, 2, [CONTENT]);
  const snapshot = { point: POINT, beforeFirst: { index: 3, term: 2 }, keepsLog: true };
  await persist({ sequence: 2, hardState: null, entries: [], snapshot });
  // Another process copies the files, because closing the database file in this one would release
  // its lock.
  fs.mkdirSync(crashed);
  const names = ["raft.db", "raft.db-wal", "snapshots"].map((name) => join(closed, name));
  execFileSync("cp", ["-r", ...names, crashed]);
  await storage.close();
  return [closed, crashed];
}

interface Corruption {
  readonly kind: number;
  readonly position: number;
  readonly bytes: Uint8Array;
}

function parseCorruptions(input: Uint8Array): Corruption[] {
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength);
  const corruptions: Corruption[] = [];
  for (
    let at = 0;
    at + CORRUPTION_HEAD_BYTES <= input.length && corruptions.length < CORRUPTIONS_MAX;
  ) {
    const end = at + CORRUPTION_HEAD_BYTES + view.getUint8(at + 5);
    const bytes = input.subarray(at + CORRUPTION_HEAD_BYTES, end);
    corruptions.push({ kind: view.getUint8(at) % KINDS, position: view.getUint32(at + 1), bytes });
    at = end;
  }
  return corruptions;
}

/** Applies the corruption and returns its kind. */
function apply(directory: string, { kind, position, bytes }: Corruption): number {
  const database = join(directory, "raft.db");
  const snapshot = join(directory, "snapshots", "5-2.snap");
  if (kind === 0) overwrite(database, position, bytes);
  else if (kind === 1) truncateFile(database, position);
  else if (kind === 2) overwrite(`${database}-wal`, position, bytes);
  else if (kind === 3) truncateFile(`${database}-wal`, position);
  else if (kind === 4) corruptWithSql(database, position, bytes);
  else if (kind === 5) overwrite(snapshot, position, bytes);
  else if (kind === 6) truncateFile(snapshot, position);
  else fs.writeFileSync(join(directory, "snapshots", `9-2.${position}.part`), bytes);
  return kind;
}

function overwrite(path: string, position: number, bytes: Uint8Array): void {
  if (!fs.existsSync(path)) return;
  const { size } = fs.statSync(path);
  const descriptor = fs.openSync(path, "r+");
  const at = size === 0 ? 0 : position % size;
  fs.writeSync(descriptor, bytes.subarray(0, size - at), 0, undefined, at);
  fs.closeSync(descriptor);
}

/** Usually removes a little from the end, and sometimes up to the whole file. */
function truncateFile(path: string, position: number): void {
  if (!fs.existsSync(path)) return;
  const { size } = fs.statSync(path);
  fs.truncateSync(path, Math.max(0, size - (position % (position % 7 === 0 ? size + 1 : 5000))));
}

function corruptWithSql(path: string, position: number, bytes: Uint8Array): void {
  const sql = SQL_CORRUPTIONS[position % SQL_CORRUPTIONS.length] ?? "";
  const number = NUMBERS[(bytes[0] ?? 0) % NUMBERS.length] ?? 0;
  let database;
  try {
    database = new DatabaseSync(path);
    database.exec("PRAGMA ignore_check_constraints = ON");
    database.prepare(sql).run(...(sql.includes("?") ? [number] : []));
  } catch {
    // The database is already too corrupt, or its column types reject the value.
  } finally {
    database?.close();
  }
}

const addCorruption: Mutation = (input, random) => {
  const length = random.chance(0.5) ? random.between(1, 4) : random.below(64);
  const head = new Uint8Array(CORRUPTION_HEAD_BYTES);
  const view = new DataView(head.buffer);
  view.setUint8(0, random.pick([0, 0, 0, 1, 2, 2, 3, 4, 4, 4, 5, 6, 7]));
  view.setUint32(1, random.below(2 ** 32));
  view.setUint8(5, length);
  const bytes = Uint8Array.from({ length }, () => random.below(256));
  const odd = random.chance(0.5) ? new Uint8Array(1) : new Uint8Array(0);
  return concatBytes([input.subarray(0, input.length - (input.length % 2)), head, bytes, odd]);
};

/** Complete and partial snapshot files, as a node finds them at startup. */
export function snapshotFilesTarget(): Target {
  const folder = fs.mkdtempSync(join(tmpdir(), "quorate-fuzz-"));
  const name = {
    lastIncludedIndex: 5,
    lastIncludedTerm: 2,
    snapshotId: computeSnapshotId(CONTENT),
  };
  const valid = concatBytes([encodeHeader({ name, totalBytes: CONTENT.length }), CONTENT]);
  return {
    name: "snapshot-files",
    seeds: [valid],
    mutations: [fixHeaderChecksum, fixHeaderChecksum],
    cost: { baseMs: 500 },
    check: async (input) => {
      fs.writeFileSync(join(folder, "5-2.snap"), input);
      fs.writeFileSync(join(folder, "9-2.0.part"), input);
      try {
        const current = await openSnapshot(folder, POINT);
        const { partialFile } = await findAndPruneSnapshots(folder, POINT, current);
        const read = await readAll(current?.handle ?? null);
        await partialFile?.handle?.close();
        const isSame = Buffer.compare(read.subarray(HEADER_BYTES), CONTENT) === 0;
        assertProperty(isSame, () => "takes another content for the snapshot's");
        return "ok";
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        return `refused ${error.code} ${await checkPartialSnapshot(folder, input)}`;
      }
    },
    close: () => {
      fs.rmSync(folder, { recursive: true, force: true });
      return Promise.resolve();
    },
  };
}

/**
 * A snapshot that is received in chunks must be accepted if it matches its id, and deleted
 * otherwise.
 */
export function snapshotPiecesTarget(): Target {
  const folder = fs.mkdtempSync(join(tmpdir(), "quorate-fuzz-"));
  const name = {
    lastIncludedIndex: 5,
    lastIncludedTerm: 2,
    snapshotId: computeSnapshotId(CONTENT),
  };
  return {
    name: "snapshot-pieces",
    seeds: [CONTENT],
    mutations: [],
    cost: { baseMs: 500 },
    check: async (input) => {
      const disk = new SnapshotDisk(folder, fail);
      const store = new FileSnapshotStore(disk, { current: null, partialFile: null });
      const receiver = store.receive(name, CONTENT.length);
      const random = new SeededRandom(`pieces of ${crc32(input)}`);
      for (let at = 0; at < input.length;) {
        const piece = input.slice(at, at + 1 + random.exponential(120));
        at += piece.length;
        await new Promise<void>((done) => receiver.write(piece, done));
      }
      const isAccepted = await new Promise<boolean>((done) => receiver.finish(done));
      await store.close();
      const isSame = Buffer.compare(input, CONTENT) === 0;
      assertProperty(
        isAccepted === isSame,
        () => `${input.length} bytes are ${isAccepted ? "sound" : "refused"}`,
      );
      const files = fs.readdirSync(folder);
      for (const file of files) fs.rmSync(join(folder, file));
      assertProperty(files.length === (isSame ? 1 : 0), () => `leaves ${files.length} files`);
      return isSame ? "ok" : `refused ${Math.sign(input.length - CONTENT.length)}`;
    },
    close: () => {
      fs.rmSync(folder, { recursive: true, force: true });
      return Promise.resolve();
    },
  };
}

function computeSnapshotId(content: Uint8Array): string {
  const hash = new ContentHash();
  hash.add(content);
  return hash.snapshotId();
}

/** Checks the partial snapshot that a node without a current snapshot would resume. */
async function checkPartialSnapshot(folder: string, input: Uint8Array): Promise<string> {
  fs.writeFileSync(join(folder, "9-2.0.part"), input);
  const nothing = { ...POINT, lastIncludedIndex: 0, lastIncludedTerm: 0 };
  const { partialFile } = await findAndPruneSnapshots(folder, nothing, null);
  if (partialFile === null) return "no part";
  await partialFile.handle?.close();
  const { storedBytes, totalBytes } = partialFile;
  assertProperty(storedBytes >= 0 && storedBytes <= totalBytes, () => `resumes at ${storedBytes}`);
  assertProperty(Number.isSafeInteger(totalBytes), () => `resumes a part of ${totalBytes} bytes`);
  return "a part";
}

async function readAll(handle: fs.promises.FileHandle | null): Promise<Uint8Array> {
  if (handle === null) return new Uint8Array(0);
  const { size } = await handle.stat();
  const bytes = new Uint8Array(size);
  await handle.read(bytes, 0, size, 0);
  await handle.close();
  return bytes;
}

/** Makes the header's checksum right again. */
const fixHeaderChecksum: Mutation = (input) => {
  if (input.length < HEADER_BYTES) return input;
  const bytes = input.slice();
  new DataView(bytes.buffer).setUint32(12, crc32(bytes.subarray(16, HEADER_BYTES)));
  return bytes;
};
