import { incrementKey } from "@quorate/client/lib";

import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import {
  addIncrementFlags,
  type IncrementFlags,
  parseIncrementFlags,
} from "../../keys/increment-flags.ts";
import { addKeyArgument, type KeyFlags, parseKey } from "../../keys/key-argument.ts";
import { jsonBytes, jsonCount } from "../../output/json.ts";
import { sendRequest } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate incr visits                  prints the sum; a missing key counts as 0
  quorate incr stock --by -3
  quorate incr logins/ann --ttl 1m     starts again a minute after the key was created

The value is decimal text. Any other value stays as it is, and the command exits 1.
`;

type IncrFlags = KeyFlags & IncrementFlags;

async function incr(context: CommandContext, keyText: string, flags: IncrFlags): Promise<void> {
  const key = parseKey(keyText, flags);
  const choices = parseIncrementFlags(flags);
  const { value, created, revision } = await sendRequest(context, { isWrite: true }, (client) =>
    incrementKey(client, key, choices),
  );
  context.printer.line(String(value));
  context.printer.printJsonDocument("IncrementResult", {
    key: jsonBytes(key),
    value: jsonCount(value),
    created,
    revision: jsonCount(revision),
  });
}

export function addIncrCommand({ program, runAction }: CommandLine): void {
  const command = program
    .command("incr")
    .summary("add to a counter")
    .description("Adds to a key's number exactly once, and prints the sum.");
  addIncrementFlags(addKeyArgument(command))
    .addHelpText("after", EXAMPLES)
    .action((key: string, flags: IncrFlags) => runAction((context) => incr(context, key, flags)));
}
