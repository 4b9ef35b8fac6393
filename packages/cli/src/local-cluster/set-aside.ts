/*
 * `up --fresh --from` replaces a cluster with one restored from a backup. It first sets the old
 * cluster aside, by moving it into a folder named `before-restore`. The old cluster is deleted only
 * once the restore has succeeded.
 *
 * The old `cluster.json` is the first file moved there and the last moved back. So if a later
 * command finds that file in `before-restore`, it knows that an earlier command was interrupted.
 */
import { lstatSync, readlinkSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve, sep } from "node:path";
import { syncFolder } from "@quorate/wire/files";

import type { FoundCluster } from "./folders/cluster-file.ts";
import { locateCluster } from "./folders/cluster-location.ts";
import { deleteCluster, ownsData } from "./folders/delete-cluster.ts";
import { withFileErrors, withFileErrorsOrNull } from "../shell/file-failure.ts";
import type { LocalCluster } from "./local-cluster.ts";
import { listFolder } from "./folders/node-folder.ts";
import {
  IGNORE_UNSUPPORTED_SYNC,
  makePrivateDirectory,
  realPathOf,
  removeIfEmpty,
} from "./folders/state-directory.ts";
import { caPathOf, keyPathOf, readStoredCluster } from "./folders/stored-cluster.ts";

const SET_ASIDE_FOLDER = "before-restore";

/**
 * A cluster that was moved into `before-restore`. `file` is the content of its `cluster.json`.
 * `file.directory` is still the path from before the move.
 */
export interface SetAsideCluster extends FoundCluster {
  /** The cluster's own folder, inside the directory that holds all local clusters (`stateRoot`). */
  readonly clusterFolder: string;
}

/** Null if no cluster of this name is set aside. */
export function findSetAside(stateRoot: string, name: string): SetAsideCluster | null {
  const clusterFolder = join(stateRoot, name);
  const stored = readStoredCluster(join(clusterFolder, SET_ASIDE_FOLDER), name);
  if (stored === null) return null;
  const { directory, location } = locateCluster(stateRoot, stored);
  return { clusterFolder, file: { ...stored, directory }, location };
}

/** Whether the cluster that replaces the set-aside one has finished its restore. */
export function isReplacementComplete({ clusterFolder, file }: SetAsideCluster): boolean {
  // Read `cluster.json` directly. The usual lookup rebuilds a missing file from the nodes' logs,
  // and the result would not show an unfinished restore.
  const current = readStoredCluster(clusterFolder, file.name);
  return (
    current !== null && current.clusterId !== file.clusterId && current.restoreFrom === undefined
  );
}

/**
 * Moves the cluster into `before-restore`. Its processes must have exited, and the caller must hold
 * its lock.
 */
export function setAside(cluster: LocalCluster): void {
  // If this folder is the original (`own`) and not a copy, bring `cluster.json` up to date first:
  // write the file if it is missing, and record the new location if the folder was moved.
  if (cluster.location.kind === "own") cluster.prepareForChange();
  const { stateRoot, name, file, location } = cluster;
  const paths = pathsToMove({ clusterFolder: join(stateRoot, name), file, location });
  // Clear the destinations first, so that leftovers from an earlier cluster are not mistaken for
  // this cluster's files.
  for (const path of paths) vacatePath(setAsidePath(path));
  for (const path of paths) {
    makePrivateDirectory(dirname(setAsidePath(path)));
    moveIfPresent(path, setAsidePath(path));
  }
}

/** Undoes {@link setAside}. Any cluster that had taken the old one's place must have been deleted. */
export function undoSetAside(old: SetAsideCluster): void {
  const paths = pathsToMove(old).toReversed();
  for (const path of paths.filter((originalPath) => exists(setAsidePath(originalPath)))) {
    vacatePath(path);
    moveIfPresent(setAsidePath(path), path);
  }
  for (const path of paths) removeIfEmpty(dirname(setAsidePath(path)));
}

/**
 * Deletes the set-aside cluster. Returns the paths that were left in place because they might not
 * belong to it.
 */
export function deleteSetAside(old: SetAsideCluster): string[] {
  const { clusterFolder, file, location } = old;
  const directory = setAsideFolder(old);
  const realDataDirectory = ownsData(location) ? realPathOf(file.directory) : null;
  if (realDataDirectory !== null) repairLinks(realDataDirectory, "nodes");
  const keptPaths = deleteCluster(
    join(clusterFolder, SET_ASIDE_FOLDER),
    { ...file, directory },
    location,
  );
  if (!location.isDataInClusterFolder && ownsData(location)) removeIfEmpty(file.directory);
  return keptPaths;
}

/** The folder that holds the set-aside cluster's nodes. */
export function setAsideFolder({ file }: SetAsideCluster): string {
  return join(file.directory, SET_ASIDE_FOLDER);
}

/**
 * Repairs the relative symlinks that point out of the `nodes` folder, by making them absolute links
 * to their original targets. They broke when `nodes` was moved into `before-restore`.
 */
function repairLinks(directory: string, name: string): void {
  const path = join(directory, SET_ASIDE_FOLDER, name);
  const stats = withFileErrorsOrNull(path, "accessed", () => lstatSync(path));
  if (stats?.isDirectory() === true) {
    for (const childName of listFolder(path)) repairLinks(directory, join(name, childName));
  }
  if (stats?.isSymbolicLink() !== true) return;
  withFileErrors(path, "written", () => {
    const link = readlinkSync(path);
    const target = resolve(directory, dirname(name), link);
    if (isAbsolute(link) || target.startsWith(join(directory, "nodes") + sep)) return;
    rmSync(`${path}.tmp`, { force: true });
    symlinkSync(target, `${path}.tmp`);
    renameSync(`${path}.tmp`, path);
  });
}

/** The cluster's files and folders, in the order in which they are moved into `before-restore`. */
function pathsToMove({ clusterFolder, file, location }: SetAsideCluster): string[] {
  const keyPath = keyPathOf(file);
  const dataPaths = [
    join(file.directory, "nodes"),
    ...(keyPath === null ? [] : [keyPath, caPathOf(keyPath)]),
  ];
  return [join(clusterFolder, "cluster.json"), ...(ownsData(location) ? dataPaths : [])];
}

function setAsidePath(path: string): string {
  return join(dirname(path), SET_ASIDE_FOLDER, basename(path));
}

function exists(path: string): boolean {
  return withFileErrorsOrNull(path, "accessed", () => lstatSync(path)) !== null;
}

/** Frees a path by renaming what is there, so that no file is deleted. */
function vacatePath(path: string): void {
  if (basename(path) === "nodes" && removeIfEmpty(path)) return;
  moveIfPresent(path, `${path}.left-${Date.now()}`);
}

function moveIfPresent(from: string, to: string): void {
  if (!exists(from)) return;
  withFileErrors(from, "moved", () => {
    renameSync(from, to);
    syncFolder(dirname(to), IGNORE_UNSUPPORTED_SYNC);
    syncFolder(dirname(from), IGNORE_UNSUPPORTED_SYNC);
  });
}
