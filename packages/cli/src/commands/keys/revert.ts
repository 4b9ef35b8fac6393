import {
  RequestError,
  type RevertAction,
  type RevertPreview,
  type RevertResult,
  type RevertStep,
  type RevertSummary,
  type SkipReason,
} from "@quorate/client/lib";
import { expiryOfId } from "@quorate/wire";
import { counted, textOfBytes, visibleText } from "@quorate/wire/text";

import type { CommandLine } from "../../input/command-line.ts";
import { confirm } from "../../input/confirm.ts";
import type { CommandContext } from "../../input/context.ts";
import { addPointInTimeOptions, type PointInTimeFlags } from "../../input/point-in-time.ts";
import { formatTime } from "../../input/parse-time.ts";
import {
  addKeyArgument,
  parseKeyOrEmpty,
  type KeyFlags,
  parseKey,
  formatKeyArguments,
} from "../../keys/key-argument.ts";
import { keysWithPrefix } from "../../keys/range-argument.ts";
import { isUndoRevisionCompacted } from "../../keys/soon-compacted.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import { CommandError, withNextStep } from "../../shell/errors.ts";
import { exitCodeOf } from "../../shell/exit-codes.ts";
import { sendRequest } from "../../target/request.ts";
import { jsonBytes, jsonCount, jsonDocumentChunks, type JsonValue } from "../../output/json.ts";
import type { Printer } from "../../output/printer.ts";

const EXAMPLES = `
Examples:
  quorate revert config/port --to-rev 41
  quorate revert users/ --prefix --to "10m ago"
  quorate revert users/ --prefix --to 14:05 --dry-run   list every key, and write nothing

The old values are written as new revisions, so a revert can itself be reverted. Locks, elections,
keys with a new lease and keys whose lease has ended are skipped. So is a key of the preview that
changes before it is written, and the command then exits 7.
A key that had a TTL gets its old expiry time back. If that has passed, it counts as absent.
More than 100 keys, or 256 KiB, are written in parts, not atomically.
After an interruption, run the command again with the --to-rev that it printed.
`;

/**
 * How many keys the confirmation preview lists for each action (create, change, delete, skip). A
 * dry run lists every key.
 */
const SHOWN_KEYS_MAX = 10;
const JSON_SKIPPED_KEYS_MAX = 1000;

const COUNT_FIELD_BY_ACTION = {
  create: "created",
  change: "changed",
  delete: "deleted",
  skip: "skipped",
} as const satisfies Record<RevertAction, keyof RevertSummary>;
const ACTIONS = Object.keys(COUNT_FIELD_BY_ACTION) as RevertAction[];

const SKIP_REASON_TEXTS: Readonly<Record<SkipReason, string>> = {
  lock: "a lock or an election",
  leased: "it now has a lease that it did not have then",
  leaseEnded: "its lease has ended",
  leaseRefused: "its lease is full, or this user may not use it",
  conflict: "it changed after the preview",
};

interface RevertFlags extends KeyFlags, PointInTimeFlags {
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
  #confirmedPreview: RevertPreview | null = null;
  /** The keys that the preview skips. A `RevertStep` is the planned action for one key. */
  #skippedSteps: readonly RevertStep[] = [];
  #writtenCount = 0;

  constructor(context: CommandContext, keyText: string, flags: RevertFlags) {
    this.#context = context;
    this.#flags = flags;
    this.#key = flags.prefix ? parseKeyOrEmpty(keyText, flags) : parseKey(keyText, flags);
    this.#progress = new ProgressLine(context.stderr, context.options.quiet);
  }

