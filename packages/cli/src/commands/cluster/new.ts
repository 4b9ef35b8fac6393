import { existsSync } from "node:fs";
import { join, resolve } from "node:path";

import { isIdentifier } from "@quorate/wire";

import { DeploymentFolder, type WrittenFile } from "../../deploy/deployment-folder.ts";
import {
  CONFIG_FILE,
  GITIGNORE,
  KEY_FILE,
  type PlannedNode,
  daemonSettings,
  WAIT_HEALTHY_COMMAND,
} from "../../deploy/deployment.ts";
import { layoutWarnings } from "../../deploy/host-list.ts";
import { packThisPackage, TARBALL } from "../../deploy/image.ts";
import { KUBERNETES_FILE } from "../../deploy/kubernetes.ts";
import {
  enablesEtcdApi,
  type Platform,
  detectPlatform,
  type PlatformName,
  PLATFORMS,
  type DeploymentRequest,
} from "../../deploy/platforms.ts";
import { exportCommand } from "../../local-cluster/etcd-variables.ts";
import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { formatForPasting } from "../../shell/pasted-steps.ts";

const EXAMPLES = `
Examples:
  quorate new prod db1.example db2.example db3.example
  quorate new prod a=10.0.0.1:7001 b=10.0.0.2 c=2001:db8::3
  quorate new prod --compose
  quorate new prod --etcd db1.example db2.example db3.example
  quorate new prod --kubernetes --namespace shop --image registry.example/quorate:1
  quorate new prod --update
  quorate new prod --update db1.example db2.example db3.example db4.example

The port is 7001 by default, and the nodes are named n1, n2, … It starts nothing, and prints the next
steps. Running it again writes only missing files, and never replaces the key.
--update remembers the nodes and flags, and replaces the files that you have not edited. If the text of
an edited file has changed, the new text goes to FILE.new.
Exit code 9: the folder has other nodes or belongs to another cluster, or --update cannot go on until
you have merged a FILE.new.
`;

const NODES_MAX = 99;

interface NewOptions extends Pick<
  DeploymentRequest,
  "nodes" | "namespace" | "image" | "etcd" | "etcdPort"
> {
  readonly compose: boolean;
  readonly kubernetes: boolean;
  readonly dir?: string;
  readonly update: boolean;
}

function usageError(what: string, ...remedies: string[]): CommandError {
  return new CommandError("usage", what, { try: [...remedies, "quorate new --help"] });
}

/** @throws CommandError `usage` for arguments that do not fit together. */
function checkFlags({ clusterId }: DeploymentRequest, options: NewOptions): void {
  if (!isIdentifier(clusterId)) {
    const rule = "1 to 64 characters (A-Z a-z 0-9 . _ -), starting with a letter or digit";
    throw usageError(
      `"${clusterId}" is not a cluster name of ${rule}`,
      "quorate new prod HOST1 HOST2 HOST3",
    );
  }
  if (options.compose && options.kubernetes) throw usageError("choose --compose or --kubernetes");
  if (options.image !== undefined && !/^\w[\w.:/@-]*$/u.test(options.image)) {
    throw usageError(`"${options.image}" is not the name of an image`);
  }
  if (options.dir === "") throw usageError("--dir is empty");
}

/**
 * Chooses between hosts, Compose and Kubernetes.
 * @param previous With `--update`, the platform that the folder was written for; otherwise null.
 * @throws CommandError `usage` if the arguments name no platform, or do not fit the chosen one.
 */
