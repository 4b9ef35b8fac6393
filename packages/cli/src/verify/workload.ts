import { setTimeout as sleep } from "node:timers/promises";

import type { Operation } from "@quorate/checker";

import { connect } from "../connection/connect.ts";
import { Acknowledged } from "./acknowledged.ts";
import { Dice } from "./dice.ts";
import {
  type OperationOutcome,
  OperationRunner,
  type ReadResult,
  type WorkloadClient,
} from "./operation-runner.ts";

/**
 * How far the rate limiter may fall behind its schedule. Operations that are overdue by more than
 * this are skipped, so that no burst of operations follows an outage.
 */
const SCHEDULE_LAG_MAX_MS = 100;

const HOT_KEYS = 4;
const COLD_KEYS = 200;
const COUNTER_KEYS = 2;
const LIST_KEYS = 2;

/**
 * After this many uses, the hot keys and counter keys are replaced by a new generation of keys.
 * That keeps each key's history short enough for the linearizability checker.
 */
const USES_PER_GENERATION = 1500;

/**
 * The maximum length of a list that clients append to. When a list is full, a new key is used, to
 * keep values short.
 */
export const LIST_LENGTH_MAX = 40;

/** The fraction of reads and writes that go to the hot keys. */
const HOT_FRACTION = 0.6;

export interface WorkloadOptions {
  /**
   * The `host:port` addresses of the nodes. Clients discover any other nodes themselves. Some reads
   * are sent to one specific endpoint, chosen at random.
   */
  readonly endpoints: readonly string[];
  /** The number of concurrent clients, each with one operation in flight. */
  readonly clients: number;
  /**
   * Creates the client with the given number, counted from 1. If this option is omitted or returns
   * null, a `QuorateClient` is used.
   */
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

/**
 * The longest pause after a failed operation. An immediate retry would only fail again while an
 * election is in progress.
 */
const FAILURE_PAUSE_MS = 10;

/**
 * Clients that read and write a cluster, and record every request and reply for a linearizability
 * checker. Half of them use sessions. Values are unique, and reads are linearizable and go to all
 * nodes.
 * The checker treats a write with an unknown outcome as in flight forever, and allows each client
 * only one operation in flight. So after such a write, the client continues under a new name.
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
    const random = new Dice(`workload/${this.#options.seed}`);
    const rateLimiter = new RateLimiter(this.#options.ratePerSecond);
    const workers = Array.from({ length: this.#options.clients }, (_unused, number) =>
      this.#runClient(number + 1, random.fork(`client/${number}`), rateLimiter),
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

  async #runClient(number: number, random: Dice, rateLimiter: RateLimiter): Promise<void> {
    const options = this.#options;
    const client =
      options.clientOf?.(number) ??
      connect({
        endpoints: random.shuffle(options.endpoints),
        timeoutMs: options.timeoutMs,
        clientName: `verify-${number}`,
        sessions: number % 2 === 1,
      });
    const runner = new OperationRunner({
      name: `c${number}`,
      client,
      acknowledgedWrites: this.acknowledged,
      record: options.record,
      onAcknowledged: options.onAcknowledged ?? ((): void => undefined),
      minValueLength: options.valueCharacters ?? 0,
    });
    try {
      while (!this.#stopping.signal.aborted) {
        await options.room?.();
        await rateLimiter.waitForTurn();
        if (this.#stopping.signal.aborted) break;
        const outcomes = await runRandomStep({ runner, random, keys: this.keys, client });
        for (const outcome of outcomes) {
          this.#counts.operations += 1;
          this.#counts[outcome] += 1;
        }
        if (!outcomes.includes("ok")) await sleep(random.between(1, FAILURE_PAUSE_MS));
      }
    } finally {
      await client.close();
    }
  }
}

/** What a client needs to choose its next operation. */
interface StepContext {
  readonly runner: OperationRunner;
  /** The seeded random source. */
  readonly random: Dice;
  readonly keys: KeySpace;
  readonly client: WorkloadClient;
}

type Step = (context: StepContext) => Promise<OperationOutcome[]>;

/** Each kind of step, with its percentage. */
const STEP_PERCENTAGES: readonly (readonly [number, Step])[] = [
  [40, read],
  [30, write],
  [6, remove],
  [10, conditionalWrite],
  [7, increment],
  [7, append],
];

/**
 * The fraction of reads that are sent to one randomly chosen node. This tests the followers, which
 * also serve linearizable reads.
 */
const PINNED_READ_FRACTION = 0.6;

/** The fraction of conditional writes that use a stale or invented revision. */
const WRONG_REVISION_FRACTION = 0.2;

/** Does the next step, which has one or two operations. Returns the outcome of each. */
async function runRandomStep(context: StepContext): Promise<OperationOutcome[]> {
  let remainingWeight = context.random.below(100);
  for (const [share, step] of STEP_PERCENTAGES) {
    if (remainingWeight < share) return await step(context);
    remainingWeight -= share;
  }
  return [];
}

function readKey({ runner, random, client }: StepContext, key: string): Promise<ReadResult> {
  const endpoint = random.chance(PINNED_READ_FRACTION) ? random.pick(client.endpoints) : undefined;
  return runner.get(key, endpoint === undefined ? {} : { endpoint });
}

async function read(context: StepContext): Promise<OperationOutcome[]> {
  const { outcome } = await readKey(context, context.keys.register(context.random));
  return [outcome];
}

async function write({ runner, random, keys }: StepContext): Promise<OperationOutcome[]> {
  return [await runner.put(keys.register(random), runner.newValue(), null)];
}

async function remove({ runner, random, keys }: StepContext): Promise<OperationOutcome[]> {
  return [await runner.delete(keys.register(random), null)];
}

async function conditionalWrite(context: StepContext): Promise<OperationOutcome[]> {
  const { runner, random, keys } = context;
  const key = keys.register(random);
  const { outcome, found } = await readKey(context, key);
  if (outcome !== "ok") return [outcome];
  const currentRevision = found?.modRevision ?? 0;
  const revision = random.chance(WRONG_REVISION_FRACTION)
    ? Math.max(0, currentRevision - 1 - random.below(3))
    : currentRevision;
  const isDelete = random.chance(0.2);
  const writeOutcome = isDelete
    ? await runner.delete(key, revision)
    : await runner.put(key, runner.newValue(), revision);
  return [outcome, writeOutcome];
}

/**
 * Increments a counter. The stored value is the count, a colon, and a suffix that makes the value
 * unique.
 */
async function increment(context: StepContext): Promise<OperationOutcome[]> {
  const { runner, random, keys } = context;
  const key = keys.counter(random);
  const { outcome, found } = await readKey(context, key);
  if (outcome !== "ok") return [outcome];
  const count = found === null ? 0 : Number.parseInt(textOf(found.value), 10);
  const value = runner.newValue(`${count + 1}:`);
  return [outcome, await runner.put(key, value, found?.modRevision ?? 0)];
}

/**
 * Appends to a list. Each value holds the whole list, so a lost append can still be detected in any
 * later value.
 */
async function append(context: StepContext): Promise<OperationOutcome[]> {
  const { runner, random, keys } = context;
  const key = keys.chain(random);
  const { outcome, found } = await readKey(context, key);
  if (outcome !== "ok") return [outcome];
  const items = found === null ? [] : textOf(found.value).split(",");
  if (items.length >= LIST_LENGTH_MAX) {
    keys.chainIsFull(key);
    return [outcome];
  }
  const value = [...items, runner.newValue()].join(",");
  return [outcome, await runner.put(key, value, found?.modRevision ?? 0)];
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("utf8");
}

/** Spreads operations evenly over time. */
class RateLimiter {
  readonly #intervalMs: number;
  #nextMs = 0;

