import type { ByteSource } from "../arguments/byte-argument.ts";
import { LIMIT_OPTIONS } from "../arguments/known-options.ts";
import { listenerOption } from "../arguments/listener-option.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import { DENIED_MAX_MS, denialPause } from "../connection/denial-pause.ts";
import type { PinnedLineage } from "../connection/pinned-lineage.ts";
import { LoopStream } from "../runtime/loop-stream.ts";
import { historyChangedError, type RequestError } from "../runtime/request-error.ts";
import { isDenied } from "../security/denial.ts";
import type { WatchOptions } from "../store/watch-options.ts";
import type { StoredRecord } from "../values/stored-record.ts";
import { Contenders, isCompacted } from "./contenders.ts";
import { readLeader } from "./election.ts";
import type { LockParts } from "./holder.ts";

/**
 * Yields the current leader, then each new value and each new leader. Yields nothing while there is
 * no leader.
 */
export class ElectionObserver extends LoopStream<StoredRecord> {
  readonly #parts: LockParts;
  readonly #queue: Contenders;
  readonly #onDisconnect: (error: RequestError) => void;
  #yieldedRevision = 0;
  /** A denial of the first read is final, like that of any request. */
  #hasStarted = false;
  #deniedSinceMs: number | null = null;

  constructor(
    parts: LockParts,
    name: ByteSource,
    options: Pick<WatchOptions, "signal" | "onDisconnect">,
  ) {
    const passed = new PassedOptions(options, [...LIMIT_OPTIONS, "onDisconnect"]);
    super(passed.limits(Infinity).signal);
    this.#onDisconnect = listenerOption(passed, "onDisconnect");
    this.#parts = parts;
    this.#queue = new Contenders(name);
  }

  protected override async *read(signal: AbortSignal): AsyncGenerator<StoredRecord, undefined> {
    const { context } = this.#parts.calls;
    const { lineage } = context.nodes;
    for (;;) {
      try {
        yield* this.#follow(lineage, signal);
      } catch (error) {
        // After a compaction, read the leader again.
        if (isCompacted(error)) continue;
        if (!isDenied(error) || !this.#hasStarted) throw error;
        const nowMs = context.platform.stack.nowMs();
        this.#deniedSinceMs ??= nowMs;
        if (nowMs - this.#deniedSinceMs >= DENIED_MAX_MS) throw error;
        this.#onDisconnect(error);
        await denialPause(context, signal);
      }
    }
  }

  /** Yields the values of the present leader, and returns when there may be another. */
  async *#follow(
    lineage: PinnedLineage,
    signal: AbortSignal,
  ): AsyncGenerator<StoredRecord, undefined> {
    const { calls, reads, watches } = this.#parts;
    const queue = this.#queue;
    const requireLineage = (): void => {
      if (lineage.endedBy === null) return;
      throw calls.takeUnreported() ?? historyChangedError(lineage.endedBy);
    };
    const { leader, revision } = await readLeader(reads, queue, { timeoutMs: Infinity, signal });
    requireLineage();
    this.#hasStarted = true;
    // Not `>`: a successor may have put its value before the previous leader's last one.
    if (leader !== null && leader.modRevision !== this.#yieldedRevision) {
      this.#yieldedRevision = leader.modRevision;
      yield leader;
    }
    requireLineage();
    const watch = watches.watch(leader?.key ?? queue.range, {
      startRevision: revision + 1,
      signal,
      onConnect: () => (this.#deniedSinceMs = null),
      onDisconnect: (error) => {
        if (isDenied(error)) this.#deniedSinceMs ??= calls.context.platform.stack.nowMs();
        this.#onDisconnect(error);
      },
    });
    for await (const { events } of watch) {
      // Either a first candidate has appeared, or the leader's key is no longer a contender.
      if (events.some(({ kv }) => queue.has(kv) === (leader === null))) return;
      if (leader === null) continue;
      for (const { kv } of events) {
        this.#yieldedRevision = kv.modRevision;
        yield kv;
      }
    }
  }
}