function choosePlatform(
  { clusterId, hosts }: DeploymentRequest,
  options: NewOptions,
  previous: PlatformName | null,
): PlatformName {
  const platformFromFlag = (["compose", "kubernetes"] as const).find((flag) => options[flag]);
  const platform = platformFromFlag ?? previous ?? "hosts";
  if (platform !== "kubernetes" && (options.namespace ?? options.image) !== undefined) {
    throw usageError("--namespace and --image need --kubernetes");
  }
  if (platform !== "hosts") {
    if (hosts.length === 0) return platform;
    throw usageError(`--${platform} takes no hosts`, `quorate new ${clusterId} --${platform} -n 3`);
  }
  const hasHosts = hosts.length > 0 || previous !== null;
  if (hasHosts && options.nodes === undefined) return "hosts";
  throw usageError(
    hasHosts ? "-n needs --compose or --kubernetes" : "name the hosts of the cluster",
    `quorate new ${clusterId} db1.example db2.example db3.example`,
    `quorate new ${clusterId} --compose`,
    `quorate new ${clusterId} --kubernetes`,
  );
}

function formatNodeList(nodes: readonly PlannedNode[]): string {
  return nodes
    .map(({ name, address }) => `${name}=${address}`)
    .toSorted()
    .join(" ");
}

/**
 * Refuses to change the node list or turn on etcd's API in an existing folder, unless `--update`
 * was given.
 */
function checkFolder(folder: DeploymentFolder, platform: Platform, isUpdate: boolean): void {
  if (folder.settings === null) return;
  if (!isUpdate && enablesEtcdApi(platform.deployment, folder)) {
    throw new CommandError("localConflict", `${folder.path} was written without etcd's API`, {
      try: ["--update, to turn it on and keep the key"],
    });
  }
  if (isUpdate || formatNodeList(folder.nodes) === formatNodeList(platform.deployment.nodes)) {
    return;
  }
  throw new CommandError("localConflict", `${folder.path} already lists other nodes`, {
    why: [formatNodeList(folder.nodes)],
    try: ["--update, to change the list and keep the key", "--dir OTHER, for a new cluster"],
  });
}

/**
 * The text of the configuration file: the existing settings, with the changes from the command line
 * applied.
 */
function formatConfiguration(folder: DeploymentFolder, platform: Platform): string {
  const { deployment } = platform;
  const defaultSettings = daemonSettings(deployment, platform.dataDirectory);
  const settings: Record<string, unknown> = { ...(folder.settings ?? defaultSettings) };
  if (formatNodeList(folder.nodes) !== formatNodeList(deployment.nodes)) {
    settings["initial-cluster"] = defaultSettings["initial-cluster"];
  }
  if (deployment.etcdPort !== null) settings["etcd-listen"] ??= deployment.etcdPort;
  return `${JSON.stringify(settings, null, 2)}\n`;
}

/**
 * Fails if the update needs to replace files that the user has edited. Skipping those files would
 * leave them inconsistent with the other files and the printed steps.
 */
function requireNoConflicts(folder: DeploymentFolder, conflicts: readonly WrittenFile[]): void {
  if (conflicts.length === 0) return;
  const paths = conflicts.map(({ path }) => join(folder.path, path));
  const what = `nothing was updated, to keep your edits in ${paths.join(", ")}`;
  throw new CommandError("localConflict", what, {
    why: [
      `the new text is in ${paths.map((path) => `${path}.new`).join(", ")}`,
      "copy your edits into the new text, move it over the edited file, and run this command again",
    ],
    try: paths.flatMap((path) => {
      const [edited, newVersion] = [quoteForShell(path), quoteForShell(`${path}.new`)];
      return [`diff -u ${newVersion} ${edited}`, `mv ${newVersion} ${edited}`];
    }),
  });
}

