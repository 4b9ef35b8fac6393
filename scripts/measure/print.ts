const NAME_WIDTH = 34;

export function printFigure(what: string, text: string): void {
  process.stdout.write(`${what.padEnd(NAME_WIDTH)}${text}\n`);
}

export function formatLatencies(latenciesMs: readonly number[]): string {
  const sorted = latenciesMs.toSorted((a, b) => a - b);
  const [p50, p99, max] = [0.5, 0.99, 1].map((part) =>
    (sorted[Math.floor((sorted.length - 1) * part)] ?? Number.NaN).toFixed(1),
  );
  return `p50 ${p50} ms, p99 ${p99} ms, at most ${max} ms`;
}
