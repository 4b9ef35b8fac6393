import { join, resolve } from "node:path";

import { isIdentifier } from "@quorate/wire";

import { DeploymentFolder, type FileOutcome } from "../../deploy/deployment-folder.ts";
import type { PlannedNode } from "../../deploy/deployment.ts";
import { CONFIG_FILE, GITIGNORE, KEY_FILE, settingsOf } from "../../deploy/deployment.ts";
import { layoutWarnings } from "../../deploy/host-list.ts";
import { packThisPackage, TARBALL } from "../../deploy/image.ts";
import type { Platform, PlatformName, Request } from "../../deploy/platforms.ts";
import { addsEtcd, platformIn, PLATFORMS } from "../../deploy/platforms.ts";
import { exportCommand } from "../../local-cluster/etcd-variables.ts";
import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";

const EXAMPLES = `
Examples:
  quorate new prod db1.example db2.example db3.example
  quorate new prod a=10.0.0.1:7001 b=10.0.0.2 c=2001:db8::3
  quorate new prod --compose
  quorate new prod --etcd db1.example db2.example db3.example
  quorate new prod --kubernetes --namespace shop --image registry.example/quorate:1
  quorate new prod --update db1.example db2.example db3.example db4.example

The port is 7001 by default, and the nodes are named n1, n2, … It starts nothing, and prints the next
steps. Running it again writes only missing files, and never replaces the key.
Exit code 9: the folder has other nodes, or belongs to another cluster.
`;

const NODES_MAX = 99;

interface NewOptions extends Pick<Request, "nodes" | "namespace" | "image" | "etcd" | "etcdPort"> {
  readonly compose: boolean;
  readonly kubernetes: boolean;
  readonly dir?: string;
  readonly update: boolean;
}

interface WrittenFile {
  readonly path: string;
  readonly outcome: FileOutcome;
}

function usage(what: string, ...remedies: string[]): CommandError {
  return new CommandError("usage", what, { try: [...remedies, "quorate new --help"] });
}

/** @throws CommandError `usage` for arguments that do not fit together. */
function checkFlags({ clusterId }: Request, options: NewOptions): void {
  if (!isIdentifier(clusterId)) {
    const rule = "1 to 64 characters (A-Z a-z 0-9 . _ -), starting with a letter or digit";
    throw usage(`"${clusterId}" is not a cluster name of ${rule}`, "quorate new prod HOST…");
  }
  if (options.compose && options.kubernetes) throw usage("choose --compose or --kubernetes");
  if (!options.kubernetes && (options.namespace ?? options.image) !== undefined) {
    throw usage("--namespace and --image need --kubernetes");
  }
  if (options.image !== undefined && !/^\w[\w.:/@-]*$/u.test(options.image)) {
    throw usage(`"${options.image}" is not the name of an image`);
  }
  if (options.dir === "") throw usage("--dir is empty");
}

/** @throws CommandError `usage` unless there are either hosts or containers. */
function platformOf({ clusterId, hosts }: Request, options: NewOptions): PlatformName {
  if (options.compose || options.kubernetes) {
    const platform = options.compose ? "compose" : "kubernetes";
    if (hosts.length === 0) return platform;
    throw usage(`--${platform} takes no hosts`, `quorate new ${clusterId} --${platform} -n 3`);
  }
  if (hosts.length > 0 && options.nodes === undefined) return "hosts";
  throw usage(
    hosts.length > 0 ? "-n needs --compose or --kubernetes" : "name the hosts of the cluster",
    `quorate new ${clusterId} db1.example db2.example db3.example`,
    `quorate new ${clusterId} --compose`,
    `quorate new ${clusterId} --kubernetes`,
  );
}

function describe(nodes: readonly PlannedNode[]): string {
  return nodes
    .map(({ name, address }) => `${name}=${address}`)
    .toSorted()
    .join(" ");
}

/** Refuses to change what an earlier run wrote, unless that was asked for. */
function checkFolder(folder: DeploymentFolder, platform: Platform, isUpdate: boolean): void {
  if (folder.settings === null) {
    if (!isUpdate) return;
    throw new CommandError("notFound", `there is no ${join(folder.path, CONFIG_FILE)} to update`, {
      try: ["--dir FOLDER", "the same command without --update, for a new cluster"],
    });
  }
  if (!isUpdate && addsEtcd(platform.deployment, folder)) {
    throw new CommandError("localConflict", `${folder.path} was written without etcd's API`, {
      try: ["--update, to turn it on and keep the key"],
    });
  }
  if (isUpdate || describe(folder.nodes) === describe(platform.deployment.nodes)) return;
  throw new CommandError("localConflict", `${folder.path} already lists other nodes`, {
    why: [describe(folder.nodes)],
    try: ["--update, to change the list and keep the key", "--dir OTHER, for a new cluster"],
  });
}

/** The configuration comes last: while it is missing or outdated, the same command can be repeated. */
async function writeFiles(
  folder: DeploymentFolder,
  platform: Platform,
  isUpdate: boolean,
): Promise<WrittenFile[]> {
  const fresh = settingsOf(platform.deployment, platform.dataDirectory);
  const { etcdPort } = platform.deployment;
  const settings: Record<string, unknown> = {
    ...(folder.settings ?? fresh),
    "initial-cluster": fresh["initial-cluster"],
  };
  if (etcdPort !== null) settings["etcd-listen"] ??= etcdPort;
  const text = `${JSON.stringify(settings, null, 2)}\n`;
  const files = [GITIGNORE, ...platform.files(text), { path: CONFIG_FILE, text, listsNodes: true }];
  const mayReplace = isUpdate || folder.settings === null;
  const outcome = await folder.createKey();
  if (etcdPort !== null) files.unshift(folder.caFile());
  return [
    { path: KEY_FILE, outcome },
    ...files.map((file) => ({ path: file.path, outcome: folder.write(file, mayReplace) })),
  ];
}

