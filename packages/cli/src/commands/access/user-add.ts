import { isAccessName, ownRoleOf, type PermissionType, UNRECORDED_SERIAL } from "@quorate/wire";
import type { AuthChange } from "@quorate/client/lib";

import {
  accessNameArgument,
  findUser,
  readAccess,
  requestChanges,
} from "../../access/access-requests.ts";
import { certificatesOf, dayText, isoTime, periodsOf } from "../../access/access-text.ts";
import type { NewCredentials } from "../../access/new-credentials.ts";
import { newPassword, type PasswordFlags } from "../../access/new-password.ts";
import { jsonCount } from "../../output/json.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { describeKey, exactBytes } from "../../keys/key-argument.ts";

export interface CredentialsFlags {
  readonly out: string;
  readonly days?: number;
}

export interface AddFlags
  extends
    PasswordFlags,
    Partial<CredentialsFlags>,
    Readonly<Partial<Record<PermissionType | "role", readonly string[]>>> {}

/** The type of each prefix. A second grant of a prefix would replace the first, so they are merged. */
function prefixesOf(flags: AddFlags): Map<string, PermissionType> {
  const types = new Map<string, PermissionType>();
  for (const type of ["read", "write", "readwrite"] as const) {
    for (const prefix of flags[type] ?? []) {
      if (prefix === "") {
        // More often an unset variable in a script than a request for every key.
        throw new CommandError("usage", `--${type}: an empty prefix would cover every key`, {
          try: [`quorate role grant-permission <role> ${type} "" --prefix   (if you mean that)`],
        });
      }
      types.set(prefix, (types.get(prefix) ?? type) === type ? type : "readwrite");
    }
  }
  return types;
}

function ownRoleChanges(user: string, prefixes: ReadonlyMap<string, PermissionType>): AuthChange[] {
  if (prefixes.size === 0) return [];
  const role = ownRoleOf(user);
  if (!isAccessName(role)) {
    throw new CommandError(
      "usage",
      "with --read, --write or --readwrite, a name has at most 59 characters",
    );
  }
  const grants = [...prefixes].map(([text, type]): AuthChange => {
    const keys = { prefix: exactBytes(text, "key") };
    return { kind: "grantPermission", role, type, keys };
  });
  return [{ kind: "addRole", role }, ...grants, { kind: "grantRole", user, role }];
}

/** Loads the code for certificates only when it is needed. */
async function prepare(
  context: CommandContext,
  user: string,
  flags: CredentialsFlags,
): Promise<NewCredentials> {
  const { prepareCredentials } = await import("../../access/new-credentials.ts");
  return await prepareCredentials(context, user, flags);
}

interface Outcome {
  readonly user: string;
  readonly changes: readonly AuthChange[];
  readonly credentials: (NewCredentials & { readonly out: string }) | null;
  readonly lines: readonly string[];
}

/** Commits the changes with the certificate's record, then writes the file and reports. */
async function commit(context: CommandContext, outcome: Outcome): Promise<void> {
  const { printer } = context;
  const { user, changes, credentials, lines } = outcome;
  const records: AuthChange[] =
    credentials === null ? [] : [{ kind: "addCertificate", user, certificate: credentials.record }];
  const accessRevision = await requestChanges(context, [...changes, ...records]);
  const fields = { user, accessRevision: jsonCount(accessRevision) };
  if (credentials === null) {
    printer.line(lines.join("\n"));
    printer.document("UserCredentials", { ...fields, file: null, serial: null, expiresAt: null });
    return;
  }
  credentials.write();
  const { out, record } = credentials;
  const facts = `Certificate ${record.serial} expires on ${dayText(record.expiresAtMs)}`;
  if (out === "-") {
    printer.note([...lines, facts].join("\n"));
    return;
  }
  const next = `Keep ${out} secret, and start the program with QUORATE_CREDENTIALS=${quoteForShell(out)}`;
  printer.line([...lines, facts, next].join("\n"));
  const expiresAt = isoTime(record.expiresAtMs);
  printer.document("UserCredentials", { ...fields, file: out, serial: record.serial, expiresAt });
}

/** Adds a user, its permissions and its certificate in one step, so a failure leaves nothing behind. */
export async function addUser(
  context: CommandContext,
  argument: string,
  flags: AddFlags,
): Promise<void> {
  const [name = "", ...rest] = argument.split(":");
  const user = accessNameArgument("user")(name);
  const { out } = flags;
  if (out === undefined && flags.days !== undefined) {
    throw new CommandError("usage", "--days is for a certificate, which needs --out <file>");
  }
  const prefixes = prefixesOf(flags);
  const own = ownRoleChanges(user, prefixes);
  const roles = (flags.role ?? []).map(accessNameArgument("role"));
  const inline = rest.length === 0 ? {} : { inline: rest.join(":") };
  const password = await newPassword(context, flags, { ...inline, isOptional: out !== undefined });
  const { isAuthEnabled } = await readAccess(context);
  const credentials =
    out === undefined ? null : { ...(await prepare(context, user, { ...flags, out })), out };
  const grants = roles.map((role): AuthChange => ({ kind: "grantRole", user, role }));
  const rights = [...prefixes].map(([prefix, type]) => {
    const verb = type === "readwrite" ? "read and write" : type;
    return `It may ${verb} keys that begin with ${describeKey(exactBytes(prefix, "key"))}`;
  });
  const changes = [{ kind: "addUser", user, password } as const, ...own, ...grants];
  await commit(context, { user, changes, credentials, lines: [`User ${user} created`, ...rights] });
  const { printer } = context;
  if (own.length + grants.length === 0) {
    printer.note(
      printer.hints.in(`It has no permissions yet: quorate user grant-role ${user} <role>`),
    );
  }
  if (!isAuthEnabled) {
    printer.note("warning: authentication is disabled, so every client may still do everything");
  }
}

export async function renewCredentials(
  context: CommandContext,
  user: string,
  flags: CredentialsFlags,
): Promise<void> {
  const info = findUser(await readAccess(context), user);
  const credentials = { ...(await prepare(context, user, flags)), out: flags.out };
  await commit(context, { user, changes: [], credentials, lines: [] });
  for (const { serial, expiresAtMs } of certificatesOf(info)) {
    if (expiresAtMs < Date.now()) continue;
    const revoke = `quorate user revoke-certificate ${user} ${serial}`;
    context.printer.note(context.printer.hints.in(`An older one stays valid until: ${revoke}`));
  }
  if (periodsOf(info).length === 0) return;
  const revoke = `quorate user revoke-certificate ${user} ${UNRECORDED_SERIAL}`;
  const text = `Those issued between a backup and its restore stay valid until: ${revoke}`;
  context.printer.note(context.printer.hints.in(text));
}
