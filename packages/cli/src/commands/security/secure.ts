import type { AccessInfo } from "@quorate/wire";

import {
  pollMemberSecurity,
  memberSecurityJsonFields,
  type MemberSecurity,
  printNextSteps,
} from "../../cluster-key/member-security.ts";
import type { Target } from "../../cluster/target.ts";
import { resolveTarget } from "../../target/resolve-target.ts";
import { connectionSettings } from "../../connection/connection-settings.ts";
import type { JsonValue } from "../../output/json.ts";
import type { Printer } from "../../output/printer.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { sendRequestTo } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate secure --config quorate.json --dry-run   who would be locked out; exits 8 if anyone
  quorate secure --config quorate.json

First restart the nodes one at a time with --cluster-key, and give the clients credentials.
Only clients that are connected at this moment are found. See docs/guides/certificates.md.
`;

interface SecureFlags {
  readonly dryRun: boolean;
  readonly force: boolean;
}

async function secure(context: CommandContext, { dryRun, force }: SecureFlags): Promise<void> {
  const { printer } = context;
  const target = targetWithTls(context);
  const members = await pollMemberSecurity(context, target, () => true);
  const anyReplied = members.some(({ security }) => security !== null);
  const canRequireTls = anyReplied && (force || findBlockers(members).length === 0);
  // Query the access settings only if the cluster is ready for TLS, or a member reports that TLS is
  // already required. The query goes to the leader over TLS, so it would fail if the leader had no
  // certificate yet.
  const mayAlreadyRequireTls = members.some(({ security }) => security?.mode === "required");
  const accessSettings =
    canRequireTls || mayAlreadyRequireTls
      ? await sendRequestTo(context, target, { isWrite: false }, (client) => client.auth.info())
      : null;
  const wasTlsRequired = accessSettings?.isTlsRequired === true;
  if (!wasTlsRequired) printMembers(printer, members);
  const shouldRequireTls = !wasTlsRequired && canRequireTls && !dryRun;
  if (shouldRequireTls) {
    const change = [{ kind: "requireTls" }] as const;
    // The check above has replaced the library's, which cannot reach members behind a balancer.
    await sendRequestTo(context, target, { isWrite: true }, (client) =>
      client.auth.change(change, { force: true }),
    );
  }
  printer.printJsonDocument("SecureResult", {
    isTlsRequired: wasTlsRequired || shouldRequireTls,
    isChanged: shouldRequireTls,
    members: members.map((member) => ({
      ...memberSecurityJsonFields(member),
      ...plaintextFields(member),
    })),
  });
  if (accessSettings === null || !(wasTlsRequired || canRequireTls)) {
    throw lockoutError(members, anyReplied);
  }
  printOutcome(printer, accessSettings, shouldRequireTls);
}

/**
 * Works out which cluster to connect to, and throws a usage error if the operator has no TLS
 * credentials. Connecting with those credentials proves that requiring TLS will not lock the
 * operator out.
 */
function targetWithTls(context: CommandContext): Target {
  const target = resolveTarget(context);
  if (connectionSettings().credentials !== false) return target;
  throw new CommandError("usage", "secure needs the cluster key, or credentials from your own CA", {
    why: ["every node needs --cluster-key first: see docs/guides/certificates.md"],
    try: ["add --credentials FILE", "quorate key create cluster.key --cluster-id ID"],
  });
}

function printOutcome(printer: Printer, accessBefore: AccessInfo, isChanged: boolean): void {
  if (!isChanged && !accessBefore.isTlsRequired) {
    printer.line("Nothing was changed. Without --dry-run, this would require TLS.");
    return;
  }
  printer.line(
    isChanged
      ? "✓ The cluster requires TLS, and closes plaintext connections."
      : "The cluster already requires TLS; nothing was changed.",
  );
  if (accessBefore.isAuthEnabled) return;
  printer.line("Until authentication is enabled, anyone who connects with TLS may do everything.");
  printNextSteps(printer, ["quorate user list", "quorate auth enable"]);
}

function plaintextFields({ security }: MemberSecurity): Record<string, JsonValue> {
  const { plaintextClients = [], plaintextClientCount = 0, plaintextPeers = [] } = security ?? {};
  const clients = plaintextClients.map(({ name, address }) => ({ name, address }));
  return { plaintextClients: clients, plaintextClientCount, plaintextPeers };
}

function lacksTls({ security }: MemberSecurity): boolean {
  return (security?.mode ?? "plaintext") === "plaintext";
}

function countPlaintextClients(members: readonly MemberSecurity[]): number {
  return members.reduce((sum, { security }) => sum + (security?.plaintextClientCount ?? 0), 0);
}

function findBlockers(members: readonly MemberSecurity[]): string[] {
  const idsWithoutTls = members.filter(lacksTls).map(({ id }) => id);
  const count = countPlaintextClients(members);
  return [
    ...(idsWithoutTls.length === 0 ? [] : [`${idsWithoutTls.join(", ")} did not answer with TLS`]),
    ...(count === 0
      ? []
      : [`${count} client ${count === 1 ? "connection is" : "connections are"} plaintext`]),
  ];
}

function lockoutError(members: readonly MemberSecurity[], anyReplied: boolean): CommandError {
  const clientRemedy = "quorate user add NAME --out FILE   (for each client)";
  return new CommandError("checkFailed", "nothing was changed: TLS would lock someone out", {
    why: findBlockers(members),
    try: [
      ...(members.some(lacksTls) ? ["start every member with --cluster-key"] : []),
      ...(countPlaintextClients(members) > 0 ? [clientRemedy] : []),
      ...(anyReplied ? ["add --force"] : []),
    ],
  });
}

function printMembers(printer: Printer, members: readonly MemberSecurity[]): void {
  for (const member of members) {
    const { id, security, problem } = member;
    printer.line(`${id} ${problem ?? (lacksTls(member) ? "has no certificate" : "accepts TLS")}`);
    const { plaintextClients = [], plaintextClientCount = 0, plaintextPeers = [] } = security ?? {};
    for (const { name, address } of plaintextClients) {
      printer.line(`  plaintext client ${name} at ${address}`);
    }
    const unlistedCount = plaintextClientCount - plaintextClients.length;
    if (unlistedCount > 0) printer.line(`  and ${unlistedCount} more`);
    for (const peer of plaintextPeers) printer.line(`  plaintext link with ${peer}`);
  }
}

export function addSecureCommand({ program, runAction }: CommandLine): void {
  program
    .command("secure")
    .summary("make a running cluster refuse plaintext")
    .description(
      "Requires TLS on every connection, if all members and clients are ready. This cannot be undone.",
    )
    .option("--dry-run", "only check", false)
    .option("--force", "also if that locks out members or clients", false)
    .addHelpText("after", EXAMPLES)
    .action((flags: SecureFlags) => runAction((context) => secure(context, flags)));
}
