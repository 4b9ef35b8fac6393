import { buffer } from "node:stream/consumers";
import {
  type AccessInfo,
  certificateStanding,
  isAccessName,
  ownRoleOf,
  type PermissionType,
  plainSerial,
  UNRECORDED_SERIAL,
  userDeletion,
  type UserInfo,
} from "@quorate/wire";
import { type Command, Option } from "commander";
import type { AuthChange } from "@quorate/client/lib";
import { decodeFile } from "@quorate/wire/text";

import {
  accessNameArgument,
  changeAccessAndPrint,
  findUser,
  readAccess,
  sendAccessChanges,
} from "../../access/access-requests.ts";
import {
  recordedCertificates,
  dayText,
  isoTime,
  unrecordedPeriods,
  permissionText,
  unrecordedPeriodText,
  userJson,
} from "../../access/access-text.ts";
import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import type { NewCredentials } from "../../access/new-credentials.ts";
import { jsonCount } from "../../output/json.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { describeKey, rawArgumentBytes } from "../../keys/key-argument.ts";
import { rejectFolderAsStdin } from "../../input/input-file.ts";
import { askSecret } from "../../input/password.ts";

const EXAMPLES = `
Examples:
  quorate user add shop --readwrite shop/ --out shop.creds    a user, and the file for its program
  QUORATE_CREDENTIALS=shop.creds quorate put shop/a 1
  quorate user add alice --role operator                      a person, with a password
  quorate user credentials shop --out shop.creds              a new certificate
  quorate user get shop                                       its permissions and certificates
  quorate user delete shop
`;

const parseUserName = accessNameArgument("user");

async function deleteUser(context: CommandContext, user: string): Promise<void> {
  await changeAccessAndPrint(
    context,
    userDeletion(await readAccess(context), user),
    `User ${user} deleted`,
  );
}

async function setPassword(
  context: CommandContext,
  user: string,
  flags: PasswordFlags,
): Promise<void> {
  const password = await obtainNewPassword(context, flags, { isOptional: false });
  const message = password === null ? "Password removed" : "Password updated";
  await changeAccessAndPrint(context, [{ kind: "setPassword", user, password }], message);
}

/**
 * Revokes a certificate. The cluster lets any serial number be revoked, because the certificate may
 * come from an external CA. A mistyped serial would therefore succeed without revoking anything. To
 * catch that, this command rejects a serial unless the built-in CA may have issued it to the user.
 * The flag `--own-ca` says that an external CA issued the certificate, and skips the check.
 */
async function revokeCertificate(
  context: CommandContext,
  user: string,
  serial: string,
  { ownCa }: { readonly ownCa: boolean },
): Promise<void> {
  const info = findUser(await readAccess(context), user);
  const normalizedSerial = plainSerial(serial) ?? serial;
  const certificateState = certificateStanding(info, serial);
  if (!ownCa && certificateState === "unknown") {
    throw new CommandError("notFound", `user ${user} has no certificate ${serial}`, {
      try: [`quorate user get ${user}`, "add --own-ca   (if your own CA issued it)"],
    });
  }
  const note =
    ownCa || certificateState === "recorded"
      ? ""
      : " (it has no record, so check that the serial is right)";
  const message = `Certificate ${normalizedSerial} of user ${user} revoked${note}`;
  await changeAccessAndPrint(context, [{ kind: "revokeCertificate", user, serial }], message);
}

/**
 * The output of `user get`. Restoring a backup loses the records of the certificates issued between
 * the backup and the restore, but the cluster still accepts those certificates. The output lists
 * each such time span as an unrecorded period.
 */
