import assert from "node:assert/strict";

import { type LeaseId, op, type QuorateClient } from "@quorate/client/lib";

import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { addIncrementFlags, type IncrementFlags } from "../../keys/increment-flags.ts";
import { addKeyArgument, type KeyFlags, parseKey } from "../../keys/key-argument.ts";
import { leaseTtlArgument } from "../../keys/lease-arguments.ts";
import { jsonBytes, jsonCount } from "../../output/json.ts";
import { CommandError } from "../../shell/errors.ts";
import { sendRequest } from "../../target/request.ts";
import { withNewLease } from "./put.ts";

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

async function sendIncrement(client: QuorateClient, key: Uint8Array, flags: IncrFlags) {
  const send = async (lease: LeaseId | null) => {
    const result = await client.txn({ success: [op.increment(key, { by: flags.by, lease })] });
    assert.ok(result.succeeded, "a transaction without conditions succeeds");
    return { ...result.responses[0], revision: result.revision };
  };
  if (flags.ttl === undefined) return await send(flags.lease ?? null);
  return await withNewLease(client, flags.ttl, async (lease) => {
    const result = await send(lease);
    // A script that counts would otherwise leave an empty lease with each call. The increment has
    // taken effect, so a failure here must not be reported: the lease then just expires.
    if (!result.created) await client.revokeLease(lease).catch(() => undefined);
    return result;
  });
}

async function incr(context: CommandContext, keyText: string, flags: IncrFlags): Promise<void> {
  const key = parseKey(keyText, flags);
  if (flags.ttl !== undefined && flags.lease !== undefined) {
    throw new CommandError("usage", "--ttl and --lease cannot be combined");
  }
  const { value, created, revision } = await sendRequest(context, { isWrite: true }, (client) =>
    sendIncrement(client, key, flags),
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
      "if the key is new, delete it after this time: 60 (seconds), 10m",
      leaseTtlArgument,
    )
    .addHelpText("after", EXAMPLES)
    .action((key: string, flags: IncrFlags) => runAction((context) => incr(context, key, flags)));
}
