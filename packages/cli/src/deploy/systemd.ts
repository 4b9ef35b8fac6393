import { parseAddress } from "@quorate/wire/net";

import { CommandError } from "../shell/errors.ts";
import { quoteForShell } from "../shell/shell-word.ts";
import type { Deployment, GeneratedFile, PlannedNode } from "./deployment.ts";
import { CONFIG_FILE, CONFIG_FOLDER, DEFAULT_PORT, HTTP_PORT, KEY_FILE } from "./deployment.ts";
import { hostOf, isLoopback, machineOf } from "./host-list.ts";
import { unitText } from "./systemd-unit.ts";

const SHARED_UNIT = "quorate";
const PORT_MAX = 65_535;

export function portOf({ address }: PlannedNode): number {
  return parseAddress(address)?.port ?? DEFAULT_PORT;
}

/**
 * The name of a node's systemd unit. There are two kinds of unit:
 * - The shared unit, `quorate.service`, normally runs a node that is alone on its host. The file is
 * the same on all hosts and contains no node name: the node works out its name from the host's
 * addresses.
 * - A named unit, `quorate-NAME.service`, runs any other node.
 */
export function unitName(node: PlannedNode, { nodes, nodesWithNamedUnits }: Deployment): string {
  const isAlone = nodes.every(
    (other) => other.name === node.name || machineOf(other) !== machineOf(node),
  );
  return isAlone && nodesWithNamedUnits?.has(node.name) !== true
    ? SHARED_UNIT
    : `quorate-${node.name}`;
}

/**
 * Finds the nodes for which an earlier run of `quorate new` wrote a named unit,
 * `quorate-NAME.service`. These nodes keep that unit. The match is by name, so a new node with a
 * removed node's name also gets a named unit.
 */
export function findNodesWithNamedUnits(
  previousDeployment: Deployment,
  nodes: readonly PlannedNode[],
  readFile: (path: string) => string | null,
): Set<string> {
  const hasNamedUnitFile = ({ name }: PlannedNode): boolean =>
    readFile(`quorate-${name}.service`) !== null ||
    readFile(`quorate-${name}.service.new`) !== null;
  const named = [
    ...previousDeployment.nodes.filter(
      (node) => unitName(node, previousDeployment) !== SHARED_UNIT,
    ),
    ...[...previousDeployment.nodes, ...nodes].filter(hasNamedUnitFile),
  ];
  return new Set(named.map(({ name }) => name));
}

/**
 * The HTTP port for a node's metrics and health probes. A node with a named unit gets its main port
 * plus a fixed offset, or the next free port. The offset keeps the HTTP port stable when other
 * nodes are added or removed.
 */
export function httpPortOf(node: PlannedNode, deployment: Deployment): number {
  const usesSharedUnit = (one: PlannedNode): boolean => unitName(one, deployment) === SHARED_UNIT;
  // The shared unit file has a single HTTP port, which must be free on every host that uses the
  // file.
  const nodesCompetingForPorts = deployment.nodes.filter((other) =>
    usesSharedUnit(node) ? usesSharedUnit(other) : machineOf(other) === machineOf(node),
  );
  const takenPorts = new Set(nodesCompetingForPorts.map(portOf));
  const allocatePort = (wanted: number): number => {
    let port = wanted > PORT_MAX ? HTTP_PORT : wanted;
    while (takenPorts.has(port)) port = port === PORT_MAX ? HTTP_PORT : port + 1;
    takenPorts.add(port);
    return port;
  };
  if (usesSharedUnit(node)) return allocatePort(HTTP_PORT);
  const ports = nodesCompetingForPorts.map((other) =>
    allocatePort(portOf(other) + HTTP_PORT - DEFAULT_PORT),
  );
  return ports[nodesCompetingForPorts.indexOf(node)] ?? HTTP_PORT;
}

/** The port of etcd's API for each node that has a named unit, by node name. */
export type EtcdPortsByNode = ReadonlyMap<string, number>;

/**
 * Assigns the etcd API ports. If a node's existing unit file names a port, the node keeps it, so
 * that adding or removing other nodes does not change the port.
 * @throws CommandError `usage` if a node that is alone on its host already uses `etcdPort` for
 * something else.
 */
