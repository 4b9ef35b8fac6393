import type { DeleteAnswer, ListAnswer, PutAnswer, Step } from "@quorate/client/lib";
import { op } from "@quorate/client/lib";
import { textOfBytes } from "@quorate/wire/text";
import { Command, CommanderError } from "commander";

import { addKeyArgument, exactBytes, type KeyFlags, keyOf } from "./key-argument.ts";
import { addPutFlags, type PutChoiceFlags, putChoicesOf } from "./put-flags.ts";
import { addRangeArguments, keysOf, type RangeFlags } from "./range-argument.ts";
import { addSelectFlags, type SelectFlags, selectionOf } from "./select-flags.ts";
import { CommandError } from "../shell/errors.ts";
import { bytesOfGoString } from "../input/go-string.ts";

/** The operation on one line of a transaction. */
export type LineStep = Step<PutAnswer | ListAnswer | DeleteAnswer>;

type OnStep = (step: LineStep) => void;

const WORD = /(?:"(?<quoted>(?:[^"\\]|\\.)*)"|'(?<raw>[^']*)'|(?<bare>[^"'\s]\S*))(?:\s+|$)/uy;

/**
 * Parses a transaction's request: `get`, `put` or `del`, with the same flags as the commands.
 *
 * @throws CommandError `usage`, or RequestError if the client library rejects it.
 */
export function stepOf(line: string): LineStep {
  const steps: LineStep[] = [];
  const program = new Command().exitOverride().configureOutput({ outputError: () => undefined });
  for (const add of [addPut, addGet, addDel]) add(program, (step) => steps.push(step));
  try {
    program.parse(wordsOf(line), { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const message = error.message.replace(/^error: /u, "");
    throw new CommandError("usage", message, { cause: error });
  }
  const [step] = steps;
  if (step !== undefined) return step;
  throw new CommandError("usage", "expected a request: get, put or del");
}

function addPut(program: Command, onStep: OnStep): void {
  addPutFlags(addKeyArgument(program.command("put")).argument("[value]")).action(
    (key: string, value: string | undefined, flags: KeyFlags & PutChoiceFlags) => {
      if (value === undefined && !flags.ignoreValue) {
        throw new CommandError("usage", "the value is missing");
      }
      const bytes = exactBytes(value ?? "", "value");
      onStep(op.put(keyOf(key, flags), bytes, putChoicesOf(flags)));
    },
  );
}

function addGet(program: Command, onStep: OnStep): void {
  addSelectFlags(addRangeArguments(program.command("get"))).action(
    (key: string, end: string | undefined, flags: RangeFlags & SelectFlags) =>
      onStep(op.list(keysOf(key, end, flags).keys, selectionOf(flags))),
  );
}

function addDel(program: Command, onStep: OnStep): void {
  addRangeArguments(program.command("del"))
    .option("--prev-kv", "", false)
    .action((key: string, end: string | undefined, flags: RangeFlags & { prevKv: boolean }) =>
      onStep(op.deleteRange(keysOf(key, end, flags).keys, { prevKv: flags.prevKv })),
    );
}

/** Splits a line into words: bare, `"…"` with Go's escapes, or literal `'…'`. */
function wordsOf(line: string): string[] {
  const words: string[] = [];
  WORD.lastIndex = 0;
  for (let end = 0; end < line.length; end = WORD.lastIndex) {
    const { quoted, raw, bare } = WORD.exec(line)?.groups ?? {};
    const bytes = quoted === undefined ? null : bytesOfGoString(quoted);
    const word = bytes === null ? (raw ?? bare) : textOfBytes(bytes);
    if (word === undefined) {
      throw new CommandError("usage", `invalid quoting at ${line.slice(end)}`);
    }
    words.push(word);
  }
  return words;
}
