import { isIP } from "node:net";
import { SOFTWARE_VERSION } from "@quorate/wire";
import { formatAddress, parseAddress } from "@quorate/wire/net";

import { CommandError } from "../shell/errors.ts";
import { quoteForShell } from "../shell/shell-word.ts";
import { ARCHIVER_GITIGNORE, ARCHIVER_UNIT, archiverManifests } from "./archiver.ts";
import {
  COMPOSE_FILE,
  composeFile,
  memoryWarnings,
  VARIABLES_FILE,
  variablesFile,
} from "./compose.ts";
import type { DeploymentFolder } from "./deployment-folder.ts";
import {
  CONFIG_FILE,
  DEFAULT_PORT,
  type Deployment,
  ETCD_PORT,
  type GeneratedFile,
  HTTP_PORT,
  type PlannedNode,
  STATE_FOLDER,
  WAIT_HEALTHY_COMMAND,
} from "./deployment.ts";
import { hostOf, isLoopback, parseHosts } from "./host-list.ts";
import { CONTAINER_DATA_DIRECTORY, DOCKERFILE } from "./image.ts";
import { guardFile } from "./kubernetes-guard.ts";
import {
  KUBERNETES_FILE,
  kubernetesFile,
  OVERLAY_FILE,
  overlayFile,
  manifestsContradictFlags,
  overrideWarnings,
  parseKubernetesTarget,
  planPods,
} from "./kubernetes.ts";
import { podCommands, rolloutFile } from "./kubernetes-rollout.ts";
import { monitoringFiles } from "./monitoring.ts";
import {
  disableCommand,
  installAndStartCommands,
  httpPortOf,
  findNodesWithNamedUnits,
  assignEtcdPorts,
  portOf,
  unitFiles,
  unitName,
} from "./systemd.ts";

interface EtcdFlags {
  readonly etcd?: boolean;
  readonly etcdPort?: number;
}

export type PlatformName = "hosts" | "compose" | "kubernetes";

export interface DeploymentRequest extends EtcdFlags {
  readonly clusterId: string;
  readonly hosts: readonly string[];
  readonly nodes?: number;
  readonly namespace?: string;
  readonly image?: string;
  readonly update?: boolean;
}

/**
 * The platform-specific parts of a deployment that `quorate new` generates. The platforms are
 * systemd on plain hosts, Docker Compose and Kubernetes.
 */
export interface Platform {
  readonly deployment: Deployment;
  readonly dataDirectory: string;
  /**
   * Generates the platform-specific files, given the text of the configuration file. The result
   * includes neither the configuration file itself nor the cluster key.
   */
  readonly files: (configuration: string) => GeneratedFile[];
  /**
   * Shell commands that start the new nodes and the nodes whose address has changed. `running`
   * lists the nodes from before the update.
   */
  readonly startCommands: (running: readonly PlannedNode[]) => string[];
  /**
   * Commands that restart a running node so that it picks up the updated files. Empty if
   * `startCommands` already restarts the nodes.
   */
  readonly restartCommands: (node: PlannedNode) => string[];
  /**
   * The nodes whose address has changed. They use their new address only after `startCommands` and
   * then `restartCommands` have been run.
   */
  readonly readdressedNodes?: readonly PlannedNode[];
  /** The command that stops a removed node. Absent if `startCommands` does that. */
  readonly stopCommand?: (node: PlannedNode) => string;
  /** The URLs of the etcd API. Empty if that API is disabled. */
  readonly etcdEndpoints: readonly string[];
  /** The shell command prefix that runs `quorate` with admin credentials. */
  readonly adminCommand: string;
  /** Overrides the commands that wait for a healthy cluster during an update. */
  readonly healthWaitCommands?: readonly string[];
  /** Warnings to show after the deployment folder has been written. */
  readonly warnings?: () => string[];
}

const DEFAULT_NODE_COUNT = 3;

/** Detects which platform an existing deployment folder was generated for. Null for a new folder. */
export function detectPlatform(folder: DeploymentFolder): PlatformName | null {
  if (folder.read(KUBERNETES_FILE) !== null) return "kubernetes";
  if (folder.read(COMPOSE_FILE) !== null) return "compose";
  if (folder.settings === null) return null;
  const hasContainerData = folder.settings["data-dir"] === CONTAINER_DATA_DIRECTORY;
  const hasUnit = folder.read("quorate.service") !== null;
  if (hasUnit || (!hasContainerData && folder.read(DOCKERFILE.path) === null)) return "hosts";
  // The user has deleted the Compose or Kubernetes file to have it regenerated, so infer the
  // platform from the addresses.
  return folder.nodes.some(({ address }) => address.includes(".svc")) ? "kubernetes" : "compose";
}

