export interface Tick {
  readonly value: number;
  readonly label: string;
}

const TIME_PARTS_MAX = 10;
const VALUE_PARTS_MAX = 4;
const HOUR_MS = 3_600_000;
const TIME_STEPS_MS = [
  ...[1, 2, 5].flatMap((digit) => [digit, 10 * digit, 100 * digit]),
  ...[1, 2, 5, 10, 15, 30].flatMap((count) => [1000 * count, 60_000 * count]),
  ...[1, 2, 3, 6, 12].map((count) => HOUR_MS * count),
].toSorted((a, b) => a - b);

/** Round times from 0 to at most `durationMs`, all in one unit. */
export function timeTicks(durationMs: number): Tick[] {
  const leastMs = durationMs / TIME_PARTS_MAX;
  const stepMs =
    TIME_STEPS_MS.find((step) => step >= leastMs) ?? HOUR_MS * roundStep(leastMs / HOUR_MS);
  const units = [
    [HOUR_MS, "h"],
    [60_000, "min"],
    [1000, "s"],
  ] as const;
  const [unitMs, unit] = units.find(([ms]) => stepMs >= ms) ?? [1, "ms"];
  return Array.from({ length: Math.floor(durationMs / stepMs) + 1 }, (_, at) => ({
    value: at * stepMs,
    label: at === 0 ? "0" : `${(at * stepMs) / unitMs} ${unit}`,
  }));
}

/** Round values from 0 to at least `highest`, which must be positive. */
export function valueTicks(highest: number): Tick[] {
  const step = roundStep(highest / VALUE_PARTS_MAX);
  return Array.from({ length: Math.ceil(highest / step) + 1 }, (_, at) => ({
    value: at * step,
    label: (at * step).toLocaleString("en", { maximumSignificantDigits: 3 }),
  }));
}

/** The smallest of 1, 2 or 5 times a power of ten that is at least `least`. */
function roundStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least));
  return power * ([1, 2, 5].find((digit) => digit * power >= least) ?? 10);
}
