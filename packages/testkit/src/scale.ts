/**
 * The size of a test: `short` in normal runs, and `long` with `npm test -- --long system/`. Only
 * long runs give measurements fit to publish.
 */
export function scaled(short: number, long: number): number {
  return process.env["QUORATE_LONG_TESTS"] === "1" ? long : short;
}

/**
 * True in a plain `npm test`, where randomized tests try only a sample of their inputs. A sample
 * may miss rare cases, so the tests then do not assert that every case was reached. CI tries all
 * inputs, and makes those assertions.
 */
export const IS_SAMPLE: boolean = process.env["QUORATE_SAMPLE_TESTS"] === "1";

/** The number of generated inputs to try: `count`, or a tenth of it in a plain `npm test`. */
export function sampled(count: number): number {
  return IS_SAMPLE ? Math.ceil(count / 10) : count;
}

/** The value below which `fraction` (0 to 1) of `values` lie. */
export function percentile(values: readonly number[], fraction: number): number {
  const sorted = values.toSorted((one, other) => one - other);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * fraction))] ?? 0;
}