/** The factory for each platform. `program` is how the user invokes the CLI, such as `npx quorate`. */
export const PLATFORMS: Readonly<
  Record<
    PlatformName,
    (request: DeploymentRequest, folder: DeploymentFolder, program: string) => Platform
  >
> = { hosts: hostsPlatform, compose: composePlatform, kubernetes: kubernetesPlatform };

function hostsPlatform(
  request: DeploymentRequest,
  folder: DeploymentFolder,
  program: string,
): Platform {
  const read = (path: string): string | null => folder.read(path);
  const configuredDeployment = {
    clusterId: request.clusterId,
    nodes: folder.nodes,
    etcdPort: null,
  };
  const nodes = request.hosts.length === 0 ? folder.nodes : parseHosts(request.hosts, folder.nodes);
  const previousDeployment = {
    ...configuredDeployment,
    nodesWithNamedUnits: findNodesWithNamedUnits(configuredDeployment, nodes, read),
  };
  const deployment = { ...previousDeployment, nodes, etcdPort: chooseEtcdPort(request, folder) };
  rejectUnitChanges(previousDeployment, deployment);
  const changes = hostChanges(previousDeployment.nodes, deployment.nodes);
  const etcdPorts = assignEtcdPorts(deployment, read);
  const target = { deployment, etcdPorts, folder: folder.path };
  return {
    deployment,
    dataDirectory: STATE_FOLDER,
    files: () => [
      ...unitFiles(deployment, etcdPorts, enablesEtcdApi(deployment, folder)),
      ARCHIVER_UNIT,
      ARCHIVER_GITIGNORE,
      ...monitoringFiles(deployment, (node) => httpPortOf(node, deployment), "HOST"),
    ],
    startCommands: (running) => {
      const { immediateRestarts, rollingRestarts, added } = hostChanges(running, deployment.nodes);
      return [
        ...installAndStartCommands(target, immediateRestarts, "restart"),
        // Nodes in `rollingRestarts` have a new address, and are restarted later, one at a time.
        // Each restart waits for a healthy cluster, so a stopped node would block it. Make sure
        // that these nodes are running now. Starting a running node is a no-op.
        ...installAndStartCommands(target, [...rollingRestarts, ...added], "enable --now"),
      ];
    },
    readdressedNodes: changes.rollingRestarts,
    restartCommands: (node) => installAndStartCommands(target, [node], "restart"),
    stopCommand: (node) => disableCommand(node, previousDeployment),
    warnings: () => outageWarnings(changes),
    etcdEndpoints: etcdUrls(deployment, ({ name }) => etcdPorts.get(name) ?? deployment.etcdPort),
    adminCommand: `${program} --config ${quotedPathIn(folder, CONFIG_FILE)}`,
  };
}

function composePlatform(request: DeploymentRequest, folder: DeploymentFolder): Platform {
  const nodes = Array.from({ length: nodeCount(request, folder) }, (_, at) => ({
    name: `n${at + 1}`,
    address:
      folder.nodes.find(({ name }) => name === `n${at + 1}`)?.address ??
      `n${at + 1}:${DEFAULT_PORT}`,
  }));
  const deployment = {
    clusterId: request.clusterId,
    nodes,
    etcdPort: containerEtcdPort(request, folder),
  };
  // Use --project-directory rather than -f, which would make Compose ignore compose.override.yaml.
  const composeCommand = `docker compose --project-directory ${quoteForShell(folder.path)}`;
  return {
    deployment,
    dataDirectory: CONTAINER_DATA_DIRECTORY,
    files: () => [
      DOCKERFILE,
      variablesFile(folder.settings === null),
      {
        ...composeFile(deployment, folder.keyOwner),
        contradictsFlags: (edited) =>
          request.nodes !== undefined &&
          (edited.match(/^ +n\d+: *\n +<<:/gmu) ?? nodes).length !== request.nodes,
      },
      ARCHIVER_GITIGNORE,
      ...monitoringFiles(deployment, () => HTTP_PORT, "archiver"),
    ],
    startCommands: (running) => {
      if (running.length === 0) return [`${composeCommand} up -d`];
      // Without --no-recreate, a changed file would restart all nodes at once.
      const removeOrphansFlag = running.length > nodes.length ? " --remove-orphans" : "";
      return [
        `${composeCommand} build quorate`,
        `${composeCommand} up -d --build --no-recreate${removeOrphansFlag}`,
      ];
    },
    // Recreate the container, because `docker compose restart` would keep its old image and limits.
    restartCommands: ({ name }) => [
      `${composeCommand} up -d --build --force-recreate --no-deps ${name}`,
    ],
    warnings: () => memoryWarnings(folder.read(VARIABLES_FILE) ?? ""),
    etcdEndpoints: etcdUrls(deployment, () => deployment.etcdPort),
    adminCommand: `${composeCommand} exec n1 quorate`,
    healthWaitCommands: [`${composeCommand} run --rm quorate ${WAIT_HEALTHY_COMMAND}`],
  };
}

