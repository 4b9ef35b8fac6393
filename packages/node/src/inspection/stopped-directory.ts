import * as fs from "node:fs";
import { join } from "node:path";

import { explainLockedDirectory, readLock } from "../storage/directory/directory-lock.ts";
import { SNAPSHOTS_FOLDER } from "../storage/contracts/schema.ts";
import { errorCode, fromSystemError, StorageError } from "../storage/failures/storage-error.ts";

export interface DirectoryFile {
  /** Relative to the directory. A folder's name ends with a slash. */
  readonly name: string;
  readonly sizeBytes: number;
  /** The inode number and modification time. This changes whenever the file is written or replaced. */
  readonly version: string;
}

/**
 * Read-only access to the data directory of a stopped node. This class never writes to the
 * directory or locks it. SQLite would do both, even on a read-only connection, so each database is
 * copied to a scratch folder and opened there.
 */
export class StoppedDirectory {
  readonly path: string;
  readonly files: readonly DirectoryFile[];
  readonly #scratchFolder: string;

  private constructor(path: string, files: readonly DirectoryFile[], scratchFolder: string) {
    this.path = path;
    this.files = files;
    this.#scratchFolder = scratchFolder;
  }

  /**
   * @param scratchFolder An empty, private folder for the copies.
   * @throws StorageError `notBootstrapped`, `locked` or `io`.
   */
  static async open(path: string, scratchFolder: string): Promise<StoppedDirectory> {
    const files = listFiles(path);
    await requireStopped(path);
    return new StoppedDirectory(path, files, scratchFolder);
  }

  has(name: string): boolean {
    return this.files.some((file) => file.name === name);
  }

  /**
   * Copies a database and those of its side files, such as `-wal`, that exist. Returns the path of
   * the copy.
   */
  copyDatabase(name: string, sideFileSuffixes: readonly string[]): string {
    for (const fileName of [name, ...sideFileSuffixes.map((suffix) => name + suffix)]) {
      if (!this.has(fileName)) continue;
      const [original, copy] = [join(this.path, fileName), join(this.#scratchFolder, fileName)];
      try {
        fs.copyFileSync(original, copy, fs.constants.COPYFILE_FICLONE);
        fs.chmodSync(copy, 0o600);
      } catch (error) {
        throw this.translateError(fromSystemError(original, "reading it", error));
      }
    }
    return join(this.#scratchFolder, name);
  }

  /** Rewrites an error about a scratch copy so that it names the original file. */
  translateError(error: StorageError): StorageError {
    if (error.code === "full") {
      return new StorageError({
        code: "full",
        subject: this.#scratchFolder,
        verb: "has no room for a copy of the database",
        remedy: "Set TMPDIR to a folder with more free space",
      });
    }
    const withOriginalPath = (text: string): string =>
      text.replaceAll(this.#scratchFolder, () => this.path);
    const { code, subject, verb, remedy } = error;
    return new StorageError({
      code,
      subject: withOriginalPath(subject),
      verb: withOriginalPath(verb),
      remedy: withOriginalPath(remedy),
    });
  }

  /**
   * Checks that no node used the directory while it was being read, since the node's writes would
   * look like damage. The lock alone does not prove that, because it may still appear free while a
   * node is starting. So this also checks that no file has changed.
   * @throws StorageError `locked`.
   */
  async requireUnchanged(): Promise<void> {
    await requireStopped(this.path);
    if (JSON.stringify(listFiles(this.path)) === JSON.stringify(this.files)) return;
    throw new StorageError({
      code: "locked",
      subject: this.path,
      verb: "changed while it was being read",
      remedy: "Stop the node that is using it",
    });
  }
}

async function requireStopped(path: string): Promise<void> {
  if ((await readLock(path)).kind === "free") return;
  const { code, subject, verb } = await explainLockedDirectory(path);
  throw new StorageError({ code, subject, verb, remedy: "Stop that node first" });
}

function listFiles(path: string): DirectoryFile[] {
  try {
    const names = fs.readdirSync(path);
    const snapshots = names.includes(SNAPSHOTS_FOLDER)
      ? fs.readdirSync(join(path, SNAPSHOTS_FOLDER)).map((name) => join(SNAPSHOTS_FOLDER, name))
      : [];
    return [...names, ...snapshots].toSorted().flatMap((name) => {
      const stats = fs.statSync(join(path, name), { throwIfNoEntry: false });
      if (stats === undefined || stats.isSocket()) return [];
      if (stats.isDirectory()) return { name: `${name}/`, sizeBytes: 0, version: "" };
      return { name, sizeBytes: stats.size, version: `${stats.ino} ${stats.mtimeMs}` };
    });
  } catch (error) {
    const code = errorCode(error);
    if (code !== "ENOENT" && code !== "ENOTDIR") {
      throw fromSystemError(path, "listing its files", error);
    }
    throw notADataDirectory(path, code === "ENOENT" ? "does not exist" : "is not a directory");
  }
}

export function notADataDirectory(path: string, problem: string): StorageError {
  const dataSubfolder = join(path, "data");
  const remedy = fs.existsSync(dataSubfolder)
    ? `The data directory may be ${dataSubfolder}`
    : "Give the node's data-dir, and check that its disk is mounted";
  return new StorageError({ code: "notBootstrapped", subject: path, verb: problem, remedy });
}
