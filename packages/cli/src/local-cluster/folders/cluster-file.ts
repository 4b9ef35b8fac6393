import { join } from "node:path";

import { isIdentifier } from "@quorate/wire";

import { CommandError } from "../../shell/errors.ts";
import { type ClusterLocation, locateCluster, folderFingerprint } from "./cluster-location.ts";
import { readOrRebuildClusterFile } from "./rebuild-description.ts";
import { makePrivateDirectory, replaceFile } from "./state-directory.ts";
import type { ClusterFile, LocalNode } from "./stored-cluster.ts";
import {
  FORMAT_VERSION,
  RESTORING_FORMAT_VERSION,
  SECURE_FORMAT_VERSION,
} from "./stored-cluster.ts";

export type { ClusterFile, LocalNode };

/** A cluster's description, and whether its folder is the original or a copy. */
export interface FoundCluster {
  readonly file: ClusterFile;
  readonly location: ClusterLocation;
}

/** Finds a cluster by name. Returns null if it does not exist. */
export function findCluster(stateRoot: string, name: string): FoundCluster | null {
  const stored = readOrRebuildClusterFile(join(stateRoot, name), name);
  if (stored === null) return null;
  const { home: _home, ...file } = stored;
  const { directory, location } = locateCluster(stateRoot, stored);
  return { file: { ...file, directory }, location };
}

/**
 * Reads `cluster.json`, with `directory` resolved to the nodes' current location. Null if there is
 * no such cluster.
 */
export function readClusterFile(stateRoot: string, name: string): ClusterFile | null {
  return findCluster(stateRoot, name)?.file ?? null;
}

/**
 * Writes `cluster.json` durably. The file's `home` field records the path and a fingerprint
 * (`mark`) of the cluster's folder, to detect later that the folder was moved or copied.
 */
export function writeClusterFile(stateRoot: string, cluster: ClusterFile): void {
  const folder = join(stateRoot, cluster.name);
  makePrivateDirectory(folder);
  const { name: _name, ...fields } = cluster;
  const home = { path: folder, mark: folderFingerprint(folder) ?? "" };
  const baseFormat = cluster.secure === true ? SECURE_FORMAT_VERSION : FORMAT_VERSION;
  const formatVersion = cluster.restoreFrom === undefined ? baseFormat : RESTORING_FORMAT_VERSION;
  replaceFile(
    join(folder, "cluster.json"),
    `${JSON.stringify({ formatVersion, ...fields, home }, null, 2)}\n`,
  );
}

/** Rejects names that are not safe as folder names. */
export function checkClusterName(name: string): string {
  if (isIdentifier(name)) return name;
  throw new CommandError("usage", `"${name}" is not a valid cluster name`, {
    why: ["a name has 1 to 64 letters, digits, dots, dashes and underscores"],
    try: ["quorate up --name demo"],
  });
}

/** `host:port` of a node. */
export function addressOf(node: LocalNode): string {
  return `${node.host}:${node.port}`;
}
