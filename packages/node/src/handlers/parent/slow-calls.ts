import { readCallName, type SlowCall } from "@quorate/wire";
import type { CallKind } from "../../kv/machine/encoded-state.ts";

const WINDOW_MS = 60_000;
/** Any call can take this long on a busy machine. It also bounds how many calls a window has. */
const CALL_MIN_MS = 20;
/** A handler is slow if one call takes the first, or its calls together take the second. */
const LONGEST_MIN_MS = 250;
const TOTAL_MIN_MS = 2000;

/** Finds the handler of one kind that has held up the other calls the most, within the last minute. */
export class SlowCalls {
  readonly #kind: CallKind;
  #calls: { readonly name: string; readonly durationMs: number; readonly atMs: number }[] = [];

  constructor(kind: CallKind) {
    this.#kind = kind;
  }

  note(call: Uint8Array, durationMs: number, nowMs: number): void {
    const name = durationMs < CALL_MIN_MS ? "" : readCallName(call);
    if (name === "") return;
    this.#forgetOld(nowMs);
    this.#calls.push({ name, durationMs: Math.round(durationMs), atMs: nowMs });
  }

  /** Null if none was slow. */
  worst(nowMs: number): SlowCall | null {
    this.#forgetOld(nowMs);
    let worst: SlowCall | null = null;
    let worstMs = 0;
    for (const [name, calls] of Map.groupBy(this.#calls, (call) => call.name)) {
      const longestMs = Math.max(...calls.map(({ durationMs }) => durationMs));
      const totalMs = calls.reduce((sum, { durationMs }) => sum + durationMs, 0);
      const isSlow = longestMs >= LONGEST_MIN_MS || totalMs >= TOTAL_MIN_MS;
      if (!isSlow || totalMs <= worstMs) continue;
      worst = { kind: this.#kind, name, longestMs };
      worstMs = totalMs;
    }
    return worst;
  }

  #forgetOld(nowMs: number): void {
    this.#calls = this.#calls.filter(({ atMs }) => nowMs - atMs < WINDOW_MS);
  }
}
