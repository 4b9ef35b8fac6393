/*
 * Manages the `recovery` folder of a data directory. When a cluster has lost its quorum, `quorate
 * recover` builds a new cluster from the surviving members' data. It first "seals" each survivor:
 * the member stops taking part in the old cluster, and its files are moved into this folder.
 *
 * The "seal" is a JSON file that records this fact and the recovery plan. The file's name shows how
 * far the recovery has got. Each step ends by renaming the file, so after a crash the node can
 * finish the interrupted step:
 * - sealing.json: the member has stopped, and its files are being moved into `recovery/<plan id>`.
 * - sealed.json: the files have been moved, and the node waits to join the new cluster.
 * - unsealing.json: the recovery was cancelled, and the files are being moved back.
 * - recovered.json: the node is a member of the new cluster.
 */
import * as fs from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";

import type { RecoveryPlan } from "@quorate/wire";
import type { BackupSource } from "@quorate/wire/backup";
import { writeBackupFile } from "@quorate/wire/backup";
import { makeDurableFolder, syncFolder } from "@quorate/wire/files";

import type { SnapshotPoint } from "../raft/index.ts";
import type { SealedData, SealedLog, Seal, SealStore } from "./directory/seal.ts";
import type { DirectoryListener } from "./contracts/directory-listener.ts";
import { rowChecksum } from "./log/checksum.ts";
import { DATABASE_FILE, RECOVERY_FOLDER, SNAPSHOTS_FOLDER } from "./contracts/schema.ts";
import { HEADER_BYTES, snapshotFileName } from "./snapshot/snapshot-file.ts";
import { openStorage } from "./open-storage.ts";
import { damaged, fromSystemError } from "./failures/storage-error.ts";
import { removeWaitingRecord } from "./directory/blank-directory.ts";
import { isBootstrapped } from "./directory/check-directory.ts";
import { DirectoryGuard } from "./failures/directory-guard.ts";
import { explainLockedDirectory, readLock } from "./directory/directory-lock.ts";

type SealState = "sealing" | "sealed" | "unsealing" | "recovered";

const UNFINISHED_STATES: readonly SealState[] = ["sealing", "sealed", "unsealing"];
/** A backup file made from the member's old data during a recovery. */
const BACKUP_COPY_FILE = "copy.backup";

/**
 * Reads the seal of an unfinished recovery in `directory`. Returns null if there is none. Changes
 * nothing.
 */
export function readSeal(directory: string): Seal | null {
  return UNFINISHED_STATES.reduce<Seal | null>(
    (seal, state) => seal ?? readSealFile(directory, state),
    null,
  );
}

/**
 * Whether the member's files are partway through a move into or out of the recovery folder. Changes
 * nothing.
 */
export function isMovingData(directory: string): boolean {
  return (
    readSealFile(directory, "sealing") !== null || readSealFile(directory, "unsealing") !== null
  );
}

/**
 * Returns the object that a running member uses to write its seal file to `directory`, and to read
 * the plan of a completed recovery. A failed write throws a StorageError.
 */
export function sealStoreOf(
  directory: string,
  guard: DirectoryGuard = new DirectoryGuard(directory),
): SealStore {
  return {
    seal: (seal) => {
      guard.check();
      try {
        writeSealFile(directory, "sealing", seal);
      } catch (error) {
        // Sealing failed, so the member keeps running and its log keeps growing. Remove the file,
        // or the next start would act on an outdated seal.
        fs.rmSync(sealFilePath(directory, "sealing"), { force: true });
        throw error;
      }
    },
    recoveredBy: (): RecoveryPlan | null => {
      try {
        return readSealFile(directory, "recovered")?.plan ?? null;
      } catch {
        // An unreadable file is harmless. The plan is read only so that `quorate recover`, when run
        // again, can report that the recovery has already succeeded.
        return null;
      }
    },
  };
}

/**
 * The data directory of a surviving member during a recovery: the member has left the old cluster,
 * and has not joined the recovered one.
 */
export class SealedDirectory implements SealedData {
  readonly #directory: string;
  readonly #guard: DirectoryGuard;
  readonly #oldDataFolder: string;
  #seal: Seal;

  private constructor(directory: string, seal: Seal) {
    this.#directory = directory;
    this.#guard = new DirectoryGuard(directory);
    this.#oldDataFolder = oldDataFolder(directory, seal);
    this.#seal = seal;
  }

  /**
   * Opens a sealed data directory, after finishing any interrupted step. Returns null if the
   * directory is not sealed, or is no longer sealed after that step.
   * @throws StorageError `locked`, `damaged`, `full` or `io`.
   */
  static async open(directory: string): Promise<SealedDirectory | null> {
    if (readSeal(directory) === null) return null;
    if ((await readLock(directory)).kind !== "free") throw await explainLockedDirectory(directory);
    try {
      finishSealing(directory);
      finishUnsealing(directory);
      const seal = readSealFile(directory, "sealed");
      if (seal === null) return null;
      if (!isBootstrapped(directory)) return new SealedDirectory(directory, seal);
      advanceSealState(directory, "sealed", "recovered");
      return null;
    } catch (error) {
      throw fromSystemError(directory, "moving its data for a recovery", error);
    }
  }

  get seal(): Seal {
    return this.#seal;
  }

