import { isIdentifier } from "@quorate/wire";
import * as pki from "@quorate/wire/pki";
import type { Authority, ClusterKey } from "@quorate/wire/pki";

import {
  resolveKeyAndTarget,
  keyFields,
  type KeyFile,
  readNamedKeyFile,
  replaceKeyFile,
} from "../../cluster-key/key-file.ts";
import {
  type AffectedUsers,
  pollMemberSecurity,
  copyKeyInstruction,
  issueCredentialsCommand,
  describeUsers,
  memberSecurityJsonFields,
  type MemberSecurity,
  printNextSteps,
  usesKey,
} from "../../cluster-key/member-security.ts";
import { readKeyFile } from "../../connection/read-key-file.ts";
import { fileFailure, systemErrorCode } from "../../shell/file-failure.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { expandTilde } from "../../input/input-file.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { retireKey, tryReadAffectedUsers } from "./key-retire.ts";
import type { Printer } from "../../output/printer.ts";
import type { Table } from "../../output/table.ts";
import { formatDuration } from "../../shell/durations.ts";

const EXAMPLES = `
Examples:
  quorate key create cluster.key --cluster-id prod
  quorate --config prod/quorate.json key rotate    then copy the file to every host
  quorate --config prod/quorate.json key status    who has it, and what to do next
  quorate --config prod/quorate.json key retire    then copy the file again

Without a file, they use the key of --config, of --credentials or of the local cluster.
Each is safe to repeat and to interrupt, and changes only the file. See docs/guides/certificates.md.
`;

const SPECIFY_CLUSTER_HINT = "add --config or --endpoints, to see which members have this key";

/**
 * Rotation is suggested this long before the CA expires. The nodes start warning about the expiry
 * at the same time.
 */
const ROTATE_BEFORE_EXPIRY_MS = 180 * 86_400_000;

function parseClusterIdArgument(text: string): string {
  if (isIdentifier(text)) return text;
  throw new CommandError("usage", `"${text}" is not a valid cluster id`, {
    why: ["it is the nodes' cluster-id: 1 to 64 letters, digits, dots, dashes and underscores"],
  });
}

/**
 * Creates the key file unless it exists. Returns true if the file was created. If two commands
 * race, only one writes the file.
 */
async function createIfAbsent(path: string, clusterId: string): Promise<boolean> {
  if (readKeyFile(path) !== null) return false;
  const text = pki.serializeClusterKey(await pki.createClusterKey(clusterId));
  try {
    pki.writeSecretFile(path, text, "create");
    return true;
  } catch (error) {
    if (systemErrorCode(error) === "EEXIST") return false;
    throw fileFailure(path, "written", error);
  }
}

async function create(
  { printer }: CommandContext,
  keyPath: string,
  clusterId: string,
): Promise<void> {
  const isChanged = await createIfAbsent(expandTilde(keyPath), clusterId);
  const file = readNamedKeyFile(keyPath);
  const { path, key } = file;
  if (key.clusterId !== clusterId) {
    throw new CommandError("failed", `${path} exists, and is the key of cluster ${key.clusterId}`, {
      try: ["give another file name"],
    });
  }
  printer.line(
    isChanged
      ? `✓ Wrote ${path}, the key of cluster ${clusterId} (CA ${key.signer.id}). Its holder is the admin: keep it secret.`
      : `${path} is already the key of cluster ${clusterId} (CA ${key.signer.id}); nothing was changed.`,
  );
  printNextSteps(printer, [
    "Copy it to every host, and restart the nodes one at a time with --cluster-key.",
    `quorate secure --credentials ${quoteForShell(path)} --endpoints HOST:PORT`,
  ]);
  printer.printJsonDocument("KeyCreateResult", { ...keyFields(file), isChanged });
}

async function rotate(context: CommandContext, keyPath: string | undefined): Promise<void> {
  const { printer } = context;
  const { file, target } =
    keyPath === undefined
      ? resolveKeyAndTarget(context, keyPath)
      : { file: readNamedKeyFile(keyPath), target: null };
  const isChanged = file.key.previous === null;
  const key = isChanged ? await pki.rotateClusterKey(file.key) : file.key;
  if (isChanged) replaceKeyFile(file, key);
  const caSummary = `CA ${key.signer.id} signs, and CA ${key.previous?.id} is trusted until it is retired`;
  printer.line(
    isChanged
      ? `✓ Rotated ${file.path}: ${caSummary}.`
      : `${file.path} is already rotated: ${caSummary}. Nothing was changed.`,
  );
  printNextSteps(printer, stepsAfterRotation(file, (target?.cluster ?? null) !== null));
  printer.printJsonDocument("KeyRotateResult", { ...keyFields({ ...file, key }), isChanged });
}

function stepsAfterRotation(file: KeyFile, isLocal: boolean): string[] {
  return [
    ...(isLocal ? [] : [copyKeyInstruction(file, "every host, in any order")]),
    `quorate key status${file.commandArgument} --wait`,
    `${issueCredentialsCommand("USER")}   (for each user with a certificate)`,
    `quorate key retire${file.commandArgument}`,
  ];
}

