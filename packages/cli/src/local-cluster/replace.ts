/* The new cluster that `up --fresh` creates in place of an old one. */
import type { ClusterFile } from "./folders/cluster-file.ts";
import { isSameFolder } from "./folders/cluster-place.ts";
import { planCluster, type RequestedShape } from "./create.ts";
import type { LocalCluster } from "./local-cluster.ts";
import { refuseOtherKey } from "./folders/local-key.ts";
import { makeNodesFolder } from "./folders/new-directory.ts";
import { sidePortsOf, withPortsOf } from "./side-ports.ts";
import { portsOf } from "./folders/stored-cluster.ts";

/** Fills in the ports that `shape` leaves open with those at which clients expect the cluster. */
export function inheritPorts(old: ClusterFile, shape: RequestedShape): RequestedShape {
  const [first] = old.nodes;
  if (first === undefined) return shape;
  // If n1 was removed, the first remaining node is further up the row of ports.
  const number = Number(/^n(\d{1,2})$/u.exec(first.id)?.[1] ?? 1);
  const port = Math.max(1, first.port - number + 1);
  const sidePorts = sidePortsOf({ ...old, nodes: [{ ...first, port }] });
  return { ...shape, basePort: shape.basePort ?? port, ...withPortsOf(sidePorts, shape) };
}

/**
 * Checks that the new cluster can be created, before the old one is stopped or deleted.
 *
 * @throws CommandError as `createCluster` would.
 */
export async function checkReplacement(old: LocalCluster, shape: RequestedShape): Promise<void> {
  const { stateRoot, name, file } = old;
  const running = file.nodes.filter(({ id }) => old.node(id).state !== "down");
  const freed = running.flatMap((node) => portsOf(file, node));
  const { own, directory } = await planCluster(stateRoot, name, shape, freed);
  if (directory === own || isSameFolder(directory, file.directory)) return;
  const undo = makeNodesFolder(stateRoot, own, directory);
  undo();
  if (shape.secure === true) refuseOtherKey({ ...file, directory, secure: true });
}