export function assignEtcdPorts(
  deployment: Deployment,
  readFile: (path: string) => string | null,
): EtcdPortsByNode {
  const { nodes, etcdPort } = deployment;
  const ports = new Map<string, number>();
  if (etcdPort === null) return ports;
  for (const node of nodes.filter((one) => unitName(one, deployment) !== SHARED_UNIT)) {
    const portMatch = /--etcd-listen (\d+)/u.exec(
      readFile(`${unitName(node, deployment)}.service`) ?? "",
    );
    if (portMatch !== null) ports.set(node.name, Number(portMatch[1]));
  }
  for (const node of nodes.filter(({ name }) => !ports.has(name))) {
    const takenPorts = nodes
      .filter((other) => machineOf(other) === machineOf(node))
      .flatMap((other) => [portOf(other), httpPortOf(other, deployment), ports.get(other.name)]);
    let port = etcdPort;
    while (takenPorts.includes(port)) port += 1;
    const usesSharedUnit = unitName(node, deployment) === SHARED_UNIT;
    if (usesSharedUnit ? port !== etcdPort : port > PORT_MAX) {
      throw new CommandError("usage", `${node.name} cannot serve etcd's API at port ${etcdPort}`, {
        try: ["--etcd-port OTHER"],
      });
    }
    if (!usesSharedUnit) ports.set(node.name, port);
  }
  return ports;
}

function etcdFlag({ name }: PlannedNode, etcdPorts: EtcdPortsByNode): string {
  return etcdPorts.has(name) ? ` --etcd-listen ${etcdPorts.get(name)}` : "";
}

/**
 * Generates the systemd unit files.
 * @param isEnablingEtcd Whether this run enables the etcd API. The named units must then be
 * regenerated, because each contains its node's etcd port.
 */
export function unitFiles(
  deployment: Deployment,
  etcdPorts: EtcdPortsByNode,
  isEnablingEtcd: boolean,
): GeneratedFile[] {
  const units = new Map(deployment.nodes.map((node) => [unitName(node, deployment), node]));
  return [...units].map(([unit, node]) => {
    const flags = ` --name ${node.name} --data-dir /var/lib/${unit}${etcdFlag(node, etcdPorts)}`;
    return {
      path: `${unit}.service`,
      text: unitText(unit, httpPortOf(node, deployment), unit === SHARED_UNIT ? "" : flags),
      blocksUpdateIfEdited: isEnablingEtcd && unit !== SHARED_UNIT,
    };
  });
}

interface InstallContext {
  readonly deployment: Deployment;
  readonly etcdPorts: EtcdPortsByNode;
  readonly folder: string;
}

/** A node on a loopback address does not run under systemd, so the user is asked to stop it. */
function manualStopPrompt({ name }: PlannedNode): string {
  return `echo 'Stop the process of ${name} from another terminal, then press Enter.' && read -r reply`;
}

/**
 * The shell command that permanently stops a removed node. It only warns if it fails, because the
 * host may no longer exist.
 */
export function disableCommand(node: PlannedNode, deployment: Deployment): string {
  if (isLoopback(node)) return manualStopPrompt(node);
  const disable = `systemctl disable --now ${unitName(node, deployment)}.service`;
  return `ssh -o ConnectTimeout=10 root@${hostOf(node)} ${disable} || echo 'warning: if ${node.name} still runs, or its host returns, run there: ${disable}'`;
}

/**
 * The commands that copy the generated files from `folder` to the hosts of `nodes`, and start those
 * nodes.
 */
export function installAndStartCommands(
  { deployment, etcdPorts, folder }: InstallContext,
  nodes: readonly PlannedNode[],
  verb: "enable --now" | "restart",
): string[] {
  const inFolder = (name: string): string => quoteForShell(`${folder}/${name}`);
  if (nodes.some(isLoopback)) {
    return nodes.flatMap((node) => [
      ...(verb === "restart" ? [manualStopPrompt(node)] : []),
      `env QUORATE_HOLD_UPGRADES=true quorated --config ${inFolder(CONFIG_FILE)} --name ${node.name} --data-dir ${quoteForShell(`${folder}-data/${node.name}`)} --http-listen ${httpPortOf(node, deployment)}${etcdFlag(node, etcdPorts)} &`,
    ]);
  }
  return [...Map.groupBy(nodes, hostOf)].flatMap(([host, colocated]) => {
    const units = colocated.map((node) => `${unitName(node, deployment)}.service`);
    const files = [KEY_FILE, CONFIG_FILE, ...units].map(inFolder);
    const target = `root@${host.includes(":") ? `[${host}]` : host}:${CONFIG_FOLDER}/`;
    const unitArguments =
      verb === "restart" ? units : units.map((unit) => `${CONFIG_FOLDER}/${unit}`);
    return [
      `ssh root@${host} mkdir -p ${CONFIG_FOLDER}`,
      `scp -p ${files.join(" ")} ${quoteForShell(target)}`,
      ...(verb === "restart" ? [`ssh root@${host} systemctl daemon-reload`] : []),
      `ssh root@${host} systemctl ${verb} ${unitArguments.join(" ")}`,
    ];
  });
}
