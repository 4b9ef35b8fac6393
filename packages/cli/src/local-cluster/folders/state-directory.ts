import {
  chownSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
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

import type { Environment } from "../../shell/environment.ts";
import {
  fileFailure,
  isAbsence,
  onFile,
  onFileIfThere,
  systemCode,
} from "../../shell/file-failure.ts";
import { passwdHome } from "../../shell/passwd-home.ts";
import { ownNameOf } from "./own-name.ts";

/** The folder that holds this user's local clusters, one subfolder each (XDG base directories). */
export function stateRootOf(environment: Environment): string {
  const stateHome = environment["XDG_STATE_HOME"] ?? "";
  const home = environment["HOME"] ?? "";
  const homeOf = (): string => (home === "" ? passwdHome() : home);
  // Absolute, because the path is stored and must mean the same from another working directory.
  if (stateHome !== "") return join(resolve(expandHome(stateHome, homeOf, existsSync)), "quorate");
  return join(resolve(homeOf()), ".local", "state", "quorate");
}

/** Resolves `path`. Returns null if it does not exist or is a dangling symlink. */
export function realPathOf(path: string): string | null {
  return onFileIfThere(path, "accessed", () => realpathSync(path));
}

/**
 * The sorted names of all clusters. A cluster that symlinks give several names is listed once,
 * under its own name.
 *
 * @throws CommandError `failed` if `stateRoot` is unreadable, which must not count as empty.
 */
export function listClusterNames(stateRoot: string): string[] {
  return namesIn(stateRoot)
    .filter((name) => isIdentifier(name) && !name.startsWith("."))
    .filter((name) => ownNameOf(stateRoot, name) === name && mayHoldCluster(join(stateRoot, name)))
    .toSorted();
}

function namesIn(stateRoot: string): string[] {
  try {
    return readdirSync(stateRoot);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return [];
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
    if (systemCode(error) === null) throw error;
    // The error is reported when the cluster is opened.
    return !isAbsence(error);
  }
}

/** Makes a folder's entries durable. */
export function syncFolder(folder: string): void {
  const descriptor = openSync(folder, "r");
  try {
    fsyncSync(descriptor);
  } catch (error) {
    // Some file systems do not support syncing a folder.
    if (systemCode(error) !== "EINVAL") throw error;
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Replaces a file atomically and durably. Readers see the old contents or the new, even after a
 * power cut.
 *
 * @throws CommandError `failed`, leaving the old contents in place.
 */
export function replaceFile(path: string, text: string): void {
  const written = `${path}.${process.pid}.tmp`;
  onFile(path, "written", () => {
    try {
      writeFileSync(written, text, { mode: 0o600, flush: true });
      giveToOwnerOf(dirname(path), written);
      renameSync(written, path);
    } catch (error) {
      removeIfThere(written);
      throw error;
    }
    syncFolder(dirname(path));
  });
}

/**
 * Files that a command makes under sudo are given to the owner of the folder. Otherwise that user
 * would be locked out.
 */
function giveToOwnerOf(folder: string, made: string): void {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = statSync(folder);
  if (uid !== 0) chownSync(made, uid, gid);
}

/** Ignores system errors, so that the original failure is the one reported. */
function removeIfThere(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch (error) {
    if (systemCode(error) === null) throw error;
  }
}

/**
 * Creates a folder and its ancestors. Returns the topmost one that was missing, even if a
 * concurrent command created it. Node's `recursive` option is not used because it loops forever
 * under a folder in which nothing can be created, such as /proc.
 */
function makeFolders(path: string): string | null {
  try {
    return makeUnlessThere(path) ? path : null;
  } catch (error) {
    if (systemCode(error) !== "ENOENT") throw error;
  }
  const above = dirname(path);
  const first = makeFolders(above) ?? above;
  makeUnlessThere(path);
  return first;
}

/** Returns false if the folder already existed. */
function makeUnlessThere(path: string): boolean {
  try {
    makeFolder(path);
    return true;
  } catch (error) {
    if (systemCode(error) === "EEXIST" && statSync(path).isDirectory()) return false;
    throw error;
  }
}

function makeFolder(path: string): void {
  mkdirSync(path, { mode: 0o700 });
  giveToOwnerOf(dirname(path), path);
}

/**
 * Durably creates a folder and its ancestors, readable only by the owner. Returns the topmost one
 * that was missing, or null.
 *
 * @throws CommandError `failed`.
 */
export function makePrivateDirectory(path: string): string | null {
  return onFile(path, "created", () => {
    const made = makeFolders(path);
    if (made === null) return null;
    for (let folder = dirname(path); folder.length >= dirname(made).length;) {
      syncFolder(folder);
      if (folder === dirname(folder)) break;
      folder = dirname(folder);
    }
    return made;
  });
}

/** Deletes a folder if it is empty. Returns false if it is not empty or is a mount point. */
export function removeIfEmpty(path: string): boolean {
  try {
    rmdirSync(path);
    return true;
  } catch (error) {
    if (isAbsence(error)) return true;
    if (["ENOTEMPTY", "EEXIST", "EBUSY"].includes(systemCode(error) ?? "")) return false;
    return onFile(path, "deleted", () => {
      throw error;
    });
  }
}