export function addKeyCommand({ program, runAction }: CommandLine): void {
  const key = program
    .command("key")
    .summary("create and rotate the cluster key")
    .description("The cluster key signs the certificates of the nodes and the users.")
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  key
    .command("create")
    .summary("write a new cluster key; never overwrites a file")
    .argument("<file>", "where to write it")
    .requiredOption("--cluster-id <id>", "the cluster-id of the nodes", parseClusterIdArgument)
    .action((file: string, { clusterId }: { readonly clusterId: string }) =>
      runAction((context) => create(context, file, clusterId)),
    );
  const keyFileCommand = (name: string, summary: string): typeof key =>
    key.command(name).summary(summary).argument("[file]", "the cluster key");
  keyFileCommand("rotate", "add a new CA, which signs from then on").action(
    (file: string | undefined) => runAction((context) => rotate(context, file)),
  );
  keyFileCommand("status", "show the key's CAs, and which members and users have them")
    .option("--wait", "first wait until every member uses this file, up to --timeout", false)
    .action((file: string | undefined, { wait }: { readonly wait: boolean }) =>
      runAction((context) => printKeyStatus(context, file, wait)),
    );
  keyFileCommand("retire", "drop the old CA, once the members and users have the new one")
    .option("--force", "do not check; whoever lacks the new CA is locked out", false)
    .action((file: string | undefined, { force }: { readonly force: boolean }) =>
      runAction((context) => retireKey(context, file, force)),
    );
}

async function printKeyStatus(
  context: CommandContext,
  keyPath: string | undefined,
  mustWait: boolean,
): Promise<void> {
  const { file, target } = resolveKeyAndTarget(context, keyPath);
  const { key } = file;
  if (target === null) {
    if (!mustWait) return printKeyReport(context.printer, file, null, null);
    throw new CommandError("usage", `where is cluster ${key.clusterId}?`, {
      try: [SPECIFY_CLUSTER_HINT],
    });
  }
  const allUseKey = (members: readonly MemberSecurity[]): boolean =>
    members.every((member) => usesKey(member, key));
  const members = await pollMemberSecurity(
    context,
    target,
    (found) => !mustWait || allUseKey(found),
  );
  const anyReplied = members.some(({ security }) => security !== null);
  const users =
    anyReplied && key.previous !== null ? await tryReadAffectedUsers(context, file, target) : null;
  printKeyReport(context.printer, file, members, users);
  if (mustWait && !allUseKey(members)) {
    const waited = formatDuration(context.options.timeoutMs);
    throw new CommandError("checkFailed", `not every member uses ${file.path} after ${waited}`);
  }
  if (!anyReplied) throw new CommandError("unreachable", "no node answers with this key");
}

function printKeyReport(
  printer: Printer,
  file: KeyFile,
  members: readonly MemberSecurity[] | null,
  users: AffectedUsers | null,
): void {
  const { key } = file;
  printer.line(`${file.path}: the key of cluster ${key.clusterId}`);
  printer.line(formatCaLine(key.signer, "signs"));
  if (key.previous !== null) printer.line(formatCaLine(key.previous, "is still trusted"));
  if (members !== null) printer.table(membersTable(members, key), "readable");
  for (const line of users === null ? [] : describeUsers(users)) printer.line(line);
  printNextSteps(
    printer,
    members === null ? [SPECIFY_CLUSTER_HINT] : nextSteps(file, members, users),
  );
  printer.printJsonDocument("KeyStatus", {
    ...keyFields(file),
    members:
      members?.map((member) => ({
        ...memberSecurityJsonFields(member),
        usesFile: usesKey(member, key),
      })) ?? null,
    users,
  });
}

function formatCaLine({ id, expiresAtMs }: Authority, role: string): string {
  const verb = expiresAtMs > Date.now() ? "expires" : "expired";
  return `CA ${id} ${role}; it ${verb} on ${new Date(expiresAtMs).toISOString().slice(0, 10)}`;
}

function membersTable(members: readonly MemberSecurity[], key: ClusterKey): Table {
  return {
    columns: ["NODE", "TLS", "SIGNER", "TRUSTS", "KEY"].map((heading) => ({ heading })),
    rows: members.map((member) => {
      const { id, security, problem } = member;
      const keyCell = problem ?? (usesKey(member, key) ? "this file" : "another file");
      const trusted = security?.trusted.join(",") ?? "-";
      return [id, security?.mode ?? "-", security?.signer ?? "-", trusted, keyCell];
    }),
  };
}

function nextSteps(
  file: KeyFile,
  members: readonly MemberSecurity[],
  users: AffectedUsers | null,
): string[] {
  const { key, commandArgument } = file;
  // Never advise copying this file to members with a newer key. Copying it would undo a rotation,
  // or make them trust a retired CA again.
  const idsWithNewerKey = members.filter((member) => hasNewerKey(member, key)).map(({ id }) => id);
  if (idsWithNewerKey.length > 0) {
    return [`Use the key of ${idsWithNewerKey.join(", ")}: it is newer than ${file.path}.`];
  }
  if (members.every(({ security }) => security === null)) {
    return ["Check that the nodes are running, and that this is the cluster's current key."];
  }
  const idsWithoutKey = members.filter((member) => !usesKey(member, key)).map(({ id }) => id);
  if (idsWithoutKey.length > 0) return [copyKeyInstruction(file, idsWithoutKey.join(", "))];
  if (key.previous !== null) {
    return [
      ...(users?.onlyOld ?? []).map(issueCredentialsCommand),
      `quorate key retire${commandArgument}`,
    ];
  }
  if (members.some(({ security }) => security?.mode === "optional")) {
    return [`quorate secure${commandArgument === "" ? "" : ` --credentials${commandArgument}`}`];
  }
  const expiresSoon = key.signer.expiresAtMs - Date.now() < ROTATE_BEFORE_EXPIRY_MS;
  return expiresSoon ? [`quorate key rotate${commandArgument}`] : [];
}

function hasNewerKey({ security }: MemberSecurity, { signer, previous }: ClusterKey): boolean {
  if (security?.trusted.includes(signer.id) !== true) return false;
  const hasRetiredOldCa = previous !== null && !security.trusted.includes(previous.id);
  return security.signer !== signer.id || hasRetiredOldCa;
}
