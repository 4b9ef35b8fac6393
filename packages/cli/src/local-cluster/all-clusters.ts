import { join } from "node:path";

import { CommandError } from "../shell/errors.ts";
import { LocalCluster } from "./local-cluster.ts";
import { listClusterNames } from "./state-directory.ts";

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