function userLines(user: UserInfo, { roles }: AccessInfo): string[] {
  const grantedRoles = roles.filter(({ name }) => user.roles.includes(name));
  const certificates = recordedCertificates(user).map(({ serial, issuer, expiresAtMs }) => {
    const verb = expiresAtMs < Date.now() ? "expired" : "expires";
    return `Certificate: ${serial}, ${verb} on ${dayText(expiresAtMs)}, signed by CA ${issuer}`;
  });
  return [
    `User: ${user.name}`,
    ["Roles:", ...user.roles].join(" "),
    ...grantedRoles.flatMap(({ name, permissions }) =>
      permissions.map((permission) => `May: ${permissionText(permission)} (${name})`),
    ),
    `Password: ${user.hasPassword ? "set" : "none"}`,
    ...certificates,
    ...unrecordedPeriods(user).map((period) => unrecordedPeriodText(user, period)),
    ...user.revokedSerials.map((serial) => `Revoked: ${serial}`),
  ];
}

async function getUser(context: CommandContext, name: string): Promise<void> {
  const info = await readAccess(context);
  const user = findUser(info, name);
  context.printer.line(userLines(user, info).join("\n"));
  context.printer.printJsonDocument("User", userJson(user));
}

async function listUsers(context: CommandContext): Promise<void> {
  const { users } = await readAccess(context);
  const headings = ["USER", "ROLES", "PASSWORD", "CERTIFICATES", "VALID UNTIL"];
  context.printer.table({
    columns: headings.map((heading) => ({ heading })),
    rows: users.map((user) => {
      const { name, roles, hasPassword } = user;
      const certificates = recordedCertificates(user);
      const latestExpiryMs = Math.max(0, ...certificates.map(({ expiresAtMs }) => expiresAtMs));
      const unrecordedSuffix = unrecordedPeriods(user).length === 0 ? "" : " + unrecorded";
      const credentialCells = [
        hasPassword ? "yes" : "no",
        `${certificates.length}${unrecordedSuffix}`,
      ];
      return [
        name,
        roles.length === 0 ? "-" : roles.join(","),
        ...credentialCells,
        latestExpiryMs === 0 ? "-" : dayText(latestExpiryMs),
      ];
    }),
  });
  context.printer.printJsonDocument("UserList", { users: users.map(userJson) });
}

function addCreationCommands(user: Command, { runAction }: CommandLine): void {
  const outHelp = "write the credentials to this file; - is standard output";
  const addDaysOption = (command: Command): Command =>
    command.option(
      "--days <n>",
      "how long the certificate is valid (default 1826)",
      wholeNumberArgument("--days", 1, 7305),
    );
  const collect = (value: string, previousValues: readonly string[] = []): string[] => [
    ...previousValues,
    value,
  ];
  const add = user.command("add").summary("add a user").argument("<user>", "the user's name");
  const types: readonly PermissionType[] = ["read", "write", "readwrite"];
  for (const type of types) {
    const verb = type === "readwrite" ? "read and write" : type;
    add.option(`--${type} <prefix>`, `let it ${verb} keys with this prefix; repeatable`, collect);
  }
  add
    .option("--role <role>", "grant this role; repeatable", collect)
    .option("--out <file>", outHelp);
  addPasswordFlags(addDaysOption(add), "do not ask for a password; implied by --out").action(
    (name: string, flags: AddUserFlags) => runAction((context) => addUser(context, name, flags)),
  );
  const renew = user
    .command("credentials")
    .summary("issue another certificate; the older ones stay valid")
    .argument("<user>", "the user's name", parseUserName)
    .requiredOption("--out <file>", outHelp);
  addDaysOption(renew).action((name: string, flags: CredentialsFlags) =>
    runAction((context) => renewCredentials(context, name, flags)),
  );
}

