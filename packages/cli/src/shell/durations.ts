import { plainSpelling } from "@quorate/wire/text";

import { CommandError } from "./errors.ts";

const UNITS: readonly (readonly [name: RegExp, unitMs: number])[] = [
  [/^ms$/iu, 1],
  [/^(?:s|secs?|seconds?)$/iu, 1_000],
  [/^(?:m|mins?|minutes?)$/iu, 60_000],
  [/^(?:h|hrs?|hours?)$/iu, 3_600_000],
  [/^(?:d|days?)$/iu, 86_400_000],
  [/^(?:w|weeks?)$/iu, 7 * 86_400_000],
];
const PART = /(?<count>\d+(?:_\d+)*(?:[.,]\d+)?)\s*(?<unit>[A-Za-z]+)\s*/uy;

/**
 * Matches counts such as `1,500`, which are rejected because they mean 1.5 in some locales and 1500
 * in others.
 */
const AMBIGUOUS = /^0*[1-9]\d*,\d{3}$/u;

const DURATION_MAX_MS = 24 * 3_600_000;

/**
 * Parses a duration of at most `maxMs` into ms: `500ms`, `1.5m`, `1,5 s`, `3 min 2 s`, `2 weeks`.
 * Accepts the output of {@link formatDuration}. Returns null if the text is invalid or ambiguous.
 * @throws CommandError `usage` for the unit `M`, which other programs read as months.
 */
export function parseDuration(text: string, maxMs: number = DURATION_MAX_MS): number | null {
  const plain = plainSpelling(text).replace(/^\+/u, "");
  let durationMs = 0;
  let lastUnitMs = Infinity;
  PART.lastIndex = 0;
  for (let end = 0; end < plain.length; end = PART.lastIndex) {
    const { count = "", unit = "" } = PART.exec(plain)?.groups ?? {};
    if (unit === "M") {
      throw new CommandError("usage", `the M in "${text}" could mean minutes or months`, {
        try: ["write minutes as 30m, and months in days, such as 180d"],
      });
    }
    const unitMs = UNITS.find(([name]) => name.test(unit))?.[1] ?? Infinity;
    // Each part must have a smaller unit than the one before.
    if (unitMs >= lastUnitMs || AMBIGUOUS.test(count)) return null;
    lastUnitMs = unitMs;
    durationMs += Number(count.replaceAll("_", "").replace(",", ".")) * unitMs;
  }
  return plain !== "" && durationMs <= maxMs ? durationMs : null;
}

/** Formats a duration: `0.4 ms`, `83 ms`, `1.2 s`, `3 min 2 s`, `2 h 5 min`. */
export function formatDuration(durationMs: number): string {
  if (durationMs < 9.95) return `${durationMs.toFixed(1)} ms`;
  if (durationMs < 999.5) return `${Math.round(durationMs)} ms`;
  if (durationMs < 59_950) return `${(durationMs / 1_000).toFixed(1).replace(/\.0$/u, "")} s`;
  const seconds = Math.round(durationMs / 1_000);
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  const minutes = Math.round(seconds / 60);
  return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** The staleness that a node reports for a read if it has not yet heard from a leader. */
export const UNKNOWN_AGE_MS: number = Number.MAX_SAFE_INTEGER;

/** Describes the age of a stale read, as part of a sentence. */
export function describeAge(ageMs: number): string {
  return ageMs === UNKNOWN_AGE_MS
    ? "of unknown age: it has not heard from a leader"
    : `up to ${formatDuration(ageMs)} old`;
}
