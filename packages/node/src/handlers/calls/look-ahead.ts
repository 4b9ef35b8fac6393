import { crc32 } from "node:zlib";
import { readCallName } from "@quorate/wire";
import type { KeyRead } from "../../kv/machine/handler-reads.ts";
import type { Call, CallRunner } from "./call-runner.ts";
import type { KeyView } from "./key-view.ts";

/** How often a batch may look ahead. Each time finds one more key of each call. */
const ROUNDS_MAX = 4;
/** A run that takes longer costs more than the trip that a dry run might save. */
const QUICK_RUN_MAX_MS = 1;
/** Only a call that is dropped before its real run stays behind, so this is seldom reached. */
const SLOW_CALLS_MAX = 1024;

/**
 * Fetches the keys of many calls in one trip to Raft's thread, which costs more than most handlers.
 * Only a handler knows its keys, so each gets a dry run, which ends at the first key that it lacks.
 * Nothing that a dry run does is kept, and no result depends on it.
 *
 * That pays only for quick handlers. A handler whose last real run was slow gets no dry run. If one
 * turns out slow all the same, it cannot be cut short, but it is the last of that call.
 */
export class LookAhead {
  readonly #keys: KeyView;
  readonly #handlerTimeMs: () => number;
  /** The names of the calls that have read a key. No other handler runs ahead. */
  readonly #readers = new Set<string>();
  /** The names whose last real run was slow. */
  readonly #slowNames = new Set<string>();
  /** The calls whose dry run was slow, by {@link idOf}. Their real run is often in a later batch. */
  readonly #slowCalls = new Set<string | number>();
  /** The calls of this batch whose dry run lacked nothing. */
  readonly #suppliedCalls = new Set<Call>();
  #roundsLeft = 0;

  /** @param handlerTimeMs A clock that stands still during trips. */
  constructor(keys: KeyView, handlerTimeMs: () => number) {
    this.#keys = keys;
    this.#handlerTimeMs = handlerTimeMs;
  }

  beginBatch(): void {
    this.#roundsLeft = ROUNDS_MAX;
    this.#suppliedCalls.clear();
    if (this.#slowCalls.size > SLOW_CALLS_MAX) this.#slowCalls.clear();
  }

  /** Call after each real run. Its duration must not include its trips. */
  noteRun(call: Call, durationMs: number, hasMadeTrip: boolean): void {
    if (this.#slowCalls.size > 0) this.#slowCalls.delete(idOf(call));
    const isSlow = durationMs > QUICK_RUN_MAX_MS;
    // Most calls change nothing here, and need not have their name decoded.
    if (!isSlow && !hasMadeTrip && this.#slowNames.size === 0) return;
    const name = readCallName(call.bytes);
    if (hasMadeTrip) this.#readers.add(name);
    // Only readers are kept, because a client can send any number of other names.
    if (isSlow && this.#readers.has(name)) this.#slowNames.add(name);
    else this.#slowNames.delete(name);
  }

  /**
   * Looks ahead for the calls from the position `first` on.
   * @param mayRun Ends the round by returning false.
   */
  fetchKeys(
    calls: readonly Call[],
    first: number,
    runner: CallRunner,
    mayRun: (call: Call) => boolean,
  ): void {
    // A single call makes the same trips in its real run.
    if (this.#roundsLeft === 0 || first + 1 >= calls.length) return;
    const wanted = new Map<string, KeyRead>();
    for (const call of calls.slice(first)) {
      if (!this.#isWorthDryRun(call)) continue;
      if (!mayRun(call)) break;
      const beganMs = this.#handlerTimeMs();
      const hasMissed = this.#keys.collectMiss(wanted, () => runner.runDry(call));
      if (!hasMissed) this.#suppliedCalls.add(call);
      if (this.#handlerTimeMs() - beganMs > QUICK_RUN_MAX_MS) this.#slowCalls.add(idOf(call));
    }
    if (wanted.size === 0) return;
    this.#roundsLeft -= 1;
    this.#keys.fetch(Array.from(wanted.values()));
  }

  #isWorthDryRun(call: Call): boolean {
    if (call.timer?.hasEnded === true || this.#suppliedCalls.has(call)) return false;
    const name = readCallName(call.bytes);
    if (!this.#readers.has(name) || this.#slowNames.has(name)) return false;
    return this.#slowCalls.size === 0 || !this.#slowCalls.has(idOf(call));
  }
}

/** Recognizes a call in a later batch. If two calls collide, one of them makes its own trips. */
function idOf({ bytes, timer }: Call): string | number {
  return timer?.id ?? crc32(bytes);
}
