import type { QuorateClient, RecordStream } from "@quorate/wire/client";
import { RequestError } from "@quorate/wire/client";

import type { CommandLine } from "../../shell/command-line.ts";
import { wholeNumberArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonCount } from "../../output/json.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import type { ExportSink } from "../../transfer/export-file.ts";
import { ExportFile } from "../../transfer/export-file.ts";
import { endLine, headLine, keyLine } from "../../transfer/record-line.ts";
import { withNextStep } from "../../transfer/run-failure.ts";
import { quoteForShell } from "../../cluster/way-in.ts";
import type { KeyFlags } from "./key-argument.ts";
import { addKeyBase64, bytesOfKey, startsWith } from "./key-argument.ts";
import { requestKeys } from "./keys.ts";

const EXAMPLES = `
Examples:
  quorate export backup.ndjson                  the whole store
  quorate export users.ndjson --prefix users/   the keys that begin with users/
  quorate export | gzip > backup.ndjson.gz
  quorate export backup.ndjson --resume         goes on after an interruption
  quorate --name a export | quorate --name b import -

All keys are as they were at one revision, however long it takes. The file has a line of JSON for each
key, with bytes that are no text in base64, and a last line without which it is cut off. Until it is
whole, its name ends in .part.

Revisions and older values are not in it. Keys with a lease are, and are marked.
`;

interface ExportFlags extends KeyFlags {
  readonly prefix: string;
  readonly rev?: number;
  readonly resume: boolean;
}

/** Where an export begins or goes on. */
interface Start {
  readonly prefix: Uint8Array;
  /** 0: as the store is now. */
  readonly revision: number;
  /** The last key that is written already; null: none, not even the first line. */
  readonly after: Uint8Array | null;
  readonly isHeadWritten: boolean;
  readonly count: number;
}

/** Text is handed over in pieces of this many characters. */
const PIECE_CHARACTERS: number = 256 * 1024;

async function exportKeys(
  context: CommandContext,
  file: string,
  flags: ExportFlags,
): Promise<void> {
  if (file === "-") {
    if (flags.resume) {
      throw new CommandError("usage", "--resume needs the file to go on with", {
        try: ["quorate export <file> --resume"],
      });
    }
    const sink: ExportSink = { write: (text) => context.printer.flow(text) };
    await new ExportRun(context, sink, startOf(flags)).run();
    return;
  }
  const target = await (flags.resume ? ExportFile.resume(file) : ExportFile.create(file));
  try {
    const run = new ExportRun(context, target, resumedStart(target, flags));
    await exportToFile(context, file, target, run);
  } finally {
    await target.close();
  }
}

async function exportToFile(
  { printer }: CommandContext,
  file: string,
  target: ExportFile,
  run: ExportRun,
): Promise<void> {
  const wasWhole = target.begun?.isWhole === true;
  try {
    if (!wasWhole) await run.run();
    await target.complete();
  } catch (error) {
    if (run.count === 0) await target.discard();
    throw explain(error, file, run);
  }
  const what = `${run.count} keys of revision ${run.revision}`;
  printer.line(wasWhole ? `${file} is whole already: ${what}` : `exported ${what} to ${file}`);
  const fields = { file, revision: jsonCount(run.revision), count: run.count };
  printer.document("ExportResult", fields);
}

function startOf(flags: ExportFlags): Start {
  const prefix = bytesOfKey(flags.prefix, flags);
  return { prefix, revision: flags.rev ?? 0, after: null, isHeadWritten: false, count: 0 };
}

/** The file says what it is of. @throws CommandError `usage` where the flags say something else. */
function resumedStart({ begun }: ExportFile, flags: ExportFlags): Start {
  const start = startOf(flags);
  if (begun === null) return start;
  const { prefix, revision, lastKey, count } = begun;
  const isOther =
    (start.revision !== 0 && start.revision !== revision) ||
    (start.prefix.length > 0 && Buffer.compare(start.prefix, prefix) !== 0);
  if (isOther) {
    throw new CommandError("usage", "the file was begun with another --prefix or --rev", {
      try: ["--resume without them"],
    });
  }
  return { prefix, revision, after: lastKey, isHeadWritten: true, count };
}

