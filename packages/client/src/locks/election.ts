import { type ByteSource, keyArgument, valueArgument } from "../arguments/byte-argument.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { LOCK_OPTION_RULES } from "../arguments/foreign-options.ts";
import {
  CANCELLATION_OPTION_NAMES,
  listenerOption,
  PassedOptions,
  REQUEST_OPTIONS,
} from "../arguments/options-argument.ts";
import { makePrintable } from "../runtime/printable.ts";
import { historyChangedError, RequestError } from "../runtime/request-error.ts";
import { compare } from "../store/compare.ts";
import { Contenders, isCompacted } from "./contenders.ts";
import { LOCK_OPTIONS, type LockOptions, readGrace, readLenientTtl } from "./lock.ts";
import { put } from "../store/operations.ts";
import type { StoredRecord } from "../values/stored-record.ts";
import { acquire, type Holder, type ClientDependencies } from "./holder.ts";
import type { HolderLease } from "./holder-lease.ts";
import type { Writes } from "../store/writes.ts";
import { trackRemainingLimits } from "../store/call-scope.ts";
import { ACCESS_DENIED_RETRY_MAX_MS, waitAfterAccessDenied } from "../connection/denial-pause.ts";
import type { PinnedLineage } from "../connection/pinned-lineage.ts";
import { CancellableIterator } from "../runtime/loop-stream.ts";
import { isDenied } from "../security/denial.ts";
import type { WatchOptions } from "../store/watch-options.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/**
 * An election that this client has won. As with a lock, use `token` to fence off a former leader.
 */
export interface Leadership extends AsyncDisposable {
  /** The leader's key. */
  readonly key: Uint8Array;
  /**
   * A fencing token that increases with each leader, so that other systems can reject late writes
   * from an earlier one.
   */
  readonly token: number;
  /**
   * Aborts when leadership is lost, or may have been. Stop acting as the leader then. The reason is
   * a RequestError `leaseNotFound`.
   */
  readonly signal: AbortSignal;
  /**
   * Updates the value that observers see. Rejects with `conditionFailed` if this client no longer
   * leads.
   */
  proclaim(value: ByteSource, options?: OrDefault<RequestOptions>): Promise<void>;
  /**
   * Gives up leadership, which passes to the next candidate. If this rejects, as in an outage, the
   * client keeps trying in the background until it is closed.
   */
  resign(options?: OrDefault<RequestOptions>): Promise<void>;
  /** Like `resign`, but waits for a second at most, and never rejects. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Resolves when this client is the leader. */
export async function campaign(
  deps: ClientDependencies,
  name: ByteSource,
  value: ByteSource,
  options: OrDefault<LockOptions>,
): Promise<Leadership> {
  const passedOptions = new PassedOptions(options, LOCK_OPTIONS, LOCK_OPTION_RULES);
  const holder = await acquire(deps, {
    kind: "leadership",
    name: keyArgument(name),
    value: valueArgument(value),
    ttlMs: readLenientTtl(passedOptions),
    graceMs: readGrace(passedOptions),
    limits: passedOptions.limits(Infinity),
  });
  return new HeldLeadership(deps.writes, holder);
}

export class HeldLeadership implements Leadership {
  readonly key: Uint8Array;
  readonly token: number;
  readonly #writes: Writes;
  readonly #lease: HolderLease;

