import { buffer } from "node:stream/consumers";

import { decodeFile } from "@quorate/wire/text";
import { type Command, Option } from "commander";

import type { CommandContext } from "../input/context.ts";
import { checkInput } from "../input/input-file.ts";
import { CommandError } from "../shell/errors.ts";
import { askSecret } from "../input/password.ts";

export interface PasswordFlags {
  /** False with `--no-password`. */
  readonly password: boolean;
  readonly passwordStdin: boolean;
  readonly newUserPassword?: string;
  readonly interactive?: string;
}

/** The hidden flags are etcdctl's. A password on a command line is visible to other processes. */
export function addPasswordFlags(command: Command, withoutOne: string): Command {
  return command
    .option("--password-stdin", "read the password from standard input", false)
    .option("--no-password", withoutOne)
    .addOption(new Option("--new-user-password <password>").hideHelp())
    .addOption(new Option("--interactive <bool>").choices(["true", "false"]).hideHelp());
}

/**
 * The password to set, or null for none.
 *
 * @param inline the part after the colon in `name:password`.
 * @param isOptional whether to go without one, instead of prompting, if no flag gives it.
 * @throws CommandError `usage`.
 */
export async function newPassword(
  context: CommandContext,
  flags: PasswordFlags,
  { inline, isOptional }: { readonly inline?: string; readonly isOptional: boolean },
): Promise<string | null> {
  const isPiped = flags.passwordStdin || flags.interactive === "false";
  const given = [inline, flags.newUserPassword].filter((one) => one !== undefined);
  if (given.length + Number(isPiped) + Number(!flags.password) > 1) {
    throw new CommandError("usage", "give the password in one way only, or --no-password");
  }
  const password = isPiped ? await readPiped(context) : given[0];
  if (password !== undefined) return nonEmpty(password);
  return !flags.password || isOptional ? null : await prompt(context);
}

async function readPiped({ stdin }: CommandContext): Promise<string> {
  checkInput(stdin);
  const password = decodeFile(await buffer(stdin))?.replace(/[\r\n]+$/u, "");
  if (password !== undefined && !/[\r\n]/u.test(password)) return password;
  throw new CommandError("usage", "standard input must be one line of text: the password");
}

async function prompt(context: CommandContext): Promise<string> {
  if (context.stdin.isTTY !== true) {
    throw new CommandError("usage", "no password was given", {
      why: ["stdin is not a terminal, so the command cannot prompt"],
      try: ["add --password-stdin", "add --no-password"],
    });
  }
  const password = nonEmpty(await askSecret(context, "New password: "));
  if (password === (await askSecret(context, "Repeat it: "))) return password;
  throw new CommandError("usage", "the two passwords differ: nothing was changed");
}

function nonEmpty(password: string): string {
  if (password !== "") return password;
  throw new CommandError("usage", "the password is empty", { try: ["add --no-password"] });
}
