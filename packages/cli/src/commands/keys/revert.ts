import {
  RequestError,
  type RevertPreview,
  type RevertResult,
  type RevertStep,
} from "@quorate/client/lib";

import type { CommandLine } from "../../input/command-line.ts";
import { confirm } from "../../input/confirm.ts";
import type { CommandContext } from "../../input/context.ts";
import { addPastPointOptions, type PastPointFlags } from "../../input/past-point.ts";
import { formatTime } from "../../input/typed-time.ts";
import {
  addKeyArgument,
  bytesOfKey,
  type KeyFlags,
  keyOf,
  keyWords,
} from "../../keys/key-argument.ts";
import {
  describeCounts,
  noteSkips,
  printDryRun,
  printPreview,
  printResult,
  writesOf,
} from "../../keys/revert-report.ts";
import { isSoonCompacted } from "../../keys/soon-compacted.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import { CommandError, withNextStep } from "../../shell/errors.ts";
import { exitCodeOf } from "../../shell/exit-codes.ts";
import { requestKeys } from "../../target/request.ts";

const EXAMPLES = `
Examples:
  quorate revert config/port --to-rev 41
  quorate revert users/ --prefix --to "10m ago"
  quorate revert users/ --prefix --to 14:05 --dry-run   list every key, and write nothing

The old values are written as new revisions, so a revert can itself be reverted. Locks, elections,
keys with a new lease and keys whose lease has ended are skipped. So is a key of the preview that
changes before it is written, and the command then exits 7.
More than 100 keys, or 256 KiB, are written in parts, not atomically.
After an interruption, run the command again with the --to-rev that it printed.
`;

interface RevertFlags extends KeyFlags, PastPointFlags {
  readonly prefix: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

class RevertRun {
  readonly #context: CommandContext;
  readonly #flags: RevertFlags;
  readonly #key: Uint8Array;
  readonly #progress: ProgressLine;
  readonly #abort = new AbortController();
  /** Null until the preview is confirmed. */
  #confirmed: RevertPreview | null = null;
  #skips: readonly RevertStep[] = [];
  #written = 0;

  constructor(context: CommandContext, keyText: string, flags: RevertFlags) {
    this.#context = context;
    this.#flags = flags;
    this.#key = flags.prefix ? bytesOfKey(keyText, flags) : keyOf(keyText, flags);
    this.#progress = new ProgressLine(context.stderr, context.options.quiet);
  }

