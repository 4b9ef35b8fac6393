import { VALUE_MAX_BYTES } from "@quorate/wire";

import type { CommandLine } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonBytes, jsonCount } from "../../output/json.ts";
import { formerFields } from "../../output/record-json.ts";
import { RecordText } from "../../output/record-text.ts";
import type { Input } from "../../shell/input-file.ts";
import { openInput } from "../../shell/input-file.ts";
import type { KeyFlags } from "./key-argument.ts";
import { addKeyArgument, exactBytes, keyOf } from "./key-argument.ts";
import { requestKeys } from "./keys.ts";
import type { PutChoiceFlags } from "./put-flags.ts";
import { addPutFlags, putChoicesOf } from "./put-flags.ts";
import type { ConditionFlags } from "./write-condition.ts";
import { addIfRevision, ifRevisionOf } from "./write-condition.ts";

const EXAMPLES = `
Examples:
  quorate put hello world
  quorate put config < config.json          the value is what stdin holds, byte for byte
  quorate put config --file config.json     the same of a file
  quorate put lock me --if-absent           exit code 7 where somebody has it
  quorate put job/7 me --lease 5f3a9c       deleted when that lease ends: quorate lease --help
  quorate put -- -key- -value-              keys and values that begin with a dash
`;

interface PutFlags extends ConditionFlags, KeyFlags, PutChoiceFlags {
  readonly file?: string;
}

/** All that is there, byte for byte: no encoding, no line end is touched. */
async function readValue(input: Input, from: string): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of input) {
    const bytes = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    chunks.push(bytes);
    sizeBytes += bytes.byteLength;
    if (sizeBytes <= VALUE_MAX_BYTES) continue;
    throw new CommandError(
      "failed",
      `a value has at most ${VALUE_MAX_BYTES} bytes, ${from} has more`,
    );
  }
  return Buffer.concat(chunks);
}

/** The value that is to be put: an argument, a file, or else what standard input holds. */
async function valueOf(
  context: CommandContext,
  text: string | undefined,
  { file, ignoreValue }: PutFlags,
): Promise<Uint8Array> {
  const given = [text, file, ignoreValue ? "" : undefined].filter((one) => one !== undefined);
  if (given.length > 1) {
    throw new CommandError("usage", "there is more than one value", {
      why: ["a value is an argument, or in --file, or the one that --ignore-value keeps"],
    });
  }
  if (ignoreValue) return new Uint8Array(0);
  if (text !== undefined && text !== "-") return exactBytes(text, "value");
  if (file !== undefined && file !== "-") return readValue(await openInput(context, file), file);
  const { stdin, printer } = context;
  if (stdin.isTTY === true) printer.note("type the value, then Enter and Ctrl-D");
  return readValue(await openInput(context, "-"), "stdin");
}

async function put(
  context: CommandContext,
  [keyText, valueText]: readonly [string, string | undefined],
  flags: PutFlags,
): Promise<void> {
  const key = keyOf(keyText, flags);
  const ifRevision = ifRevisionOf(flags);
  const choices = putChoicesOf(flags);
  const value = await valueOf(context, valueText, flags);
  const began = performance.now();
  const result = await requestKeys(context, { isWrite: true }, (client) =>
    client.put(key, value, { ifRevision, ...choices }),
  );
  const tookMs = performance.now() - began;
  const { printer } = context;
  const facts = `(revision ${result.revision}, ${formatDuration(tookMs)})`;
  printer.line(printer.isTerminal ? `OK ${printer.paint("dim", facts)}` : "OK");
  const former = result.prevKv ?? null;
  if (printer.format !== "json" && former !== null) {
    const text = new RecordText(printer);
    await text.record(former);
    await text.end();
  }
  printer.document("PutResult", {
    key: jsonBytes(key),
    revision: jsonCount(result.revision),
    index: jsonCount(result.index),
    term: jsonCount(result.term),
    created: result.created,
    ...(flags.prevKv ? { prevKv: formerFields(former) } : {}),
    durationUs: Math.round(tookMs * 1_000),
  });
}

export function addPutCommand({ program, act }: CommandLine): void {
  const command = program
    .command("put")
    .summary("write a key")
    .description("Writes a key. Returns when a majority has the change on disk.");
  addKeyArgument(command).argument(
    "[value]",
    "text, or any bytes; -, or none at all, reads them from stdin",
  );
  addPutFlags(addIfRevision(command))
    .option("--if-absent", "only if there is no such key; else exit code 7")
    .option("--file <file>", "the value is what this file holds")
    .addHelpText("after", EXAMPLES)
    .action((key: string, value: string | undefined, flags: PutFlags) =>
      act((context) => put(context, [key, value], flags)),
    );
}
