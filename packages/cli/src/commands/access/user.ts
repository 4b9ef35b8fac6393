import { type AccessInfo, type PermissionType, plainSerial, type UserInfo } from "@quorate/wire";
import { certificateStanding, userDeletion } from "@quorate/wire";
import type { Command } from "commander";

import {
  accessNameArgument,
  changeAccess,
  findUser,
  readAccess,
} from "../../access/access-requests.ts";
import {
  certificatesOf,
  dayText,
  periodsOf,
  permissionText,
  unrecordedText,
  userJson,
} from "../../access/access-text.ts";
import { addPasswordFlags, newPassword, type PasswordFlags } from "../../access/new-password.ts";
import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import type { AddFlags, CredentialsFlags } from "./user-add.ts";
import { addUser, renewCredentials } from "./user-add.ts";

const EXAMPLES = `
Examples:
  quorate user add shop --readwrite shop/ --out shop.creds    a user, and the file for its program
  QUORATE_CREDENTIALS=shop.creds quorate put shop/a 1
  quorate user add alice --role operator                      a person, with a password
  quorate user credentials shop --out shop.creds              a new certificate
  quorate user get shop                                       its permissions and certificates
  quorate user delete shop
`;

const userName = accessNameArgument("user");

async function deleteUser(context: CommandContext, user: string): Promise<void> {
  await changeAccess(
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
  const password = await newPassword(context, flags, { isOptional: false });
  const done = password === null ? "Password removed" : "Password updated";
  await changeAccess(context, [{ kind: "setPassword", user, password }], done);
}

/** The cluster takes an unknown serial for one of an outside CA, so a typo would revoke nothing. */
async function revokeCertificate(
  context: CommandContext,
  user: string,
  serial: string,
  { ownCa }: { readonly ownCa: boolean },
): Promise<void> {
  const info = findUser(await readAccess(context), user);
  const plain = plainSerial(serial) ?? serial;
  const standing = certificateStanding(info, serial);
  if (!ownCa && standing === "unknown") {
    throw new CommandError("notFound", `user ${user} has no certificate ${serial}`, {
      try: [`quorate user get ${user}`, "add --own-ca   (if your own CA issued it)"],
    });
  }
  const note =
    ownCa || standing === "recorded"
      ? ""
      : " (it has no record, so check that the serial is right)";
  const done = `Certificate ${plain} of user ${user} revoked${note}`;
  await changeAccess(context, [{ kind: "revokeCertificate", user, serial }], done);
}

function userLines(user: UserInfo, { roles }: AccessInfo): string[] {
  const own = roles.filter(({ name }) => user.roles.includes(name));
  const certificates = certificatesOf(user).map(({ serial, issuer, expiresAtMs }) => {
    const verb = expiresAtMs < Date.now() ? "expired" : "expires";
    return `Certificate: ${serial}, ${verb} on ${dayText(expiresAtMs)}, signed by CA ${issuer}`;
  });
  return [
    `User: ${user.name}`,
    ["Roles:", ...user.roles].join(" "),
    ...own.flatMap(({ name, permissions }) =>
      permissions.map((permission) => `May: ${permissionText(permission)} (${name})`),
    ),
    `Password: ${user.hasPassword ? "set" : "none"}`,
    ...certificates,
    ...periodsOf(user).map((period) => unrecordedText(user, period)),
    ...user.revokedSerials.map((serial) => `Revoked: ${serial}`),
  ];
}

async function getUser(context: CommandContext, name: string): Promise<void> {
  const info = await readAccess(context);
  const user = findUser(info, name);
  context.printer.line(userLines(user, info).join("\n"));
  context.printer.document("User", userJson(user));
}

async function listUsers(context: CommandContext): Promise<void> {
  const { users } = await readAccess(context);
  const headings = ["USER", "ROLES", "PASSWORD", "CERTIFICATES", "VALID UNTIL"];
  context.printer.table({
    columns: headings.map((heading) => ({ heading })),
    rows: users.map((user) => {
      const { name, roles, hasPassword } = user;
      const certificates = certificatesOf(user);
      const endMs = Math.max(0, ...certificates.map(({ expiresAtMs }) => expiresAtMs));
      const unrecorded = periodsOf(user).length === 0 ? "" : " + unrecorded";
      const login = [hasPassword ? "yes" : "no", `${certificates.length}${unrecorded}`];
      return [
        name,
        roles.length === 0 ? "-" : roles.join(","),
        ...login,
        endMs === 0 ? "-" : dayText(endMs),
      ];
    }),
  });
  context.printer.document("UserList", { users: users.map(userJson) });
}

function addAddCommands(user: Command, { act }: CommandLine): void {
  const out = "write the credentials to this file; - is standard output";
  const withDays = (command: Command): Command =>
    command.option(
      "--days <n>",
      "how long the certificate is valid (default 1826)",
      wholeNumberArgument("--days", 1, 7305),
    );
  const collect = (value: string, before: readonly string[] = []): string[] => [...before, value];
  const add = user.command("add").summary("add a user").argument("<user>", "the user's name");
  const types: readonly PermissionType[] = ["read", "write", "readwrite"];
  for (const type of types) {
    const verb = type === "readwrite" ? "read and write" : type;
    add.option(`--${type} <prefix>`, `let it ${verb} keys with this prefix; repeatable`, collect);
  }
  add.option("--role <role>", "grant this role; repeatable", collect).option("--out <file>", out);
  addPasswordFlags(withDays(add), "do not ask for a password; implied by --out").action(
    (name: string, flags: AddFlags) => act((context) => addUser(context, name, flags)),
  );
  const renew = user
    .command("credentials")
    .summary("issue another certificate; the older ones stay valid")
    .argument("<user>", "the user's name", userName)
    .requiredOption("--out <file>", out);
  withDays(renew).action((name: string, flags: CredentialsFlags) =>
    act((context) => renewCredentials(context, name, flags)),
  );
}

export function addUserCommand(line: CommandLine): void {
  const { program, act } = line;
  const user = program
    .command("user")
    .summary("manage users and their credentials")
    .description(
      "A user logs in with a certificate or a password, and may do what its roles allow.",
    )
    .addHelpText("after", EXAMPLES)
    .action(() => act(() => user.outputHelp()));
  const withUser = (name: string, summary: string): Command =>
    user.command(name).summary(summary).argument("<user>", "the user's name", userName);
  addAddCommands(user, line);
  user
    .command("list")
    .summary("list the users")
    .action(() => act(listUsers));
  withUser("get", "show a user's roles, permissions and certificates")
    .option("--detail", "accepted for etcdctl; the details are always shown")
    .action((name: string) => act((context) => getUser(context, name)));
  addPasswordFlags(withUser("passwd", "change a user's password"), "remove the password").action(
    (name: string, flags: PasswordFlags) => act((context) => setPassword(context, name, flags)),
  );
  for (const [command, kind, summary, done] of [
    ["grant-role", "grantRole", "give a role to a user", "granted to"],
    ["revoke-role", "revokeRole", "take a role from a user", "revoked from"],
  ] as const) {
    withUser(command, summary)
      .argument("<role>", "the role's name", accessNameArgument("role"))
      .action((name: string, role: string) => {
        const text = `Role ${role} is ${done} user ${name}`;
        return act((context) => changeAccess(context, [{ kind, user: name, role }], text));
      });
  }
  withUser("revoke-certificate", "make one of a user's certificates invalid")
    .argument("<serial>", "its serial number, as `user get` shows it")
    .option("--own-ca", "your own CA issued it, so the cluster has no record of it", false)
    .action((name: string, serial: string, flags: { readonly ownCa: boolean }) =>
      act((context) => revokeCertificate(context, name, serial, flags)),
    );
  withUser("delete", "delete a user, and end its watches").action((name: string) =>
    act((context) => deleteUser(context, name)),
  );
}