  async run(): Promise<number> {
    const { printer } = this.#context;
    const result = await this.#revert();
    if (this.#flags.dryRun) return 0;
    printResult(printer, result, this.#skips);
    if (writesOf(result) > 0 && !this.#context.options.quiet) await this.#noteUndo(result);
    if (result.failed === 0) return 0;
    const again = printer.hints.in(this.#commandTo(result.toRevision));
    printer.error(`not every key was reverted. To preview the rest: ${again}\n`);
    return exitCodeOf("conditionFalse");
  }

  async #noteUndo({ previewRevision }: RevertResult): Promise<void> {
    const { printer } = this.#context;
    const keys = this.#flags.prefix ? { prefix: this.#key } : this.#key;
    printer.note(
      (await isSoonCompacted(this.#context, keys, previewRevision))
        ? `revision ${previewRevision} is already compacted, so another revert cannot undo this one`
        : printer.hints.in(`to undo this: ${this.#commandTo(previewRevision)}`),
    );
  }

  async #revert(): Promise<RevertResult> {
    const { prefix, toRev, to, dryRun } = this.#flags;
    const point = to === undefined ? { toRevision: toRev ?? this.#refuseWithoutPoint() } : { to };
    this.#progress.show(() => "comparing the keys with their earlier state");
    try {
      return await requestKeys(this.#context, { isWrite: !dryRun }, (client) =>
        client
          .revert(prefix ? { prefix: this.#key } : this.#key, {
            ...point,
            signal: this.#abort.signal,
            confirm: (preview) => this.#confirm(preview),
            onProgress: (done) => (this.#written = writesOf(done)),
          })
          .catch((error: unknown) => {
            this.#abort.signal.throwIfAborted();
            throw error;
          }),
      );
    } catch (error) {
      throw this.#explain(error);
    } finally {
      this.#progress.end();
    }
  }

  async #confirm(preview: RevertPreview): Promise<boolean> {
    const { printer, interrupts } = this.#context;
    const { to, prefix, dryRun, yes } = this.#flags;
    const time = to === undefined ? "" : ` (the state at ${formatTime(to)})`;
    const goal = `revision ${preview.toRevision}${time}`;
    this.#progress.end();
    printer.line(`from revision ${preview.previewRevision} back to ${goal}:`);
    if (dryRun) await printDryRun(printer, preview);
    else printPreview(printer, preview);
    this.#skips = noteSkips(printer, preview);
    const total = writesOf(preview);
    if (!prefix && total + preview.skipped === 0) {
      printer.note("this key does not differ; for all keys that begin with it, add --prefix");
    }
    if (dryRun) return false;
    const question = `This will ${describeCounts(preview, "planned")}. Revert to ${goal}?`;
    await confirm(this.#context, question, yes || total === 0);
    // Until now, an interrupt had nothing to report.
    const interrupt = interrupts.claim();
    interrupt.addEventListener("abort", () => this.#abort.abort(interrupt.reason));
    this.#confirmed = preview;
    this.#progress.show(() => `reverting: ${this.#written} of ${total} keys`);
    return true;
  }

  #explain(error: unknown): unknown {
    if (this.#confirmed !== null) {
      const { toRevision } = this.#confirmed;
      return withNextStep(error, {
        why: `at least ${this.#written} of ${writesOf(this.#confirmed)} keys were reverted`,
        try: [`${this.#commandTo(toRevision)}   (previews the rest)`],
      });
    }
    const cause = error instanceof CommandError ? error.cause : null;
    if (!(cause instanceof RequestError)) return error;
    if (cause.code === "invalid" && this.#flags.to !== undefined) {
      return withNextStep(error, {
        why: "nothing was changed",
        try: [this.#command("history", ""), this.#command("revert", "--to-rev <revision> ")],
      });
    }
    if (cause.code !== "compacted") return error;
    return withNextStep(error, {
      why: "nothing was changed; an archive or a backup may still have these keys",
      try: [
        "quorate status   (shows how far the history reaches)",
        'the runbook "Keys were deleted by mistake" in docs/guides/runbooks.md',
      ],
    });
  }

  /** Names a revision, because `10m ago` moves. It omits -y, since the preview may then differ. */
  #commandTo(revision: number): string {
    return this.#command("revert", `--to-rev ${revision} `);
  }

  /** The key comes last, because it may follow `--`. */
  #command(name: string, flags: string): string {
    return `quorate ${name} ${flags}${this.#flags.prefix ? "--prefix " : ""}${keyWords(this.#key)}`;
  }

  #refuseWithoutPoint(): never {
    throw new CommandError("usage", "name the state to go back to, with --to-rev or --to", {
      try: [
        `${this.#command("history", "")}   (lists revisions and times)`,
        this.#command("revert", '--to "10m ago" '),
      ],
    });
  }
}

export function addRevertCommand({ program, act }: CommandLine): void {
  const command = program
    .command("revert")
    .summary("bring keys back to an earlier state")
    .description("Brings keys back to an earlier revision or time. Shows a preview, and asks.");
  addKeyArgument(command).option("--prefix", "select all keys that begin with <key>", false);
  addPastPointOptions(command, "go back to the state")
    .option("--dry-run", "list what would be created, changed or deleted, and write nothing", false)
    .option("-y, --yes", "do not ask for confirmation", false)
    .addHelpText("after", EXAMPLES)
    .action((key: string, flags: RevertFlags) =>
      act((context) => new RevertRun(context, key, flags).run()),
    );
}
