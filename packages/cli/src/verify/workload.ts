import { setTimeout as sleep } from "node:timers/promises";

import type { Operation } from "@quorate/checker";

import { connect } from "../connection/connect.ts";
import { Acknowledged } from "./acknowledged.ts";
import { Dice } from "./dice.ts";
import { KeySpace } from "./key-space.ts";
import { Pacer } from "./pacer.ts";
import { OperationRunner } from "./operation-runner.ts";
import { doOneOf } from "./operation-mix.ts";
import type { WorkloadClient } from "./workload-client.ts";

export interface WorkloadOptions {
  /**
   * `host:port` of the nodes. Some reads are pinned to each of them. Other nodes are discovered.
   */
  readonly endpoints: readonly string[];
  /** The number of concurrent clients, each with one operation in flight. */
  readonly clients: number;
  /** Creates the client with this number, from 1 on. Null, or by default: a `QuorateClient`. */
  readonly clientOf?: (number: number) => WorkloadClient | null;
  readonly seed: number;
  /** Prefixed to every key, so that existing data does not interfere. */
  readonly keyPrefix: string;
  /** Operations per second across all clients; 0 means unlimited. */
  readonly ratePerSecond: number;
  /** Timeout for one operation, including retries. */
  readonly timeoutMs: number;
  /** Pads every value to at least this length. Default: 0. */
  readonly valueCharacters?: number;
  /** Called with each operation once it has finished. */
  readonly record: (operation: Operation) => void;
  /** Backpressure: resolves when more operations may be recorded. */
  readonly room?: () => Promise<void>;
  /** Called when a write is acknowledged. Both times come from `performance.now()`. */
  readonly onAcknowledged?: (callMs: number, returnMs: number) => void;
}

/** The outcomes of the operations so far. */
export interface WorkloadCounts {
  readonly operations: number;
  /** Operations for which the store returned a result. */
  readonly ok: number;
  /** Operations that certainly had no effect, including reads that got no reply. */
  readonly failed: number;
  /** Writes that may or may not have taken effect. */
  readonly unknown: number;
}

/** A pause after a failure, because an election takes longer than a millisecond. */
const FAILURE_PAUSE_MS = 10;

/**
 * Clients that read and write a cluster, and record every request and reply for a checker. Half of
 * them use sessions. Values are unique, and reads are linearizable and go to all nodes. After a
 * write with an unknown outcome, a client continues under a new name, because that write stays in
 * flight forever.
 */
export class Workload {
  readonly acknowledged: Acknowledged = new Acknowledged();
  readonly keys: KeySpace;
  readonly #options: WorkloadOptions;
  readonly #counts = { operations: 0, ok: 0, failed: 0, unknown: 0 };
  readonly #stopping = new AbortController();
  #running: Promise<unknown> | null = null;

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.keys = new KeySpace(options.keyPrefix);
  }

  get counts(): WorkloadCounts {
    return { ...this.#counts };
  }

  /** Every key that was used. */
  get usedKeys(): string[] {
    return [...this.keys.used];
  }

  /**
   * Starts the clients. They run until {@link stop}, or until an error other than a failed request.
   */
  start(): void {
    const dice = new Dice(`workload/${this.#options.seed}`);
    const pacer = new Pacer(this.#options.ratePerSecond);
    const workers = Array.from({ length: this.#options.clients }, (_unused, number) =>
      this.#work(number + 1, dice.fork(`client/${number}`), pacer),
    );
    this.#running = Promise.all(workers);
    // `stop` rethrows the error.
    this.#running.catch(() => this.#stopping.abort());
  }

  /** Aborted when the workload is stopped or fails. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  /**
   * Starts no more operations, and resolves once those in flight are recorded.
   *
   * @throws any error other than a failed request.
   */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #work(number: number, dice: Dice, pacer: Pacer): Promise<void> {
    const options = this.#options;
    const client =
      options.clientOf?.(number) ??
      connect({
        endpoints: dice.shuffle(options.endpoints),
        timeoutMs: options.timeoutMs,
        clientName: `verify-${number}`,
        sessions: number % 2 === 1,
      });
    const runner = new OperationRunner({
      name: `c${number}`,
      client,
      acknowledged: this.acknowledged,
      record: options.record,
      onAcknowledged: options.onAcknowledged ?? ((): void => undefined),
      valueCharacters: options.valueCharacters ?? 0,
    });
    try {
      while (!this.#stopping.signal.aborted) {
        await options.room?.();
        await pacer.turn();
        if (this.#stopping.signal.aborted) break;
        const outcomes = await doOneOf(runner, { dice, keys: this.keys, client });
        for (const outcome of outcomes) {
          this.#counts.operations += 1;
          this.#counts[outcome] += 1;
        }
        if (!outcomes.includes("ok")) await sleep(dice.between(1, FAILURE_PAUSE_MS));
      }
    } finally {
      await client.close();
    }
  }
}