  constructor(writes: Writes, { key, token, lease }: Holder) {
    this.key = key;
    this.token = token;
    this.#writes = writes;
    this.#lease = lease;
  }

  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  async proclaim(value: ByteSource, options: OrDefault<RequestOptions> = {}): Promise<void> {
    const { succeeded } = await this.#writes.txn(
      {
        compare: [compare(this.key, "create", "=", this.token)],
        success: [put(this.key, value, { lease: this.#lease })],
      },
      options,
    );
    if (succeeded) return;
    const message = "this client is no longer the leader of the election";
    throw new RequestError("conditionFailed", "notApplied", { message });
  }

  resign(options: OrDefault<RequestOptions> = {}): Promise<void> {
    return this.#lease.revoke(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#lease.awaitDisposal(this.resign());
  }
}

makePrintable(HeldLeadership.prototype);

/** The leader's key with its latest proclaimed value, or null if there is no leader. */
export async function getLeader(
  { calls, reads }: ClientDependencies,
  name: ByteSource,
  options: OrDefault<RequestOptions>,
): Promise<StoredRecord | null> {
  const limits = calls.limitsOf(new PassedOptions(options, REQUEST_OPTIONS));
  const remainingLimits = trackRemainingLimits(calls.context.platform.stack, limits);
  const { leader } = await readLeader(reads, new Contenders(name), {
    ...options,
    // Each read gets the time that remains of the timeout.
    get timeoutMs(): number {
      return remainingLimits().timeoutMs;
    },
  });
  return leader;
}

async function readLeader(
  reads: ClientDependencies["reads"],
  election: Contenders,
  options: OrDefault<RequestOptions>,
): Promise<{ readonly leader: StoredRecord | null; readonly revision: number }> {
  for (;;) {
    const { contenders, revision } = await election.read(reads, options);
    const [oldestCandidate] = contenders;
    if (oldestCandidate === undefined) return { leader: null, revision };
    // The oldest candidate leads, and no later candidate can overtake it. So if its key still
    // exists in this second read, that candidate is still the leader.
    const secondRead = await reads.list(oldestCandidate.key, options);
    const [leader] = secondRead.kvs;
    if (leader?.createRevision === oldestCandidate.createRevision && election.isContender(leader)) {
      return { leader, revision: secondRead.revision };
    }
  }
}

/**
 * Yields the current leader, then each new value and each new leader. Yields nothing while there is
 * no leader.
 */
export class ElectionObserver extends CancellableIterator<StoredRecord> {
  readonly #deps: ClientDependencies;
  readonly #election: Contenders;
  readonly #onDisconnect: (error: RequestError) => void;
  #lastYieldedRevision = 0;
  /**
   * Whether the first read has succeeded. Until then, a permission error is thrown at once, as for
   * any other request. Afterwards, the observer retries for a while before it throws.
   */
  #hasFirstReadSucceeded = false;
  #deniedSinceMs: number | null = null;

  constructor(
    deps: ClientDependencies,
    name: ByteSource,
    options: OrDefault<Pick<WatchOptions, "signal" | "onDisconnect">>,
  ) {
    const passedOptions = new PassedOptions(options, [
      ...CANCELLATION_OPTION_NAMES,
      "onDisconnect",
    ]);
    super(passedOptions.limits(Infinity).signal);
    this.#onDisconnect = listenerOption(passedOptions, "onDisconnect");
    this.#deps = deps;
    this.#election = new Contenders(name);
  }

  protected override async *read(signal: AbortSignal): AsyncGenerator<StoredRecord, undefined> {
    const { context } = this.#deps.calls;
    const { lineage } = context.nodes;
    for (;;) {
      try {
        yield* this.#followCurrentLeader(lineage, signal);
      } catch (error) {
        // After a compaction, read the leader again.
        if (isCompacted(error)) continue;
        if (!isDenied(error) || !this.#hasFirstReadSucceeded) throw error;
        const nowMs = context.platform.stack.nowMs();
        this.#deniedSinceMs ??= nowMs;
        if (nowMs - this.#deniedSinceMs >= ACCESS_DENIED_RETRY_MAX_MS) throw error;
        this.#onDisconnect(error);
        await waitAfterAccessDenied(context, signal);
      }
    }
  }

  /**
   * Yields the current leader's values, and returns when the leader may have changed.
   *
   * Throws `historyChanged` if the cluster has been restored or recovered since the observer
   * started. The client reports such an event by setting `lineage.endReason`.
   */
  async *#followCurrentLeader(
    lineage: PinnedLineage,
    signal: AbortSignal,
  ): AsyncGenerator<StoredRecord, undefined> {
    const { calls, reads, watches } = this.#deps;
    const election = this.#election;
    const throwIfHistoryChanged = (): void => {
      if (lineage.endReason === null) return;
      throw calls.takeUnreportedHistoryError() ?? historyChangedError(lineage.endReason);
    };
    const { leader, revision } = await readLeader(reads, election, { timeoutMs: Infinity, signal });
    throwIfHistoryChanged();
    this.#hasFirstReadSucceeded = true;
    // Compare with `!==`, not `>`. A new leader wrote its value when it became a candidate, so its
    // revision may be lower than that of the previous leader's last update.
    if (leader !== null && leader.modRevision !== this.#lastYieldedRevision) {
      this.#lastYieldedRevision = leader.modRevision;
      yield leader;
    }
    throwIfHistoryChanged();
    const watch = watches.watch(leader?.key ?? election.range, {
      startRevision: revision + 1,
      signal,
      onConnect: () => (this.#deniedSinceMs = null),
      onDisconnect: (error) => {
        if (isDenied(error)) this.#deniedSinceMs ??= calls.context.platform.stack.nowMs();
        this.#onDisconnect(error);
      },
    });
    for await (const { events } of watch) {
      // Return if the leader may have changed: either there was no leader and a candidate has
      // appeared, or the leader's key no longer counts as a candidate, for example because the key
      // was deleted.
      if (events.some(({ kv }) => election.isContender(kv) === (leader === null))) return;
      if (leader === null) continue;
      for (const { kv } of events) {
        this.#lastYieldedRevision = kv.modRevision;
        yield kv;
      }
    }
  }
}
