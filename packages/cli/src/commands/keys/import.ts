import { statSync } from "node:fs";
import { addAbortSignal } from "node:stream";

import type { CommandLine } from "../../shell/command-line.ts";
import { wholeNumberArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { openInput, pathOf } from "../../shell/input-file.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import { KeyWriter } from "../../transfer/key-writer.ts";
import { readKeys } from "../../transfer/read-keys.ts";
import type { NumberedKey } from "../../transfer/read-keys.ts";
import { withNextStep } from "../../transfer/run-failure.ts";
import { quoteForShell } from "../../cluster/way-in.ts";
import type { KeyFlags } from "./key-argument.ts";
import { addKeyBase64, bytesOfKey, startsWith } from "./key-argument.ts";
import { requestKeys } from "./keys.ts";

const EXAMPLES = `
Examples:
  quorate import backup.ndjson
  quorate import backup.ndjson --prefix users/   only some of its keys
  zcat backup.ndjson.gz | quorate import -
  jq -c '{key: .name, value: .address}' hosts.json | quorate import -

A file of your own has a line for each key: {"key":"a","value":"1"}, and {"base64":"AP8="} in place of a
text that is none. It is checked as a whole before anything is put; standard input is not.

Keys that are in the store and not in the file stay. Keys that hold their value already are not put
again: after an interruption, the same command goes on. Keys get new revisions. Those that had a lease
are left out, as they went with the program that put them; --leased puts them for good.
`;

interface ImportFlags extends KeyFlags {
  readonly prefix: string;
  readonly leased: boolean;
  readonly ifAbsent: boolean;
  readonly fromLine: number;
}

async function importKeys(
  context: CommandContext,
  file: string,
  flags: ImportFlags,
): Promise<void> {
  const { written, unchanged, leased } = await new ImportRun(context, file, flags).run();
  const { printer } = context;
  const others = unchanged === 0 ? "" : `; ${unchanged} were there already`;
  printer.line(`imported ${written} keys${others}`);
  if (leased > 0) printer.note(`left out ${leased} keys that had a lease: --leased puts them, too`);
  printer.document("ImportResult", { written, unchanged, leftOut: leased });
}

interface Imported {
  readonly written: number;
  readonly unchanged: number;
  /** Keys that were left out because they had a lease. */
  readonly leased: number;
}

/** One run from the first line that is wanted to the end of the file. */
class ImportRun {
  readonly #context: CommandContext;
  readonly #file: string;
  readonly #flags: ImportFlags;
  readonly #prefix: Uint8Array;
  readonly #signal: AbortSignal;
  /** Keys that were read, and all that the file has; null: nobody knows. */
  #read = 0;
  #total: number | null = null;
  #leased = 0;
  /** Whoever goes on begins here. */
  #nextLine: number;

  constructor(context: CommandContext, file: string, flags: ImportFlags) {
    this.#context = context;
    this.#file = file;
    this.#flags = flags;
    this.#prefix = bytesOfKey(flags.prefix, flags);
    this.#signal = context.interrupts.claim();
    this.#nextLine = flags.fromLine;
  }

  async run(): Promise<Imported> {
    const { stderr, options } = this.#context;
    const progress = new ProgressLine(stderr, options.quiet);
    try {
      progress.show(() => `checks the file: ${this.#read} keys`);
      if (isPlainFile(this.#file)) await this.#check();
      const began = performance.now();
      progress.show(
        () => `imports: ${this.#share()} in ${formatDuration(performance.now() - began)}`,
      );
      return await this.#import();
    } catch (error) {
      throw this.#explain(error);
    } finally {
      progress.end();
    }
  }

  #share(): string {
    return this.#total === null ? `${this.#read} keys` : `${this.#read} of ${this.#total} keys`;
  }

  async #keys(): Promise<AsyncIterable<NumberedKey>> {
    return readKeys(addAbortSignal(this.#signal, await openInput(this.#context, this.#file)));
  }

  /** Nothing is put of a file with a mistake. */
  async #check(): Promise<void> {
    for await (const _key of await this.#keys()) this.#read += 1;
    this.#total = this.#read;
    this.#read = 0;
  }

  async #import(): Promise<Imported> {
    return requestKeys(this.#context, { isWrite: true }, async (client) => {
      const writer = new KeyWriter(client, this.#flags);
      try {
        for await (const key of await this.#keys()) {
          this.#read += 1;
          if (this.#isWanted(key)) await writer.add(key);
          this.#nextLine = key.line + 1;
        }
        await writer.end();
      } catch (error) {
        await writer.settle();
        this.#nextLine = writer.firstMissing ?? this.#nextLine;
        throw error;
      }
      return { written: writer.written, unchanged: writer.unchanged, leased: this.#leased };
    });
  }

  /** What went wrong, and from which line on the work can go on. */
  #explain(error: unknown): unknown {
    const isInterrupted = error instanceof Error && error.name === "AbortError";
    const cause: unknown = isInterrupted ? this.#signal.reason : error;
    const line = this.#nextLine;
    if (line <= this.#flags.fromLine) return cause;
    const why = `what stands before line ${line} is in the store`;
    return withNextStep(cause, { why, try: [this.#commandFrom(line)] });
  }

  #isWanted({ key, line, isLeased }: NumberedKey): boolean {
    if (line < this.#flags.fromLine || !startsWith(key, this.#prefix)) return false;
    if (!isLeased || this.#flags.leased) return true;
    this.#leased += 1;
    return false;
  }

  /** The same command from a line on. */
  #commandFrom(line: number): string {
    const { prefix, keyBase64, leased, ifAbsent } = this.#flags;
    const words = [
      ["quorate import", quoteForShell(this.#file)],
      prefix === "" ? [] : ["--prefix", quoteForShell(prefix)],
      keyBase64 ? ["--key-base64"] : [],
      leased ? ["--leased"] : [],
      ifAbsent ? ["--if-absent"] : [],
      ["--from-line", String(line)],
    ];
    return words.flat().join(" ");
  }
}

/** Whether it can be read twice. */
function isPlainFile(file: string): boolean {
  return file !== "-" && (statSync(pathOf(file), { throwIfNoEntry: false })?.isFile() ?? false);
}

export function addImportCommand({ program, act }: CommandLine): void {
  const command = program
    .command("import")
    .summary("put the keys of a file")
    .description("Puts the keys of a file that export wrote, or that you wrote yourself.")
    .argument("<file>", "what to read; -: standard input")
    .option("--prefix <key>", "only the keys that begin with it", "")
    .option("--if-absent", "keys that are there keep what they hold", false)
    .option("--leased", "also keys that had a lease: they stay until they are deleted", false)
    .option(
      "--from-line <n>",
      "pass over the lines before it, as an interrupted import says",
      wholeNumberArgument("--from-line", 1, Number.MAX_SAFE_INTEGER),
      1,
    );
  addKeyBase64(command)
    .addHelpText("after", EXAMPLES)
    .action((file: string, flags: ImportFlags) =>
      act((context) => importKeys(context, file, flags)),
    );
}
