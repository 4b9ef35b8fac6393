import { existsSync } from "node:fs";
import { join } from "node:path";

import { type NodeId, REPLACED_FILE } from "@quorate/wire";

import { CommandError } from "../../shell/errors.ts";
import { listFolder, nodeFolder } from "./node-folder.ts";
import { realPathOf } from "./state-directory.ts";
import type { ClusterFile, LocalNode } from "./stored-cluster.ts";

/**
 * File names that do not count as data. A newly formatted volume contains `lost+found`. An exited
 * process leaves `lock` behind, and an interrupted bootstrap leaves `raft.db.bootstrap-*`.
 */
const NON_DATA_NAMES = /^(?:lost\+found|lock|raft\.db\.bootstrap-.*)$/u;

/**
 * Whether the node has never written anything durable.
 *
 * @throws CommandError `failed` if the directory is unreadable, which must not count as empty.
 */
export function isDataEmpty(dataDirectory: string): boolean {
  return listFolder(dataDirectory).every((name) => NON_DATA_NAMES.test(name));
}

/** Whether a node was started in this folder, or has data there. @throws CommandError `failed`. */
export function isUsedNodeFolder(folder: string): boolean {
  const wasStarted = listFolder(folder).some((name) => name === "run.json" || name === "node.log");
  return wasStarted || !isDataEmpty(join(folder, "data"));
}

/** Whether a node that has run before has lost all its data. @throws CommandError `failed`. */
export function isDataLost(cluster: ClusterFile, node: LocalNode, dataDirectory: string): boolean {
  return cluster.bootstrapped && !node.joining && isDataEmpty(dataDirectory);
}

function hasData(cluster: ClusterFile, node: LocalNode): boolean {
  return !isDataEmpty(join(nodeFolder(cluster.directory, node.id), "data"));
}

/**
 * Refuses to start a node that has run before and whose data has been deleted. Such a node has
 * forgotten its votes and the entries that it acknowledged (Raft §5.2, §5.4). Also refuses a node
 * whose data predates a restore or recovery of the cluster.
 */
export function requireNodeData(
  cluster: ClusterFile,
  node: LocalNode,
  dataDirectory: string,
): void {
  if (isDataSuperseded(dataDirectory)) throw supersededDataError(node.id, dataDirectory);
  if (!isDataLost(cluster, node, dataDirectory)) return;
  const intactCount = cluster.nodes.filter((member) => hasData(cluster, member)).length;
  if (intactCount === 0) throw allDataMissingError(cluster);
  const hasMajority = 2 * intactCount > cluster.nodes.length;
  throw new CommandError("failed", `the data of ${node.id} is gone: ${dataDirectory} is empty`, {
    why: [
      "a node that has lost its votes and its log must not rejoin under its old name",
      hasMajority
        ? "the other nodes can continue without it: replace it with a new node, which will catch up from them"
        : `only ${intactCount} of ${cluster.nodes.length} nodes still have data, and a replacement needs a majority of the voters`,
    ],
    try: hasMajority
      ? [`quorate member replace ${node.id}`]
      : ["quorate status", "quorate recover"],
  });
}

/**
 * Whether the data directory is marked as belonging to a cluster that a restore or recovery has
 * since replaced.
 */
export function isDataSuperseded(dataDirectory: string): boolean {
  return existsSync(join(dataDirectory, REPLACED_FILE));
}

/** The error for starting a node whose data predates a restore or recovery of the cluster. */
export function supersededDataError(id: NodeId, dataDirectory: string): CommandError {
  return new CommandError("failed", `the data of ${id} is from before a restore or recovery`, {
    why: [`it cannot rejoin, and ${dataDirectory} may have writes that the cluster now lacks`],
    try: [`quorate remove-node ${id}`, "quorate add-node"],
  });
}

/**
 * The error for a cluster in which no node has data. The data was probably moved, or its disk is
 * not mounted.
 */
function allDataMissingError(cluster: ClusterFile): CommandError {
  const { name, directory } = cluster;
  const problem = realPathOf(directory) === null ? "does not exist" : "contains none of its nodes";
  return new CommandError(
    "failed",
    `the data of cluster "${name}" is gone: ${directory} ${problem}`,
    {
      why: ["it was moved or deleted, or its disk is not mounted"],
      try: [`quorate up --name ${name} --dir FOLDER   (where its folder "nodes" is now)`],
    },
  );
}

/**
 * Counts the nodes whose data directory contains a Raft database. Any of these nodes may hold
 * acknowledged writes.
 */
export function countInitializedNodes({ directory, nodes }: ClusterFile): number {
  // During a recovery, `raft.db` is in the folder `recovery`.
  const isMemberData = (name: string): boolean => name === "raft.db" || name === "recovery";
  return nodes.filter(({ id }) =>
    listFolder(join(nodeFolder(directory, id), "data")).some(isMemberData),
  ).length;
}
