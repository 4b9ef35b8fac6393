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
import { quoteForShell } from "../../shell/shell-word.ts";
import type { KeyFlags } from "./key-argument.ts";
import { addKeyBase64, bytesOfKey, startsWith } from "./key-argument.ts";
import { requestKeys } from "./keys.ts";

const EXAMPLES = `
Examples:
  quorate import backup.ndjson
  quorate import backup.ndjson --prefix users/   only the keys that begin with users/
  zcat backup.ndjson.gz | quorate import -
  jq -c '{key: .name, value: .address}' hosts.json | quorate import -

A hand-written file has one line per key: {"key":"a","value":"1"}. For binary data, use
{"base64":"AP8="} instead of a string. A file is validated in full before anything is written;
standard input is validated as it is read.
Import deletes nothing, and skips keys that already have the right value, so you can rerun it after
an interruption. Imported keys get new revisions. Keys that had a lease are skipped, because they
belonged to a running program; --leased imports them without a lease.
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
  const others = unchanged === 0 ? "" : `; ${unchanged} already existed`;
  printer.line(`imported ${written} keys${others}`);
  if (leased > 0) {
    printer.note(`skipped ${leased} keys that had a lease: add --leased to import them`);
  }
  printer.document("ImportResult", { written, unchanged, leftOut: leased });
}

interface Imported {
  readonly written: number;
  readonly unchanged: number;
  /** Keys that were skipped because they had a lease. */
  readonly leased: number;
}

/** Imports a file from `--from-line` to its end. */
class ImportRun {
  readonly #context: CommandContext;
  readonly #file: string;
  readonly #flags: ImportFlags;
  readonly #prefix: Uint8Array;
  readonly #signal: AbortSignal;
  /** Keys read so far, and the total in the file (null if unknown). */
  #read = 0;
  #total: number | null = null;
  #leased = 0;
  /** The line from which to resume after a failure. */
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
      progress.show(() => `validating the file: ${this.#read} keys`);
      if (isRegularFile(this.#file)) await this.#check();
      const began = performance.now();
      progress.show(
        () => `importing: ${this.#progressText()} in ${formatDuration(performance.now() - began)}`,
      );
      return await this.#import();
    } catch (error) {
      throw this.#explain(error);
    } finally {
      progress.end();
    }
  }

  #progressText(): string {
    return this.#total === null ? `${this.#read} keys` : `${this.#read} of ${this.#total} keys`;
  }

  async #keys(): Promise<AsyncIterable<NumberedKey>> {
    return readKeys(addAbortSignal(this.#signal, await openInput(this.#context, this.#file)));
  }

  /** Validates the whole file, so that nothing is written from an invalid one. */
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

  /** Adds to an error the line from which to resume. */
  #explain(error: unknown): unknown {
    const isInterrupted = error instanceof Error && error.name === "AbortError";
    const cause: unknown = isInterrupted ? this.#signal.reason : error;
    const line = this.#nextLine;
    if (line <= this.#flags.fromLine) return cause;
    const why = `everything before line ${line} was imported`;
    return withNextStep(cause, { why, try: [this.#commandFrom(line)] });
  }

  #isWanted({ key, line, isLeased }: NumberedKey): boolean {
    if (line < this.#flags.fromLine || !startsWith(key, this.#prefix)) return false;
    if (!isLeased || this.#flags.leased) return true;
    this.#leased += 1;
    return false;
  }

  /** The command that resumes this import at `line`. */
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

/** Whether it is a regular file, which can be read twice. */
function isRegularFile(file: string): boolean {
  return file !== "-" && (statSync(pathOf(file), { throwIfNoEntry: false })?.isFile() ?? false);
}

export function addImportCommand({ program, act }: CommandLine): void {
  const command = program
    .command("import")
    .summary("load keys from a file")
    .description("Loads keys from an export, or from a file of JSON lines that you wrote.")
    .argument("<file>", "input file, or - for standard input")
    .option("--prefix <key>", "import only keys with this prefix", "")
    .option("--if-absent", "do not overwrite existing keys", false)
    .option("--leased", "also import keys that had a lease, as permanent keys", false)
    .option(
      "--from-line <n>",
      "start at this line, to resume an interrupted import",
      wholeNumberArgument("--from-line", 1, Number.MAX_SAFE_INTEGER),
      1,
    );
  addKeyBase64(command)
    .addHelpText("after", EXAMPLES)
    .action((file: string, flags: ImportFlags) =>
      act((context) => importKeys(context, file, flags)),
    );
}
