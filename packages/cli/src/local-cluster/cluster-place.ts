import { readdirSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

import type { ClusterId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import { onFileIfThere, systemCode } from "./file-failure.ts";
import { readDescription } from "./rebuild-description.ts";
import type { StoredCluster } from "./stored-cluster.ts";

/**
 * Whether a cluster's folder is the cluster, or a copy of it. `own`: it is, wherever it was moved to
 * or restored; `original` is null. `copy`: the cluster is in the folder `original`. `unclear`: that one
 * has the same cluster in it, and nothing tells which of them is the copy.
 */
export interface ClusterPlace {
  readonly kind: "own" | "copy" | "unclear";
  readonly original: string | null;
  /** Whether the nodes are in the cluster's own folder, and not where `up --dir` put them. */
  readonly hasDataInside: boolean;
  /** Whether `cluster.json` says that it is here. If not, it was moved, or an older version wrote it. */
  readonly isNoted: boolean;
  /**
   * Whether the place that the file names could be examined. If not, the cluster may still be
   * there.
   */
  readonly isSure: boolean;
}

/** The place of a cluster that is being made. */
export const NEW_PLACE: ClusterPlace = {
  kind: "own",
  original: null,
  hasDataInside: true,
  isNoted: true,
  isSure: true,
};

/** A cluster's folder that takes part in the question of who is the original. */
interface Candidate {
  readonly folder: string;
  readonly stored: StoredCluster;
  /** Where the cluster was when its file was written. */
  readonly home: string;
}

/**
 * A mark of a folder that survives a rename, and that no copy has. Null: there is no such folder.
 */
export function markOf(folder: string): string | null {
  const found = onFileIfThere(folder, "looked at", () => statSync(folder, { bigint: true }));
  return found === null ? null : `${found.ino}-${found.birthtimeNs}`;
}

/** Whether two paths lead to one folder, through links too. */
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

/** Whether something is there that may be looked at. */
function isThere(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (systemCode(error) === null) throw error;
    return false;
  }
}

/** The name that a cluster was made under is in its id: `demo-0f3a…`. */
export function firstNameOf(stored: StoredCluster): string {
  return stored.clusterId.replace(/-[0-9a-f]{12}$/u, "");
}

/** Whether the folder has a `cluster.json` of that cluster, and not only its nodes. */
function existsAsCluster(folder: string, clusterId: ClusterId): boolean {
  return isThere(join(folder, "cluster.json")) && descriptionAt(folder)?.clusterId === clusterId;
}

/**
 * Whether the data was inside the cluster's folder, by a file of the first release, which does not
 * name that folder.
 */
function wasDataInside(folder: string, stored: StoredCluster): boolean {
  const { directory } = stored;
  if (resolve(directory) === folder || isThere(join(folder, "nodes"))) return true;
  if (existsAsCluster(directory, stored.clusterId)) return true;
  const isUsualPlace = basename(dirname(directory)) === "quorate";
  return isUsualPlace && basename(directory) === firstNameOf(stored) && !isThere(directory);
}

/** Null: nothing is there. `unknown`: what is there cannot be read. */
function lookAt(folder: string): StoredCluster | "unknown" | null {
  try {
    return readDescription(folder, basename(folder));
  } catch (error) {
    if (error instanceof CommandError) return "unknown";
    throw error;
  }
}

/** Null: there is no cluster that can be read. */
function descriptionAt(folder: string): StoredCluster | null {
  const found = lookAt(folder);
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

/** Other folders beside this one with the same cluster in them. */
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

/** The one that was there first, by the strongest evidence that any of them has; null: none has. */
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

type Judgement = Pick<ClusterPlace, "kind" | "original" | "isSure">;

function judge(stateRoot: string, self: Candidate): Judgement {
  const own: Judgement = { kind: "own", original: null, isSure: true };
  if (isSameFolder(self.folder, self.home)) return own;
  const atHome = lookAt(self.home);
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

/** Where the data is that `up --dir` put elsewhere: there, or moved together with the folder. */
function outsideDirectory({ folder, stored, home }: Candidate): string {
  const moved = resolve(folder, relative(home, stored.directory));
  const isThereStill = isThere(join(stored.directory, "nodes"));
  return !isThereStill && isThere(join(moved, "nodes")) ? moved : stored.directory;
}

/** Finds out where a cluster is now, and whether it is the cluster that its file tells of. */
export function findPlace(
  stateRoot: string,
  stored: StoredCluster,
): { readonly directory: string; readonly place: ClusterPlace } {
  const folder = join(stateRoot, stored.name);
  const self = candidateAt(stateRoot, folder, stored);
  const hasDataInside = isInside(folder, stored);
  const directory = hasDataInside ? folder : outsideDirectory(self);
  const isNoted = directory === stored.directory && stored.home?.path === folder;
  return { directory, place: { ...judge(stateRoot, self), hasDataInside, isNoted } };
}

/** Why a copy is not started or changed, with both folders. Nothing has to be deleted to go on. */
export function copyError(stateRoot: string, name: string, place: ClusterPlace): CommandError {
  const folder = join(stateRoot, name);
  const original = place.original ?? "";
  const isNeighbour = dirname(original) === stateRoot;
  const what =
    place.kind === "copy"
      ? `"${name}" is a copy: the cluster itself is in ${original}`
      : `${folder} and ${original} hold the same cluster, and nothing tells which is the copy`;
  const moved = place.kind === "copy" ? original : "the copy";
  return new CommandError("localConflict", what, {
    why: [
      `the copy is in ${folder}: both have the same id, nodes and ports`,
      "if both were started, they would be two clusters that take each other for one",
    ],
    try: [
      ...(isNeighbour && place.kind === "copy" ? [`quorate up --name ${basename(original)}`] : []),
      `to go on with this one, move ${moved} out of ${dirname(original)}`,
    ],
  });
}