/** Writes every file except the nodes' configuration. */
async function writeFiles(
  folder: DeploymentFolder,
  platform: Platform,
  isUpdate: boolean,
): Promise<WrittenFile[]> {
  const files = [GITIGNORE, ...platform.files(formatConfiguration(folder, platform))];
  const mayReplace = isUpdate || folder.settings === null;
  const conflicts = files.filter(
    (file) => mayReplace && file.blocksUpdateIfEdited && folder.conflictsWith(file),
  );
  // A conflict makes the update fail, and the user then replaces each edited file with its
  // FILE.new. Before that, create any missing files that are meant for the user's own settings
  // (`belongsToUser`). Their initial values may come from the edited files, which are about to be
  // replaced.
  if (conflicts.length > 0) {
    for (const file of files) if (file.belongsToUser === true) folder.write(file, false);
  }
  requireNoConflicts(
    folder,
    conflicts.map((file) => folder.write(file, true)),
  );
  return [
    await folder.createKeyIfMissing(),
    ...(platform.deployment.etcdPort === null ? [] : [folder.writeCaCertificates()]),
    ...files.map((file) => folder.write(file, mayReplace)),
  ];
}

/**
 * Opens the deployment folder, and determines its platform.
 * @throws CommandError if the folder's contents conflict with the arguments.
 */
function openFolder(
  request: DeploymentRequest,
  options: NewOptions,
): [DeploymentFolder, PlatformName] {
  const { clusterId } = request;
  const folder = new DeploymentFolder(
    options.dir?.replace(/(?<=.)\/+$/u, "") ?? clusterId,
    clusterId,
  );
  if (options.update && folder.settings === null) {
    throw new CommandError("notFound", `there is no ${join(folder.path, CONFIG_FILE)} to update`, {
      try: ["--dir FOLDER", "the same command without --update, for a new cluster"],
    });
  }
  const existingPlatform = detectPlatform(folder);
  const platformName = choosePlatform(request, options, options.update ? existingPlatform : null);
  if (
    existingPlatform === "kubernetes" &&
    (options.image ?? folder.read(KUBERNETES_FILE)) === null
  ) {
    const what = `${join(folder.path, KUBERNETES_FILE)} is missing, and with it the name of the image`;
    throw usageError(what, "--image NAME");
  }
  if ((existingPlatform ?? platformName) === platformName) return [folder, platformName];
  throw new CommandError("localConflict", `${folder.path} was written for ${existingPlatform}`, {
    try: ["--dir OTHER"],
  });
}

function editedFileWarnings(files: readonly WrittenFile[]): string[] {
  return files.flatMap(({ path, newPath }) =>
    newPath === undefined
      ? []
      : `${path} was edited, so it is not up to date: copy your edits into ${newPath}, and move that over it`,
  );
}

function fileLine({ path, outcome, newPath }: WrittenFile): string {
  const editedNote = newPath === undefined ? "" : ` (edited; the new text is ${newPath})`;
  const note = outcome === "replaced" ? ` (the previous one is ${path}.old)` : editedNote;
  return `  ${outcome.padEnd(8)} ${path}${note}`;
}

function needsNewTarball(
  folder: DeploymentFolder,
  platformName: PlatformName,
  { update }: NewOptions,
): boolean {
  return platformName !== "hosts" && (update || !existsSync(join(folder.path, TARBALL)));
}

function tarballLines(
  folder: DeploymentFolder,
  platformName: PlatformName,
  isPacked: boolean,
): string[] {
  if (platformName === "hosts") return [];
  if (!isPacked) return [`  kept     ${TARBALL}`];
  if (!existsSync(join(folder.path, `${TARBALL}.old`))) return [`  packed   ${TARBALL}`];
  return [
    `  packed   ${TARBALL} (the previous one is ${TARBALL}.old)`,
    `New images get this version. To stay on the previous one, which works only before quorate finish-upgrade, first copy that over ${TARBALL}.`,
  ];
}

function updateNote({ update }: NewOptions): string[] {
  const note = [
    "\nIf this is an upgrade, save a backup first. While quorate status says that the format is held,",
    "every node can go back. Make it final with quorate finish-upgrade: see docs/guides/upgrading.md.",
    "If a step fails, repair the cause and paste the same block again. Another --update would leave out",
    "the steps that add, move or remove nodes.",
  ];
  return update ? note : [];
}

