import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { parseMinutes, parseOptions, UsageError, wholeNumber } from "../terminal/read-options.ts";
import { parseInput } from "./input-text.ts";

export const HELP = `Usage: npm run fuzz -- [options]

Feeds mutated inputs to the parsers of external bytes: both APIs, the log, snapshots, data
directories, backups, credentials, imports, recordings, configuration and command lines. A parser
may throw only its own errors, and its time and memory must stay proportional to the input.

  --minutes <n>     how long (default: 1)
  --seed <text>     what the inputs are made from (default: taken from the clock; printed)
  --target <name>   only this one; may be given several times
  --workers <n>     threads (default: one for each core)
  --input <hex>     with one --target: try this input and nothing else; @file reads a file
  --json            print the result as one JSON object
  --help            this text

Exits 0 when nothing broke, 1 on a finding, 2 when it does not understand its arguments, 130 after
Ctrl-C, which prints what was found so far.
`;

export interface Arguments {
  readonly help: boolean;
  readonly minutes: number;
  readonly seed: string;
  /** Null: all. */
  readonly targets: readonly string[] | null;
  readonly workers: number;
  readonly input: Uint8Array | null;
  readonly json: boolean;
}

export function parseArguments(args: readonly string[]): Arguments {
  const { values } = parseOptions({
    args: [...args],
    options: {
      minutes: { type: "string", default: "1" },
      seed: { type: "string", default: String(Date.now()) },
      target: { type: "string", multiple: true },
      workers: { type: "string", default: String(availableParallelism()) },
      input: { type: "string" },
      json: { type: "boolean", default: false },
      help: { type: "boolean", short: "h", default: false },
    },
  });
  const targets = values.target ?? null;
  const input = values.input === undefined ? null : parseInputOption(values.input);
  if (input !== null && targets?.length !== 1) {
    throw new UsageError("--input goes with one --target");
  }
  return {
    help: values.help,
    minutes: parseMinutes(values.minutes),
    seed: values.seed,
    targets,
    workers: wholeNumber("workers", values.workers, 1),
    input,
    json: values.json,
  };
}

function parseInputOption(text: string): Uint8Array {
  const hex = text.startsWith("@") ? readHex(text.slice(1)) : text;
  const input = parseInput(hex);
  if (input === null) throw new UsageError("--input is not hexadecimal, or not valid after gzip:");
  return input;
}

function readHex(path: string): string {
  try {
    return readFileSync(path, "utf8").trim();
  } catch (error) {
    throw new UsageError(`--input: ${path} cannot be read: ${String(error)}`);
  }
}
