import { existsSync, readFileSync, rmSync } from "node:fs";

import { CommandError } from "../../shell/errors.ts";
import { withFileErrors, withFileErrorsOrNull } from "../../shell/file-failure.ts";
import { replaceFile } from "./state-directory.ts";
import { caPathOf, type ClusterFile, keyPathOf } from "./stored-cluster.ts";

/** @throws CommandError `localConflict` if a new secure cluster's folder already holds a key. */
export function rejectExistingKey(cluster: ClusterFile): void {
  const path = keyPathOf(cluster);
  if (path === null || !existsSync(path)) return;
  throw new CommandError(
    "localConflict",
    `${path} already exists, and belongs to another cluster`,
    {
      why: ["nothing was started"],
      try: ["repeat this command with --dir FOLDER, which must be new or empty"],
    },
  );
}

/**
 * Creates the cluster key for a secure cluster that has never run. Call it only after writing
 * `cluster.json`. In the other order, killing `quorate up` between the two writes would leave a key
 * file that belongs to no cluster.
 */
export async function createKeyIfNew(cluster: ClusterFile): Promise<void> {
  const path = keyPathOf(cluster);
  if (path === null || cluster.bootstrapped || existsSync(path)) return;
  const { createClusterKey, serializeClusterKey, writeSecretFile } =
    await import("@quorate/wire/pki");
  const text = serializeClusterKey(await createClusterKey(cluster.clusterId));
  withFileErrors(path, "written", () => writeSecretFile(path, text, "create"));
}

/** Writes the CA file of a secure cluster that serves etcd's API. */
export async function writeCaFile(cluster: ClusterFile): Promise<void> {
  const path = keyPathOf(cluster);
  if (path === null || cluster.etcdPortOffset === undefined) return;
  const { readKeyFile } = await import("../../connection/read-key-file.ts");
  const key = readKeyFile(path);
  if (key !== null) replaceFile(caPathOf(path), key.ca.join(""));
}

/** @throws CommandError `failed` if a secure cluster has lost its key. */
export function requireKeyFile(cluster: ClusterFile): void {
  const path = keyPathOf(cluster);
  if (path === null || existsSync(path)) return;
  throw new CommandError("failed", `the key of cluster "${cluster.name}" is missing`, {
    why: [`its nodes cannot start without ${path}`],
    try: ["restore that file", "quorate up --fresh   (deletes the data)"],
  });
}

/** Deletes the cluster's key, unless the file is now another cluster's. */
export function deleteClusterKeyFile(cluster: ClusterFile): void {
  const path = keyPathOf(cluster);
  if (path === null) return;
  // The first line of a key file contains the id of its cluster.
  const text = withFileErrorsOrNull(path, "read", () => readFileSync(path, "utf8"));
  if (text?.includes(cluster.clusterId) !== true) return;
  for (const file of [caPathOf(path), path]) {
    withFileErrors(file, "deleted", () => rmSync(file, { force: true }));
  }
}
