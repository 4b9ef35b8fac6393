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

/** Registers `table`. Returns a function that replaces all its samples; null removes them. */
export function registerState<Source>(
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
      // Also remove the zero sample that `reset` leaves. It would wrongly report that a node that
      // is not a member yet has no leader and an empty store.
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
