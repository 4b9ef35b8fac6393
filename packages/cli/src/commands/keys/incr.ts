import { incrementKey } from "@quorate/client/lib";
import { LIMITS } from "@quorate/wire";

import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { addIncrementFlags, type IncrementFlags } from "../../keys/increment-flags.ts";
import { addKeyArgument, type KeyFlags, parseKey } from "../../keys/key-argument.ts";
import { leaseTtlArgument } from "../../keys/lease-arguments.ts";
import { jsonBytes, jsonCount } from "../../output/json.ts";
import { CommandError } from "../../shell/errors.ts";
import { sendRequest } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate incr visits                  prints the sum; a missing key counts as 0
  quorate incr stock --by -3
  quorate incr logins/ann --ttl 1m     starts again a minute after the key was created

The value is decimal text. Any other value stays as it is, and the command exits 1.
`;

interface IncrFlags extends KeyFlags, IncrementFlags {
  readonly ttl?: number;
}

async function incr(context: CommandContext, keyText: string, flags: IncrFlags): Promise<void> {
  const key = parseKey(keyText, flags);
  if (flags.ttl !== undefined && flags.lease !== undefined) {
    throw new CommandError("usage", "--ttl and --lease cannot be combined");
  }
  const minMs = LIMITS.leaseTtlMinMs.value;
  if (flags.ttl !== undefined && flags.ttl < minMs) {
    throw new CommandError("usage", `--ttl must be at least ${minMs / 1000}s, the shortest lease`);
  }
  const expiry = flags.ttl === undefined ? { lease: flags.lease ?? null } : { ttlMs: flags.ttl };
  const { value, created, revision } = await sendRequest(context, { isWrite: true }, (client) =>
    incrementKey(client, key, { by: flags.by, ...expiry }),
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
    .option(
      "--ttl <duration>",
      "if the key is new or has no TTL, delete it after this time: 60 (seconds), 10m",
      leaseTtlArgument,
    )
    .addHelpText("after", EXAMPLES)
    .action((key: string, flags: IncrFlags) => runAction((context) => incr(context, key, flags)));
}
