import { Writable } from "node:stream";

import type { CommandContext, ProcessContext } from "./context.ts";
import { CommandError } from "../shell/errors.ts";

/**
 * Asks for a secret at the terminal without showing what is typed. `stdin` must be a terminal.
 *
 * @throws CommandError `interrupted` for Ctrl-C or Ctrl-D.
 */
export async function askSecret(
  { stdin, stderr }: ProcessContext,
  prompt: string,
): Promise<string> {
  const { createInterface } = process.getBuiltinModule("node:readline");
  const output = new Writable({ write: (_echo, _encoding, done) => done() });
  const reader = createInterface({ input: stdin, output, terminal: true, historySize: 0 });
  // Print the prompt only now that the terminal has stopped echoing.
  stderr.write(prompt);
  try {
    return await new Promise((resolve, reject) => {
      reader.once("line", resolve);
      reader.once("close", () => reject(new CommandError("interrupted", "no password was given")));
    });
  } finally {
    reader.close();
    stderr.write("\n");
  }
}

/** The flag that gives the user's name, and the environment variable that gives the password. */
type CredentialSourceNames = Readonly<Record<"flag" | "variable", string>>;

const DEFAULT_NAMES: CredentialSourceNames = { flag: "--user", variable: "QUORATE_PASSWORD" };

/**
 * Gets the password for `--user`: from `--user name:password` as in etcdctl, from QUORATE_PASSWORD,
 * or from a prompt. Returns a function instead of a string, so that logging the `CommandContext`
 * that holds it cannot reveal the password.
 */
export async function resolvePassword(
  userFlag: string | undefined,
  processContext: ProcessContext,
  { flag, variable }: CredentialSourceNames = DEFAULT_NAMES,
): Promise<CommandContext["password"]> {
  if (userFlag === undefined) return null;
  const [user = "", ...rest] = userFlag.split(":");
  // A variable that was filled from a file often ends with its line break.
  const inEnvironment = processContext.environment[variable]?.replace(/\r?\n?$/u, "");
  let password = rest.length > 0 ? rest.join(":") : (inEnvironment ?? "");
  if (password === "" && processContext.stdin.isTTY === true) {
    password = await askSecret(processContext, `Password of ${user}: `);
  }
  if (password !== "") return () => password;
  throw new CommandError("usage", `${flag} ${user} needs a password`, {
    why:
      processContext.stdin.isTTY === true
        ? []
        : ["stdin is not a terminal, so the command cannot prompt"],
    try: [`set ${variable}`],
  });
}