  /** A `perSecond` of 0 means unlimited. */
  constructor(perSecond: number) {
    this.#intervalMs = perSecond === 0 ? 0 : 1_000 / perSecond;
  }

  /** Resolves when the next operation may begin. */
  async waitForTurn(): Promise<void> {
    if (this.#intervalMs === 0) return;
    const now = performance.now();
    this.#nextMs = Math.max(this.#nextMs + this.#intervalMs, now - SCHEDULE_LAG_MAX_MS);
    if (this.#nextMs > now) await sleep(this.#nextMs - now);
  }
}

/** The keys of a workload: a few hot ones that all clients contend for, and many cold ones. */
export class KeySpace {
  readonly #prefix: string;
  readonly #used = new Set<string>();
  readonly #listGenerations: number[] = Array.from({ length: LIST_KEYS }, () => 0);
  #uses = 0;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Every key that has been picked so far. */
  get used(): ReadonlySet<string> {
    return this.#used;
  }

  /** Picks a hot or cold key to use as a read/write register. */
  register(random: Dice): string {
    if (!random.chance(HOT_FRACTION)) {
      return this.#prefixAndRecord(`wide-${random.below(COLD_KEYS)}`);
    }
    return this.#prefixAndRecord(
      `hot-${this.#countUseAndGetGeneration()}-${random.below(HOT_KEYS)}`,
    );
  }

  /** Picks a key whose value is a counter. */
  counter(random: Dice): string {
    return this.#prefixAndRecord(
      `count-${this.#countUseAndGetGeneration()}-${random.below(COUNTER_KEYS)}`,
    );
  }

  /** Picks a key whose value is a list that clients append to. */
  chain(random: Dice): string {
    const number = random.below(LIST_KEYS);
    return this.#prefixAndRecord(`chain-${number}-${this.#listGenerations[number] ?? 0}`);
  }

  /** Marks the list at `key` as full, so that later appends use a new key. */
  chainIsFull(key: string): void {
    this.#listGenerations.forEach((generation, number) => {
      if (key === `${this.#prefix}chain-${number}-${generation}`) {
        this.#listGenerations[number] = generation + 1;
      }
    });
  }

  #countUseAndGetGeneration(): number {
    this.#uses += 1;
    return Math.floor(this.#uses / USES_PER_GENERATION);
  }

  #prefixAndRecord(name: string): string {
    const key = this.#prefix + name;
    this.#used.add(key);
    return key;
  }
}
