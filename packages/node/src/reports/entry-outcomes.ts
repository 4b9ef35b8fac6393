import { type LogIndex, readReplyStatus } from "@quorate/wire";
import type { KvResult } from "../kv/commands/kv-result.ts";

export type EntryOutcome = "applied" | "duplicate" | "refused" | "mixed";

const REMEMBERED = 1024;

/** What applying the latest commands did. The log alone cannot tell a write from its retry. */
export class EntryOutcomes {
  readonly #indexes = new Float64Array(REMEMBERED);
  readonly #outcomes: EntryOutcome[] = Array.from({ length: REMEMBERED }, () => "applied");

  add(index: LogIndex, result: KvResult): void {
    this.#indexes[index % REMEMBERED] = index;
    this.#outcomes[index % REMEMBERED] = outcomeOf(index, result);
  }

  at(index: LogIndex): EntryOutcome | undefined {
    const slot = index % REMEMBERED;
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

function outcomeOf(index: LogIndex, result: KvResult): EntryOutcome {
  if (result.kind === "changes") return commonOutcome(index, result.results);
  if ("at" in result && result.at.index !== index) return "duplicate";
  if (result.kind === "applicationAnswer") {
    if (result.original !== undefined) return "duplicate";
    return (readReplyStatus(result.answer) ?? "ok") === "ok" ? "applied" : "refused";
  }
  // An entry's description shows the branch for success.
  if (result.kind === "txnAnswer" && !result.answer.succeeded) return "refused";
  return REFUSALS.has(result.kind) ? "refused" : "applied";
}

function commonOutcome(index: LogIndex, results: readonly KvResult[]): EntryOutcome {
  let common: EntryOutcome | undefined;
  for (const result of results) {
    const outcome = outcomeOf(index, result);
    common ??= outcome;
    if (outcome !== common) return "mixed";
  }
  return common ?? "applied";
}
