import { readdirSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

import type { ClusterId } from "@quorate/wire";

import { CommandError } from "../../shell/errors.ts";
import { withFileErrorsOrNull, systemErrorCode } from "../../shell/file-failure.ts";
import { readOrRebuildClusterFile } from "./rebuild-description.ts";
import type { StoredCluster } from "./stored-cluster.ts";

/**
 * Whether a local cluster's folder is the original or a copy. The values of `kind` are:
 * - `own`: this folder is the original, even if it was moved or restored.
 * - `copy`: this folder is a copy.
 * - `unclear`: another folder holds the same cluster, and nothing shows which is the copy.
 */
export interface ClusterLocation {
  readonly kind: "own" | "copy" | "unclear";
  /** The path of the other folder that holds the same cluster. Null if `kind` is `own`. */
  readonly originalPath: string | null;
  /**
   * Whether the nodes' data is in the cluster's folder, rather than in a folder chosen with `up
   * --dir`.
   */
  readonly isDataInClusterFolder: boolean;
  /**
   * Whether `cluster.json` records this location. If not, the folder was moved, or an older version
   * wrote the file.
   */
  readonly isRecorded: boolean;
  /**
   * Whether the path recorded in `cluster.json` could be examined. If not, the original may still
   * be at that path.
   */
  readonly isRecordedPathChecked: boolean;
}

/** The location of a cluster that is being created. */
export const NEW_CLUSTER_LOCATION: ClusterLocation = {
  kind: "own",
  originalPath: null,
  isDataInClusterFolder: true,
  isRecorded: true,
  isRecordedPathChecked: true,
};

/** A cluster folder that might be the original. */
interface Candidate {
  readonly folder: string;
  /**
   * The contents of the folder's `cluster.json`. Its `home` field records the folder's `path` and
   * fingerprint (`mark`) as they were when the file was written.
   */
  readonly stored: StoredCluster;
  /** The path of the cluster's folder when its `cluster.json` was written. */
  readonly recordedPath: string;
}

/**
 * Identifies a folder by its inode and creation time. A renamed folder keeps its fingerprint, and a
 * copy gets a new one. Null if the folder does not exist.
 */
export function folderFingerprint(folder: string): string | null {
  const found = withFileErrorsOrNull(folder, "accessed", () => statSync(folder, { bigint: true }));
  return found === null ? null : `${found.ino}-${found.birthtimeNs}`;
}

/** Whether two paths resolve to the same folder, following symlinks. */
export function isSameFolder(one: string, other: string): boolean {
  if (one === other) return true;
  try {
    const [left, right] = [statSync(one), statSync(other)];
    return left.dev === right.dev && left.ino === right.ino;
  } catch (error) {
    if (systemErrorCode(error) === null) throw error;
    return false;
  }
}

/** Whether the path exists and is accessible. */
function isAccessible(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (systemErrorCode(error) === null) throw error;
    return false;
  }
}

/**
 * The name that a cluster was created with, taken from its id. For the id `demo-0f3a…`, the name is
 * `demo`.
 */
export function originalName(stored: StoredCluster): string {
  return stored.clusterId.replace(/-[0-9a-f]{12}$/u, "");
}

/** Whether `folder` has a `cluster.json` for `clusterId`. Node data alone does not count. */
function hasClusterFile(folder: string, clusterId: ClusterId): boolean {
  return (
    isAccessible(join(folder, "cluster.json")) && storedClusterAt(folder)?.clusterId === clusterId
  );
}

/**
 * Infers whether the nodes' data was inside the cluster's folder. Needed for a `cluster.json` of
 * release 0.1, which does not record the folder's path.
 */
function inferDataInClusterFolder(folder: string, stored: StoredCluster): boolean {
  const { directory } = stored;
  if (resolve(directory) === folder || isAccessible(join(folder, "nodes"))) return true;
  if (hasClusterFile(directory, stored.clusterId)) return true;
  const isInStateRoot = basename(dirname(directory)) === "quorate";
  return isInStateRoot && basename(directory) === originalName(stored) && !isAccessible(directory);
}

/** Returns null if there is no cluster, and `unknown` if the folder cannot be read. */
function tryReadStoredCluster(folder: string): StoredCluster | "unknown" | null {
  try {
    return readOrRebuildClusterFile(folder, basename(folder));
  } catch (error) {
    if (error instanceof CommandError) return "unknown";
    throw error;
  }
}

/** Returns null if there is no readable cluster. */
function storedClusterAt(folder: string): StoredCluster | null {
  const found = tryReadStoredCluster(folder);
  return found === "unknown" ? null : found;
}

function keepsDataInClusterFolder(folder: string, stored: StoredCluster): boolean {
  return stored.home === null
    ? inferDataInClusterFolder(folder, stored)
    : stored.home.path === stored.directory;
}

function createCandidate(stateRoot: string, folder: string, stored: StoredCluster): Candidate {
  const inferredPath = keepsDataInClusterFolder(folder, stored)
    ? resolve(stored.directory)
    : join(stateRoot, originalName(stored));
  return { folder, stored, recordedPath: stored.home?.path ?? inferredPath };
}

