import { isUtf8 } from "node:buffer";
import { setImmediate as nextTurn } from "node:timers/promises";

import type { KeyEvent, QuorateClient } from "@quorate/client/lib";

import { GRACE_DEFAULT_MS, runJob } from "../../process/job.ts";
import { FORWARDED_SIGNALS } from "../../process/signal-relay.ts";
import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { createAccessDeniedReporter } from "../../keys/denial-notice.ts";
import { CommandError } from "../../shell/errors.ts";
import { exitCodeOf } from "../../shell/exit-codes.ts";
import { quoteGoString } from "../../input/go-string.ts";
import type { Environment } from "../../shell/environment.ts";
import { jsonCount } from "../../output/json.ts";
import { eventFields } from "../../keys/record-json.ts";
import { RecordPrinter } from "../../keys/record-printer.ts";
import { sendRequest } from "../../target/request.ts";
import type { KeySelection, RangeFlags } from "../../keys/range-argument.ts";
import { addRangeArguments, parseKeySelection } from "../../keys/range-argument.ts";

const EXAMPLES = `
Examples:
  quorate watch config                          print new changes until Ctrl-C
  quorate watch users/ --prefix --rev 12        start at revision 12
  quorate watch users/ --prefix -o json | jq .kv.key
  quorate watch config -- sh -c 'case $ETCD_WATCH_EVENT_TYPE in *PUT*) cat > config.json;; esac'
  quorate watch -- -key -- ./on-change.sh       a key that begins with a dash

Each change is delivered once and in order, even if nodes fail. It is printed as three lines: type,
key and value. --prev-kv adds the previous key and value after the type.
A command runs once per change, with the value on standard input and the key, if it is text, in
QUORATE_WATCH_KEY. As in etcdctl, it also gets ETCD_WATCH_REVISION and, as quoted Go strings,
ETCD_WATCH_EVENT_TYPE ("PUT" or "DELETE"), ETCD_WATCH_KEY and ETCD_WATCH_VALUE.
For a deletion, its input is empty. If the key's TTL or lease ran out, QUORATE_WATCH_REASON is
"expired", and so is the field "reason" of -o json. The watch stops if the command fails.
`;

interface WatchFlags extends RangeFlags {
  readonly rev?: number;
  readonly prevKv: boolean;
}

/** Size limit for one environment variable of the command. Linux allows 128 KiB. */
const ENV_VARIABLE_MAX_BYTES: number = 100 * 1024;

async function watch(
  context: CommandContext,
  { keys }: KeySelection,
  { rev = 0, prevKv }: WatchFlags,
  command: readonly string[],
): Promise<number | void> {
  const { printer } = context;
  return await sendRequest(context, { isWrite: false }, async (client) => {
    const startRevision = await resolveStartRevision(client, keys, rev);
    printer.trace(`watching from revision ${startRevision}`);
    const options = { startRevision, prevKv, onDisconnect: createAccessDeniedReporter(printer) };
    for await (const { revision, events } of client.watch(keys, options)) {
      for (const event of events) {
        await print(context, event, { revision, prevKv });
        if (command.length === 0) continue;
        const signalCode = await runForEvent(context, event, revision, command);
        if (signalCode !== null) return signalCode;
      }
    }
    return undefined;
  });
}

/**
 * The revision from which to watch. This sends a read even if `rev` is given, so that a mistyped
 * endpoint causes an error. The watch itself would retry forever.
 */
async function resolveStartRevision(
  client: QuorateClient,
  keys: KeySelection["keys"],
  rev: number,
): Promise<number> {
  // Read from the watched keys, because the user may have no permission for any others.
  const records = client.range(keys, { limit: 1, keysOnly: true });
  for await (const _record of records) break;
  return rev === 0 ? records.revision + 1 : rev;
}

