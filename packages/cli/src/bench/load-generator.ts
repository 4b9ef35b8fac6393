import { setTimeout as sleep } from "node:timers/promises";
import { createHistogram, type RecordableHistogram } from "node:perf_hooks";

import { type QuorateClient, RequestError } from "@quorate/client/lib";

import { connect } from "../connection/connect.ts";

/** The largest recordable latency: one hour, in microseconds. */
const LATENCY_MAX_US: number = 3_600 * 1e6;

export interface LoadPlan {
  /** The number of concurrent workers (`--clients`). Each worker has at most one request in flight. */
  readonly clients: number;
  readonly total: number;
  /**
   * The fixed rate at which requests are scheduled, however slow the replies are. Null means as
   * fast as possible.
   */
  readonly ratePerSecond: number | null;
  readonly signal: AbortSignal;
}

export interface LoadResult {
  /** Latencies of the successful requests. */
  readonly latencies: Latencies;
  readonly failed: number;
  readonly firstFailure: RequestError | null;
  readonly tookMs: number;
  /** CPU time that this process used for the run. */
  readonly processorUs: number;
}

/** Runs concurrent workers that each send one request at a time, and records the outcomes. */
export class LoadGenerator {
  readonly #plan: LoadPlan;
  readonly #latencies = new Latencies();
  #startedCount = 0;
  #failed = 0;
  #firstFailure: RequestError | null = null;

  constructor(plan: LoadPlan) {
    this.#plan = plan;
  }

  /** The number of requests that have succeeded or failed so far. */
  get completedCount(): number {
    return this.#latencies.count + this.#failed;
  }

  /**
   * Runs the load. Calls `request` once per request, with the indexes of the request and of its
   * worker. Both start at 0.
   */
  async run(
    request: (requestIndex: number, workerIndex: number) => Promise<unknown>,
  ): Promise<LoadResult> {
    const { clients, total } = this.#plan;
    const cpuUsageAtStart = process.cpuUsage();
    const beganMs = performance.now();
    const workers = Array.from({ length: Math.min(clients, total) }, (_, workerIndex) =>
      this.#runWorker((requestIndex) => request(requestIndex, workerIndex), beganMs),
    );
    await Promise.all(workers);
    const tookMs = performance.now() - beganMs;
    const { user, system } = process.cpuUsage(cpuUsageAtStart);
    return {
      latencies: this.#latencies,
      failed: this.#failed,
      firstFailure: this.#firstFailure,
      tookMs,
      processorUs: user + system,
    };
  }

  async #runWorker(
    request: (requestIndex: number) => Promise<unknown>,
    beganMs: number,
  ): Promise<void> {
    const { total, signal } = this.#plan;
    while (this.#startedCount < total) {
      signal.throwIfAborted();
      const requestIndex = this.#startedCount;
      this.#startedCount += 1;
      const dueMs = await this.#waitUntilDue(requestIndex, beganMs);
      try {
        await request(requestIndex);
        this.#latencies.add(performance.now() - dueMs);
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        this.#failed += 1;
        this.#firstFailure ??= error;
      }
    }
  }

  /**
   * Waits until the request's scheduled time, and returns that time. Latency is measured from the
   * scheduled time, so that it includes any wait behind slow requests. Leaving that wait out is the
   * error known as coordinated omission.
   */
  async #waitUntilDue(requestIndex: number, beganMs: number): Promise<number> {
    const { ratePerSecond, signal } = this.#plan;
    if (ratePerSecond === null) return performance.now();
    const dueMs = beganMs + (requestIndex * 1_000) / ratePerSecond;
    const leftMs = dueMs - performance.now();
    if (leftMs > 0) await sleep(leftMs, undefined, { signal });
    return dueMs;
  }
}

/** Clients of one cluster, each with its own connections. */
export class ClientPool {
  readonly #clients: readonly QuorateClient[];

  /**
   * With `spreadsAcrossNodes`, the clients are assigned to the endpoints round-robin. This suits
   * reads, which any node can serve.
   */
  constructor(
    endpoints: readonly string[],
    { connections, timeoutMs, spreadsAcrossNodes }: PoolOptions,
  ) {
    this.#clients = Array.from({ length: connections }, (_, at) => {
      const endpointIndex = spreadsAcrossNodes ? at % endpoints.length : 0;
      const clientEndpoints = spreadsAcrossNodes
        ? endpoints.slice(endpointIndex, endpointIndex + 1)
        : [...endpoints];
      return connect({ endpoints: clientEndpoints, timeoutMs, clientName: "quorate-bench" });
    });
  }

  /** The client for worker `workerIndex`, assigned round-robin. */
  clientFor(workerIndex: number): QuorateClient {
    const client = this.#clients[workerIndex % this.#clients.length];
    if (client === undefined) throw new RangeError("a pool needs at least one client");
    return client;
  }

  get all(): readonly QuorateClient[] {
    return this.#clients;
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}

interface PoolOptions {
  readonly connections: number;
  readonly timeoutMs: number;
  readonly spreadsAcrossNodes: boolean;
}

/** A compact latency histogram with an error below 0.1%. */
export class Latencies {
  readonly #histogram: RecordableHistogram = createHistogram({
    highest: LATENCY_MAX_US,
    figures: 3,
  });

  get count(): number {
    return this.#histogram.count;
  }

  add(tookMs: number): void {
    this.#histogram.record(Math.min(LATENCY_MAX_US, Math.max(1, Math.round(tookMs * 1_000))));
  }

  /** The latency at a quantile from 0 to 1, in ms, or 0 if there are no samples. */
  quantile(fraction: number): number {
    if (this.count === 0) return 0;
    return (
      (fraction === 1 ? this.#histogram.max : this.#histogram.percentile(fraction * 100)) / 1_000
    );
  }
}
