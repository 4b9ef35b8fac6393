import { randomBytes } from "node:crypto";
import { join } from "node:path";

import type { ClusterId } from "@quorate/wire";
import { ConnectionError } from "@quorate/wire/net";

import { CommandError } from "../shell/errors.ts";
import { openAllClusters, reservedPorts, spareBasePort } from "./all-clusters.ts";
import type { ClusterFile, LocalNode } from "./folders/cluster-file.ts";
import { addressOf, writeClusterFile } from "./folders/cluster-file.ts";
import { originalName, isSameFolder, NEW_CLUSTER_LOCATION } from "./folders/cluster-location.ts";
import { handshake } from "./processes/handshake.ts";
import { DamagedFileError } from "./folders/json-file.ts";
import { LocalCluster } from "./local-cluster.ts";
import { rejectExistingKey } from "./folders/local-key.ts";
import { directoryArgument, makeNodesFolder } from "./folders/new-directory.ts";
import { detectOwnership, nodeFolder } from "./folders/node-folder.ts";
import {
  findFreeBasePort,
  findPortOwner,
  firstTakenPort,
  consecutivePorts,
} from "./processes/ports.ts";
import { readOrRebuildClusterFile } from "./folders/rebuild-description.ts";
import { planPortOffsets, type RequestedPorts } from "./side-ports.ts";
import type { PortOffsets } from "./folders/stored-cluster.ts";

/**
 * The options given to `quorate up`. Null means that the option was omitted: an existing cluster
 * keeps its value, and a new cluster gets the default.
 */
export interface RequestedSettings extends RequestedPorts {
  readonly nodeCount: number | null;
  readonly basePort: number | null;
  readonly directory: string | null;
  readonly secure?: boolean;
  readonly slow?: boolean | undefined;
  readonly app?: string | undefined;
  readonly maxTxnOps?: number | undefined;
  readonly restoreFrom?: string | undefined;
  readonly restorePoint?: string | undefined;
}

export const LOCAL_HOST = "127.0.0.1";
const NODE_COUNT_DEFAULT = 3;
const BASE_PORT_DEFAULT = 7_001;
const PORT_MAX = 65_535;
const HANDSHAKE_TIMEOUT_MS = 300;

/** The options of {@link checkPorts}. */
export interface PortCheckOptions {
  readonly stateRoot: string;
  /** The cluster whose ports are being checked, or null if it is being created. */
  readonly existing: LocalCluster | null;
  /** Ports that count as free, because their nodes are about to stop. */
  readonly portsBeingFreed?: readonly number[];
  /** The HTTP and etcd ports that a new cluster also needs. */
  readonly httpAndEtcdPorts?: readonly number[];
}

/** The program that listens on a port. */
interface PortListener {
  readonly description: string;
  /** Null if it is not a Quorate node, or does not report a cluster id. */
  readonly clusterId: ClusterId | null;
  readonly pid: number | undefined;
}

async function identifyListener(port: number): Promise<PortListener> {
  const owner = findPortOwner(port);
  const target = { address: `${LOCAL_HOST}:${port}`, clusterId: null, nodeId: null };
  const hello = await handshake(target, HANDSHAKE_TIMEOUT_MS).catch((error: unknown) =>
    error instanceof ConnectionError && error.tlsFailure === "tlsRequired" ? "secure" : null,
  );
  const program = owner === null ? "another program" : `${owner.program} (pid ${owner.pid})`;
  if (hello === "secure") {
    return {
      description: `${program}: a node of a secure Quorate cluster`,
      clusterId: null,
      pid: owner?.pid,
    };
  }
  const clusterId = hello?.clusterId ?? null;
  const node = hello === null ? "" : `: node ${hello.from} of Quorate cluster ${clusterId ?? "-"}`;
  return { description: `${program}${node}`, clusterId, pid: owner?.pid };
}

/**
 * Remedies for a port conflict. An existing cluster's ports are fixed, so the user must either stop
 * the other program or create a second cluster.
 */
