import type { ReadConsistency } from "@quorate/wire";
import { Option } from "commander";

import { type CommandLine, durationArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { rawArgumentBytes } from "../../keys/key-argument.ts";
import { ARGUMENT_HELP, joinNameAndArgument, printReply } from "../../keys/application-call.ts";
import { jsonBytes } from "../../output/json.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { sendRequest } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate query accounts                        after quorate up --app ledger.ts
  quorate query accounts --consistency stale    one node's copy; works without a quorum

Without an answer it exits with 3, or with 8 after --wait.
`;

interface QueryFlags {
  readonly consistency: ReadConsistency;
  readonly maxStaleness?: number;
  readonly wait?: number;
}

async function query(context: CommandContext, queryText: string, flags: QueryFlags): Promise<void> {
  const bytes = rawArgumentBytes(queryText, "query");
  const { consistency, maxStaleness, wait: waitMs = 0 } = flags;
  const freshness = maxStaleness === undefined ? { consistency } : { maxStalenessMs: maxStaleness };
  const reply = await sendRequest(context, { isWrite: false }, (client) =>
    client.query(bytes, { ...freshness, waitMs }),
  );
  if (reply === null) throw noAnswer(waitMs);
  const typedReplyFields = await printReply(context, reply);
  context.printer.printJsonDocument("QueryResult", {
    reply: jsonBytes(reply),
    ...typedReplyFields,
  });
}

function noAnswer(waitMs: number): CommandError {
  return waitMs === 0
    ? new CommandError("notFound", "the query has no answer yet")
    : new CommandError("checkFailed", `the query had no answer within ${formatDuration(waitMs)}`);
}

export function addQueryCommand({ program, runAction }: CommandLine): void {
  program
    .command("query")
    .summary("read your own state machine")
    .description("Sends a query to the state machine that the nodes run, and prints its answer.")
    .argument("<query>", "a typed query's name, or any bytes")
    .argument("[argument]", ARGUMENT_HELP)
    .addOption(
      new Option("--consistency <level>", "a linearizable query sees every acknowledged command")
        .choices(["linearizable", "stale"])
        .default("linearizable"),
    )
    .option(
      "--max-staleness <duration>",
      "allow a stale query that is at most this old",
      durationArgument,
    )
    .option(
      "--wait <duration>",
      "if there is no answer yet, wait this long for one",
      durationArgument,
    )
    .addHelpText("after", EXAMPLES)
    .action((text: string, json: string | undefined, flags: QueryFlags) =>
      runAction((context) => query(context, joinNameAndArgument(text, json), flags)),
    );
}
