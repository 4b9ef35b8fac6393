import { formatAddress, parseAddress } from "@quorate/wire/net";

import type { CommandContext, Target } from "../shell/context.ts";
import { CommandError } from "../shell/errors.ts";
import { openAllClusters } from "../local-cluster/all-clusters.ts";
import { addressOf } from "../local-cluster/cluster-file.ts";
import { LocalCluster } from "../local-cluster/local-cluster.ts";
import { listClusterNames } from "../local-cluster/state-directory.ts";
import { DEFAULT_RULE } from "./unreachable.ts";

/** The cluster that `quorate up` makes where no other is named. */
export const CLUSTER_NAME_DEFAULT = "demo";

const DEFAULT_ENDPOINT = "127.0.0.1:7001";

/** Reads `host:port,host:port`. */
export function parseEndpoints(text: string, source: string): string[] {
  // People keep such lists in files, so line ends and a comma left over are accepted.
  const parts = text.split(/[,\s]+/u).filter((part) => part !== "");
  return (parts.length === 0 ? [text] : parts).map((part) => {
    const address = parseAddress(part);
    if (address !== null) return formatAddress(address);
    throw new CommandError("usage", `${source}: "${part}" is not host:port`, {
      try: ["quorate status --endpoints 127.0.0.1:7001,127.0.0.1:7002"],
    });
  });
}

/**
 * Makes hints name the cluster that a command works on. This is not needed for the only cluster, if
 * it has the default name.
 */
export function nameInHints(context: CommandContext, name: string): void {
  const isObvious = name === CLUSTER_NAME_DEFAULT;
  const others = listClusterNames(context.stateRoot).filter((known) => known !== name);
  if (!isObvious || others.length > 0) context.printer.hints.aboutCluster(name);
}

function isRunning(cluster: LocalCluster): boolean {
  return cluster.nodes().some((node) => node.state !== "down");
}

function openNamed(context: CommandContext, name: string): LocalCluster {
  nameInHints(context, name);
  const cluster = LocalCluster.open(context.stateRoot, name);
  if (cluster !== null) return cluster;
  // A folder of that name may be left, with files that a purge did not know.
  const names = listClusterNames(context.stateRoot).filter((known) => known !== name);
  throw new CommandError("notFound", `there is no local cluster "${name}"`, {
    why: names.length === 0 ? [] : [`there is ${names.map((known) => `"${known}"`).join(", ")}`],
    try: [`quorate up --name ${name}`, "quorate ps -a"],
  });
}

/**
 * The folder that a command means: the named one, otherwise that of the only cluster that runs,
 * otherwise the only one there is. Null where there is none. It may be a copy of a cluster, if that was
 * named or there is nothing else: for commands that look at it or delete it.
 *
 * @throws CommandError `notFound` for a wrong name, `usage` where there are several to choose from,
 * `failed` where the only one cannot be read.
 */
export function findClusterFolder(context: CommandContext): LocalCluster | null {
  const { clusterName } = context.options;
  if (clusterName !== null) return openNamed(context, clusterName);
  const { clusters, unreadable } = openAllClusters(context.stateRoot);
  // If somebody copied a cluster as a backup, the original is meant.
  const originals = clusters.filter((cluster) => cluster.place.kind !== "copy");
  const known = originals.length > 0 ? originals : clusters;
  const running = known.filter(isRunning);
  const candidates = running.length > 0 ? running : known;
  const [chosen] = candidates;
  if (chosen === undefined && unreadable[0] !== undefined) throw unreadable[0].error;
  if (candidates.length <= 1) {
    if (chosen !== undefined) nameInHints(context, chosen.name);
    return chosen ?? null;
  }
  const names = candidates.map((cluster) => cluster.name);
  throw new CommandError("usage", `which local cluster? ${names.join(", ")}`, {
    why: [running.length > 0 ? "several are running" : "several exist and none is running"],
    try: names.slice(0, 3).map((name) => `--name ${name}`),
  });
}

/**
 * The local cluster that a command works on, chosen as by {@link findClusterFolder}.
 *
 * @throws CommandError `localConflict` for a copy: its nodes have the addresses of the original's.
 */
function findLocalCluster(context: CommandContext): LocalCluster | null {
  const cluster = findClusterFolder(context);
  cluster?.refuseCopy();
  return cluster;
}

/** The local cluster, for commands that need one. */
export function requireLocalCluster(context: CommandContext): LocalCluster {
  const cluster = findLocalCluster(context);
  if (cluster !== null) return cluster;
  throw new CommandError("notFound", "there is no local cluster on this machine", {
    why: [`nothing was started in ${context.stateRoot}`],
    try: ["quorate up"],
  });
}

function localTarget(cluster: LocalCluster): Target {
  const running = cluster.nodes().filter((node) => node.state === "running");
  const asked = running.length > 0 ? running.map(({ address }) => address) : null;
  return {
    // Nodes that are down or paused do not answer, so asking them would only cost time.
    endpoints: asked ?? cluster.file.nodes.map((node) => addressOf(node)),
    rule: `the local cluster "${cluster.name}"`,
    cluster,
  };
}

/**
 * Whom to talk to: `--endpoints`, the cluster of `--name`, QUORATE_ENDPOINTS, the local cluster,
 * 127.0.0.1:7001, in this order.
 */
export function resolveTarget(context: CommandContext): Target {
  const target = chooseTarget(context);
  context.printer.trace(`endpoints ${target.endpoints.join(",")}: ${target.rule}`);
  return target;
}

function chooseTarget(context: CommandContext): Target {
  const { endpoints, clusterNameFlagged } = context.options;
  if (endpoints !== null) return { endpoints, rule: "from --endpoints", cluster: null };
  const fromEnvironment = context.environment["QUORATE_ENDPOINTS"] ?? "";
  if (fromEnvironment.trim() !== "" && !clusterNameFlagged) {
    return {
      endpoints: parseEndpoints(fromEnvironment, "QUORATE_ENDPOINTS"),
      rule: "from QUORATE_ENDPOINTS",
      cluster: null,
    };
  }
  const cluster = findLocalCluster(context);
  if (cluster !== null) return localTarget(cluster);
  return {
    endpoints: [DEFAULT_ENDPOINT],
    rule: DEFAULT_RULE,
    cluster: null,
  };
}