function formatNextSteps(
  platformName: PlatformName,
  steps: readonly string[],
  leavesOtherNodesRunning: boolean,
): string[] {
  const prerequisiteText =
    platformName === "hosts" ? ", with this version of Quorate installed on each host" : "";
  const note = [
    "\nThe other nodes keep running as they are. To restart them with this folder's",
    "files afterwards, run --update once more.",
  ];
  // Steps that the user must do by hand are written as shell comments. Inside the pasted block they
  // would be skipped unnoticed, so list them separately, before the block.
  const manualSteps =
    platformName === "kubernetes" ? steps.filter((step) => step.startsWith("# ")) : [];
  return [
    ...(manualSteps.length === 0
      ? []
      : ["\nFirst:", ...manualSteps.map((step) => `  - ${step.slice(2)}`)]),
    `\nNext${prerequisiteText}:`,
    ...chainSteps(steps.filter((step) => !manualSteps.includes(step))).map((step) => `  ${step}`),
    ...(leavesOtherNodesRunning && platformName !== "kubernetes" ? note : []),
  ];
}

async function writeDeployment(
  { printer, commandPrefix }: CommandContext,
  request: DeploymentRequest,
  options: NewOptions,
): Promise<void> {
  checkFlags(request, options);
  const { clusterId } = request;
  const [folder, platformName] = openFolder(request, options);
  const platform = PLATFORMS[platformName](request, folder, commandPrefix);
  checkFolder(folder, platform, options.update);
  const files = await writeFiles(folder, platform, options.update);
  const shouldPack = needsNewTarball(folder, platformName, options);
  const pack = async (): Promise<void> => {
    if (!shouldPack) return;
    await printer.progressDuring("packing this version", () => packThisPackage(folder.path));
  };
  // An update writes the configuration last. The printed steps come from comparing the old
  // configuration with the new node list. If the update is interrupted, the old configuration is
  // still there, so running it again prints the same steps.
  if (options.update) await pack();
  files.push(folder.writeSettings(formatConfiguration(folder, platform)));
  if (!options.update) await pack();
  const lines = [...files.map(fileLine), ...tarballLines(folder, platformName, shouldPack)];
  const { nodes } = platform.deployment;
  const warnings = [
    ...layoutWarnings(nodes),
    ...(platform.warnings?.() ?? []),
    ...editedFileWarnings(files),
  ];
  // The printed steps restart the existing nodes, unless the update only changes the node list.
  // This decision ignores which files were rewritten: a second run of the same update rewrites no
  // file, but must still print the restarts.
  const mustRestart =
    formatNodeList(folder.nodes) === formatNodeList(nodes) ||
    enablesEtcdApi(platform.deployment, folder);
  const next = nextSteps(platform, options.update ? folder.nodes : [], mustRestart);
  const { etcdEndpoints } = platform;
  printer.line(`Cluster "${clusterId}" in ${folder.path}/: ${formatNodeList(nodes)}`);
  for (const line of lines) printer.line(line);
  printer.line(`Whoever has ${KEY_FILE} is the admin. Keep a copy in a safe place.`);
  printer.line(
    "The continuous backup in archiver/ is off until you set it up: see docs/guides/deploying.md.",
  );
  const steps = formatNextSteps(platformName, next, options.update && !mustRestart);
  printer.line([...updateNote(options), ...steps].join("\n"));
  const etcdctlExportCommand = exportCommand(etcdEndpoints, resolve(folder.path, KEY_FILE));
  if (etcdctlExportCommand !== null) {
    printer.line(`\nFor etcdctl, where these names resolve:\n  ${etcdctlExportCommand}`);
  }
  if (printer.format !== "json") {
    for (const warning of warnings) printer.note(`warning: ${warning}`);
  }
  printer.printJsonDocument("NewResult", {
    clusterId,
    platform: platformName,
    directory: folder.path,
    nodes: nodes.map((node) => ({ ...node })),
    files: files.map((file) => ({ ...file })),
    tarball: platformName === "hosts" ? null : TARBALL,
    ...(etcdEndpoints.length === 0 ? {} : { etcdEndpoints }),
    warnings,
    next,
  });
}