async function portConflictRemedies(
  listener: PortListener,
  ports: readonly number[],
  { stateRoot, existing, httpAndEtcdPorts = [] }: PortCheckOptions,
): Promise<string[]> {
  const reserved = [...reservedPorts(stateRoot), ...httpAndEtcdPorts];
  const freeBasePort = await findFreeBasePort(
    LOCAL_HOST,
    ports.length,
    (ports[0] ?? 0) + 100,
    reserved,
  );
  const basePortFlags = freeBasePort === null ? [] : [`--base-port ${freeBasePort}`];
  if (existing === null) {
    // Suggest only the flag, because a whole command would lack the user's other flags, such as
    // --secure and --from.
    return [...basePortFlags.map((flag) => `repeat this command with ${flag}`), "quorate ps -a"];
  }
  const { clusters } = openAllClusters(stateRoot);
  const conflictingCluster = clusters.find(
    (cluster) =>
      cluster.file.clusterId === listener.clusterId ||
      // A secure node does not reveal its cluster id to an unauthenticated client.
      (cluster.keyPath !== null &&
        cluster.nodes().some(({ pid }) => pid !== null && pid === listener.pid)),
  );
  return [
    conflictingCluster === undefined
      ? "stop that program, then repeat this command"
      : `quorate down --name ${conflictingCluster.name}   (then repeat this command)`,
    ...basePortFlags.map(
      (flag) =>
        `quorate up --name ${existing.name}2 ${flag}${existing.file.secure === true ? " --secure" : ""}   (a new cluster)`,
    ),
  ];
}

/**
 * Checks that the nodes' ports are free, before any node is started.
 * @throws CommandError with the code `localConflict` if a port is in use.
 */
export async function checkPorts(
  nodes: readonly LocalNode[],
  check: PortCheckOptions,
): Promise<void> {
  const { portsBeingFreed = [] } = check;
  const ports = nodes.map((node) => node.port);
  const taken = await firstTakenPort(
    LOCAL_HOST,
    ports.filter((port) => !portsBeingFreed.includes(port)),
  );
  if (taken === null) return;
  const listener = await identifyListener(taken);
  throw new CommandError("localConflict", `port ${taken} is taken by ${listener.description}`, {
    why: ["nothing was started"],
    try: await portConflictRemedies(listener, ports, check),
  });
}

function newNodes(nodeCount: number, basePort: number): LocalNode[] {
  if (basePort + nodeCount - 1 > PORT_MAX) {
    throw new CommandError(
      "usage",
      `${nodeCount} ports starting at ${basePort} would exceed 65535`,
      {
        try: [`repeat this command with --base-port ${BASE_PORT_DEFAULT}`],
      },
    );
  }
  return Array.from({ length: nodeCount }, (_unused, offset) => ({
    id: `n${offset + 1}`,
    host: LOCAL_HOST,
    port: basePort + offset,
    joining: false,
  }));
}

/** The ports and folders of a cluster that does not exist yet. */
export interface ClusterPlan {
  readonly nodes: LocalNode[];
  /** The numbers to add to a node's main port to get its HTTP and etcd ports. */
  readonly offsets: PortOffsets;
  /** The cluster's own folder under `stateRoot`, the parent folder of all local clusters. */
  readonly clusterFolder: string;
  /** Where the nodes store their data. Defaults to `clusterFolder`. */
  readonly directory: string;
}

/**
 * Chooses the ports and folders of a new cluster, without creating anything.
 * @param portsBeingFreed Ports that count as free, because their nodes are about to stop.
 * @throws CommandError if an argument is invalid, or a port is in use.
 */
export async function planCluster(
  stateRoot: string,
  name: string,
  settings: RequestedSettings,
  portsBeingFreed: readonly number[] = [],
): Promise<ClusterPlan> {
  const nodes = newNodes(
    settings.nodeCount ?? NODE_COUNT_DEFAULT,
    settings.basePort ?? BASE_PORT_DEFAULT,
  );
  const clusterFolder = join(stateRoot, name);
  const directory =
    settings.directory === null ? clusterFolder : directoryArgument(settings.directory);
  const httpAndEtcdPorts = [settings.httpPort, settings.etcdPort].flatMap((firstPort) =>
    typeof firstPort === "number" ? consecutivePorts(firstPort, nodes.length) : [],
  );
  await checkPorts(nodes, {
    stateRoot,
    existing: null,
    portsBeingFreed,
    httpAndEtcdPorts,
  });
  return {
    nodes,
    offsets: await planPortOffsets(nodes, settings, portsBeingFreed),
    clusterFolder,
    directory,
  };
}

/**
 * Creates a new cluster's folder and `cluster.json`. That file records a unique cluster id, and the
 * ports that the nodes use on every start.
 *
 * @throws CommandError with the code `localConflict` if a port is in use.
 */
