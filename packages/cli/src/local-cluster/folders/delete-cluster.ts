import { lstatSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";

import type { NodeId } from "@quorate/wire";

import type { ClusterLocation } from "./cluster-location.ts";
import { withFileErrors, withFileErrorsOrNull } from "../../shell/file-failure.ts";
import { listFolder, nodeFolder, type Ownership, detectOwnership } from "./node-folder.ts";
import { DamagedFileError } from "./json-file.ts";
import { deleteClusterKeyFile } from "./local-key.ts";
import { isDataEmpty } from "./node-data.ts";
import { readOrRebuildClusterFile } from "./rebuild-description.ts";
import { realPathOf, removeIfEmpty } from "./state-directory.ts";
import type { ClusterFile } from "./stored-cluster.ts";

/**
 * Matches the files and subfolders that the CLI creates in a cluster's folder, apart from `nodes`
 * and `cluster.json`, which are deleted separately.
 */
const MANAGED_CLUSTER_ENTRIES = /^(?:verify|cluster\.json\.\d+\.tmp)$/u;

function remove(path: string): void {
  withFileErrors(path, "deleted", () => rmSync(path, { recursive: true, force: true }));
}

/**
 * The files and subfolders that Quorate creates in a folder, and may therefore delete. All other
 * files are left alone.
 */
interface ManagedFiles {
  readonly filePattern: RegExp;
  readonly subfolders: Pick<ReadonlyMap<string, ManagedFiles>, "get">;
}

const SNAPSHOT_FILES: ManagedFiles = {
  filePattern: /^reserve$|\.(?:snap|part)$/u,
  subfolders: new Map(),
};

const PRE_RECOVERY_FILES: ManagedFiles = {
  filePattern: /^(?:raft\.db.*|lock|learner|copy\.backup.*)$/u,
  subfolders: new Map([["snapshots", SNAPSHOT_FILES]]),
};

/**
 * Each recovery from a lost quorum keeps the old data in a folder that is named after the recovery
 * plan's id.
 */
const RECOVERY_FILES: ManagedFiles = {
  filePattern: /^(?:sealing|sealed|unsealing|recovered)\.json.*$/u,
  subfolders: { get: (name) => (/^[\da-f]{12}$/u.test(name) ? PRE_RECOVERY_FILES : undefined) },
};

const DATA_FILES: ManagedFiles = {
  filePattern: /^(?:raft\.db.*|waiting\.db.*|lock|replaced\.json|starting\.json.*)$/u,
  subfolders: new Map([
    ["recovery", RECOVERY_FILES],
    ["snapshots", SNAPSHOT_FILES],
    ["restoring", { filePattern: /^unfinished$|\.snap$/u, subfolders: new Map() }],
  ]),
};

/**
 * The files in a node's folder. That folder is the node's working directory, so it may contain
 * crash dumps.
 */
const NODE_FILES: ManagedFiles = {
  filePattern: /^(?:run\.json.*|node\.log.*|core(?:\.\d+)?|report\..+\.json)$/u,
  subfolders: new Map([["data", DATA_FILES]]),
};

/**
 * Deletes the files in a folder that match `managed`, and the folder if it is then empty. Returns the
 * paths that remain.
 * `path` may be a symlink, if the user has moved the folder to another disk. The link itself is
 * always deleted. The matching files at its target are deleted only if `followsLinks` is true.
 */
function removeManagedFiles(path: string, managed: ManagedFiles, followsLinks: boolean): string[] {
  const wasLink = isLink(path);
  const realPath = wasLink && !followsLinks ? null : realPathOf(path);
  const kept: string[] = [];
  for (const name of realPath === null ? [] : listFolder(realPath)) {
    const childPath = join(path, name);
    const subfolderFiles = managed.subfolders.get(name);
    if (subfolderFiles !== undefined) {
      kept.push(...removeManagedFiles(childPath, subfolderFiles, followsLinks));
    } else if (managed.filePattern.test(name)) remove(childPath);
    else kept.push(childPath);
  }
  if (realPath !== null) removeIfEmpty(realPath);
  if (!wasLink) return kept;
  remove(path);
  return [];
}

/**
 * Whether deletion may follow symlinks. If the user has copied a cluster's folder, the symlinks in
 * the copy still point to the original cluster's data. So symlinks are followed only if the folder
 * is the original (`kind` is `own`), as confirmed against the path recorded in `cluster.json`.
 */
function mayFollowLinks({ kind, isRecordedPathChecked }: ClusterLocation): boolean {
  return kind === "own" && isRecordedPathChecked;
}

/**
 * Whether the nodes' data belongs to this cluster folder. If the folder is a copy, data outside it
 * belongs to the original.
 */
export function ownsData(location: ClusterLocation): boolean {
  return location.isDataInClusterFolder || mayFollowLinks(location);
}

function isLink(path: string): boolean {
  return withFileErrorsOrNull(path, "accessed", () => lstatSync(path).isSymbolicLink()) === true;
}

/**
 * Whether a node's folder may be deleted. If its files say which cluster they belong to, that must
 * be this cluster. If they do not say, the folder must be inside the cluster's folder, or hold no
 * data.
 */
function mayDelete(location: ClusterLocation, folder: string, ownership: Ownership): boolean {
  if (ownership !== "unknown") return ownership === "ours";
  return location.isDataInClusterFolder || isDataEmpty(join(folder, "data"));
}

/**
 * Deletes a node's files, unless they belong to another cluster. Returns the paths that were kept.
 * If the whole node was skipped, that is just the path of its folder.
 */
export function deleteNode(cluster: ClusterFile, location: ClusterLocation, id: NodeId): string[] {
  const folder = nodeFolder(cluster.directory, id);
  const ownership = detectOwnership(folder, cluster.clusterId);
  if (!mayDelete(location, folder, ownership)) return [folder];
  if (!mayFollowLinks(location) && isLink(dirname(folder))) return [folder];
  return removeManagedFiles(folder, NODE_FILES, ownership === "ours" && mayFollowLinks(location));
}

/**
 * Deletes a cluster whose processes have exited. `cluster.json` is deleted last, so an interrupted
 * deletion can be repeated. If this folder might be a copy, data outside it is kept, because that
 * data would belong to the original cluster. Returns the paths that were kept because they might
 * not belong to this cluster.
 * @throws CommandError `failed` if something cannot be read. That is checked before anything is
 * deleted.
 */
export function deleteCluster(
  folder: string,
  cluster: ClusterFile,
  location: ClusterLocation,
): string[] {
  const { directory, clusterId } = cluster;
  const isDataOwned = ownsData(location);
  const ids = isDataOwned ? [...cluster.nodes.map(({ id }) => id), ...cluster.removedIds] : [];
  for (const id of ids) detectOwnership(nodeFolder(directory, id), clusterId);
  const nodesFolder = join(directory, "nodes");
  if (isDataOwned && !mayFollowLinks(location) && isLink(nodesFolder)) remove(nodesFolder);
  const kept = ids.flatMap((id) => deleteNode(cluster, location, id));
  const hasKeptNodes = kept.length > 0;
  if (!isDataOwned && location.kind === "own") kept.push(nodesFolder);
  if (isDataOwned) {
    removeEmptyFolderAndLink(nodesFolder);
    deleteClusterKeyFile(cluster);
    if (!location.isDataInClusterFolder) removeEmptyFolderAndLink(directory);
  }
  for (const name of listFolder(folder)) {
    if (MANAGED_CLUSTER_ENTRIES.test(name)) remove(join(folder, name));
  }
  remove(join(folder, "cluster.json"));
  const unknownEntries = listFolder(folder).filter((name) => name !== "nodes" || !hasKeptNodes);
  removeEmptyFolderAndLink(folder);
  return [...kept, ...unknownEntries.map((name) => join(folder, name))];
}

/** Removes an empty folder, and the symlink that pointed to it. */
function removeEmptyFolderAndLink(folder: string): void {
  const realPath = realPathOf(folder);
  if (realPath === null || !removeIfEmpty(realPath)) return;
  if (isLink(folder)) remove(folder);
}

/** Whether a cluster's folder has a damaged `cluster.json` and no nodes to rebuild it from. */
export function isDamagedAndEmpty(stateRoot: string, name: string): boolean {
  const folder = join(stateRoot, name);
  if (listFolder(join(folder, "nodes")).length > 0) return false;
  try {
    readOrRebuildClusterFile(folder, name);
    return false;
  } catch (error) {
    if (error instanceof DamagedFileError) return true;
    throw error;
  }
}

/** Deletes the `cluster.json` of a cluster that has no nodes in its folder. No data is deleted. */
export function deleteClusterFile(folder: string): void {
  remove(join(folder, "cluster.json"));
  removeIfEmpty(join(folder, "nodes"));
  removeEmptyFolderAndLink(folder);
}
