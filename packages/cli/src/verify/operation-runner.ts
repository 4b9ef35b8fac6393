import type { KeyValue, LogIndex } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { historyBytes, type Operation } from "@quorate/checker";

import type { Acknowledged } from "./acknowledged.ts";

interface Condition {
  readonly ifRevision: number | null;
}

/**
 * The client interface that a workload uses. `QuorateClient` implements it. A failed request throws
 * a `RequestError`. The optional fields of a result are recorded if the client provides them.
 */
export interface WorkloadClient {
  readonly endpoints: readonly string[];
  get(
    key: string,
    options: { readonly endpoint?: string },
  ): Promise<{ readonly found: KeyValue | null; readonly appliedIndex?: LogIndex }>;
  put(
    key: string,
    value: string,
    condition: Condition,
  ): Promise<{ readonly revision: number; readonly created?: boolean; readonly index?: LogIndex }>;
  delete(
    key: string,
    condition: Condition,
  ): Promise<{ readonly revision: number; readonly deleted: boolean; readonly index?: LogIndex }>;
  close(): Promise<void>;
}

export type OperationOutcome = "ok" | "failed" | "unknown";

export interface OperationRunnerOptions {
  /** The client's name in the history. */
  readonly name: string;
  readonly client: WorkloadClient;
  readonly acknowledgedWrites: Acknowledged;
  readonly record: (operation: Operation) => void;
  /** Called when a write is acknowledged, with both times in ms. */
  readonly onAcknowledged: (callMs: number, returnMs: number) => void;
  readonly minValueLength: number;
}

/** The result of a read. `found` is null if the key is missing or the read failed. */
export interface ReadResult {
  readonly outcome: OperationOutcome;
  readonly found: KeyValue | null;
}

/** A write as it is recorded. A workload's keys and values are strings. */
type Write =
  | { kind: "put"; key: string; value: string; ifRevision?: number }
  | { kind: "delete"; key: string; ifRevision?: number };

/** Runs operations sequentially, and records the times and outcome of each. */
export class OperationRunner {
  readonly #options: OperationRunnerOptions;
  /**
   * How many of this client's writes have an unknown outcome. The checker treats such a write as
   * pending forever, and a client may have only one pending operation. So after each such write the
   * client is recorded under a new name: `c1`, then `c1~1`, and so on.
   */
  #unknownWrites = 0;
  readonly #clock = new OperationClock();
  #valueCount = 0;

  constructor(options: OperationRunnerOptions) {
    this.#options = options;
  }

  /** A unique value that starts with `prefix`. */
  newValue(prefix = ""): string {
    this.#valueCount += 1;
    const value = `${prefix}${this.#options.name}.${this.#valueCount}`;
    return value.padEnd(this.#options.minValueLength, ".");
  }

  /** A linearizable read. A failed read has no effect, so it is not recorded. */
  async get(key: string, options: { readonly endpoint?: string }): Promise<ReadResult> {
    const callMs = performance.now();
    const answer = await resultOrError(this.#options.client.get(key, options));
    const times = { callMs, returnMs: performance.now() };
    if (answer instanceof RequestError) return { outcome: "failed", found: null };
    const { found, appliedIndex } = answer;
    const value = found === null ? null : historyBytes(found.value);
    this.#record({
      ...this.#clientAndTimes(times),
      op: { kind: "get", key },
      outcome: "ok",
      result: { value, revision: found?.modRevision ?? 0 },
      ...indexField(appliedIndex),
    });
    return { outcome: "ok", found };
  }

