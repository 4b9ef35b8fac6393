/* One request of each workload. `etcd-load/operations.go` makes the same requests to etcd. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type * as Library from "@quorate/client/lib";
import type keyWriter from "./key-writer.ts";
import type { Workload } from "./workloads.ts";
import { keyOf, LISTED_KEYS, PREFIX, STORED_KEYS, WATCHERS } from "./workloads.ts";
import { MixedRequests } from "./mixed-requests.ts";

const READ_KEY = keyOf(0);

/** A connection, and the node that serves its stale reads and its lists. */
export interface BenchConnection {
  readonly client: Library.QuorateClient;
  readonly endpoint: string;
  /** Makes another client with the same options. */
  readonly newClient: () => Library.QuorateClient;
}

export class Operations {
  readonly mixed: MixedRequests;
  readonly #library: typeof Library;
  readonly #operation: Workload["operation"];
  readonly #value: Buffer;
  readonly #storedKeys: number;
  readonly #watches: Library.Watch[] = [];
  /** Bytes of values that the watchers have yet to see. */
  #unseenBytes = 0;

  constructor(library: typeof Library, workload: Workload) {
    const { operation, valueBytes, storedKeys = STORED_KEYS } = workload;
    this.mixed = new MixedRequests(library, workload);
    this.#library = library;
    this.#operation = operation;
    this.#storedKeys = storedKeys;
    this.#value = Buffer.alloc(valueBytes, "v");
  }

  /** Opens the connections and the watches, and writes the keys that the workload reads. */
  async prepare(
    connections: readonly BenchConnection[],
    watchers: readonly Library.QuorateClient[],
  ): Promise<void> {
    for (const { client } of connections) await client.put(READ_KEY, this.#value);
    await Promise.all(
      connections.map(async ({ client }, at) => {
        if (this.#operation === "list" && at === 0) await this.#fill(client);
        if (this.#operation === "watch") await this.#watch(client, WATCHERS / connections.length);
        if (this.#operation !== "mixed") return;
        await this.mixed.fill(client);
        for (const watcher of watchers) {
          this.#watches.push(await this.mixed.watch(watcher));
        }
      }),
    );
  }

  request({ client, endpoint, newClient }: BenchConnection, number: number): Promise<unknown> {
    switch (this.#operation) {
      case "put":
      case "retriedPut":
        return client.put(keyOf(number), this.#value);
      case "overwrite":
        return client.put(keyOf(number % this.#storedKeys), this.#value);
      case "firstPut":
        return this.#putAndClose(newClient(), keyOf(number));
      case "get":
        return client.get(READ_KEY);
      case "getStale":
        return client.get(READ_KEY, { consistency: "stale", endpoint });
      case "command":
        return client.apply(this.#value);
      case "keyCommand":
        return client
          .application<typeof keyWriter>()
          .apply("write", { key: keyOf(number), bytes: this.#value.length });
      case "query":
        return client.query(READ_KEY);
      case "watch":
        return this.#putWatched(client, keyOf(number));
      case "lock":
        return client.lock("lock").then((lock) => lock.release());
      case "txn":
        return this.#putIfAbsent(client, keyOf(number));
      case "counter":
        return client.increment("counter");
      case "list":
        return this.#list(client, endpoint);
      case "mixed":
        return this.mixed.request(client, number);
      case "idle":
        return sleep(1000);
      case "create":
        throw new Error("Kubernetes speaks only etcd's API");
      case "failover":
        throw new Error("the quorate command measures failover");
    }
  }

  /** Waits until every watcher has seen every put. */
  async waitForWatchers(): Promise<void> {
    while (this.#unseenBytes > 0 || this.mixed.unseenEvents > 0) await sleep(1);
  }

  async close(): Promise<void> {
    await Promise.all(this.#watches.map((watch) => watch.return()));
  }

  async #fill(client: Library.QuorateClient): Promise<void> {
    for (let first = 0; first < STORED_KEYS; first += 250) {
      await Promise.all(
        Array.from({ length: 250 }, (_, at) => client.put(keyOf(first + at), this.#value)),
      );
    }
  }

  async #watch(client: Library.QuorateClient, count: number): Promise<void> {
    const watches = Array.from({ length: count }, () => client.watch({ prefix: PREFIX }));
    this.#watches.push(...watches);
    await Promise.all(watches.map(({ opened }) => opened));
    for (const watch of watches) void this.#consumeEvents(watch);
  }

  async #consumeEvents(watch: Library.Watch): Promise<void> {
    for await (const { events } of watch) {
      for (const { kv } of events) this.#unseenBytes -= kv.value.length;
    }
  }

  async #putAndClose(client: Library.QuorateClient, key: string): Promise<void> {
    // Closing is no part of the put's latency.
    await client.put(key, this.#value).finally(() => void client.close());
  }

  async #putWatched(client: Library.QuorateClient, key: string): Promise<void> {
    await client.put(key, this.#value);
    this.#unseenBytes += WATCHERS * this.#value.length;
  }

  async #putIfAbsent(client: Library.QuorateClient, key: string): Promise<void> {
    const { compare, op } = this.#library;
    const { succeeded } = await client.txn({
      compare: [compare(key, "mod", "=", 0)],
      success: [op.put(key, this.#value)],
      failure: [op.list(key)],
    });
    assert.ok(succeeded);
  }

  async #list(client: Library.QuorateClient, endpoint: string): Promise<void> {
    const { kvs, count } = await client.list({ prefix: PREFIX }, { limit: LISTED_KEYS, endpoint });
    const bytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    assert.equal(bytes, LISTED_KEYS * (READ_KEY.length + this.#value.length));
    assert.equal(count, STORED_KEYS);
  }
}