  async run(): Promise<number> {
    const { printer } = this.#context;
    const result = await this.#revert();
    if (this.#flags.dryRun) return 0;
    printResult(printer, result, this.#skippedSteps);
    if (countWrites(result) > 0 && !this.#context.options.quiet) await this.#printUndoHint(result);
    if (result.failed === 0) return 0;
    const retryCommand = printer.hints.rewrite(this.#revertCommand(result.toRevision));
    printer.error(`not every key was reverted. To preview the rest: ${retryCommand}\n`);
    return exitCodeOf("conditionFalse");
  }

  async #printUndoHint({ previewRevision }: RevertResult): Promise<void> {
    const { printer } = this.#context;
    const keys = this.#flags.prefix ? { prefix: this.#key } : this.#key;
    printer.note(
      (await isUndoRevisionCompacted(this.#context, keys, previewRevision))
        ? `revision ${previewRevision} is already compacted, so another revert cannot undo this one`
        : printer.hints.rewrite(`to undo this: ${this.#revertCommand(previewRevision)}`),
    );
  }

  async #revert(): Promise<RevertResult> {
    const { prefix, toRev, to, dryRun } = this.#flags;
    const pointInTime =
      to === undefined ? { toRevision: toRev ?? this.#throwMissingTarget() } : { to };
    this.#progress.show(() => "comparing the keys with their earlier state");
    try {
      return await sendRequest(this.#context, { isWrite: !dryRun }, (client) =>
        client
          .revert(prefix ? keysWithPrefix(this.#key) : this.#key, {
            ...pointInTime,
            signal: this.#abort.signal,
            confirm: (preview) => this.#showPreviewAndConfirm(preview),
            onProgress: (done) => (this.#writtenCount = countWrites(done)),
          })
          .catch((error: unknown) => {
            this.#abort.signal.throwIfAborted();
            throw error;
          }),
      );
    } catch (error) {
      throw this.#withAdvice(error);
    } finally {
      this.#progress.end();
    }
  }

  async #showPreviewAndConfirm(preview: RevertPreview): Promise<boolean> {
    const { printer, interrupts } = this.#context;
    const { to, prefix, dryRun, yes } = this.#flags;
    const time = to === undefined ? "" : ` (the state at ${formatTime(to)})`;
    const targetText = `revision ${preview.toRevision}${time}`;
    this.#progress.end();
    printer.line(`from revision ${preview.previewRevision} back to ${targetText}:`);
    if (dryRun) await printDryRun(printer, preview);
    else printPreview(printer, preview);
    this.#skippedSteps = collectSkipsAndPrintLeaseHint(printer, preview);
    const plannedWriteCount = countWrites(preview);
    if (!prefix && plannedWriteCount + preview.skipped === 0) {
      printer.note("this key does not differ; for all keys that begin with it, add --prefix");
    }
    if (dryRun) return false;
    const question = `This will ${describeCounts(preview, "planned")}. Revert to ${targetText}?`;
    await confirm(this.#context, question, yes || plannedWriteCount === 0);
    // Handle Ctrl-C from here on, to report how many keys were reverted. Nothing was written before
    // this point.
    const interrupt = interrupts.enableGracefulStop();
    interrupt.addEventListener("abort", () => this.#abort.abort(interrupt.reason));
    this.#confirmedPreview = preview;
    this.#progress.show(() => `reverting: ${this.#writtenCount} of ${plannedWriteCount} keys`);
    return true;
  }

  #withAdvice(error: unknown): unknown {
    if (this.#confirmedPreview !== null) {
      const { toRevision } = this.#confirmedPreview;
      return withNextStep(error, {
        why: `at least ${this.#writtenCount} of ${countWrites(this.#confirmedPreview)} keys were reverted`,
        try: [`${this.#revertCommand(toRevision)}   (previews the rest)`],
      });
    }
    const cause = error instanceof CommandError ? error.cause : null;
    if (!(cause instanceof RequestError)) return error;
    if (cause.code === "invalid" && this.#flags.to !== undefined) {
      return withNextStep(error, {
        why: "nothing was changed",
        try: [
          this.#formatCommand("history", ""),
          this.#formatCommand("revert", "--to-rev REVISION "),
        ],
      });
    }
    if (cause.code !== "compacted") return error;
    return withNextStep(error, {
      why: "nothing was changed; an archive or a backup may still have these keys",
      try: [
        "quorate status   (shows how far the history reaches)",
        "see docs/guides/undo.md#if-the-history-is-compacted",
      ],
    });
  }

  /**
   * The revert command to suggest. It names a revision, because a relative time such as `10m ago`
   * would refer to a different moment when the command is run. It omits -y, so that the user
   * confirms a new preview: the keys may have changed in the meantime.
   */
  #revertCommand(revision: number): string {
    return this.#formatCommand("revert", `--to-rev ${revision} `);
  }

  /**
   * Formats a command for the same key. The key comes last, because one that starts with a dash
   * must follow `--`.
   */
  #formatCommand(name: string, flags: string): string {
    return `quorate ${name} ${flags}${this.#flags.prefix ? "--prefix " : ""}${formatKeyArguments(this.#key)}`;
  }

  #throwMissingTarget(): never {
    throw new CommandError("usage", "name the state to go back to, with --to-rev or --to", {
      try: [
        `${this.#formatCommand("history", "")}   (lists revisions and times)`,
        this.#formatCommand("revert", '--to "10m ago" '),
      ],
    });
  }
}

export function addRevertCommand({ program, runAction }: CommandLine): void {
  const command = program
    .command("revert")
    .summary("bring keys back to an earlier state")
    .description("Brings keys back to an earlier revision or time. Shows a preview, and asks.");
  addKeyArgument(command).option("--prefix", "select all keys that begin with <key>", false);
  addPointInTimeOptions(command, "go back to the state")
    .option("--dry-run", "list what would be created, changed or deleted, and write nothing", false)
    .option("-y, --yes", "do not ask for confirmation", false)
    .addHelpText("after", EXAMPLES)
    .action((key: string, flags: RevertFlags) =>
      runAction((context) => new RevertRun(context, key, flags).run()),
    );
}

function countWrites({ created, changed, deleted }: RevertSummary): number {
  return created + changed + deleted;
}

/**
 * For example `create 3 keys, change 1 and delete 0`. If `tense` is "done", the verbs are in the
 * past tense.
 */
function describeCounts(summary: RevertSummary, tense: "planned" | "done"): string {
  const { created, changed, deleted, skipped } = summary;
  const suffix = tense === "done" ? "d" : "";
  const keys = counted(created, "key");
  const skips = skipped === 0 ? "" : ` (${skipped} skipped)`;
  return `create${suffix} ${keys}, change${suffix} ${changed} and delete${suffix} ${deleted}${skips}`;
}

/** For each action (create, change, delete, skip), lists up to `SHOWN_KEYS_MAX` affected keys. */
function printPreview(printer: Printer, preview: RevertPreview): void {
  for (const action of ACTIONS) {
    printFirstSteps(printer, preview.steps(action), preview[COUNT_FIELD_BY_ACTION[action]]);
  }
}

/** Lists every key, without holding them in memory. */
async function printDryRun(printer: Printer, preview: RevertPreview): Promise<void> {
  function* items(): Generator<RevertStep> {
    for (const action of ACTIONS) yield* preview.steps(action);
  }
  if (printer.format === "json") {
    const fields = { ...summaryFields(preview), keys: [] };
    const list = { name: "keys", items: items(), toJson: stepFields };
    for await (const chunk of jsonDocumentChunks("RevertPlan", fields, list)) {
      await printer.writeAndDrain(chunk);
    }
    return;
  }
  for (const step of items()) await printer.writeAndDrain(`${stepLine(step)}\n`);
  printer.line(`would ${describeCounts(preview, "planned")}; nothing was written (--dry-run)`);
}

/**
 * Returns the first skipped keys, for the JSON result. If a key is skipped because of its lease,
 * prints how to revert it by hand.
 */
function collectSkipsAndPrintLeaseHint(printer: Printer, preview: RevertPreview): RevertStep[] {
  const skips: RevertStep[] = [];
  let hasKeyWithNewLease = false;
  for (const step of preview.steps("skip")) {
    if (skips.length < JSON_SKIPPED_KEYS_MAX) skips.push(step);
    hasKeyWithNewLease ||= step.reason === "leased";
  }
  if (hasKeyWithNewLease) {
    const readOldValueCommand = `quorate get KEY --rev ${preview.toRevision}`;
    printer.note(
      `a key with a new lease is skipped, because it may be a lock. To put or delete one by hand, read its old value: ${printer.hints.rewrite(readOldValueCommand)}`,
    );
  }
  return skips;
}

function printResult(printer: Printer, result: RevertResult, skips: readonly RevertStep[]): void {
  printFirstSteps(printer, result.failures, result.failed);
  printer.line(describeCounts(result, "done"));
  printer.printJsonDocument("RevertResult", {
    ...summaryFields(result),
    revision: jsonCount(result.revision),
    skips: skips.map(stepFields),
    failed: result.failed,
    failures: result.failures.map(stepFields),
  });
}

function printFirstSteps(printer: Printer, steps: Iterable<RevertStep>, count: number): void {
  let shown = 0;
  for (const step of steps) {
    if (shown++ === SHOWN_KEYS_MAX) break;
    printer.line(stepLine(step));
  }
  if (count <= SHOWN_KEYS_MAX) return;
  printer.line(`       and ${count - SHOWN_KEYS_MAX} more (--dry-run lists all)`);
}

function leaseSuffix(lease: RevertStep["lease"]): string {
  const expiresAtMs = expiryOfId(lease);
  if (expiresAtMs !== null) return `   (expires at ${new Date(expiresAtMs).toISOString()})`;
  return lease === null ? "" : `   (with its lease ${lease})`;
}

function stepLine({ action, key, reason, lease }: RevertStep): string {
  const suffix = reason === null ? leaseSuffix(lease) : `   (${SKIP_REASON_TEXTS[reason]})`;
  return `${action.padEnd(7)}${visibleText(textOfBytes(key))}${suffix}`;
}

function stepFields({ action, key, reason, lease }: RevertStep): JsonValue {
  return { key: jsonBytes(key), action, reason, lease };
}

function summaryFields(summary: RevertSummary): Record<string, JsonValue> {
  const { created, changed, deleted, skipped } = summary;
  return {
    toRevision: jsonCount(summary.toRevision),
    previewRevision: jsonCount(summary.previewRevision),
    created,
    changed,
    deleted,
    skipped,
  };
}
