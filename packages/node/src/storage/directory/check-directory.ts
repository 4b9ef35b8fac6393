import * as fs from "node:fs";
import { join } from "node:path";

import { DATABASE_FILE, SNAPSHOTS_FOLDER, UNFINISHED_SUFFIX } from "../log/schema.ts";
import { errorCode, fromSystemError, StorageError } from "../storage-error.ts";

const { R_OK, W_OK, X_OK } = fs.constants;

/** What a start reads and writes, where it is there. */
const USED_NAMES = [DATABASE_FILE, `${DATABASE_FILE}-wal`, SNAPSHOTS_FOLDER];

/**
 * Looks whether a node was bootstrapped in `directory`, and whether this process may use all of it.
 * Before SQLite does: that cannot tell what may not be read from what is not there.
 *
 * @throws StorageError `notBootstrapped`, or `io` with the system's reason.
 */
export function checkDirectory(directory: string): void {
  const names = namesIn(directory);
  if (names === null) throw notBootstrapped(directory, "does not exist");
  if (!names.includes(DATABASE_FILE)) throw withoutDatabase(directory, names);
  try {
    fs.accessSync(directory, R_OK | W_OK | X_OK);
    for (const name of USED_NAMES) {
      if (names.includes(name)) fs.accessSync(join(directory, name), R_OK | W_OK);
    }
  } catch (error) {
    throw fromSystemError(directory, "looking whether it may be used", error);
  }
}

/**
 * Whether `directory` holds a node's database. A bootstrap that crashed has left none.
 *
 * @throws StorageError `io`.
 */
export function isBootstrapped(directory: string): boolean {
  return namesIn(directory)?.includes(DATABASE_FILE) === true;
}

/** Null: there is nothing of that name. */
function namesIn(directory: string): string[] | null {
  try {
    return fs.readdirSync(directory);
  } catch (error) {
    if (errorCode(error) === "ENOENT" && !isLink(directory)) return null;
    throw fromSystemError(directory, "looking into it", error);
  }
}

/** A link to nothing is not nothing: its disk may not be mounted. */
function isLink(path: string): boolean {
  return fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

function notBootstrapped(directory: string, what: string): StorageError {
  return new StorageError({
    code: "notBootstrapped",
    subject: directory,
    verb: `${what}: no node was bootstrapped there`,
    remedy:
      "Correct the path, mount its disk, or bootstrap a new cluster with --bootstrap. A node that " +
      "lost its data must not come back under its old name: it could vote twice in a term",
  });
}

/** What is left of a node without its database is no place for a new one. */
function withoutDatabase(directory: string, names: readonly string[]): StorageError {
  const rest = names.find(
    (name) => name === SNAPSHOTS_FOLDER || /^raft\.db(?:-wal|\.damaged|-wal\.damaged)$/u.test(name),
  );
  const isUnfinished = names.some((name) => name.startsWith(DATABASE_FILE + UNFINISHED_SUFFIX));
  if (rest === undefined || isUnfinished) {
    return notBootstrapped(directory, `holds no ${DATABASE_FILE}`);
  }
  return new StorageError({
    code: "damaged",
    subject: directory,
    verb: `holds ${rest} of a node, and no ${DATABASE_FILE}`,
    remedy:
      `Put the ${DATABASE_FILE} back that belongs to it. If it is lost, put a new node with a new ` +
      "name in this one's place: its peers hold what was committed",
  });
}
