import { readdirSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

import type { ClusterId } from "@quorate/wire";

import { CommandError } from "../../shell/errors.ts";
import { onFileIfThere, systemCode } from "../../shell/file-failure.ts";
import { readDescription } from "./rebuild-description.ts";
import type { StoredCluster } from "./stored-cluster.ts";

/**
 * Whether a cluster's folder is the original or a copy.
 * - `own`: the original, even if it was moved or restored. `original` is null.
 * - `copy`: the original is in the folder `original`.
 * - `unclear`: `original` holds the same cluster, and there is no evidence of which is the copy.
 */
export interface ClusterPlace {
  readonly kind: "own" | "copy" | "unclear";
  readonly original: string | null;
  /** Whether the nodes are in the cluster's own folder, rather than one chosen with `up --dir`. */
  readonly hasDataInside: boolean;
  /**
   * Whether `cluster.json` records this location. If not, it was moved or written by an older
   * version.
   */
  readonly isRecorded: boolean;
  /** Whether the recorded location could be examined. If not, the original may still be there. */
  readonly isSure: boolean;
}

/** The place of a cluster that is being created. */
export const NEW_PLACE: ClusterPlace = {
  kind: "own",
  original: null,
  hasDataInside: true,
  isRecorded: true,
  isSure: true,
};

/** A cluster folder that might be the original. */
interface Candidate {
  readonly folder: string;
  readonly stored: StoredCluster;
  /** Where the cluster was when its file was written. */
  readonly home: string;
}

/**
 * A folder fingerprint that survives a rename but not a copy. Null if the folder does not exist.
 */
export function markOf(folder: string): string | null {
  const found = onFileIfThere(folder, "accessed", () => statSync(folder, { bigint: true }));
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
function isThere(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (systemCode(error) === null) throw error;
    return false;
  }
}

/** The name that a cluster was created with, taken from its id: `demo-0f3a…`. */
export function firstNameOf(stored: StoredCluster): string {
  return stored.clusterId.replace(/-[0-9a-f]{12}$/u, "");
}

/** Whether the folder has that cluster's `cluster.json`, and not just its nodes. */
function existsAsCluster(folder: string, clusterId: ClusterId): boolean {
  return isThere(join(folder, "cluster.json")) && descriptionAt(folder)?.clusterId === clusterId;
}

/**
 * Infers whether the data was inside the cluster's folder, for a file written by 0.1, which does
 * not record that folder.
 */
function wasDataInside(folder: string, stored: StoredCluster): boolean {
  const { directory } = stored;
  if (resolve(directory) === folder || isThere(join(folder, "nodes"))) return true;
  if (existsAsCluster(directory, stored.clusterId)) return true;
  const isUsualPlace = basename(dirname(directory)) === "quorate";
  return isUsualPlace && basename(directory) === firstNameOf(stored) && !isThere(directory);
}

/** Returns null if there is no cluster, and `unknown` if the folder cannot be read. */
function tryReadDescription(folder: string): StoredCluster | "unknown" | null {
  try {
    return readDescription(folder, basename(folder));
  } catch (error) {
    if (error instanceof CommandError) return "unknown";
    throw error;
  }
}

/** Returns null if there is no readable cluster. */
function descriptionAt(folder: string): StoredCluster | null {
  const found = tryReadDescription(folder);
  return found === "unknown" ? null : found;
}

function isInside(folder: string, stored: StoredCluster): boolean {
  return stored.home === null
    ? wasDataInside(folder, stored)
    : stored.home.path === stored.directory;
}

function candidateAt(stateRoot: string, folder: string, stored: StoredCluster): Candidate {
  const assumed = isInside(folder, stored)
    ? resolve(stored.directory)
    : join(stateRoot, firstNameOf(stored));
  return { folder, stored, home: stored.home?.path ?? assumed };
}

/** The other folders in the state root that hold the same cluster. */
function siblingsOf(stateRoot: string, self: Candidate): Candidate[] {
  const names = onFileIfThere(stateRoot, "read", () => readdirSync(stateRoot)) ?? [];
  return names.flatMap((name) => {
    const folder = join(stateRoot, name);
    if (name.startsWith(".") || isSameFolder(folder, self.folder)) return [];
    const stored = descriptionAt(folder);
    const isSame = stored !== null && stored.clusterId === self.stored.clusterId;
    return isSame ? [candidateAt(stateRoot, folder, stored)] : [];
  });
}

/** Picks the original by the strongest available evidence. Null if there is none. */
function originalOf(candidates: readonly Candidate[]): Candidate | null {
  const isAtHome = ({ folder, home }: Candidate): boolean => isSameFolder(folder, home);
  const wasRenamed = ({ folder, stored }: Candidate): boolean =>
    stored.home !== null && stored.home.mark === markOf(folder);
  const hasItsName = ({ folder, home }: Candidate): boolean => basename(folder) === basename(home);
  for (const isOriginal of [isAtHome, wasRenamed, hasItsName]) {
    const found = candidates.find((candidate) => isOriginal(candidate));
    if (found !== undefined) return found;
  }
  return null;
}

type Classification = Pick<ClusterPlace, "kind" | "original" | "isSure">;

function classify(stateRoot: string, self: Candidate): Classification {
  const own: Classification = { kind: "own", original: null, isSure: true };
  if (isSameFolder(self.folder, self.home)) return own;
  const atHome = tryReadDescription(self.home);
  if (atHome !== "unknown" && atHome?.clusterId === self.stored.clusterId) {
    return { ...own, kind: "copy", original: self.home };
  }
  const siblings = siblingsOf(stateRoot, self);
  const [first] = siblings;
  if (first === undefined) return { ...own, isSure: atHome !== "unknown" };
  const original = originalOf([self, ...siblings]);
  if (original === null) return { ...own, kind: "unclear", original: first.folder };
  return original === self ? own : { ...own, kind: "copy", original: original.folder };
}

/**
 * Locates data placed by `up --dir`: at the recorded path, or moved along with the cluster's
 * folder.
 */
function outsideDirectory({ folder, stored, home }: Candidate): string {
  const moved = resolve(folder, relative(home, stored.directory));
  const isThereStill = isThere(join(stored.directory, "nodes"));
  return !isThereStill && isThere(join(moved, "nodes")) ? moved : stored.directory;
}

/** Determines where a cluster's data is now, and whether this folder is the original. */
export function findPlace(
  stateRoot: string,
  stored: StoredCluster,
): { readonly directory: string; readonly place: ClusterPlace } {
  const folder = join(stateRoot, stored.name);
  const self = candidateAt(stateRoot, folder, stored);
  const hasDataInside = isInside(folder, stored);
  const directory = hasDataInside ? folder : outsideDirectory(self);
  const isRecorded = directory === stored.directory && stored.home?.path === folder;
  return { directory, place: { ...classify(stateRoot, self), hasDataInside, isRecorded } };
}

/**
 * The error for starting or changing a copy. It names both folders, and never advises deleting one.
 */
export function copyError(stateRoot: string, name: string, place: ClusterPlace): CommandError {
  const folder = join(stateRoot, name);
  const original = place.original ?? "";
  const isNeighbour = dirname(original) === stateRoot;
  const what =
    place.kind === "copy"
      ? `"${name}" is a copy: the original is in ${original}`
      : `${folder} and ${original} hold the same cluster, and it is unclear which is the copy`;
  const moved = place.kind === "copy" ? original : "the copy";
  return new CommandError("localConflict", what, {
    why: [
      `the copy is in ${folder}: both have the same id, nodes and ports`,
      "running both would create two clusters whose nodes mistake each other for peers",
    ],
    try: [
      ...(isNeighbour && place.kind === "copy" ? [`quorate up --name ${basename(original)}`] : []),
      `to use this one instead, move ${moved} out of ${dirname(original)}`,
    ],
  });
}
