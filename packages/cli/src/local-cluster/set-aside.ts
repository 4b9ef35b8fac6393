/*
 * `up --fresh --from` moves the old cluster into a folder `before-restore`, and deletes it only once the
 * restore has succeeded. The description there moves first and returns last, so its presence tells a
 * later command what a killed one has left to do.
 */
import { lstatSync, readlinkSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve, sep } from "node:path";
import { syncFolder } from "@quorate/wire/files";

import type { FoundCluster } from "./folders/cluster-file.ts";
import { findPlace } from "./folders/cluster-place.ts";
import { deleteCluster, ownsData } from "./folders/delete-cluster.ts";
import { onFile, onFileIfThere } from "../shell/file-failure.ts";
import type { LocalCluster } from "./local-cluster.ts";
import { namesIn } from "./folders/node-folder.ts";
import {
  IF_SUPPORTED,
  makePrivateDirectory,
  realPathOf,
  removeIfEmpty,
} from "./folders/state-directory.ts";
import { caPathOf, keyPathOf, readStoredCluster } from "./folders/stored-cluster.ts";

const ASIDE = "before-restore";

/** A cluster that was set aside. `file` describes it as it was in its own place. */
export interface AsideCluster extends FoundCluster {
  /** The cluster's folder in the state root. */
  readonly own: string;
}

/** Null if no cluster of this name is set aside. */
export function findAside(stateRoot: string, name: string): AsideCluster | null {
  const own = join(stateRoot, name);
  const stored = readStoredCluster(join(own, ASIDE), name);
  if (stored === null) return null;
  const { directory, place } = findPlace(stateRoot, stored);
  return { own, file: { ...stored, directory }, place };
}

/** Whether the cluster that has taken its place has finished its restore. */
export function isSuperseded({ own, file }: AsideCluster): boolean {
  // A description that is rebuilt from the nodes' logs would not show an unfinished restore.
  const current = readStoredCluster(own, file.name);
  return (
    current !== null && current.clusterId !== file.clusterId && current.restoreFrom === undefined
  );
}

/** Its processes must have exited, and the caller must hold its lock. */
export function setAside(cluster: LocalCluster): void {
  // This writes a missing description, and the current place of a cluster that was moved.
  if (cluster.place.kind === "own") cluster.claim();
  const { stateRoot, name, file, place } = cluster;
  const paths = pathsOf({ own: join(stateRoot, name), file, place });
  // What an earlier deletion has kept there must never be taken for this cluster.
  for (const path of paths) clear(asideOf(path));
  for (const path of paths) {
    makePrivateDirectory(dirname(asideOf(path)));
    move(path, asideOf(path));
  }
}

/** Any cluster that had taken its place must have been deleted. */
export function putBack(old: AsideCluster): void {
  const paths = pathsOf(old).toReversed();
  for (const path of paths.filter((one) => exists(asideOf(one)))) {
    clear(path);
    move(asideOf(path), path);
  }
  for (const path of paths) removeIfEmpty(dirname(asideOf(path)));
}

/** Returns the paths that were kept, because they are not provably the cluster's. */
export function deleteAside(old: AsideCluster): string[] {
  const { own, file, place } = old;
  const directory = asideFolderOf(old);
  const real = ownsData(place) ? realPathOf(file.directory) : null;
  if (real !== null) repairLinks(real, "nodes");
  const kept = deleteCluster(join(own, ASIDE), { ...file, directory }, place);
  if (!place.hasDataInside && ownsData(place)) removeIfEmpty(file.directory);
  return kept;
}

/** The folder that holds its nodes. */
export function asideFolderOf({ file }: AsideCluster): string {
  return join(file.directory, ASIDE);
}

/** Makes the relative symlinks that lead out of `nodes` absolute: they are now one folder deeper. */
function repairLinks(directory: string, name: string): void {
  const path = join(directory, ASIDE, name);
  const stats = onFileIfThere(path, "accessed", () => lstatSync(path));
  if (stats?.isDirectory() === true) {
    for (const inside of namesIn(path)) repairLinks(directory, join(name, inside));
  }
  if (stats?.isSymbolicLink() !== true) return;
  onFile(path, "written", () => {
    const link = readlinkSync(path);
    const target = resolve(directory, dirname(name), link);
    if (isAbsolute(link) || target.startsWith(join(directory, "nodes") + sep)) return;
    rmSync(`${path}.tmp`, { force: true });
    symlinkSync(target, `${path}.tmp`);
    renameSync(`${path}.tmp`, path);
  });
}

/** In the order in which they are set aside. */
function pathsOf({ own, file, place }: AsideCluster): string[] {
  const key = keyPathOf(file);
  const data = [join(file.directory, "nodes"), ...(key === null ? [] : [key, caPathOf(key)])];
  return [join(own, "cluster.json"), ...(ownsData(place) ? data : [])];
}

function asideOf(path: string): string {
  return join(dirname(path), ASIDE, basename(path));
}

function exists(path: string): boolean {
  return onFileIfThere(path, "accessed", () => lstatSync(path)) !== null;
}

/** Frees a path without deleting any file. */
function clear(path: string): void {
  if (basename(path) === "nodes" && removeIfEmpty(path)) return;
  move(path, `${path}.left-${Date.now()}`);
}

function move(from: string, to: string): void {
  if (!exists(from)) return;
  onFile(from, "moved", () => {
    renameSync(from, to);
    syncFolder(dirname(to), IF_SUPPORTED);
    syncFolder(dirname(from), IF_SUPPORTED);
  });
}
