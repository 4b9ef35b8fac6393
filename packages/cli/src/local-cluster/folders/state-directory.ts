import {
  chownSync,
  existsSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";

import { isIdentifier } from "@quorate/wire";
import { expandHome } from "@quorate/wire/text";
import { makeDurableFolder, syncFolder } from "@quorate/wire/files";

import type { Environment } from "../../shell/environment.ts";
import {
  fileFailure,
  isPathMissing,
  withFileErrors,
  withFileErrorsOrNull,
  systemErrorCode,
} from "../../shell/file-failure.ts";
import { passwdHome } from "../../shell/passwd-home.ts";
import { canonicalName } from "./canonical-name.ts";

/**
 * The folder that holds this user's local clusters, one subfolder each. Its location follows the
 * XDG Base Directory specification.
 */
export function resolveStateRoot(environment: Environment): string {
  const stateHome = environment["XDG_STATE_HOME"] ?? "";
  const home = environment["HOME"] ?? "";
  const getHome = (): string => (home === "" ? passwdHome() : home);
  // Absolute, because the path is stored and must mean the same from another working directory.
  if (stateHome !== "") return join(resolve(expandHome(stateHome, getHome, existsSync)), "quorate");
  return join(resolve(getHome()), ".local", "state", "quorate");
}

/** Resolves `path`. Returns null if it does not exist or is a dangling symlink. */
export function realPathOf(path: string): string | null {
  return withFileErrorsOrNull(path, "accessed", () => realpathSync(path));
}

/**
 * The sorted names of all clusters. A cluster that has several names through symlinks is listed
 * only once.
 * @throws CommandError `failed` if `stateRoot` is unreadable. An empty list would wrongly suggest
 * that there are no clusters.
 */
export function listClusterNames(stateRoot: string): string[] {
  return listStateRoot(stateRoot)
    .filter((name) => isIdentifier(name) && !name.startsWith("."))
    .filter(
      (name) => canonicalName(stateRoot, name) === name && mayHoldCluster(join(stateRoot, name)),
    )
    .toSorted();
}

function listStateRoot(stateRoot: string): string[] {
  try {
    return readdirSync(stateRoot);
  } catch (error) {
    if (systemErrorCode(error) === "ENOENT") return [];
    throw fileFailure(stateRoot, "read", error);
  }
}

/** Whether the folder contains a cluster, or is unreadable and therefore might. */
function mayHoldCluster(folder: string): boolean {
  try {
    const names = readdirSync(folder);
    return (
      names.includes("cluster.json") ||
      (names.includes("nodes") && readdirSync(join(folder, "nodes")).length > 0)
    );
  } catch (error) {
    if (systemErrorCode(error) === null) throw error;
    // The error is reported when the cluster is opened.
    return !isPathMissing(error);
  }
}

/**
 * Options that make `syncFolder` ignore EINVAL, because a local cluster may be on a file system
 * that cannot sync folders.
 */
export const IGNORE_UNSUPPORTED_SYNC = { ignore: ["EINVAL"] } as const;

/**
 * Replaces a file atomically and durably. Readers see the old contents or the new, even after a
 * power cut.
 *
 * @throws CommandError `failed`, leaving the old contents in place.
 */
export function replaceFile(path: string, text: string): void {
  const tempPath = `${path}.${process.pid}.tmp`;
  withFileErrors(path, "written", () => {
    try {
      writeFileSync(tempPath, text, { mode: 0o600, flush: true });
      chownToFolderOwner(dirname(path), tempPath);
      renameSync(tempPath, path);
    } catch (error) {
      tryRemove(tempPath);
      throw error;
    }
    syncFolder(dirname(path), IGNORE_UNSUPPORTED_SYNC);
  });
}

/**
 * Files that a command makes under sudo are given to the owner of the folder. Otherwise that user
 * would be locked out.
 */
function chownToFolderOwner(folder: string, createdPath: string): void {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = statSync(folder);
  if (uid !== 0) chownSync(createdPath, uid, gid);
}

/** Ignores system errors, so that the original failure is the one reported. */
function tryRemove(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch (error) {
    if (systemErrorCode(error) === null) throw error;
  }
}

/**
 * Durably creates a folder and its ancestors, readable only by the owner. Returns the topmost one
 * that was missing, or null.
 *
 * @throws CommandError `failed`.
 */
export function makePrivateDirectory(path: string): string | null {
  const onCreated = (folder: string): void => chownToFolderOwner(dirname(folder), folder);
  return withFileErrors(path, "created", () =>
    makeDurableFolder(path, { ...IGNORE_UNSUPPORTED_SYNC, onCreated }),
  );
}

/** Deletes a folder if it is empty. Returns false if it is not empty or is a mount point. */
export function removeIfEmpty(path: string): boolean {
  try {
    rmdirSync(path);
    return true;
  } catch (error) {
    if (isPathMissing(error)) return true;
    if (["ENOTEMPTY", "EEXIST", "EBUSY"].includes(systemErrorCode(error) ?? "")) return false;
    return withFileErrors(path, "deleted", () => {
      throw error;
    });
  }
}