export async function createCluster(
  stateRoot: string,
  name: string,
  settings: RequestedSettings,
): Promise<LocalCluster> {
  const { nodes, offsets, clusterFolder, directory } = await planCluster(stateRoot, name, settings);
  const undo = makeNodesFolder(stateRoot, clusterFolder, directory);
  const file: ClusterFile = {
    name,
    clusterId: `${name.slice(0, 40)}-${randomBytes(6).toString("hex")}`,
    createdAt: new Date().toISOString(),
    directory,
    nodes,
    removedIds: [],
    bootstrapped: false,
    ...(settings.secure === true ? { secure: true } : {}),
    ...(settings.slow === true ? { slow: true } : {}),
    ...(settings.app === undefined ? {} : { app: settings.app }),
    ...offsets,
    ...(settings.maxTxnOps === undefined ? {} : { maxTxnOps: settings.maxTxnOps }),
    ...(settings.restoreFrom === undefined
      ? {}
      : { restoreFrom: settings.restoreFrom, restorePoint: settings.restorePoint }),
  };
  try {
    rejectExistingKey(file);
    writeClusterFile(stateRoot, file);
  } catch (error) {
    undo();
    throw error;
  }
  return new LocalCluster(stateRoot, file, {
    ...NEW_CLUSTER_LOCATION,
    isDataInClusterFolder: directory === clusterFolder,
  });
}

/**
 * Rebuilds a lost `cluster.json` from the node folders in `directory`. Returns null if there are
 * none, or if they belong to a cluster created under another name.
 */
function rebuildCluster(stateRoot: string, name: string, directory: string): LocalCluster | null {
  const stored = readOrRebuildClusterFile(directory, name);
  if (stored === null || originalName(stored) !== name) return null;
  const { home: _home, ...file } = stored;
  const location = { ...NEW_CLUSTER_LOCATION, isDataInClusterFolder: false, isRecorded: false };
  return new LocalCluster(stateRoot, { ...file, directory }, location);
}

/**
 * Opens the cluster that `quorate up` should restart, or returns null if it has to be created. The
 * caller must hold the cluster's lock.
 * @throws CommandError `localConflict` if the cluster conflicts with the requested options, or if
 * its folder is a copy of another cluster's.
 */
export function openForUp(
  stateRoot: string,
  name: string,
  settings: RequestedSettings,
): LocalCluster | null {
  const directory = settings.directory === null ? null : directoryArgument(settings.directory);
  const rebuild = (): LocalCluster | null =>
    directory === null ? null : rebuildCluster(stateRoot, name, directory);
  let cluster: LocalCluster | null;
  try {
    cluster = LocalCluster.open(stateRoot, name) ?? rebuild();
  } catch (error) {
    cluster = error instanceof DamagedFileError ? rebuild() : null;
    if (cluster === null) throw error;
  }
  if (cluster !== null) checkRequestedSettings(cluster, settings);
  return cluster;
}

/** @throws CommandError `localConflict` if the cluster conflicts with the requested options. */
export function checkRequestedSettings(cluster: LocalCluster, settings: RequestedSettings): void {
  cluster.throwIfCopy();
  const directory = settings.directory === null ? null : directoryArgument(settings.directory);
  if (directory !== null && wasMovedTo(cluster, directory)) cluster.recordDirectory(directory);
  const { name, file } = cluster;
  const differences = settingDifferences(file, settings, directory);
  if (differences.length === 0) return;
  const nodeCount = settings.nodeCount ?? file.nodes.length;
  throw new CommandError(
    "localConflict",
    `cluster "${name}" already exists with different settings`,
    {
      why: differences,
      try: [
        `quorate up --name ${name}   (start it unchanged)`,
        ...(nodeCount > file.nodes.length
          ? [`quorate add-node --name ${name}   (add a node)`]
          : []),
        `quorate up --name ${name}2 -n ${nodeCount} --base-port ${spareBasePort(cluster, nodeCount)}${settings.secure === true ? " --secure" : ""}`,
      ],
    },
  );
}

/** Whether the nodes have moved from the recorded directory to `directory`. */
function wasMovedTo({ file }: LocalCluster, directory: string): boolean {
  const containsNodes = (folder: string): boolean =>
    file.nodes.some(({ id }) => detectOwnership(nodeFolder(folder, id), file.clusterId) === "ours");
  return (
    !isSameFolder(directory, file.directory) &&
    !containsNodes(file.directory) &&
    containsNodes(directory)
  );
}

function settingDifferences(
  file: ClusterFile,
  settings: RequestedSettings,
  directory: string | null,
): string[] {
  const differences: string[] = [];
  const firstNode = file.nodes[0];
  if (settings.nodeCount !== null && settings.nodeCount !== file.nodes.length) {
    differences.push(`it has ${file.nodes.length} nodes, not ${settings.nodeCount}`);
  }
  if (
    firstNode !== undefined &&
    settings.basePort !== null &&
    settings.basePort !== firstNode.port
  ) {
    differences.push(
      `its first node is at ${addressOf(firstNode)}, not at port ${settings.basePort}`,
    );
  }
  if (directory !== null && !isSameFolder(directory, file.directory)) {
    differences.push(`its data is in ${file.directory}`);
  }
  if (settings.secure === true && file.secure !== true) differences.push("it is not secure");
  return differences;
}
