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
  quorate query --timers remind/                the timers whose ids begin with remind/
  quorate query --state orders.lamp             a part of the state

Without an answer it exits with 3, or with 8 after --wait.

--timers and --state ask the leader, need the admin on a secure cluster, and run none of the
module's code. A timer's line has its due time, id, command, argument, failures and last error.
`;

const QUERY_ONLY_FLAGS = ["consistency", "maxStaleness", "wait"];

interface QueryFlags {
  readonly consistency: ReadConsistency;
  readonly maxStaleness?: number;
  readonly wait?: number;
  readonly timers?: string;
  readonly state?: string;
}

async function list(context: CommandContext, { timers, state = "" }: QueryFlags): Promise<void> {
  const { printState, printTimers } = await import("../../keys/machine-listing.ts");
  await sendRequest(context, { isWrite: false }, (client) =>
    timers === undefined
      ? printState(client, context.printer, state)
      : printTimers(client, context.printer, timers),
  );
}

function run(
  context: CommandContext,
  text: string | undefined,
  json: string | undefined,
  flags: QueryFlags,
): Promise<void> {
  const isListing = (flags.timers ?? flags.state) !== undefined;
  if (isListing && text === undefined) return list(context, flags);
  if (!isListing && text !== undefined) {
    return query(context, joinNameAndArgument(text, json), flags);
  }
  throw new CommandError(
    "usage",
    "query needs exactly one of a query's name, --timers and --state",
    {
      try: ["quorate query NAME", "quorate query --timers", "quorate query --state"],
    },
  );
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
    .argument("[query]", "a typed query's name, or any bytes")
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
    .addOption(
      new Option("--timers [prefix]", "list the timers in the order in which they will run")
        .preset("")
        .conflicts(["state", ...QUERY_ONLY_FLAGS]),
    )
    .addOption(
      new Option("--state [path]", "print the state, or a part of it, as JSON")
        .preset("")
        .conflicts(QUERY_ONLY_FLAGS),
    )
    .addHelpText("after", EXAMPLES)
    .action((text: string | undefined, json: string | undefined, flags: QueryFlags) =>
      runAction((context) => run(context, text, json, flags)),
    );
}
