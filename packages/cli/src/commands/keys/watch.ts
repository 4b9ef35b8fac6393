import { isUtf8 } from "node:buffer";

import type { KeyEvent, QuorateClient } from "@quorate/wire/client";

import { ChildCommand } from "../../process/child-command.ts";
import type { CommandLine } from "../../shell/command-line.ts";
import { wholeNumberArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { goString } from "../../shell/go-string.ts";
import type { Environment } from "../../shell/environment.ts";
import { jsonCount } from "../../output/json.ts";
import { eventFields } from "../../output/record-json.ts";
import { RecordText } from "../../output/record-text.ts";
import { countAfterDashes } from "../../shell/words-after-dashes.ts";
import { requestKeys } from "./keys.ts";
import type { NamedKeys, RangeFlags } from "./range-argument.ts";
import { addRangeArguments, keysOf } from "./range-argument.ts";

const EXAMPLES = `
Examples:
  quorate watch config                          from now on, until Ctrl-C
  quorate watch users/ --prefix --rev 12        each change from revision 12 on
  quorate watch users/ --prefix -o json | jq .kv.key
  quorate watch config -- sh -c 'cat > config.json && reload'

Each change comes once and in order, also where nodes fail. A change is its type, key and value, each
on a line; --prev-kv puts what the key held before in front of them.

A command runs once for each change. It reads the value from standard input, and has the key in
QUORATE_WATCH_KEY, where that is text. As of etcdctl it also gets, in quotes as Go writes them,
ETCD_WATCH_EVENT_TYPE ("PUT" or "DELETE"), ETCD_WATCH_KEY and ETCD_WATCH_VALUE, and
ETCD_WATCH_REVISION. If it fails, the watch ends.
`;

interface WatchFlags extends RangeFlags {
  readonly rev?: number;
  readonly prevKv: boolean;
}

/** Longest variable of a command's environment: Linux takes 128 KiB. */
const VARIABLE_MAX_BYTES: number = 100 * 1024;

/** Some key to ask for: only the store's revision is of interest. */
const ANY_KEY = "\0";

async function watch(
  context: CommandContext,
  { keys }: NamedKeys,
  { rev = 0, prevKv }: WatchFlags,
  command: readonly string[],
): Promise<void> {
  const { printer } = context;
  await requestKeys(context, { isWrite: false }, async (client) => {
    const startRevision = await firstRevision(client, rev);
    printer.trace(`watches from revision ${startRevision} on`);
    for await (const { revision, events } of client.watch(keys, { startRevision, prevKv })) {
      for (const event of events) {
        await print(context, event, { revision, prevKv });
        if (command.length > 0) await runFor(context, event, revision, command);
      }
    }
  });
}

/** A watch waits for a node for ever. Whoever mistyped an endpoint is told by this. */
async function firstRevision(client: QuorateClient, rev: number): Promise<number> {
  const { revision } = await client.get(ANY_KEY);
  return rev === 0 ? revision + 1 : rev;
}

async function print(
  { printer }: CommandContext,
  event: KeyEvent,
  { revision, prevKv }: { readonly revision: number; readonly prevKv: boolean },
): Promise<void> {
  if (printer.format === "json") {
    const fields = { revision: jsonCount(revision), ...eventFields(event, prevKv) };
    await printer.entry("WatchEvent", fields);
    return;
  }
  const text = new RecordText(printer);
  await text.line(event.type.toUpperCase());
  await text.records(event.prevKv === null ? [event.kv] : [event.prevKv, event.kv]);
  await text.end();
}

async function runFor(
  { environment }: CommandContext,
  event: KeyEvent,
  revision: number,
  words: readonly string[],
): Promise<void> {
  const child = await ChildCommand.start(words, {
    environment: { ...environment, ...variablesOf(event, revision) },
    input: event.kv.value,
    isApart: false,
  });
  const code = await child.ended;
  if (code === 0) return;
  throw new CommandError("failed", `${words.join(" ")} ended with exit code ${code}`, {
    why: [`it was told of a change of revision ${revision}`],
    try: [`quorate watch --rev ${revision} …   (goes on with this change)`],
  });
}

function variablesOf({ type, kv }: KeyEvent, revision: number): Environment {
  const value = goString(kv.value);
  const isText = isUtf8(kv.key) && !kv.key.includes(0);
  return {
    ETCD_WATCH_REVISION: String(revision),
    ETCD_WATCH_EVENT_TYPE: `"${type.toUpperCase()}"`,
    ETCD_WATCH_KEY: goString(kv.key),
    ...(Buffer.byteLength(value) <= VARIABLE_MAX_BYTES ? { ETCD_WATCH_VALUE: value } : {}),
    ...(isText ? { QUORATE_WATCH_KEY: Buffer.from(kv.key).toString("utf8") } : {}),
  };
}

export function addWatchCommand({ program, args, act }: CommandLine): void {
  const command = program
    .command("watch")
    .summary("tell each change of keys")
    .description("Tells each change of some keys, and runs a command for it.");
  addRangeArguments(command)
    .argument("[command...]", "behind --: runs for each change")
    .option(
      "--rev <n>",
      "the first revision that is told; default: the next one",
      wholeNumberArgument("--rev", 0, Number.MAX_SAFE_INTEGER),
    )
    .option("--prev-kv", "also what the key held before", false)
    .addHelpText("after", EXAMPLES)
    .action((key: string, _end: string | undefined, _words: string[], flags: WatchFlags) => {
      // A range_end may be left out: only the -- tells where the command begins.
      const words = command.args.slice(0, command.args.length - countAfterDashes(args));
      const named = keysOf(key, words[1], flags);
      if (words.length > 2) throw new CommandError("usage", "a command to run stands behind --");
      return act((context) => watch(context, named, flags, command.args.slice(words.length)));
    });
}
