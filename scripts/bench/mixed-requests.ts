/* An ordinary application's requests. `etcd-load/mixed.go` makes the same ones to etcd. */
import type * as Library from "@quorate/client/lib";
import { Latencies } from "../../packages/cli/src/bench/load-generator.ts";
import type { MixedLatencies, Quantiles } from "./system.ts";
import { keyOf, PREFIX, WATCHED_PER_SECOND, type Workload } from "./workloads.ts";

const WATCHED = `${PREFIX}watched/`;
const FILL_WRITERS = 4;
const FILL_KEYS = 100;

/** Half gets, a quarter puts and a quarter conditional puts, of random keys. Each member has a watcher. */
export class MixedRequests {
  /** Events that the watchers have yet to see. */
  unseenEvents = 0;
  readonly #library: typeof Library;
  readonly #value: Buffer;
  readonly #storedKeys: number;
  readonly #watchedShare: number;
  readonly #sentAtMs: Map<string, number> = new Map();
  #watchers = 0;
  #latencies = createLatencies();

  constructor(library: typeof Library, { valueBytes, storedKeys = 0, rate = 1 }: Workload) {
    this.#library = library;
    this.#value = Buffer.alloc(valueBytes, "v");
    this.#storedKeys = storedKeys;
    this.#watchedShare = WATCHED_PER_SECOND / rate;
  }

  async fill(client: Library.QuorateClient): Promise<void> {
    let next = 0;
    const write = async (): Promise<void> => {
      for (let first = next; first < this.#storedKeys; first = next) {
        next += FILL_KEYS;
        const keys = Array.from({ length: FILL_KEYS }, (_, at) => keyOf(first + at));
        await client.txn({ success: keys.map((key) => this.#library.op.put(key, this.#value)) });
      }
    };
    await Promise.all(Array.from({ length: FILL_WRITERS }, write));
  }

  async watch(client: Library.QuorateClient): Promise<Library.Watch> {
    const watch = client.watch({ prefix: WATCHED });
    await watch.opened;
    this.#watchers += 1;
    void this.#follow(watch);
    return watch;
  }

  async request(client: Library.QuorateClient, number: number): Promise<void> {
    const sentAtMs = performance.now();
    const kind = await this.#send(client, number);
    this.#latencies[kind].add(performance.now() - sentAtMs);
  }

  /** The latencies since the previous call. */
  takeLatencies(): MixedLatencies {
    const { get, put, txn, watch } = this.#latencies;
    this.#latencies = createLatencies();
    return {
      get: summarize(get),
      put: summarize(put),
      txn: summarize(txn),
      watch: summarize(watch),
    };
  }

  async #send(client: Library.QuorateClient, number: number): Promise<keyof MixedLatencies> {
    const { compare, op } = this.#library;
    const key = keyOf(Math.floor(Math.random() * this.#storedKeys));
    const draw = Math.random();
    if (draw >= 0.5) {
      await client.get(key);
      return "get";
    }
    if (draw >= 0.25) {
      await client.txn({
        compare: [compare(key, "mod", ">", 0)],
        success: [op.put(key, this.#value)],
        failure: [op.list(key)],
      });
      return "txn";
    }
    if (draw >= this.#watchedShare) {
      await client.put(key, this.#value);
      return "put";
    }
    this.#sentAtMs.set(`${WATCHED}${number}`, performance.now());
    await client.put(`${WATCHED}${number}`, this.#value);
    this.unseenEvents += this.#watchers;
    return "put";
  }

  async #follow(watch: Library.Watch): Promise<void> {
    for await (const { events } of watch) {
      for (const { kv } of events) {
        this.#latencies.watch.add(performance.now() - (this.#sentAtMs.get(kv.keyText()) ?? 0));
        this.unseenEvents -= 1;
      }
    }
  }
}

function createLatencies(): Record<keyof MixedLatencies, Latencies> {
  return {
    get: new Latencies(),
    put: new Latencies(),
    txn: new Latencies(),
    watch: new Latencies(),
  };
}

function summarize(latencies: Latencies): Quantiles {
  return {
    p50Ms: latencies.quantile(0.5),
    p99Ms: latencies.quantile(0.99),
    p999Ms: latencies.quantile(0.999),
    maxMs: latencies.quantile(1),
  };
}