function kubernetesPlatform(request: DeploymentRequest, folder: DeploymentFolder): Platform {
  const { clusterId } = request;
  const existingManifest = folder.read(KUBERNETES_FILE) ?? "";
  const previousTarget = parseKubernetesTarget(existingManifest);
  const namespace =
    request.namespace ??
    previousTarget.namespace ??
    folder.nodes[0]?.address.split(".")[2] ??
    "default";
  const image = request.image ?? previousTarget.image ?? `quorate:${SOFTWARE_VERSION}`;
  const nodes = planPods(clusterId, namespace, nodeCount(request, folder));
  const deployment = { clusterId, nodes, etcdPort: containerEtcdPort(request, folder) };
  // `hasNewImage` is true whenever `--image` is given. Comparing with the manifest would be wrong:
  // an earlier run may have written the new image there, without the pods running it yet.
  const target = {
    namespace,
    image,
    folder: folder.path,
    hasNewImage: request.image !== undefined,
  };
  return {
    deployment,
    dataDirectory: CONTAINER_DATA_DIRECTORY,
    files: (configuration) => [
      DOCKERFILE,
      overlayFile(clusterId, existingManifest),
      {
        ...kubernetesFile(deployment, target, configuration),
        contradictsFlags: (edited) => manifestsContradictFlags(edited, request),
      },
      rolloutFile(clusterId, namespace),
      guardFile(clusterId, namespace),
      archiverManifests(clusterId, target),
      ARCHIVER_GITIGNORE,
      ...monitoringFiles(deployment, () => HTTP_PORT, `${clusterId}-archiver.${namespace}.svc`),
    ],
    startCommands: (running) => podCommands(deployment, target, running),
    restartCommands: () => [],
    warnings: () => [
      ...(folder.settings === null ? [] : imageWarnings(request, previousTarget.image ?? null)),
      ...overrideWarnings(folder.read(OVERLAY_FILE) ?? "", request),
    ],
    etcdEndpoints: etcdUrls(deployment, () => deployment.etcdPort),
    // Given a service, `kubectl exec` picks one of its pods, and prefers a ready one.
    adminCommand: `kubectl -n ${namespace} exec service/${clusterId} -- quorate`,
    // The rollout script already ends by waiting for a healthy cluster.
    healthWaitCommands: [],
  };
}

/** Warns if the pods of an existing deployment will not be upgraded. */
function imageWarnings(
  { image, update }: DeploymentRequest,
  currentImage: string | null,
): string[] {
  if (currentImage === null) return [];
  if (image === undefined || update !== true) {
    return [
      `the pods keep the image ${currentImage}: to upgrade them, pass --update and --image with a new tag`,
    ];
  }
  if (image !== currentImage) return [];
  return [
    `${KUBERNETES_FILE} already had the image ${image}: if the pods run it, the steps upgrade nothing and overwrite the image to go back to, so pass a new tag`,
  ];
}

/** Whether this run enables the etcd API in an existing deployment that had it disabled. */
export function enablesEtcdApi({ etcdPort }: Deployment, folder: DeploymentFolder): boolean {
  return etcdPort !== null && folder.settings !== null && configuredEtcdPort(folder) === null;
}

function containerEtcdPort(request: DeploymentRequest, folder: DeploymentFolder): number | null {
  const port = chooseEtcdPort(request, folder);
  if (port !== DEFAULT_PORT && port !== HTTP_PORT) return port;
  throw new CommandError("usage", `a node needs port ${port} for something else`, {
    try: ["--etcd-port OTHER"],
  });
}

function nodeCount({ nodes }: DeploymentRequest, folder: DeploymentFolder): number {
  return nodes ?? (folder.settings === null ? DEFAULT_NODE_COUNT : folder.nodes.length);
}

function quotedPathIn({ path }: DeploymentFolder, name: string): string {
  return quoteForShell(`${path}/${name}`);
}

/** The port of etcd's API in the folder's configuration, or null. */
function configuredEtcdPort({ settings }: DeploymentFolder): number | null {
  const listen = settings?.["etcd-listen"];
  if (typeof listen === "number") return listen;
  return typeof listen === "string" ? (parseAddress(listen)?.port ?? Number(listen)) : null;
}

/**
 * The port of the etcd API, or null if it is disabled. An existing deployment that has the API
 * keeps its port.
 */