  /** Replaces the stored seal with `seal`. */
  reseal(seal: Seal): void {
    this.#guard.check();
    writeSealFile(this.#directory, "sealed", seal);
    this.#seal = seal;
  }

  unseal(): void {
    this.#guard.check();
    try {
      advanceSealState(this.#directory, "sealed", "unsealing");
    } catch (error) {
      throw fromSystemError(this.#directory, "unsealing it", error);
    }
  }

  async read(listener: DirectoryListener): Promise<SealedLog> {
    this.#guard.check();
    const expect = { clusterId: this.#seal.clusterId };
    // `onFailure` can be empty: `openStorage` throws if opening fails, and a later failure
    // fails the reads.
    const onFailure = (): void => undefined;
    return await openStorage({
      directory: this.#oldDataFolder,
      expect,
      listener,
      onFailure,
    });
  }

  async *readSnapshot(point: SnapshotPoint): AsyncIterable<Uint8Array> {
    const name = snapshotFileName(point.lastIncludedIndex, point.lastIncludedTerm);
    yield* fs.createReadStream(join(this.#oldDataFolder, SNAPSHOTS_FOLDER, name), {
      start: HEADER_BYTES,
    });
  }

  /** The modification time of the newest complete snapshot file, or 0 if there is none. */
  snapshotTimeMs(): number {
    const folder = join(this.#oldDataFolder, SNAPSHOTS_FOLDER);
    const fileNames = fs.existsSync(folder) ? fs.readdirSync(folder) : [];
    // Ignore partly received snapshots, which are newer than anything that this node has applied.
    const snapshotNames = fileNames.filter((name) => name.endsWith(".snap"));
    return Math.ceil(
      Math.max(0, ...snapshotNames.map((name) => fs.statSync(join(folder, name)).mtimeMs)),
    );
  }

  /** The size of the backup file that `writeCopy` makes, or null until that file is complete. */
  copyBytes(): number | null {
    return (
      fs.statSync(join(this.#oldDataFolder, BACKUP_COPY_FILE), { throwIfNoEntry: false })?.size ??
      null
    );
  }

  async writeCopy(source: BackupSource, onProgress: (bytes: number) => void): Promise<void> {
    this.#guard.check();
    removeBackupCopies(this.#oldDataFolder);
    let verifiedBytes = 0;
    await writeBackupFile(join(this.#oldDataFolder, BACKUP_COPY_FILE), source, {
      onProgress: (bytes) => {
        onProgress(bytes - verifiedBytes);
        verifiedBytes = bytes;
      },
    });
  }

  async readCopy(offset: number, maxBytes: number): Promise<Uint8Array> {
    await using handle = await open(join(this.#oldDataFolder, BACKUP_COPY_FILE), "r");
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(maxBytes), 0, maxBytes, offset);
    return buffer.subarray(0, bytesRead);
  }
}

function finishSealing(directory: string): void {
  const seal = readSealFile(directory, "sealing");
  if (seal === null) return;
  const oldDataPath = oldDataFolder(directory, seal);
  makeDurableFolder(oldDataPath);
  moveMemberFiles(directory, oldDataPath);
  advanceSealState(directory, "sealing", "sealed");
}

function finishUnsealing(directory: string): void {
  const seal = readSealFile(directory, "unsealing");
  if (seal === null) return;
  const oldDataPath = oldDataFolder(directory, seal);
  removeWaitingRecord(directory);
  if (fs.existsSync(oldDataPath)) moveMemberFiles(oldDataPath, directory);
  // This also deletes the backup copy, which will be outdated once the log grows again.
  fs.rmSync(oldDataPath, { recursive: true, force: true });
  syncFolder(join(directory, RECOVERY_FOLDER));
  fs.rmSync(sealFilePath(directory, "unsealing"));
  syncFolder(join(directory, RECOVERY_FOLDER));
}

function moveMemberFiles(from: string, to: string): void {
  const isMemberFile = (name: string): boolean =>
    name.startsWith(DATABASE_FILE) || name === SNAPSHOTS_FOLDER || name === "learner";
  for (const name of fs.readdirSync(from).filter(isMemberFile)) {
    fs.renameSync(join(from, name), join(to, name));
  }
  syncFolder(to);
  syncFolder(from);
}

/** Deletes the backup copy of the old data, including partial files that a crash has left. */
function removeBackupCopies(folder: string): void {
  for (const name of fs.readdirSync(folder)) {
    if (name.startsWith(BACKUP_COPY_FILE)) fs.rmSync(join(folder, name), { force: true });
  }
}

/** Where a sealed node keeps the files that it had as a member. */
export function oldDataFolder(directory: string, { folder }: Seal): string {
  return join(directory, RECOVERY_FOLDER, folder);
}

function sealFilePath(directory: string, state: SealState): string {
  return join(directory, RECOVERY_FOLDER, `${state}.json`);
}

function advanceSealState(directory: string, from: SealState, to: SealState): void {
  fs.renameSync(sealFilePath(directory, from), sealFilePath(directory, to));
  syncFolder(join(directory, RECOVERY_FOLDER));
}

function writeSealFile(directory: string, state: SealState, seal: Seal): void {
  const path = sealFilePath(directory, state);
  const text = JSON.stringify({ seal, checksum: rowChecksum(JSON.stringify(seal)) }, null, 2);
  try {
    makeDurableFolder(join(directory, RECOVERY_FOLDER));
    fs.writeFileSync(`${path}.part`, `${text}\n`, { flush: true, mode: 0o600 });
    fs.renameSync(`${path}.part`, path);
    syncFolder(join(directory, RECOVERY_FOLDER));
  } catch (error) {
    throw fromSystemError(directory, "sealing it", error);
  }
}

function readSealFile(directory: string, state: SealState): Seal | null {
  const path = sealFilePath(directory, state);
  if (!fs.existsSync(path)) return null;
  try {
    const stored = JSON.parse(fs.readFileSync(path, "utf8")) as { seal?: Seal; checksum?: number };
    const { seal = null, checksum } = stored ?? {};
    if (seal !== null && checksum === rowChecksum(JSON.stringify(seal))) return seal;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw fromSystemError(path, "reading it", error);
  }
  throw damaged(path, "its checksum does not match");
}
