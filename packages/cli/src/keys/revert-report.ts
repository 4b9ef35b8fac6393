import type {
  RevertAction,
  RevertPreview,
  RevertResult,
  RevertStep,
  RevertSummary,
  SkipReason,
} from "@quorate/client/lib";
import { textOfBytes, visibleText } from "@quorate/wire/text";

import { jsonBytes, jsonCount, jsonDocumentChunks, type JsonValue } from "../output/json.ts";
import type { Printer } from "../output/printer.ts";

/** Before the question, this many keys are listed for each action. A dry run lists all. */
const SHOWN_KEYS_MAX = 10;
const JSON_SKIPS_MAX = 1000;

const COUNTS = {
  create: "created",
  change: "changed",
  delete: "deleted",
  skip: "skipped",
} as const satisfies Record<RevertAction, keyof RevertSummary>;
const ACTIONS = Object.keys(COUNTS) as RevertAction[];

const REASONS: Readonly<Record<SkipReason, string>> = {
  lock: "a lock or an election",
  leased: "it now has a lease that it did not have then",
  leaseEnded: "its lease has ended",
  leaseRefused: "its lease is full, or this user may not use it",
  conflict: "it changed after the preview",
};

export function writesOf({ created, changed, deleted }: RevertSummary): number {
  return created + changed + deleted;
}

/** `create 3 keys, change 1 and delete 0`, or with `done` in the past tense. */
export function describeCounts(summary: RevertSummary, tense: "planned" | "done"): string {
  const { created, changed, deleted, skipped } = summary;
  const d = tense === "done" ? "d" : "";
  const keys = `${created} ${created === 1 ? "key" : "keys"}`;
  const skips = skipped === 0 ? "" : ` (${skipped} skipped)`;
  return `create${d} ${keys}, change${d} ${changed} and delete${d} ${deleted}${skips}`;
}

/** Lists the first keys of each action. */
export function printPreview(printer: Printer, preview: RevertPreview): void {
  for (const action of ACTIONS) printSome(printer, preview.steps(action), preview[COUNTS[action]]);
}

/** Lists every key, without holding them in memory. */
export async function printDryRun(printer: Printer, preview: RevertPreview): Promise<void> {
  function* items(): Generator<RevertStep> {
    for (const action of ACTIONS) yield* preview.steps(action);
  }
  if (printer.format === "json") {
    const fields = { ...summaryFields(preview), keys: [] };
    const list = { name: "keys", items: items(), toJson: stepFields };
    for await (const chunk of jsonDocumentChunks("RevertPlan", fields, list)) {
      await printer.flow(chunk);
    }
    return;
  }
  for (const step of items()) await printer.flow(`${stepLine(step)}\n`);
  printer.line(`would ${describeCounts(preview, "planned")}; nothing was written (--dry-run)`);
}

/** The first keys that the plan skips, for the result. Says how to set a leased one by hand. */
export function noteSkips(printer: Printer, preview: RevertPreview): RevertStep[] {
  const skips: RevertStep[] = [];
  let hasLeased = false;
  for (const step of preview.steps("skip")) {
    if (skips.length < JSON_SKIPS_MAX) skips.push(step);
    hasLeased ||= step.reason === "leased";
  }
  if (hasLeased) {
    const byHand = `quorate get <key> --rev ${preview.toRevision}, then quorate put <key> <value> or quorate del <key>`;
    printer.note(
      `a key with a new lease is skipped, because it may be a lock. To set one by hand: ${printer.hints.in(byHand)}`,
    );
  }
  return skips;
}

export function printResult(
  printer: Printer,
  result: RevertResult,
  skips: readonly RevertStep[],
): void {
  printSome(printer, result.failures, result.failed);
  printer.line(describeCounts(result, "done"));
  printer.document("RevertResult", {
    ...summaryFields(result),
    revision: jsonCount(result.revision),
    skips: skips.map(stepFields),
    failed: result.failed,
    failures: result.failures.map(stepFields),
  });
}

function printSome(printer: Printer, steps: Iterable<RevertStep>, count: number): void {
  let shown = 0;
  for (const step of steps) {
    if (shown++ === SHOWN_KEYS_MAX) break;
    printer.line(stepLine(step));
  }
  if (count <= SHOWN_KEYS_MAX) return;
  printer.line(`       and ${count - SHOWN_KEYS_MAX} more (--dry-run lists all)`);
}

function stepLine({ action, key, reason, lease }: RevertStep): string {
  const leased = lease === null ? "" : `   (with its lease ${lease})`;
  const why = reason === null ? leased : `   (${REASONS[reason]})`;
  return `${action.padEnd(7)}${visibleText(textOfBytes(key))}${why}`;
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