function nextSteps(
  platform: Platform,
  running: readonly PlannedNode[],
  mustRestart: boolean,
): string[] {
  const { admin, deployment } = platform;
  const removed = running.filter((old) => deployment.nodes.every(({ name }) => name !== old.name));
  const removals = removed.map(({ name }) => `${admin} member remove ${name}`);
  const starts = platform.start(running);
  // Hosts are replaced by adding first. A smaller StatefulSet stops pods, which must have left by then.
  const isShrinking = deployment.nodes.length < running.length;
  const untilHealthy = `${admin} status --wait healthy --timeout 2m`;
  // One at a time, so that the others keep their quorum.
  const restarts = (mustRestart ? running.filter((node) => !removed.includes(node)) : [])
    .map((old) => platform.restart(deployment.nodes.find(({ name }) => name === old.name) ?? old))
    .flatMap((commands) => (commands.length === 0 ? [] : [untilHealthy, ...commands]));
  return [
    ...(isShrinking ? [...removals, ...starts] : [...starts, ...removals]),
    ...restarts,
    ...(running.length === 0 ? [`${admin} init --timeout 1m`] : []),
    untilHealthy,
  ];
}

async function create(
  { printer, commandPrefix }: CommandContext,
  request: Request,
  options: NewOptions,
): Promise<void> {
  checkFlags(request, options);
  const name = platformOf(request, options);
  const { clusterId } = request;
  const folder = new DeploymentFolder(
    options.dir?.replace(/(?<=.)\/+$/u, "") ?? clusterId,
    clusterId,
  );
  const before = platformIn(folder) ?? name;
  if (before !== name) {
    throw new CommandError("localConflict", `${folder.path} was written for ${before}`, {
      try: ["--dir OTHER"],
    });
  }
  const platform = PLATFORMS[name](request, folder, commandPrefix);
  checkFolder(folder, platform, options.update);
  const files = await writeFiles(folder, platform, options.update);
  const lines = files.map(({ path, outcome }) => {
    const note = outcome === "replaced" ? ` (the previous one is ${path}.old)` : "";
    return `  ${outcome.padEnd(8)} ${path}${note}`;
  });
  if (name !== "hosts") {
    await printer.progressDuring("packing this version", () => packThisPackage(folder.path));
    lines.push(`  packed   ${TARBALL}`);
  }
  const { nodes } = platform.deployment;
  const warnings = layoutWarnings(nodes);
  const next = nextSteps(
    platform,
    options.update ? folder.nodes : [],
    addsEtcd(platform.deployment, folder),
  );
  const { etcdEndpoints } = platform;
  printer.line(`Cluster "${clusterId}" in ${folder.path}/: ${describe(nodes)}`);
  for (const line of lines) printer.line(line);
  printer.line(`Whoever has ${KEY_FILE} is the admin. Keep a copy in a safe place.`);
  const prepare =
    name === "hosts" && !options.update ? ", with Quorate installed on each host" : "";
  printer.line(`\nNext${prepare}:\n${next.map((step) => `  ${step}`).join("\n")}`);
  const variables = exportCommand(etcdEndpoints, resolve(folder.path, KEY_FILE));
  if (variables !== null) printer.line(`\nFor etcdctl, where these names resolve:\n  ${variables}`);
  if (printer.format !== "json") {
    for (const warning of warnings) printer.note(`warning: ${warning}`);
  }
  printer.document("NewResult", {
    clusterId,
    platform: name,
    directory: folder.path,
    nodes: nodes.map((node) => ({ ...node })),
    files: files.map((file) => ({ ...file })),
    tarball: name === "hosts" ? null : TARBALL,
    ...(etcdEndpoints.length === 0 ? {} : { etcdEndpoints }),
    warnings,
    next,
  });
}

export function addNewCommand({ program, act }: CommandLine): void {
  program
    .command("new")
    .summary("write the files for a secure cluster on hosts or in containers")
    .description(
      "Writes a folder with a cluster key, one configuration for all nodes, and what starts them.",
    )
    .argument("<cluster>", "name of the cluster")
    .argument("[hosts...]", "one [NODE=]HOST[:PORT] for each node")
    .option("--compose", "write a Compose file instead of a systemd unit", false)
    .option("--kubernetes", "write Kubernetes manifests instead of a systemd unit", false)
    .option(
      "-n, --nodes <count>",
      "number of containers (default: 3)",
      wholeNumberArgument("-n", 1, NODES_MAX),
    )
    .option("--namespace <name>", "Kubernetes namespace (default: default)")
    .option("--image <name>", "image for Kubernetes (default: quorate:VERSION)")
    .option("--etcd", "also serve etcd's API, at port 2379")
    .option(
      "--etcd-port <port>",
      "another port for etcd's API; implies --etcd",
      wholeNumberArgument("--etcd-port", 1, 65_535),
    )
    .option("--dir <folder>", "folder to write (default: the cluster's name)")
    .option(
      "--update",
      "change the nodes of an existing folder, and keep its other settings",
      false,
    )
    .addHelpText("after", EXAMPLES)
    .action((clusterId: string, hosts: string[], options: NewOptions) =>
      act((context) => create(context, { ...options, clusterId, hosts }, options)),
    );
}