export function addUserCommand(commandLine: CommandLine): void {
  const { program, runAction } = commandLine;
  const user = program
    .command("user")
    .summary("manage users and their credentials")
    .description(
      "A user logs in with a certificate or a password, and may do what its roles allow.",
    )
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  const addPerUserSubcommand = (name: string, summary: string): Command =>
    user.command(name).summary(summary).argument("<user>", "the user's name", parseUserName);
  addCreationCommands(user, commandLine);
  user
    .command("list")
    .summary("list the users")
    .action(() => runAction(listUsers));
  addPerUserSubcommand("get", "show a user's roles, permissions and certificates")
    .option("--detail", "accepted for etcdctl; the details are always shown")
    .action((name: string) => runAction((context) => getUser(context, name)));
  addPasswordFlags(
    addPerUserSubcommand("passwd", "change a user's password"),
    "remove the password",
  ).action((name: string, flags: PasswordFlags) =>
    runAction((context) => setPassword(context, name, flags)),
  );
  for (const [command, kind, summary, verb] of [
    ["grant-role", "grantRole", "give a role to a user", "granted to"],
    ["revoke-role", "revokeRole", "take a role from a user", "revoked from"],
  ] as const) {
    addPerUserSubcommand(command, summary)
      .argument("<role>", "the role's name", accessNameArgument("role"))
      .action((name: string, role: string) => {
        const text = `Role ${role} is ${verb} user ${name}`;
        return runAction((context) =>
          changeAccessAndPrint(context, [{ kind, user: name, role }], text),
        );
      });
  }
  addPerUserSubcommand("revoke-certificate", "make one of a user's certificates invalid")
    .argument("<serial>", "its serial number, as `user get` shows it")
    .option("--own-ca", "your own CA issued it, so the cluster has no record of it", false)
    .action((name: string, serial: string, flags: { readonly ownCa: boolean }) =>
      runAction((context) => revokeCertificate(context, name, serial, flags)),
    );
  addPerUserSubcommand("delete", "delete a user, and end its watches").action((name: string) =>
    runAction((context) => deleteUser(context, name)),
  );
}

interface CredentialsFlags {
  readonly out: string;
  readonly days?: number;
}

interface AddUserFlags
  extends
    PasswordFlags,
    Partial<CredentialsFlags>,
    Readonly<Partial<Record<PermissionType | "role", readonly string[]>>> {}

/**
 * The permission type for each prefix. `--read a/ --write a/` is merged into `readwrite`, because a
 * role keeps only the last grant for a prefix.
 */
function permissionsByPrefix(flags: AddUserFlags): Map<string, PermissionType> {
  const types = new Map<string, PermissionType>();
  for (const type of ["read", "write", "readwrite"] as const) {
    for (const prefix of flags[type] ?? []) {
      if (prefix === "") {
        // Reject an empty prefix: it is more often an unset variable in a script than a request for
        // every key.
        throw new CommandError("usage", `--${type}: an empty prefix would cover every key`, {
          try: [`quorate role grant-permission ROLE ${type} "" --prefix -y   (if you mean that)`],
        });
      }
      types.set(prefix, (types.get(prefix) ?? type) === type ? type : "readwrite");
    }
  }
  return types;
}

/** The changes that create a role for this user alone, with permissions on `prefixes`. */
function changesForPersonalRole(
  user: string,
  prefixes: ReadonlyMap<string, PermissionType>,
): AuthChange[] {
  if (prefixes.size === 0) return [];
  const role = ownRoleOf(user);
  if (!isAccessName(role)) {
    throw new CommandError(
      "usage",
      "with --read, --write or --readwrite, a name has at most 59 characters",
    );
  }
  const grants = [...prefixes].map(([text, type]): AuthChange => {
    const keys = { prefix: rawArgumentBytes(text, "key") };
    return { kind: "grantPermission", role, type, keys };
  });
  return [{ kind: "addRole", role }, ...grants, { kind: "grantRole", user, role }];
}

/**
 * Prepares a new certificate and credentials file for `user`. The certificate code is imported
 * here, so that other commands need not load it.
 */
