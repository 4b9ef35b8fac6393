import type { QuorateClient } from "@quorate/wire/client";
import { textOfBytes, visibleText } from "@quorate/wire/text";
import { Option } from "commander";

import type { CommandLine } from "../../shell/command-line.ts";
import { wholeNumberArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { jsonBytes, type JsonValue } from "../../output/json.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import { counted, IMPORT_FORMATS } from "../../transfer/import-formats.ts";
import { ImportInput, type InputFlags } from "../../transfer/import-input.ts";
import { planImport } from "../../transfer/import-plan.ts";
import { KeyWriter } from "../../transfer/key-writer.ts";
import { withNextStep } from "../../transfer/run-failure.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { addKeyBase64 } from "./key-argument.ts";
import { requestKeys } from "./keys.ts";

const EXAMPLES = `
Examples:
  quorate import backup.ndjson
  quorate import backup.ndjson --prefix users/   only the keys that begin with users/
  zcat backup.ndjson.gz | quorate import -
  jq -c '{key: .name, value: .address}' hosts.json | quorate import -
  etcdctl get '' --prefix -w json | quorate import -
  consul kv export | quorate import - --dry-run  list what would be created or changed
  quorate import .env --into config/web/         DB_HOST becomes config/web/DB_HOST
  quorate import config.json --flatten           {"db": {"port": 1}} becomes db/port

The format is recognized by the content:
${Object.entries(IMPORT_FORMATS)
  .map(([format, description]) => `  ${format.padEnd(9)}${description}`)
  .join("\n")}

Hand-written records have one line per key: {"key":"a","value":"1"}. For binary data, use
{"base64":"AP8="} instead of a string. Such lines can be of any number; the other formats are
limited to 128 MiB. The input is validated in full before anything is written, except for lines
from standard input, which are validated as they are read.
Import deletes nothing, and skips keys that already have the right value, so you can rerun it after
an interruption. Imported keys get new revisions. Keys that had a lease are skipped, because they
belonged to a running program; --leased imports them without a lease.
`;

/** The JSON of a dry run lists this many keys. Its counts cover all of them. */
const PLAN_KEYS_MAX = 10_000;

interface ImportFlags extends InputFlags {
  readonly ifAbsent: boolean;
  readonly dryRun: boolean;
}

/** Imports a file from `--from-line` to its end, or shows what that would do. */
class ImportRun {
  readonly #context: CommandContext;
  readonly #file: string;
  readonly #flags: ImportFlags;
  readonly #signal: AbortSignal;
  readonly #input: ImportInput;
  readonly #progress: ProgressLine;
  /** The line from which to resume after a failure. */
  #nextLine: number;

  constructor(context: CommandContext, file: string, flags: ImportFlags) {
    this.#context = context;
    this.#file = file;
    this.#flags = flags;
    this.#signal = context.interrupts.claim();
    this.#input = new ImportInput(context, file, flags, this.#signal);
    this.#progress = new ProgressLine(context.stderr, context.options.quiet);
    this.#nextLine = flags.fromLine;
  }

  async run(): Promise<void> {
    const { dryRun } = this.#flags;
    try {
      this.#progress.show(() => `validating the file: ${this.#input.read} keys`);
      await this.#input.open();
      this.#progress.end();
      this.#printFormat();
      await requestKeys(this.#context, { isWrite: !dryRun }, (client) =>
        dryRun ? this.#plan(client) : this.#import(client),
      );
    } catch (error) {
      throw this.#explain(error);
    } finally {
      this.#input.close();
      this.#progress.end();
    }
  }

  #printFormat(): void {
    const { printer } = this.#context;
    const { format, hasLines } = this.#input;
    const text = `format: ${format} (${IMPORT_FORMATS[format]})`;
    // Scripts expect one line of output from the import of an export.
    if (hasLines && !this.#flags.dryRun) printer.progress(text);
    else printer.line(text);
  }

  async #import(client: QuorateClient): Promise<void> {
    const input = this.#input;
    const began = performance.now();
    this.#progress.show(() => {
      const keys = input.total === null ? input.read : `${input.read} of ${input.total}`;
      return `importing: ${keys} keys in ${formatDuration(performance.now() - began)}`;
    });
    const writer = new KeyWriter(client, this.#flags);
    try {
      for await (const key of input.keys()) await writer.add(key);
      await writer.end();
    } catch (error) {
      await writer.settle();
      this.#nextLine = writer.firstMissing ?? input.nextLine;
      throw error;
    }
    this.#progress.end();
    const { written, unchanged } = writer;
    const others = unchanged === 0 ? "" : `; ${unchanged} already existed`;
    this.#report(`imported ${written} keys${others}`, "ImportResult", { written, unchanged });
  }

  async #plan(client: QuorateClient): Promise<void> {
    const { printer } = this.#context;
    const counts = { create: 0, change: 0, leave: 0 };
    const keys: JsonValue[] = [];
    for await (const { key, action } of planImport(client, this.#input.keys(), this.#flags)) {
      counts[action] += 1;
      printer.line(`${action.padEnd(7)}${visibleText(textOfBytes(key))}`);
      if (keys.length < PLAN_KEYS_MAX) keys.push({ key: jsonBytes(key), action });
    }
    const { create, change, leave } = counts;
    const summary = `would create ${counted(create, "key")}, change ${change} and leave ${leave}`;
    const more = create + change + leave > keys.length;
    const fields = { created: create, changed: change, unchanged: leave, keys, more };
    this.#report(`${summary}; nothing was written (--dry-run)`, "ImportPlan", fields);
  }

  #report(summary: string, kind: string, fields: Readonly<Record<string, JsonValue>>): void {
    const { printer } = this.#context;
    const { format, leased, notes } = this.#input;
    printer.line(summary);
    for (const note of notes) printer.note(note);
    printer.document(kind, { ...fields, leftOut: leased, format, notes });
  }

  /** Adds to an error how to resume. */
  #explain(error: unknown): unknown {
    const isInterrupted = error instanceof Error && error.name === "AbortError";
    const cause: unknown = isInterrupted ? this.#signal.reason : error;
    const line = this.#nextLine;
    if (line <= this.#flags.fromLine) return cause;
    if (!this.#input.hasLines) {
      const why = "some keys may have been imported; running the command again skips them";
      return withNextStep(cause, { why, try: [] });
    }
    const why = `everything before line ${line} was imported`;
    return withNextStep(cause, { why, try: [this.#commandFrom(line)] });
  }

  /** The command that resumes this import at `line`. */
  #commandFrom(line: number): string {
    const { prefix, into, keyBase64, leased, ifAbsent } = this.#flags;
    const words = [
      ["quorate import", quoteForShell(this.#file)],
      prefix === "" ? [] : ["--prefix", quoteForShell(prefix)],
      into === "" ? [] : ["--into", quoteForShell(into)],
      keyBase64 ? ["--key-base64"] : [],
      leased ? ["--leased"] : [],
      ifAbsent ? ["--if-absent"] : [],
      ["--from-line", String(line)],
    ];
    return words.flat().join(" ");
  }
}

export function addImportCommand({ program, act }: CommandLine): void {
  const command = program
    .command("import")
    .summary("load keys from a file")
    .description(
      "Loads keys from an export of Quorate, etcd or Consul, a JSON object or a .env file.",
    )
    .argument("<file>", "input file, or - for standard input")
    .addOption(
      new Option(
        "--format <format>",
        "format of the input (default: recognized by its content)",
      ).choices(Object.keys(IMPORT_FORMATS)),
    )
    .option("--dry-run", "list what would be created, changed or left, and write nothing", false)
    .option("--prefix <key>", "import only keys with this prefix", "")
    .option("--into <prefix>", "put this prefix before every imported key", "")
    .option("--flatten", "make a key a/b of each field of a nested JSON object", false)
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
      act((context) => new ImportRun(context, file, flags).run()),
    );
}
