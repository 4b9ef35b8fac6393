import { CommandError } from "../shell/errors.ts";
import type { LocalCluster } from "./local-cluster.ts";
import { firstTakenPort } from "./ports.ts";
import type { ClusterFile, LocalNode } from "./stored-cluster.ts";
import { httpPortOf } from "./stored-cluster.ts";

const PORT_MAX = 65_535;

/** Where the nodes serve metrics and probes. Empty if they do not. */
export function httpAddressesOf(file: ClusterFile): string[] {
  return file.nodes.flatMap((node) => {
    const port = httpPortOf(file, node);
    return port === null ? [] : `${node.host}:${port}`;
  });
}

/**
 * The offset that gives the first node `httpPort`.
 *
 * @throws CommandError unless all the ports that follow from it are free.
 */
export async function httpPortOffsetFor(
  nodes: readonly LocalNode[],
  httpPort: number,
): Promise<number> {
  const own = nodes.map(({ port }) => port);
  const offset = httpPort - (own[0] ?? 0);
  const ports = own.map((port) => port + offset);
  const unfit = ports.find((port) => own.includes(port) || port > PORT_MAX);
  const remedies = {
    try: [`quorate up --http-listen PORT, the first of ${ports.length} free ports`],
  };
  if (unfit !== undefined) {
    const why = unfit > PORT_MAX ? "there is no such port" : "a node has it as its own";
    throw new CommandError("usage", `--http-listen needs port ${unfit}, but ${why}`, remedies);
  }
  const taken = await firstTakenPort(nodes[0]?.host ?? "", ports);
  if (taken === null) return offset;
  throw new CommandError(
    "localConflict",
    `--http-listen needs port ${taken}, which is taken`,
    remedies,
  );
}

/** Sets the ports of an existing cluster. The caller must hold its lock. @throws CommandError */
export async function moveHttpPorts(cluster: LocalCluster, httpPort: number): Promise<void> {
  const { file, name } = cluster;
  if (file.nodes[0] !== undefined && httpPortOf(file, file.nodes[0]) === httpPort) return;
  if (cluster.nodes().some(({ state }) => state !== "down")) {
    throw new CommandError(
      "localConflict",
      `cluster "${name}" is running without this --http-listen`,
      {
        try: [`quorate down --name ${name}   (keeps the data; then repeat this command)`],
      },
    );
  }
  cluster.noteHttpPortOffset(await httpPortOffsetFor(file.nodes, httpPort));
}