export function addNewCommand({ program, runAction }: CommandLine): void {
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
      "bring an existing folder up to date, or change its nodes; your edits are kept",
      false,
    )
    .addHelpText("after", EXAMPLES)
    .action((clusterId: string, hosts: string[], options: NewOptions) =>
      runAction((context) => writeDeployment(context, { ...options, clusterId, hosts }, options)),
    );
}

/**
 * The commands that change a cluster from its current nodes, `running`, to the deployment in the
 * folder.
 * @param mustRestart whether the nodes that stay are restarted with the folder's files.
 */
function nextSteps(
  platform: Platform,
  running: readonly PlannedNode[],
  mustRestart: boolean,
): string[] {
  const { adminCommand, deployment } = platform;
  const removed = running.filter((old) => deployment.nodes.every(({ name }) => name !== old.name));
  // The operator may have removed a member already, so each removal checks the member list first.
  const removals = removed.flatMap((node) => [
    `members=$(${adminCommand} member list) && if echo "$members" | grep -q '^${node.name}[.[:space:]]'; then ${adminCommand} member remove ${node.name}; fi`,
    ...(platform.stopCommand === undefined ? [] : [platform.stopCommand(node)]),
  ]);
  const added = deployment.nodes.filter((node) => running.every(({ name }) => name !== node.name));
  const voterWaitSteps =
    removed.length === 0 ? [] : added.map((node) => waitForVoterStep(adminCommand, node));
  const starts = platform.startCommands(running);
  // Normally new hosts are added before old ones are removed. But shrinking a StatefulSet stops
  // pods, so their members must be removed first.
  const removesFirst = platform.stopCommand === undefined && added.length === 0;
  const healthWaitSteps = (running.length === 0 ? undefined : platform.healthWaitCommands) ?? [
    `${adminCommand} ${WAIT_HEALTHY_COMMAND}`,
  ];
  // Restart one node at a time, so that the others keep their quorum.
  const restarts = (mustRestart ? deployment.nodes : (platform.readdressedNodes ?? []))
    .filter((node) => !added.includes(node))
    .map((node) => platform.restartCommands(node))
    .flatMap((commands) => (commands.length === 0 ? [] : [...healthWaitSteps, ...commands]));
  return [
    ...(removesFirst ? [...removals, ...starts] : [...starts, ...voterWaitSteps, ...removals]),
    ...restarts,
    ...(running.length === 0 ? [`${adminCommand} init --timeout 1m`] : []),
    ...healthWaitSteps,
  ];
}

/**
 * A shell step that waits until a new node is a voter. Waiting for a healthy cluster instead would
 * never end if the member to be removed is down.
 */
function waitForVoterStep(adminCommand: string, { name }: PlannedNode): string {
  const isVoterCommand = `${adminCommand} member list | cut -f 1,3 | grep -q '^${name}[.[:space:]].*voter'`;
  return `(for try in $(seq 150); do if ${isVoterCommand}; then exit; fi; sleep 2; done; echo 'error: ${name} is not a voter yet: see quorate status'; exit 1)`;
}

/** Formats the steps so that, when pasted into a shell, they stop at the first failure. */
function chainSteps(steps: readonly string[]): string[] {
  // A step that ends in `&` starts a node on this machine in the background. Such a node should be
  // a job of the user's own shell, so chain the steps with `&&` instead of running them in a
  // subshell.
  if (steps.some((step) => step.endsWith("&"))) {
    return steps
      .map((step) => (step.endsWith("&") ? `{ ${step} }` : step))
      .join(" &&\n")
      .split("\n");
  }
  // Wrap steps that contain `&&` in a subshell. `set -e` ignores a failure to the left of `&&`, but
  // stops when a subshell fails.
  return formatForPasting(steps.map((step) => (step.includes(" && ") ? `(${step})` : step)));
}
