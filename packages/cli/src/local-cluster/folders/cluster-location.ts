import { readdirSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

import type { ClusterId } from "@quorate/wire";

import { CommandError } from "../../shell/errors.ts";
import { withFileErrorsOrNull, systemCode } from "../../shell/file-failure.ts";
import { readDescription } from "./rebuild-description.ts";
import type { StoredCluster } from "./stored-cluster.ts";

/**
 * Whether a cluster's folder is the original or a copy.
 * - `own`: the original, even if it was moved or restored. `original` is null.
 * - `copy`: the original is in the folder `original`.
 * - `unclear`: `original` holds the same cluster, and there is no evidence of which is the copy.
 */
export interface ClusterLocation {
  readonly kind: "own" | "copy" | "unclear";
  readonly original: string | null;
  /** Whether the nodes are in the cluster's own folder, rather than one chosen with `up --dir`. */
  readonly isDataInClusterFolder: boolean;
  /**
   * Whether `cluster.json` records this location. If not, the folder was moved, or an older version
   * wrote the file.
   */
  readonly isRecorded: boolean;
  /** Whether the recorded location could be examined. If not, the original may still be there. */
  readonly isRecordedPathChecked: boolean;
}

/** The location of a cluster that is being created. */
export const NEW_LOCATION: ClusterLocation = {
  kind: "own",
  original: null,
  isDataInClusterFolder: true,
  isRecorded: true,
  isRecordedPathChecked: true,
};

/** A cluster folder that might be the original. */
interface Candidate {
  readonly folder: string;
  readonly stored: StoredCluster;
  /** The path of the cluster's folder when its `cluster.json` was written. */
  readonly home: string;
}

/**
 * A folder fingerprint that survives a rename but not a copy. Null if the folder does not exist.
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
    if (systemCode(error) === null) throw error;
    return false;
  }
}

/** Whether the path exists and is accessible. */
function isAccessible(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (systemCode(error) === null) throw error;
    return false;
  }
}

/** The name that a cluster was created with, taken from its id: `demo-0f3a…`. */
export function originalName(stored: StoredCluster): string {
  return stored.clusterId.replace(/-[0-9a-f]{12}$/u, "");
}

/** Whether the folder has that cluster's `cluster.json`, and not just its nodes. */
function existsAsCluster(folder: string, clusterId: ClusterId): boolean {
  return (
    isAccessible(join(folder, "cluster.json")) && storedClusterAt(folder)?.clusterId === clusterId
  );
}

/**
 * Infers whether the nodes' data was inside the cluster's folder. Needed for a `cluster.json` of
 * release 0.1, which does not record the folder's path.
 */
function wasDataInside(folder: string, stored: StoredCluster): boolean {
  const { directory } = stored;
  if (resolve(directory) === folder || isAccessible(join(folder, "nodes"))) return true;
  if (existsAsCluster(directory, stored.clusterId)) return true;
  const isInStateRoot = basename(dirname(directory)) === "quorate";
  return isInStateRoot && basename(directory) === originalName(stored) && !isAccessible(directory);
}

/** Returns null if there is no cluster, and `unknown` if the folder cannot be read. */
function tryReadStoredCluster(folder: string): StoredCluster | "unknown" | null {
  try {
    return readDescription(folder, basename(folder));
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

function isDataInside(folder: string, stored: StoredCluster): boolean {
  return stored.home === null
    ? wasDataInside(folder, stored)
    : stored.home.path === stored.directory;
}

function createCandidate(stateRoot: string, folder: string, stored: StoredCluster): Candidate {
  const inferredPath = isDataInside(folder, stored)
    ? resolve(stored.directory)
    : join(stateRoot, originalName(stored));
  return { folder, stored, home: stored.home?.path ?? inferredPath };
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

/** Picks the original by the strongest available evidence. Null if there is none. */
function pickOriginal(candidates: readonly Candidate[]): Candidate | null {
  const isAtRecordedPath = ({ folder, home }: Candidate): boolean => isSameFolder(folder, home);
  const wasRenamed = ({ folder, stored }: Candidate): boolean =>
    stored.home !== null && stored.home.mark === folderFingerprint(folder);
  const hasRecordedName = ({ folder, home }: Candidate): boolean =>
    basename(folder) === basename(home);
  for (const isOriginal of [isAtRecordedPath, wasRenamed, hasRecordedName]) {
    const found = candidates.find((candidate) => isOriginal(candidate));
    if (found !== undefined) return found;
  }
  return null;
}

type Classification = Pick<ClusterLocation, "kind" | "original" | "isRecordedPathChecked">;

function classify(stateRoot: string, self: Candidate): Classification {
  const own: Classification = { kind: "own", original: null, isRecordedPathChecked: true };
  if (isSameFolder(self.folder, self.home)) return own;
  const clusterAtRecordedPath = tryReadStoredCluster(self.home);
  if (
    clusterAtRecordedPath !== "unknown" &&
    clusterAtRecordedPath?.clusterId === self.stored.clusterId
  ) {
    return { ...own, kind: "copy", original: self.home };
  }
  const siblings = findSiblings(stateRoot, self);
  const [first] = siblings;
  if (first === undefined) {
    return { ...own, isRecordedPathChecked: clusterAtRecordedPath !== "unknown" };
  }
  const original = pickOriginal([self, ...siblings]);
  if (original === null) return { ...own, kind: "unclear", original: first.folder };
  return original === self ? own : { ...own, kind: "copy", original: original.folder };
}

/**
 * Locates data placed by `up --dir`: at the recorded path, or moved along with the cluster's
 * folder.
 */
function locateExternalData({ folder, stored, home }: Candidate): string {
  const moved = resolve(folder, relative(home, stored.directory));
  const isAtRecordedPath = isAccessible(join(stored.directory, "nodes"));
  return !isAtRecordedPath && isAccessible(join(moved, "nodes")) ? moved : stored.directory;
}

/** Determines where a cluster's data is now, and whether this folder is the original. */
export function locateCluster(
  stateRoot: string,
  stored: StoredCluster,
): { readonly directory: string; readonly location: ClusterLocation } {
  const folder = join(stateRoot, stored.name);
  const self = createCandidate(stateRoot, folder, stored);
  const isDataInClusterFolder = isDataInside(folder, stored);
  const directory = isDataInClusterFolder ? folder : locateExternalData(self);
  const isRecorded = directory === stored.directory && stored.home?.path === folder;
  return {
    directory,
    location: { ...classify(stateRoot, self), isDataInClusterFolder, isRecorded },
  };
}

/**
 * The error for starting or changing a copy. It names both folders, and never advises deleting one.
 */
export function copyError(
  stateRoot: string,
  name: string,
  location: ClusterLocation,
): CommandError {
  const folder = join(stateRoot, name);
  const original = location.original ?? "";
  const isInStateRoot = dirname(original) === stateRoot;
  const what =
    location.kind === "copy"
      ? `"${name}" is a copy: the original is in ${original}`
      : `${folder} and ${original} hold the same cluster, and it is unclear which is the copy`;
  const folderToMove = location.kind === "copy" ? original : "the copy";
  return new CommandError("localConflict", what, {
    why: [
      `the copy is in ${folder}: both have the same id, nodes and ports`,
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
