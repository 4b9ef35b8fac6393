import { BUILT_IN_ROLES, type PermissionType } from "@quorate/wire";
import { type Command, Option } from "commander";

import {
  accessNameArgument,
  changeAccessAndPrint,
  findRole,
  readAccess,
} from "../../access/access-requests.ts";
import { BUILT_IN_ROLE_TEXTS, permissionJson, permissionText } from "../../access/access-text.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import {
  addExplicitRangeArguments,
  type ExplicitRangeFlags,
  parseExplicitSelection,
} from "../../keys/explicit-range.ts";
import {
  addRangeArguments,
  parseKeySelection,
  type RangeFlags,
} from "../../keys/range-argument.ts";

const EXAMPLES = `
Examples:
  quorate role add readers
  quorate role grant-permission readers read config/ --prefix
  quorate user grant-role shop readers
  quorate role revoke-permission readers config/ --prefix     exactly the keys of the grant
  quorate role list                                           also the built-in roles

Write does not include read. A request needs permission on its whole range.
`;

function parsePermissionType(text: string): PermissionType {
  const type = text.toLowerCase();
  if (type === "read" || type === "write" || type === "readwrite") return type;
  throw new CommandError("usage", `"${text}" is not read, write or readwrite`, {
    try: ["quorate role grant-permission ROLE read KEY --prefix"],
  });
}

async function printRole(context: CommandContext, name: string): Promise<void> {
  const info = await readAccess(context);
  const builtIn = BUILT_IN_ROLES.find((one) => one === name);
  const permissions = builtIn === undefined ? findRole(info, name).permissions : [];
  const users = info.users.filter(({ roles }) => roles.includes(name)).map((user) => user.name);
  const permissionLines =
    builtIn === undefined
      ? permissions.map((permission) => `May: ${permissionText(permission)}`)
      : [`Built in: ${BUILT_IN_ROLE_TEXTS[builtIn]}`];
  context.printer.line(
    [`Role ${name}`, ...permissionLines, ["Users:", ...users].join(" ")].join("\n"),
  );
  context.printer.printJsonDocument("Role", {
    name,
    isBuiltIn: builtIn !== undefined,
    permissions: permissions.map(permissionJson),
    users,
  });
}

async function listRoles(context: CommandContext): Promise<void> {
  const { roles } = await readAccess(context);
  context.printer.table({
    columns: [{ heading: "ROLE" }, { heading: "MAY" }],
    rows: [
      ...roles.map(({ name, permissions: [first, ...others] }) => {
        const more = others.length === 0 ? "" : `, and ${others.length} more`;
        return [name, first === undefined ? "nothing" : `${permissionText(first)}${more}`];
      }),
      ...BUILT_IN_ROLES.map((name) => [name, `${BUILT_IN_ROLE_TEXTS[name]} (built in)`]),
    ],
  });
  context.printer.printJsonDocument("RoleList", {
    roles: roles.map(({ name, permissions }) => ({
      name,
      permissions: permissions.map(permissionJson),
    })),
    builtIn: BUILT_IN_ROLES,
  });
}

export function addRoleCommand({ program, runAction }: CommandLine): void {
  const roleCommand = program
    .command("role")
    .summary("manage roles, which hold permissions on keys")
    .description("A user may do whatever any of its roles allows, and nothing else.")
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  const addRoleSubcommand = (name: string, summary: string): Command =>
    roleCommand
      .command(name)
      .summary(summary)
      .argument("<role>", "the role's name", accessNameArgument("role"));
  addRoleSubcommand("add", "add a role without permissions").action((role: string) =>
    runAction((context) =>
      changeAccessAndPrint(context, [{ kind: "addRole", role }], `Role ${role} created`),
    ),
  );
  roleCommand
    .command("list")
    .summary("list the roles")
    .action(() => runAction(listRoles));
  addRoleSubcommand("get", "show a role's permissions and users").action((role: string) =>
    runAction((context) => printRole(context, role)),
  );
  const grantCommand = addRoleSubcommand(
    "grant-permission",
    "let a role read or write a key, a prefix or a range",
  );
  addExplicitRangeArguments(
    grantCommand.argument("<type>", "read, write or readwrite", parsePermissionType),
  ).action((role: string, type: PermissionType, key: string, end: string | undefined) =>
    runAction((context) => {
      const flags = grantCommand.opts<ExplicitRangeFlags>();
      const { keys, unconfirmed } = parseExplicitSelection(key, end, flags);
      if (unconfirmed !== null) {
        throw new CommandError("usage", `this would cover ${unconfirmed}: add -y to confirm`);
      }
      const change = { kind: "grantPermission", role, type, keys } as const;
      return changeAccessAndPrint(context, [change], `Role ${role} updated`);
    }),
  );
  addRangeArguments(addRoleSubcommand("revoke-permission", "take a permission from a role"))
    // So that the words of a grant also revoke it.
    .addOption(new Option("--range").hideHelp())
    .addOption(new Option("-y, --yes").hideHelp())
    .action((role: string, key: string, end: string | undefined, flags: RangeFlags) =>
      runAction((context) => {
        const change = {
          kind: "revokePermission",
          role,
          keys: parseKeySelection(key, end, flags).keys,
        } as const;
        return changeAccessAndPrint(context, [change], `Permission is revoked from role ${role}`);
      }),
    );
  addRoleSubcommand("delete", "delete a role, and take it from its users").action((role: string) =>
    runAction((context) =>
      changeAccessAndPrint(context, [{ kind: "deleteRole", role }], `Role ${role} deleted`),
    ),
  );
}