  /** Writes only if the key's modRevision is `ifRevision`, or unconditionally if that is null. */
  async put(key: string, value: string, ifRevision: number | null): Promise<OperationOutcome> {
    const { client, acknowledgedWrites } = this.#options;
    const op = { kind: "put", key, value, ...ifRevisionField(ifRevision) } as const;
    const callMs = performance.now();
    const answer = await resultOrError(client.put(key, value, { ifRevision }));
    const times = { callMs, returnMs: performance.now() };
    if (answer instanceof RequestError) return this.#recordFailure(times, op, answer);
    const { revision, index, created } = answer;
    acknowledgedWrites.acknowledged(key, value, revision);
    this.#options.onAcknowledged(times.callMs, times.returnMs);
    const result = created === undefined ? { revision } : { revision, created };
    this.#record({
      ...this.#clientAndTimes(times),
      op,
      outcome: "ok",
      result,
      ...indexField(index),
    });
    return "ok";
  }

  /** Deletes the key, with the same condition as {@link put}. */
  async delete(key: string, ifRevision: number | null): Promise<OperationOutcome> {
    const { client, acknowledgedWrites } = this.#options;
    const op = { kind: "delete", key, ...ifRevisionField(ifRevision) } as const;
    const callMs = performance.now();
    const answer = await resultOrError(client.delete(key, { ifRevision }));
    const times = { callMs, returnMs: performance.now() };
    if (answer instanceof RequestError) return this.#recordFailure(times, op, answer);
    const { revision, index, deleted } = answer;
    if (deleted) acknowledgedWrites.acknowledged(key, null, revision);
    this.#options.onAcknowledged(times.callMs, times.returnMs);
    const result = { revision, deleted };
    this.#record({
      ...this.#clientAndTimes(times),
      op,
      outcome: "ok",
      result,
      ...indexField(index),
    });
    return "ok";
  }

  #recordFailure(times: OperationTimes, op: Write, error: RequestError): OperationOutcome {
    const isConditionFalse = error.code === "conditionFailed" && error.outcome === "notApplied";
    if (isConditionFalse) {
      // The store evaluated the condition as false at some point between the call and the return.
      this.#record({
        ...this.#clientAndTimes(times),
        op,
        outcome: "ok",
        result: { applied: false },
      } as Operation);
      return "ok";
    }
    if (error.outcome === "notApplied") {
      this.#record({ ...this.#clientAndTimes(times), op, outcome: "fail" } as Operation);
      return "failed";
    }
    this.#options.acknowledgedWrites.unknown(op.key, op.kind === "put" ? op.value : null);
    /**
     * As in Jepsen's histories, the outcome `info` means that the write may or may not have been
     * applied.
     */
    this.#record({ ...this.#clientAndTimes(times), op, outcome: "info" } as Operation);
    this.#unknownWrites += 1;
    return "unknown";
  }

  /** The client name and times for a history record. */
  #clientAndTimes(times: OperationTimes): { client: string } & RecordedTimes {
    const client =
      this.#unknownWrites === 0
        ? this.#options.name
        : `${this.#options.name}~${this.#unknownWrites}`;
    return { client, ...this.#clock.toRecordedTimes(times) };
  }

  #record(operation: Operation): void {
    this.#options.record(operation);
  }
}

function ifRevisionField(ifRevision: number | null): { ifRevision?: number } {
  return ifRevision === null ? {} : { ifRevision };
}

function indexField(index: number | undefined): { index?: number } {
  return index === undefined ? {} : { index };
}

async function resultOrError<T>(request: Promise<T>): Promise<T | RequestError> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof RequestError) return error;
    throw error;
  }
}

/** The start and end of one operation, on the process's clock. */
interface OperationTimes {
  readonly callMs: number;
  readonly returnMs: number;
}

/** The same times as stored in a history: whole microseconds. */
interface RecordedTimes {
  readonly call: number;
  readonly return: number;
}

/** Timestamps the operations of one sequential client. */
export class OperationClock {
  #lastReturnUs = 0;

  /**
   * Converts an operation's times to whole microseconds. The call time is rounded down and the
   * return time up, so that overlapping operations never appear sequential. The call time is then
   * raised to this client's previous return time if necessary, because one client's operations
   * never overlap.
   */
  toRecordedTimes({ callMs, returnMs }: OperationTimes): RecordedTimes {
    const call = Math.max(Math.floor(callMs * 1_000), this.#lastReturnUs);
    this.#lastReturnUs = Math.max(Math.ceil(returnMs * 1_000), call);
    return { call, return: this.#lastReturnUs };
  }
}
