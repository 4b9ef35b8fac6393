import { createInterface } from "node:readline/promises";

import type { CommandContext } from "./context.ts";
import { CommandError } from "../shell/errors.ts";

/**
 * Asks for confirmation before a step that cannot be undone, unless `-y` was given.
 *
 * @throws CommandError `usage` if there is neither a terminal nor `-y`, `failed` for any answer but
 *   yes.
 */
export async function confirm(
  context: CommandContext,
  question: string,
  isConfirmed: boolean,
): Promise<void> {
  if (isConfirmed) return;
  if (context.stdin.isTTY !== true) {
    throw new CommandError("usage", `${question} Add -y to confirm`, {
      why: ["stdin is not a terminal, so the command cannot prompt"],
    });
  }
  const prompt = createInterface({ input: context.stdin, output: process.stderr });
  try {
    const answer = await prompt.question(`${question} [y/N] `);
    if (/^y(?:es)?$/iu.test(answer.trim())) return;
  } finally {
    prompt.close();
  }
  throw new CommandError("failed", "not confirmed: nothing was changed");
}
