import { type LogIndex, readReplyStatus } from "@quorate/wire";
import type { KvResult } from "../kv/commands/kv-result.ts";

export type EntryOutcome = "applied" | "duplicate" | "refused" | "failed" | "mixed";

const CAPACITY = 1024;

/**
 * Remembers the outcomes of the most recently applied commands, for showing next to log entries.
 * The log does not record outcomes: for example, a write and its deduplicated retry look the same
 * there.
 */
export class EntryOutcomes {
  readonly #indexes = new Float64Array(CAPACITY);
  readonly #outcomes: EntryOutcome[] = Array.from({ length: CAPACITY }, () => "applied");

  add(index: LogIndex, result: KvResult): void {
    this.#indexes[index % CAPACITY] = index;
    this.#outcomes[index % CAPACITY] = classifyResult(index, result);
  }

  at(index: LogIndex): EntryOutcome | undefined {
    const slot = index % CAPACITY;
    return this.#indexes[slot] === index ? this.#outcomes[slot] : undefined;
  }
}

const REFUSALS: ReadonlySet<KvResult["kind"]> = new Set([
  "conditionFailed",
  "refused",
  "refusal",
  "sessionExpired",
  "sessionFull",
  "serialDropped",
  "invalid",
] as const);

function classifyResult(index: LogIndex, result: KvResult): EntryOutcome {
  if (result.kind === "changes") return commonOutcome(index, result.results);
  if ("at" in result && result.at.index !== index) return "duplicate";
  if (result.kind === "applicationAnswer") {
    if (result.original !== undefined) return "duplicate";
    const status = readReplyStatus(result.answer) ?? "ok";
    return status === "ok" ? "applied" : status === "refused" ? "refused" : "failed";
  }
  // A transaction whose condition failed counts as refused. Users see only its success branch in
  // the entry's description, so "applied" would wrongly suggest that this branch ran.
  if (result.kind === "txnAnswer" && !result.answer.succeeded) return "refused";
  return REFUSALS.has(result.kind) ? "refused" : "applied";
}

function commonOutcome(index: LogIndex, results: readonly KvResult[]): EntryOutcome {
  let common: EntryOutcome | undefined;
  for (const result of results) {
    const outcome = classifyResult(index, result);
    common ??= outcome;
    if (outcome !== common) return "mixed";
  }
  return common ?? "applied";
}
