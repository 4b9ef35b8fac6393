import { type ByteSource, keyArgument, valueArgument } from "../byte-argument.ts";
import type { RequestOptions } from "../client-options.ts";
import { LIMIT_OPTIONS } from "../known-options.ts";
import { LoopStream } from "../loop-stream.ts";
import { PassedOptions } from "../options-argument.ts";
import { historyChangedError, RequestError } from "../request-error.ts";
import { compare } from "./compare.ts";
import { Contenders, isCompacted } from "./contenders.ts";
import type { Lease } from "./lease.ts";
import { LOCK_OPTIONS, type LockOptions, ttlOf } from "./lock.ts";
import { put } from "./operations.ts";
import type { StoredRecord } from "./stored-record.ts";
import { takeTurn, type Turn, type TurnParts } from "./turn.ts";
import type { Writes } from "./writes.ts";

/** An election that this client has won. As with a lock, the `token` tells a former leader from its successor. */
export interface Leadership extends AsyncDisposable {
  /** The key that stands for the leader. */
  readonly key: Uint8Array;
  /** Grows with each leader: whatever it writes to can refuse what an earlier one still sends. */
  readonly token: number;
  /** Aborts when the leadership is lost, or may be: stop then. Its reason is a RequestError `leaseNotFound`. */
  readonly signal: AbortSignal;
  /** Changes the value that others see. `conditionFailed` where it does not lead any more. */
  proclaim(value: ByteSource, options?: RequestOptions): Promise<void>;
  /** Gives it to the next candidate. */
  resign(options?: RequestOptions): Promise<void>;
  /** As `resign`, but never fails: without an answer the next one leads after its time. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Fulfilled when this client leads. */
export async function campaign(
  parts: TurnParts,
  name: ByteSource,
  value: ByteSource,
  options: LockOptions,
): Promise<Leadership> {
  const passed = new PassedOptions(options, LOCK_OPTIONS);
  const turn = await takeTurn(parts, {
    name: keyArgument(name),
    value: valueArgument(value),
    ttlMs: ttlOf(passed),
    limits: passed.limits(Infinity),
  });
  return new HeldLeadership(parts.writes, turn);
}

class HeldLeadership implements Leadership {
  readonly key: Uint8Array;
  readonly token: number;
  readonly #writes: Writes;
  readonly #lease: Lease;

  constructor(writes: Writes, { key, token, lease }: Turn) {
    this.key = key;
    this.token = token;
    this.#writes = writes;
    this.#lease = lease;
  }

  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  async proclaim(value: ByteSource, options: RequestOptions = {}): Promise<void> {
    const { succeeded } = await this.#writes.txn(
      {
        compare: [compare(this.key, "create", "=", this.token)],
        success: [put(this.key, value, { lease: this.#lease })],
      },
      options,
    );
    if (succeeded) return;
    const message = "somebody else leads, or nobody";
    throw new RequestError("conditionFailed", "notApplied", { message });
  }

  resign(options: RequestOptions = {}): Promise<void> {
    return this.#lease.revoke(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#lease[Symbol.asyncDispose]();
  }
}

/** The key of the leader, with the value that it proclaimed last; null: nobody leads. */
export async function leaderOf(
  { reads }: Pick<TurnParts, "reads">,
  name: ByteSource,
  options: RequestOptions,
): Promise<StoredRecord | null> {
  const { leader } = await lookAt(reads, new Contenders(name), options);
  return leader;
}

async function lookAt(
  reads: TurnParts["reads"],
  queue: Contenders,
  options: RequestOptions,
): Promise<{ readonly leader: StoredRecord | null; readonly revision: number }> {
  for (;;) {
    const { contenders, revision } = await queue.read(reads, options);
    const [first] = contenders;
    if (first === undefined) return { leader: null, revision };
    // No candidate can get ahead of it, so it leads for as long as its key stands.
    const now = await reads.list(first.key, options);
    const [leader] = now.kvs;
    if (leader?.createRevision === first.createRevision && queue.has(leader)) {
      return { leader, revision: now.revision };
    }
  }
}

/** Who leads now, and then each new value and each new leader; silent while nobody does. */
export class ElectionObserver extends LoopStream<StoredRecord> {
  readonly #parts: TurnParts;
  readonly #queue: Contenders;

  constructor(parts: TurnParts, name: ByteSource, options: { readonly signal?: AbortSignal }) {
    super(new PassedOptions(options, LIMIT_OPTIONS).limits(Infinity).signal);
    this.#parts = parts;
    this.#queue = new Contenders(name);
  }

  protected override async *read(signal: AbortSignal): AsyncGenerator<StoredRecord, undefined> {
    const { calls, reads, watches } = this.#parts;
    const queue = this.#queue;
    const { history } = calls.context.nodes;
    const limits = { timeoutMs: Infinity, signal };
    let told = 0;
    for (;;) {
      const { leader, revision } = await lookAt(reads, queue, limits);
      // Its successor may have put its value before it.
      if (leader !== null && leader.modRevision !== told) {
        told = leader.modRevision;
        yield leader;
      }
      if (history.endedBy !== null) {
        throw calls.takeUnreported() ?? historyChangedError(history.endedBy);
      }
      const watch = watches.watch(leader?.key ?? queue.range, {
        startRevision: revision + 1,
        signal,
      });
      try {
        for await (const { events } of watch) {
          // Without a leader a candidate has come, or the leader's key has ceased to be one.
          if (events.some(({ kv }) => queue.has(kv) === (leader === null))) break;
          if (leader === null) continue;
          for (const { kv } of events) {
            told = kv.modRevision;
            yield kv;
          }
        }
      } catch (error) {
        // Then it reads again who leads.
        if (!isCompacted(error)) throw error;
      }
    }
  }
}