/** What went wrong, and how to go on. */
function explain(error: unknown, file: string, { revision, count }: ExportRun): unknown {
  if (count === 0) return error;
  const again = `quorate export ${quoteForShell(file)}`;
  if (isForgotten(error)) {
    return new CommandError("failed", `the store has forgotten revision ${revision} meanwhile`, {
      why: [
        "all keys of an export are of one revision, so that it cannot go on",
        "they are kept for 10 minutes, less where much changes or somebody compacts them",
      ],
      try: [`${again}   (begins anew)`],
      cause: error,
    });
  }
  return withNextStep(error, {
    why: `${count} keys are in ${file}.part`,
    try: [`${again} --resume`],
  });
}

/** Whether the revision that the export is of cannot be read any more. */
function isForgotten(error: unknown): boolean {
  if (!(error instanceof CommandError)) return false;
  return error.cause instanceof RequestError && error.cause.code === "compacted";
}

/** One run from the first key that is missing to the last line. */
class ExportRun {
  count: number;
  revision: number;
  readonly #context: CommandContext;
  readonly #sink: ExportSink;
  readonly #start: Start;
  #piece = "";

  constructor(context: CommandContext, sink: ExportSink, start: Start) {
    this.#context = context;
    this.#sink = sink;
    this.#start = start;
    this.count = start.count;
    this.revision = start.revision;
  }

  async run(): Promise<void> {
    const { interrupts, stderr, options } = this.#context;
    const signal = interrupts.claim();
    const began = performance.now();
    const progress = new ProgressLine(stderr, options.quiet);
    progress.show(
      () => `exports: ${this.count} keys in ${formatDuration(performance.now() - began)}`,
    );
    try {
      await requestKeys(this.#context, { isWrite: false }, (client) => this.#read(client, signal));
    } finally {
      progress.end();
    }
  }

  async #read(client: QuorateClient, signal: AbortSignal): Promise<void> {
    const { prefix, revision, after } = this.#start;
    const keys = after === null ? { prefix } : { from: after };
    const records = client.range(keys, { revision, signal });
    try {
      await this.#write(records);
    } catch (error) {
      // What is read is whole up to here.
      await this.#hand();
      signal.throwIfAborted();
      throw error;
    }
  }

  async #write(records: RecordStream): Promise<void> {
    const { prefix, after, isHeadWritten } = this.#start;
    let next = await records.next();
    this.revision = records.revision;
    if (!isHeadWritten) this.#piece += headLine({ revision: this.revision, prefix });
    for (; next.done !== true; next = await records.next()) {
      const { key } = next.value;
      if (!startsWith(key, prefix)) break;
      if (after !== null && Buffer.compare(key, after) === 0) continue;
      this.#piece += keyLine(next.value);
      this.count += 1;
      if (this.#piece.length >= PIECE_CHARACTERS) await this.#hand();
    }
    await records.return();
    this.#piece += endLine(this.count);
    await this.#hand();
  }

  async #hand(): Promise<void> {
    const piece = this.#piece;
    this.#piece = "";
    if (piece !== "") await this.#sink.write(piece);
  }
}

export function addExportCommand({ program, act }: CommandLine): void {
  const command = program
    .command("export")
    .summary("write keys to a file")
    .description("Writes all keys, or those with a prefix, to a file that import reads.")
    .argument("[file]", "where to; without it, or -: standard output", "-")
    .option("--prefix <key>", "only the keys that begin with it", "")
    .option(
      "--rev <n>",
      "as the store was at this revision",
      wholeNumberArgument("--rev", 0, Number.MAX_SAFE_INTEGER),
    )
    .option("--resume", "go on with what an interrupted export has left", false);
  addKeyBase64(command)
    .addHelpText("after", EXAMPLES)
    .action((file: string, flags: ExportFlags) =>
      act((context) => exportKeys(context, file, flags)),
    );
}