async function newCredentials(
  context: CommandContext,
  user: string,
  flags: CredentialsFlags,
): Promise<UserUpdate["credentials"]> {
  const { prepareCredentials } = await import("../../access/new-credentials.ts");
  return { ...(await prepareCredentials(context, user, flags)), out: flags.out };
}

interface UserUpdate {
  readonly user: string;
  readonly changes: readonly AuthChange[];
  readonly credentials: (NewCredentials & { readonly out: string }) | null;
  readonly outputLines: readonly string[];
}

/**
 * Commits the changes and registers the new certificate in one request. Then writes the credentials
 * file and prints the result.
 */
async function commitUserUpdate(context: CommandContext, update: UserUpdate): Promise<void> {
  const { printer } = context;
  const { user, changes, credentials, outputLines } = update;
  const certificateChanges: AuthChange[] =
    credentials === null ? [] : [{ kind: "addCertificate", user, certificate: credentials.record }];
  const accessRevision = await sendAccessChanges(context, [...changes, ...certificateChanges]);
  const fields = { user, accessRevision: jsonCount(accessRevision) };
  if (credentials === null) {
    printer.line(outputLines.join("\n"));
    printer.printJsonDocument("UserCredentials", {
      ...fields,
      file: null,
      serial: null,
      expiresAt: null,
    });
    return;
  }
  credentials.write();
  const { out, record } = credentials;
  const expiryText = `Certificate ${record.serial} expires on ${dayText(record.expiresAtMs)}`;
  if (out === "-") {
    printer.note([...outputLines, expiryText].join("\n"));
    return;
  }
  const nextStepText = `Keep ${out} secret, and start the program with QUORATE_CREDENTIALS=${quoteForShell(out)}`;
  printer.line([...outputLines, expiryText, nextStepText].join("\n"));
  const expiresAt = isoTime(record.expiresAtMs);
  printer.printJsonDocument("UserCredentials", {
    ...fields,
    file: out,
    serial: record.serial,
    expiresAt,
  });
}

/** Adds a user, its permissions and its certificate in one step, so a failure leaves nothing behind. */
async function addUser(
  context: CommandContext,
  nameAndPassword: string,
  flags: AddUserFlags,
): Promise<void> {
  const [name = "", ...passwordParts] = nameAndPassword.split(":");
  const user = parseUserName(name);
  const { out } = flags;
  if (out === undefined && flags.days !== undefined) {
    throw new CommandError("usage", "--days is for a certificate, which needs --out FILE");
  }
  const prefixes = permissionsByPrefix(flags);
  const personalRoleChanges = changesForPersonalRole(user, prefixes);
  const roles = (flags.role ?? []).map(accessNameArgument("role"));
  const inline = passwordParts.length === 0 ? {} : { inline: passwordParts.join(":") };
  const password = await obtainNewPassword(context, flags, {
    ...inline,
    isOptional: out !== undefined,
  });
  const { isAuthEnabled } = await readAccess(context);
  const credentials =
    out === undefined ? null : await newCredentials(context, user, { ...flags, out });
  const grants = roles.map((role): AuthChange => ({ kind: "grantRole", user, role }));
  const permissionLines = [...prefixes].map(([prefix, type]) => {
    const verb = type === "readwrite" ? "read and write" : type;
    return `It may ${verb} keys that begin with ${describeKey(rawArgumentBytes(prefix, "key"))}`;
  });
  const changes = [{ kind: "addUser", user, password } as const, ...personalRoleChanges, ...grants];
  await commitUserUpdate(context, {
    user,
    changes,
    credentials,
    outputLines: [`User ${user} created`, ...permissionLines],
  });
  const { printer } = context;
  if (personalRoleChanges.length + grants.length === 0) {
    printer.note(
      printer.hints.rewrite(`It has no permissions yet: quorate user grant-role ${user} ROLE`),
    );
  }
  if (!isAuthEnabled) {
    printer.note("warning: authentication is disabled, so every client may still do everything");
  }
}