/**
 * Finds the other folders that hold the same cluster. It searches `stateRoot`, the directory of all
 * local clusters.
 */
function findSiblings(stateRoot: string, self: Candidate): Candidate[] {
  const names = withFileErrorsOrNull(stateRoot, "read", () => readdirSync(stateRoot)) ?? [];
  return names.flatMap((name) => {
    const folder = join(stateRoot, name);
    if (name.startsWith(".") || isSameFolder(folder, self.folder)) return [];
    const stored = storedClusterAt(folder);
    const isSameCluster = stored !== null && stored.clusterId === self.stored.clusterId;
    return isSameCluster ? [createCandidate(stateRoot, folder, stored)] : [];
  });
}

/**
 * Picks the original: the folder whose path matches its `cluster.json`, or else whose fingerprint
 * matches, or else whose name matches. Null if nothing matches.
 */
function pickOriginal(candidates: readonly Candidate[]): Candidate | null {
  const isAtRecordedPath = ({ folder, recordedPath }: Candidate): boolean =>
    isSameFolder(folder, recordedPath);
  const hasRecordedFingerprint = ({ folder, stored }: Candidate): boolean =>
    stored.home !== null && stored.home.mark === folderFingerprint(folder);
  const hasRecordedName = ({ folder, recordedPath }: Candidate): boolean =>
    basename(folder) === basename(recordedPath);
  for (const isOriginal of [isAtRecordedPath, hasRecordedFingerprint, hasRecordedName]) {
    const found = candidates.find((candidate) => isOriginal(candidate));
    if (found !== undefined) return found;
  }
  return null;
}

type Classification = Pick<ClusterLocation, "kind" | "originalPath" | "isRecordedPathChecked">;

function classify(stateRoot: string, self: Candidate): Classification {
  const asOriginal: Classification = {
    kind: "own",
    originalPath: null,
    isRecordedPathChecked: true,
  };
  if (isSameFolder(self.folder, self.recordedPath)) return asOriginal;
  const clusterAtRecordedPath = tryReadStoredCluster(self.recordedPath);
  if (
    clusterAtRecordedPath !== "unknown" &&
    clusterAtRecordedPath?.clusterId === self.stored.clusterId
  ) {
    return { ...asOriginal, kind: "copy", originalPath: self.recordedPath };
  }
  const siblings = findSiblings(stateRoot, self);
  const [firstSibling] = siblings;
  if (firstSibling === undefined) {
    return { ...asOriginal, isRecordedPathChecked: clusterAtRecordedPath !== "unknown" };
  }
  const original = pickOriginal([self, ...siblings]);
  if (original === null) {
    return { ...asOriginal, kind: "unclear", originalPath: firstSibling.folder };
  }
  return original === self
    ? asOriginal
    : { ...asOriginal, kind: "copy", originalPath: original.folder };
}

/**
 * Finds the nodes' data for a cluster created with `up --dir`. The data is either still at its
 * recorded path, or was moved along with the cluster's folder.
 */
function locateExternalData({ folder, stored, recordedPath }: Candidate): string {
  const movedPath = resolve(folder, relative(recordedPath, stored.directory));
  const isAtRecordedPath = isAccessible(join(stored.directory, "nodes"));
  return !isAtRecordedPath && isAccessible(join(movedPath, "nodes")) ? movedPath : stored.directory;
}

/** Determines where a cluster's data is now, and whether this folder is the original. */
export function locateCluster(
  stateRoot: string,
  stored: StoredCluster,
): { readonly directory: string; readonly location: ClusterLocation } {
  const folder = join(stateRoot, stored.name);
  const self = createCandidate(stateRoot, folder, stored);
  const isDataInClusterFolder = keepsDataInClusterFolder(folder, stored);
  const directory = isDataInClusterFolder ? folder : locateExternalData(self);
  const isRecorded = directory === stored.directory && stored.home?.path === folder;
  return {
    directory,
    location: { ...classify(stateRoot, self), isDataInClusterFolder, isRecorded },
  };
}

/**
 * Creates the error for an attempt to start or change a copied cluster. It names both folders, and
 * never advises deleting either.
 */
export function copyError(
  stateRoot: string,
  name: string,
  location: ClusterLocation,
): CommandError {
  const folder = join(stateRoot, name);
  const original = location.originalPath ?? "";
  const isInStateRoot = dirname(original) === stateRoot;
  const message =
    location.kind === "copy"
      ? `"${name}" is a copy: the original is in ${original}`
      : `${folder} and ${original} hold the same cluster, and it is unclear which is the copy`;
  const folderToMove = location.kind === "copy" ? original : "the copy";
  return new CommandError("localConflict", message, {
    why: [
      `this one is in ${folder}: both have the same id, nodes and ports`,
      "running both would create two clusters whose nodes mistake each other for peers",
    ],
    try: [
      ...(isInStateRoot && location.kind === "copy"
        ? [`quorate up --name ${basename(original)}`]
        : []),
      `to use this one instead, move ${folderToMove} out of ${dirname(original)}`,
    ],
  });
}
