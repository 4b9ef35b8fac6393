import { isIdentifier, type NodeId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import type { ClusterFile, LocalNode } from "./folders/cluster-file.ts";
import { LOCAL_HOST } from "./create.ts";
import type { LocalCluster } from "./local-cluster.ts";
import { firstTakenPort, PORT_MAX } from "./processes/ports.ts";
import { portsOf } from "./folders/stored-cluster.ts";

/** Whether this id is or was used in the cluster, as far as this machine knows. */
function isUsed(cluster: LocalCluster, id: NodeId): boolean {
  const { nodes, removedIds } = cluster.file;
  const isNamed = nodes.some((node) => node.id === id) || removedIds.includes(id);
  return isNamed || cluster.hasTracesOf(id);
}

/** The first of n1, n2, … that was never used. */
export function nextFreeId(cluster: LocalCluster, reserved: readonly NodeId[] = []): NodeId {
  for (let number = 1; ; number += 1) {
    const id = `n${number}`;
    if (!isUsed(cluster, id) && !reserved.includes(id)) return id;
  }
}

function checkNewId(cluster: LocalCluster, id: NodeId): void {
  if (!isIdentifier(id)) {
    throw new CommandError("usage", `"${id}" is not a valid node name`, {
      why: ["a name has 1 to 64 letters, digits, dots, dashes and underscores"],
      try: [`quorate add-node ${nextFreeId(cluster)}`],
    });
  }
  if (cluster.file.nodes.some((node) => node.id === id)) {
    throw new CommandError(
      "localConflict",
      `cluster "${cluster.name}" already has a node "${id}"`,
      {
        try: [`quorate start ${id}`, `quorate add-node ${nextFreeId(cluster)}`],
      },
    );
  }
  if (!isUsed(cluster, id)) return;
  throw new CommandError("localConflict", `the node name "${id}" was used before`, {
    why: ["names cannot be reused: peers may remember the old node's votes and acknowledgements"],
    try: [`quorate add-node ${nextFreeId(cluster)}`],
  });
}

/** The first port above `highest` that is free, together with the side ports that follow from it. */
async function findNodePort(file: ClusterFile, highest: number): Promise<number | null> {
  // A stopped node's ports are free, and still not available.
  const reserved = new Set(file.nodes.flatMap((node) => portsOf(file, node)));
  for (let port = highest + 1; ; port += 1) {
    const ports = portsOf(file, { port });
    if (Math.max(...ports) > PORT_MAX) return null;
    if (ports.some((one) => reserved.has(one))) continue;
    if ((await firstTakenPort(LOCAL_HOST, ports)) === null) return port;
  }
}

/**
 * Describes a new node, with an unused id and the first free port above those of the others.
 *
 * @throws CommandError `localConflict` if the id was used before, or no port is free.
 */
export async function newNode(cluster: LocalCluster, id: NodeId | null): Promise<LocalNode> {
  if (id !== null) checkNewId(cluster, id);
  const highest = Math.max(...cluster.file.nodes.map((node) => node.port));
  const port = await findNodePort(cluster.file, highest);
  if (port === null) {
    throw new CommandError("localConflict", `no port above ${highest} is free`, {
      try: ["quorate ps -a"],
    });
  }
  return { id: id ?? nextFreeId(cluster), host: LOCAL_HOST, port, joining: true };
}