async function print(
  { printer }: CommandContext,
  event: KeyEvent,
  { revision, prevKv }: { readonly revision: number; readonly prevKv: boolean },
): Promise<void> {
  if (printer.format === "json") {
    const fields = { revision: jsonCount(revision), ...eventFields(event, prevKv) };
    await printer.printJsonLine("WatchEvent", fields);
    return;
  }
  const recordPrinter = new RecordPrinter(printer);
  await recordPrinter.line(event.type.toUpperCase());
  await recordPrinter.records(event.prevKv === null ? [event.kv] : [event.prevKv, event.kv]);
  await recordPrinter.end();
}

/** Returns the exit code with which a signal ends the watch, or null if the watch goes on. */
async function runForEvent(
  { environment }: CommandContext,
  event: KeyEvent,
  revision: number,
  commandArgs: readonly string[],
): Promise<number | null> {
  // If the output was closed, let that end the process before a job starts.
  await nextTurn();
  const { code, signalCode } = await runJob(commandArgs, {
    environment: { ...environment, ...eventEnvironment(event, revision) },
    input: event.kv.value,
    isDetached: false,
    graceMs: GRACE_DEFAULT_MS,
    stopSignals: FORWARDED_SIGNALS,
  });
  if (code === 0 || signalCode !== null) return signalCode;
  // Treat an interrupted child as our own interrupt. Ctrl-C reaches both processes, and Node.js may
  // report the child's exit before it delivers our signal.
  const reason = code === exitCodeOf("interrupted") ? "interrupted" : "failed";
  throw new CommandError(reason, `${commandArgs.join(" ")} exited with code ${code}`, {
    why: [`it was handling a change at revision ${revision}`],
    try: [`repeat this command with --rev ${revision}   (resumes at this change)`],
  });
}

function eventEnvironment({ type, kv, reason }: KeyEvent, revision: number): Environment {
  const value = quoteGoString(kv.value);
  const isText = isUtf8(kv.key) && !kv.key.includes(0);
  return {
    ETCD_WATCH_REVISION: String(revision),
    ETCD_WATCH_EVENT_TYPE: `"${type.toUpperCase()}"`,
    ETCD_WATCH_KEY: quoteGoString(kv.key),
    ...(Buffer.byteLength(value) <= ENV_VARIABLE_MAX_BYTES ? { ETCD_WATCH_VALUE: value } : {}),
    // Set for every event, so that a command cannot inherit the reason from an outer watch.
    QUORATE_WATCH_REASON: reason ?? "",
    ...(isText ? { QUORATE_WATCH_KEY: Buffer.from(kv.key).toString("utf8") } : {}),
  };
}

export function addWatchCommand({ program, args, runAction }: CommandLine): void {
  const command = program
    .command("watch")
    .summary("stream changes to keys")
    .description("Prints each change to a key or range, and optionally runs a command for it.");
  addRangeArguments(command)
    .argument("[command...]", "command to run for each change, after --")
    .option(
      "--rev <n>",
      "start at this revision (default: the next one)",
      wholeNumberArgument("--rev", 0, Number.MAX_SAFE_INTEGER),
    )
    .option("--prev-kv", "also print the previous key and value", false)
    .addHelpText("after", EXAMPLES)
    .action((key: string, _end: string | undefined, _commandArgs: string[], flags: WatchFlags) => {
      const [rangeArgs, commandArgs] = splitOperands(command.args, args);
      const selection = parseKeySelection(key, rangeArgs[1], flags);
      if (rangeArgs.length > 2) {
        throw new CommandError("usage", "too many arguments: put -- before the command to run");
      }
      return runAction((context) => watch(context, selection, flags, commandArgs));
    });
}

/**
 * Separates the range from the command. range_end is optional, so only a `--` after the key shows
 * where the command begins. A `--` before the key just ends the flags.
 */
function splitOperands(
  operands: readonly string[],
  args: readonly string[],
): [range: readonly string[], command: readonly string[]] {
  if (!args.includes("--")) return [operands, []];
  // The parser has removed the first -- from the operands, and has kept any others.
  const first = operands.length - (args.length - args.indexOf("--") - 1);
  if (first > 0) return [operands.slice(0, first), operands.slice(first)];
  const second = operands.indexOf("--", 1);
  return second === -1 ? [operands, []] : [operands.slice(0, second), operands.slice(second + 1)];
}