function chooseEtcdPort(flags: EtcdFlags, folder: DeploymentFolder): number | null {
  const configuredPort = configuredEtcdPort(folder);
  if (configuredPort !== null && (flags.etcdPort ?? configuredPort) !== configuredPort) {
    throw new CommandError(
      "localConflict",
      `${folder.path} has etcd's API at port ${configuredPort}`,
      {
        try: ["edit etcd-listen in its files, and restart the nodes one at a time"],
      },
    );
  }
  return configuredPort ?? flags.etcdPort ?? (flags.etcd === true ? ETCD_PORT : null);
}

/** The URLs of the etcd API. Empty if that API is disabled. */
function etcdUrls(
  { nodes }: Deployment,
  etcdPortOf: (node: PlannedNode) => number | null,
): string[] {
  return nodes.flatMap((node) => {
    const port = etcdPortOf(node);
    return port === null ? [] : `https://${formatAddress({ host: hostOf(node), port })}`;
  });
}

/** The nodes that an update of a systemd deployment adds, or moves to a new address. */
interface HostChanges {
  readonly added: readonly PlannedNode[];
  /** Moved nodes that may still be serving. They restart one at a time. */
  readonly rollingRestarts: readonly PlannedNode[];
  /**
   * Moved nodes that restart without first waiting for a healthy cluster. The health check cannot
   * pass until they listen at their new addresses.
   */
  readonly immediateRestarts: readonly PlannedNode[];
}

function hostChanges(running: readonly PlannedNode[], nodes: readonly PlannedNode[]): HostChanges {
  const retainedNodes = nodes.flatMap((node) =>
    running.filter(({ name }) => name === node.name).map((old) => ({ old, node })),
  );
  // A new host name may refer to the same machine as before. A new IP address rarely does.
  const onSameMachine = retainedNodes.filter(({ old, node }) => {
    const [from, to] = [hostOf(old), hostOf(node)];
    return from === to || isIP(from) === 0 || isIP(to) === 0;
  });
  // A rolling restart first waits for the health check, which connects only to the new addresses.
  // Before any restart, the check can reach the cluster only if some node keeps its machine and
  // port.
  const canWaitForHealth = onSameMachine.some(({ old, node }) => portOf(old) === portOf(node));
  const moved = retainedNodes.filter(({ old, node }) => old.address !== node.address);
  const rolling = moved.filter(
    (move) => canWaitForHealth && onSameMachine.includes(move) && !isLoopback(move.node),
  );
  return {
    added: nodes.filter((node) => running.every(({ name }) => name !== node.name)),
    rollingRestarts: rolling.map(({ node }) => node),
    immediateRestarts: moved.filter((move) => !rolling.includes(move)).map(({ node }) => node),
  };
}

function outageWarnings({ immediateRestarts }: HostChanges): string[] {
  if (immediateRestarts.length === 0) return [];
  const names = immediateRestarts.map(({ name }) => name).join(", ");
  return [
    `the steps restart ${names} without waiting for a healthy cluster: expect an outage unless the other running nodes are a majority`,
  ];
}

/**
 * A systemd unit's name is also the name of its data directory, so a node must keep its unit, and
 * no other node may take that unit over.
 * @throws CommandError `localConflict`.
 */
function rejectUnitChanges(before: Deployment, after: Deployment): void {
  if (after.nodes.some(isLoopback)) return;
  for (const old of before.nodes) {
    const unit = unitName(old, before);
    const updatedNode = after.nodes.find(({ name }) => name === old.name);
    if (updatedNode !== undefined && unitName(updatedNode, after) !== unit) {
      throw new CommandError(
        "localConflict",
        `${old.name} cannot share the host ${hostOf(updatedNode)}`,
        {
          why: [
            `it runs as ${unit}.service, which works only for a node that is alone on its host`,
          ],
          try: [
            "give each node its own host",
            `remove ${old.name} with one --update, and add both nodes of that host with the next`,
          ],
        },
      );
    }
    const newUnitOwner = after.nodes.find(
      (node) =>
        node !== updatedNode && hostOf(node) === hostOf(old) && unitName(node, after) === unit,
    );
    if (newUnitOwner === undefined) continue;
    const isAdded = before.nodes.every(({ name }) => name !== newUnitOwner.name);
    if (updatedNode !== undefined && !isAdded) continue;
    const what = `${newUnitOwner.name} would take the unit and the data directory of ${old.name} on ${hostOf(old)}`;
    throw new CommandError("localConflict", what, {
      try: [
        ...(updatedNode === undefined && isAdded
          ? [`${old.name}=${newUnitOwner.address}, to keep the node and change its address`]
          : []),
        `take ${old.name} off that host with one --update, delete its data there, and use the host in the next`,
      ],
    });
  }
}