async function renewCredentials(
  context: CommandContext,
  user: string,
  flags: CredentialsFlags,
): Promise<void> {
  const info = findUser(await readAccess(context), user);
  const credentials = await newCredentials(context, user, flags);
  await commitUserUpdate(context, { user, changes: [], credentials, outputLines: [] });
  for (const { serial, expiresAtMs } of recordedCertificates(info)) {
    if (expiresAtMs < Date.now()) continue;
    const revoke = `quorate user revoke-certificate ${user} ${serial}`;
    context.printer.note(
      context.printer.hints.rewrite(`An older one stays valid until: ${revoke}`),
    );
  }
  if (unrecordedPeriods(info).length === 0) return;
  const revoke = `quorate user revoke-certificate ${user} ${UNRECORDED_SERIAL}`;
  const text = `Those issued between a backup and its restore stay valid until: ${revoke}`;
  context.printer.note(context.printer.hints.rewrite(text));
}

interface PasswordFlags {
  /** False with `--no-password`. */
  readonly password: boolean;
  readonly passwordStdin: boolean;
  readonly newUserPassword?: string;
  readonly interactive?: string;
}

/**
 * Adds the flags that say how to get the password. The two hidden flags exist for etcdctl
 * compatibility. They are left out of the help, because a password on a command line is visible to
 * other processes.
 */
function addPasswordFlags(command: Command, noPasswordHelp: string): Command {
  return command
    .option("--password-stdin", "read the password from standard input", false)
    .option("--no-password", noPasswordHelp)
    .addOption(new Option("--new-user-password <password>").hideHelp())
    .addOption(new Option("--interactive <bool>").choices(["true", "false"]).hideHelp());
}

/**
 * The password to set, or null for none.
 * @param inline the part after the colon in `name:password`.
 * @param isOptional if true and no flag gives a password, returns null instead of prompting.
 * @throws CommandError `usage`.
 */
async function obtainNewPassword(
  context: CommandContext,
  flags: PasswordFlags,
  { inline, isOptional }: { readonly inline?: string; readonly isOptional: boolean },
): Promise<string | null> {
  const isPiped = flags.passwordStdin || flags.interactive === "false";
  const sources = [
    inline !== undefined && "NAME:PASSWORD",
    flags.newUserPassword !== undefined && "--new-user-password",
    isPiped && (flags.passwordStdin ? "--password-stdin" : "--interactive=false"),
    !flags.password && "--no-password",
  ].filter((source) => source !== false);
  if (sources.length > 1) {
    throw new CommandError("usage", `${sources.join(" and ")} cannot be used together`);
  }
  const password = isPiped
    ? await readPasswordFromStdin(context)
    : (inline ?? flags.newUserPassword);
  if (password !== undefined) return requireNonEmptyPassword(password);
  return !flags.password || isOptional ? null : await promptForPassword(context);
}

async function readPasswordFromStdin({ stdin }: CommandContext): Promise<string> {
  rejectFolderAsStdin(stdin);
  const password = decodeFile(await buffer(stdin))?.replace(/[\r\n]+$/u, "");
  if (password !== undefined && !/[\r\n]/u.test(password)) return password;
  throw new CommandError("usage", "standard input must be one line of text: the password");
}

async function promptForPassword(context: CommandContext): Promise<string> {
  if (context.stdin.isTTY !== true) {
    throw new CommandError("usage", "no password was given", {
      why: ["stdin is not a terminal, so the command cannot prompt"],
      try: ["add --password-stdin", "add --no-password"],
    });
  }
  const password = requireNonEmptyPassword(await askSecret(context, "New password: "));
  if (password === (await askSecret(context, "Repeat it: "))) return password;
  throw new CommandError("usage", "the two passwords differ: nothing was changed");
}

function requireNonEmptyPassword(password: string): string {
  if (password !== "") return password;
  throw new CommandError("usage", "the password is empty", { try: ["add --no-password"] });
}
