import { textOfBytes } from "@quorate/wire/text";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { createAccessDeniedReporter } from "../../keys/denial-notice.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonBytes, jsonCount } from "../../output/json.ts";
import { RecordPrinter } from "../../keys/record-printer.ts";
import { rawArgumentBytes } from "../../keys/key-argument.ts";
import { sendRequest } from "../../target/request.ts";
import { holderTtlOption, holderTtlMs } from "../../keys/lease-arguments.ts";
import { holdUntilInterrupted, requireClusterReachable } from "./lock.ts";

const EXAMPLES = `
Examples:
  quorate elect scheduler 10.0.0.7:8080   wait to be elected, then lead until Ctrl-C
  quorate elect --listen scheduler        print the current leader, then each new one

Prints the leader's key and its value, each on its own line. Once the cluster has replied, a waiting
candidate outlasts any outage, whatever --timeout says.
`;

interface ElectFlags {
  readonly listen: boolean;
  readonly ttl: number | null;
}

interface LeaderInfo {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The fencing token, which increases with each leader. */
  readonly token: number;
}

async function printLeader(
  { printer }: CommandContext,
  { key, value, token }: LeaderInfo,
): Promise<void> {
  if (printer.format === "json") {
    const fields = { key: jsonBytes(key), value: jsonBytes(value), token: jsonCount(token) };
    await printer.printJsonLine("Leader", fields);
    return;
  }
  const recordPrinter = new RecordPrinter(printer);
  await recordPrinter.key(key);
  await recordPrinter.value(value);
  await recordPrinter.end();
}

function campaignAndLead(
  context: CommandContext,
  name: Uint8Array,
  value: Uint8Array,
  ttl: number | null,
): Promise<void> {
  const interruptSignal = context.interrupts.enableGracefulStop();
  return sendRequest(context, { isWrite: true }, async (client) => {
    try {
      await requireClusterReachable(client, name, interruptSignal);
      const ttlMs = holderTtlMs(ttl);
      await using leadership = await client.campaign(name, value, {
        ttlMs,
        signal: interruptSignal,
      });
      const { key, token, signal } = leadership;
      await printLeader(context, { key, value, token });
      await holdUntilInterrupted(`leadership of "${textOfBytes(name)}"`, signal, interruptSignal);
    } catch (error) {
      interruptSignal.throwIfAborted();
      throw error;
    }
  });
}

function listen(context: CommandContext, name: Uint8Array): Promise<void> {
  return sendRequest(context, { isWrite: false }, async (client) => {
    // `observe` retries forever. Do one read first, so that a mistyped endpoint causes an error.
    await client.leader(name);
    const onDisconnect = createAccessDeniedReporter(context.printer);
    for await (const { key, value, createRevision } of client.observe(name, { onDisconnect })) {
      await printLeader(context, { key, value, token: createRevision });
    }
  });
}

function elect(
  context: CommandContext,
  [nameText, valueText]: readonly [string, string | undefined],
  flags: ElectFlags,
): Promise<void> {
  const name = rawArgumentBytes(nameText, "key");
  if (flags.listen && valueText === undefined) return listen(context, name);
  if (!flags.listen && valueText !== undefined) {
    return campaignAndLead(context, name, rawArgumentBytes(valueText, "value"), flags.ttl);
  }
  throw new CommandError("usage", "elect takes either a value or --listen", {
    try: [`quorate elect scheduler me`, "quorate elect --listen scheduler"],
  });
}

export function addElectCommand({ program, runAction }: CommandLine): void {
  program
    .command("elect")
    .summary("join or observe an application's leader election")
    .description(
      "Campaigns in a named election among clients. This does not affect the Raft leader.",
    )
    .argument("<name>", "name of the election")
    .argument("[value]", "value to publish while leading")
    .option("-l, --listen", "observe the election without campaigning", false)
    .addOption(holderTtlOption())
    .addHelpText("after", EXAMPLES)
    .action((name: string, value: string | undefined, flags: ElectFlags) =>
      runAction((context) => elect(context, [name, value], flags)),
    );
}
