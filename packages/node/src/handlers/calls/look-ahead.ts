import { readCallName } from "@quorate/wire";
import type { KeyRead } from "../../kv/machine/handler-reads.ts";
import type { Call, CallRunner } from "./call-runner.ts";
import type { KeyView } from "./key-view.ts";

/** How often a batch may look ahead. Each time finds one more key of each call. */
const ROUNDS_MAX = 4;

/**
 * Fetches the keys of many calls in one trip to Raft's thread, which costs more than most handlers.
 * Only a handler knows its keys, so each gets a dry run, which ends at the first key that it lacks.
 * Nothing that a dry run does is kept, and no result depends on it.
 */
export class LookAhead {
  readonly #keys: KeyView;
  /** The names of the calls that have read a key. No other handler runs ahead. */
  readonly #readers = new Set<string>();
  #roundsLeft = 0;

  constructor(keys: KeyView) {
    this.#keys = keys;
  }

  beginBatch(): void {
    this.#roundsLeft = ROUNDS_MAX;
  }

  /** Call when a real run has needed a trip. */
  noteReader({ bytes }: Call): void {
    this.#readers.add(readCallName(bytes));
  }

  /** @param mayRun Ends the round by returning false. */
  fetchKeys(calls: readonly Call[], runner: CallRunner, mayRun: (call: Call) => boolean): void {
    if (this.#roundsLeft === 0) return;
    this.#roundsLeft -= 1;
    // A single call makes the same trips in its real run.
    if (calls.length < 2) return;
    const wanted = new Map<string, KeyRead>();
    for (const call of calls) {
      if (call.timer?.hasEnded === true || !this.#readers.has(readCallName(call.bytes))) continue;
      if (!mayRun(call)) break;
      this.#keys.wanted = wanted;
      runner.runDry(call);
      this.#keys.wanted = null;
    }
    if (wanted.size > 0) this.#keys.fetch(Array.from(wanted.values()));
  }
}
