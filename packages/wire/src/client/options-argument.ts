import type { ReadConsistency } from "../protocol/client-messages.ts";
import { invalidArgument } from "./invalid-argument.ts";

/** What limits one request, in full. */
export interface RequestLimits {
  /** Infinity: for as long as it takes. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | null;
}

/** A program that passes one of these relies on it. Ignoring it would do more than was meant. */
const CONDITIONS = ["ifRevision", "expectedConfigurationIndex", "dryRun"];

const ABBREVIATION_MIN_LETTERS = 5;

/** Whether `name` is `option` in other capitals, shortened, or with one letter wrong. */
function isSlip(name: string, option: string): boolean {
  const [given, meant] = [name.toLowerCase(), option.toLowerCase()];
  const isPart = meant.startsWith(given) || meant.endsWith(given);
  if (isPart && given.length >= ABBREVIATION_MIN_LETTERS) return true;
  const shorter = Math.min(given.length, meant.length);
  let begin = 0;
  while (begin < shorter && given[begin] === meant[begin]) begin += 1;
  let end = 0;
  while (end < shorter - begin && given.at(-1 - end) === meant.at(-1 - end)) end += 1;
  const wrong = given.slice(begin, given.length - end);
  const right = meant.slice(begin, meant.length - end);
  if (wrong.length <= 1 && right.length <= 1) return true;
  return right.length === 2 && wrong === `${right[1]}${right[0]}`;
}

/**
 * The options that a program passed to one call, each checked when it is read. `null` and what is
 * left out mean the default. Read at the call: what the program changes later changes nothing.
 */
export class PassedOptions {
  readonly #options: Readonly<Record<string, unknown>> | null;

  /**
   * @param known every option that the call takes, or that calls of its kind take: one object may
   *   serve several of them. What else it has is passed over, as a program's whole configuration
   *   may be given, unless it would be taken for one of them.
   * @throws RequestError `invalid` for what is no object, a slip of the pen, or a condition that the
   *   call does not know.
   */
  constructor(options: unknown, known: readonly string[]) {
    if (options === undefined || options === null) {
      this.#options = null;
      return;
    }
    if (typeof options !== "object" || Array.isArray(options)) {
      throw invalidArgument("options", options, `an object with ${known.join(", ")}`);
    }
    this.#options = options as Readonly<Record<string, unknown>>;
    for (const name of Object.keys(options)) {
      if (known.includes(name) || this.#options[name] === undefined) continue;
      const isMistake = CONDITIONS.includes(name) || known.some((option) => isSlip(name, option));
      if (isMistake) throw invalidArgument("options", name, `one of ${known.join(", ")}`);
    }
  }

  /** Whether the program passed no object. */
  get isEmpty(): boolean {
    return this.#options === null;
  }

  /** Null: not given. */
  get(name: string): unknown {
    return this.#options?.[name] ?? null;
  }

  /** Whether a choice was made that is not the default: neither null nor false. */
  isChosen(name: string): boolean {
    return this.get(name) !== null && this.get(name) !== false;
  }

  flag(name: string, absent: boolean): boolean {
    const value = this.get(name) ?? absent;
    if (typeof value !== "boolean") throw invalidArgument(name, value, "true or false");
    return value;
  }

  /** One of `words`; the first where none is given. */
  word<Word extends string>(name: string, words: readonly [Word, ...Word[]]): Word {
    const value = this.get(name) ?? words[0];
    const word = words.find((known) => known === value);
    if (word !== undefined) return word;
    throw invalidArgument(name, value, words.map((known) => `"${known}"`).join(" or "));
  }

  /** A number of ms above 0; Infinity: no limit. */
  timeoutMs(absentMs: number): number {
    const value = this.get("timeoutMs") ?? absentMs;
    if (typeof value === "number" && value > 0) return value;
    throw invalidArgument("timeoutMs", value, "a number of ms above 0, or Infinity");
  }

  /** With the client's own time where none is given. */
  limits(timeoutMs: number): RequestLimits {
    return { timeoutMs: this.timeoutMs(timeoutMs), signal: this.#signal() };
  }

  /** A whole number that the protocol can carry. */
  count(name: string, min: number, max: number = Number.MAX_SAFE_INTEGER): number | null {
    const value = this.get(name);
    return value === null ? null : wholeNumber(name, value, min, max);
  }

  /** Whether a read may be stale, and how much; null: however much. */
  freshness(): { readonly consistency: ReadConsistency; readonly maxStalenessMs: number | null } {
    const consistency = this.get("consistency") ?? "linearizable";
    if (consistency !== "linearizable" && consistency !== "stale") {
      throw invalidArgument("consistency", consistency, '"linearizable" or "stale"');
    }
    const maxStalenessMs = this.get("maxStalenessMs");
    if (maxStalenessMs === null) return { consistency, maxStalenessMs };
    if (typeof maxStalenessMs !== "number" || !(maxStalenessMs >= 0)) {
      throw invalidArgument("maxStalenessMs", maxStalenessMs, "a number of ms from 0 on");
    }
    return {
      consistency: "stale",
      maxStalenessMs: maxStalenessMs === Infinity ? null : maxStalenessMs,
    };
  }

  /** Any object that works like an `AbortSignal`: some programs bring their own. */
  #signal(): AbortSignal | null {
    const value = this.get("signal");
    if (value === null || isSignal(value)) return value;
    const isController = typeof value === "object" && "signal" in value && isSignal(value.signal);
    throw invalidArgument("signal", value, `an AbortSignal${isController ? " (its .signal)" : ""}`);
  }
}

/** @throws RequestError `invalid` unless `value` is one. */
export function wholeNumber(name: string, value: unknown, min: number, max: number): number {
  if (Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max) {
    return Number(value) + 0; // -0 becomes 0
  }
  const last = max === Number.MAX_SAFE_INTEGER ? "2^53 - 1" : String(max);
  throw invalidArgument(name, value, `a whole number from ${min} to ${last}`);
}

function isSignal(value: unknown): value is AbortSignal {
  return (
    typeof value === "object" &&
    value !== null &&
    "aborted" in value &&
    "addEventListener" in value &&
    typeof value.addEventListener === "function"
  );
}
