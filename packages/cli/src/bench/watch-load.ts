import {
  type ClientPool,
  Latencies,
  LoadGenerator,
  type LoadPlan,
  type LoadResult,
} from "./load-generator.ts";

export interface WatchPlan extends LoadPlan {
  readonly watchers: number;
  readonly key: string;
  readonly valueBytes: number;
}

export interface WatchResult extends LoadResult {
  /** Time from the start of a put until a watcher receives the event. */
  readonly deliveries: Latencies;
}

/** Puts one key repeatedly while watchers watch it. Finishes when every watcher has every event. */
export async function runWatchLoad(pool: ClientPool, plan: WatchPlan): Promise<WatchResult> {
  const { watchers, key, valueBytes, total, signal } = plan;
  const deliveries = new Latencies();
  const putStartTimesMs = new Map<number, number>();
  const watches = Array.from({ length: watchers }, (_, at) =>
    pool.clientFor(at).watch(key, { signal }),
  );
  await Promise.all(watches.map((watch) => watch.opened));
  const consumers = watches.map(async (watch) => {
    let remainingEvents = total;
    for await (const { events } of watch) {
      for (const { kv } of events) {
        const putNumber = Number(Buffer.from(kv.value).toString("latin1"));
        deliveries.add(performance.now() - (putStartTimesMs.get(putNumber) ?? Number.NaN));
        remainingEvents -= 1;
      }
      if (remainingEvents === 0) return;
    }
  });
  const result = await new LoadGenerator(plan).run((number) => {
    putStartTimesMs.set(number, performance.now());
    return pool.clientFor(number).put(key, String(number).padEnd(valueBytes));
  });
  if (result.failed === 0) await Promise.all(consumers);
  else await Promise.all(watches.map((watch) => watch.return()));
  return { ...result, deliveries };
}
