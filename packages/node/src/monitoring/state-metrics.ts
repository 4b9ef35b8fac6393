import type Prometheus from "@prometheus-io/client";

type Labels = Readonly<Record<string, string>>;
type Value = number | boolean | null | undefined;

/** A metric that is read from `Source` at each scrape. A name that ends in `_total` is a counter. */
export type StateMetric<Source> = readonly [
  name: string,
  help: string,
  /** Null or undefined leaves a sample out. */
  read: (source: Source) => Value | readonly (readonly [Labels, Value])[],
  ...labelNames: string[],
];

/**
 * Registers the metrics in `table`. Returns a function that replaces all their samples with values
 * read from `source`, or removes the samples if `source` is null.
 */
export function registerStateMetrics<Source>(
  { Counter, Gauge }: typeof Prometheus,
  registry: Prometheus.Registry,
  table: readonly StateMetric<Source>[],
): (source: Source | null) => void {
  const metrics = table.map(([name, help, read, ...labelNames]) => {
    const options = { name, help, labelNames, registers: [registry] };
    return { read, metric: name.endsWith("_total") ? new Counter(options) : new Gauge(options) };
  });
  return (source) => {
    for (const { read, metric } of metrics) {
      metric.reset();
      // `reset` leaves a sample with the value 0, so remove that too. A node that is not a member
      // yet has no values to report, and zeros would wrongly mean "no leader" and "empty store".
      metric.remove({});
      const samples = (source === null ? null : read(source)) ?? [];
      for (const [labels, value] of typeof samples === "object"
        ? samples
        : [[{}, samples] as const]) {
        if (value === null || value === undefined) continue;
        if (metric instanceof Gauge) metric.set(labels, Number(value));
        else metric.inc(labels, Number(value));
      }
    }
  };
}
