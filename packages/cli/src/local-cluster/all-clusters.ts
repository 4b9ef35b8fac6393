import { join } from "node:path";

import { CommandError } from "../shell/errors.ts";
import { LocalCluster } from "./local-cluster.ts";
import { consecutivePorts } from "./processes/ports.ts";
import { listClusterNames } from "./folders/state-directory.ts";
import { portsOf } from "./folders/stored-cluster.ts";

/** A cluster folder that cannot be read, with the error. */
export interface UnreadableCluster {
  readonly name: string;
  readonly folder: string;
  readonly error: CommandError;
}

/** All of a user's local clusters. An unreadable one does not affect the others. */
export interface AllClusters {
  readonly clusters: readonly LocalCluster[];
  readonly unreadable: readonly UnreadableCluster[];
}

export function openAllClusters(stateRoot: string): AllClusters {
  const clusters: LocalCluster[] = [];
  const unreadable: UnreadableCluster[] = [];
  for (const name of listClusterNames(stateRoot)) {
    try {
      const cluster = LocalCluster.open(stateRoot, name);
      if (cluster !== null) clusters.push(cluster);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      unreadable.push({ name, folder: join(stateRoot, name), error });
    }
  }
  return { clusters, unreadable };
}

/**
 * The ports of all local clusters, including those of stopped nodes. Error messages must not
 * suggest these as free ports.
 */
export function reservedPorts(stateRoot: string): number[] {
  const { clusters } = openAllClusters(stateRoot);
  return clusters.flatMap(({ file }) => file.nodes.flatMap((node) => portsOf(file, node)));
}

/** A base port to suggest for another cluster beside this one. */
export function spareBasePort({ stateRoot, file }: LocalCluster, nodeCount: number): number {
  const reserved = reservedPorts(stateRoot);
  const overlaps = (base: number): boolean =>
    consecutivePorts(base, nodeCount).some((port) => reserved.includes(port));
  let base = (file.nodes[0]?.port ?? 0) + 100;
  while (overlaps(base)) base += 100;
  return base;
}
