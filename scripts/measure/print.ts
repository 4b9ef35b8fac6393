const NAME_WIDTH = 34;

export function printFigure(what: string, text: string): void {
  process.stdout.write(`${what.padEnd(NAME_WIDTH)}${text}\n`);
}

export function timesOf(tookMs: readonly number[]): string {
  const sorted = tookMs.toSorted((a, b) => a - b);
  const [middle, late, most] = [0.5, 0.99, 1].map((part) =>
    (sorted[Math.floor((sorted.length - 1) * part)] ?? Number.NaN).toFixed(1),
  );
  return `p50 ${middle} ms, p99 ${late} ms, at most ${most} ms`;
}
