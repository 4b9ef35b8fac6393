import { type ByteSource, keyArgument } from "../arguments/byte-argument.ts";
import { rejectOnThrow } from "../connection/client-calls.ts";
import { MIRROR_RULES } from "../arguments/foreign-options.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import {
  CANCELLATION_OPTION_NAMES,
  listenerOption,
  PassedOptions,
  requireWholeNumber,
  type RequestLimits,
} from "../arguments/options-argument.ts";
import { toRequestOptions } from "../store/call-scope.ts";
import type { PinnedLineage } from "../connection/pinned-lineage.ts";
import { addAbortListener } from "../runtime/abort-listeners.ts";
import { setInspectView } from "../runtime/printable.ts";
import { historyChangedError, RequestError } from "../runtime/request-error.ts";
import {
  RecentLinearizableReads,
  elapsedMs,
  type ClockReading,
  readClock,
} from "../store/confirmations.ts";
import { type Keys, parseKeysArgument, rangeToKeys, toLatin1 } from "../values/keys.ts";
import type { ClientDependencies } from "../locks/holder.ts";
import { type Decoder, jsonDecoder, type Validator, toValidateFunction } from "./decoder.ts";
import { UnreadChanges, MirrorTable, type Row, validEntryOf } from "./mirror-table.ts";
import type {
  InvalidEntry,
  Mirror,
  MirrorChange,
  MirrorChangeStream,
  MirrorEntry,
  MirrorOptions,
  MirrorState,
} from "./mirror-types.ts";
import { BackgroundTask } from "./background-task.ts";
import type { StackTimer } from "@quorate/wire/net";
import type { GetOptions } from "../connection/client-options.ts";
import type { CallContext } from "../connection/call.ts";
import type { ClientPlatform } from "../runtime/client-platform.ts";
import { JoinedSignal } from "../runtime/joined-signal.ts";
import type { OrDefault } from "../arguments/or-default.ts";

const MIRROR_OPTIONS = [
  ...CANCELLATION_OPTION_NAMES,
  "consistency",
  "maxStalenessMs",
  "json",
  "onInvalid",
  "onStateChange",
];
/**
 * How long the watch may take to open before the mirror reports itself as disconnected. A watch
 * that has never connected reports no error of its own.
 */
const WATCH_OPEN_TIMEOUT_MS = 1000;
/** As in etcd, this range end means that the range has no upper bound. */
const NO_END = "\0";

/**
 * A mirror (a local copy of keys) is in the state `current` only if it was known to be up to date
 * at most this long ago. Even in a healthy cluster, confirming that a mirror is up to date can take
 * 4.5 s: the client polls the cluster's revision every 2 s, and if the mirrored keys are idle, the
 * watch takes up to 2.5 s more to report that revision.
 */
const FRESHNESS_LIMIT_MS = 6000;

/** When a copy that no quorum has confirmed was last known to be up to date. */
const NEVER: ClockReading = { atMs: -Infinity, uptimeOffsetMs: 0 };

const DONE: IteratorReturnResult<undefined> = Object.freeze({ done: true, value: undefined });

/**
 * Creates a mirror: a local copy of `keys` that a watch keeps up to date. Resolves when the keys
 * are loaded.
 */
export async function mirror<Value>(
  deps: ClientDependencies,
  keys: Keys,
  options: OrDefault<MirrorOptions<Value>>,
): Promise<Mirror<Value>> {
  const selected = rangeToKeys(parseKeysArgument(keys, options));
  return await new LiveMirror<Value>(deps, selected, options, (record) => record).start();
}

/**
 * A mirror that loads the keys at one revision, and then watches them from the next revision. If
 * the watch ends, the mirror reloads the keys.
 */
export class LiveMirror<Value> implements Mirror<Value> {
  readonly #deps: ClientDependencies;
  readonly #keys: Keys;
  readonly #isMirroredKey: (latin1Key: string) => boolean;
  readonly #limits: RequestLimits;
  /** The options of the first load if any member may serve it; otherwise null. */
  readonly #staleRead: GetOptions | null;
  readonly #table: MirrorTable<Value>;
  readonly #task: BackgroundTask<MirrorState>;
  readonly #age: MirrorAge;
  #revision = 0;
  /**
   * The lineage (one unbroken history of the cluster) that {@link #revision} belongs to. A restore
   * or recovery starts a new lineage, whose revisions cannot be compared with the old ones. Null
   * before the first load.
   */
  #lineage: PinnedLineage | null = null;
  /**
   * The mirror has caught up with the node that serves its watch once the mirror reaches this
   * revision. Infinity after the watch disconnects, and before the first load.
   */
  #catchUpRevision = Infinity;

  /** @param defaultDecoder decodes the values unless the option `json` is set. */
  constructor(
    deps: ClientDependencies,
    keys: Keys,
    options: OrDefault<MirrorOptions<Value>>,
    defaultDecoder: Decoder<unknown>,
  ) {
    const range = parseKeysArgument(keys);
    const passedOptions = new PassedOptions(options, MIRROR_OPTIONS, MIRROR_RULES);
    this.#limits = deps.calls.limitsOf(passedOptions);
    const [startKey, end] = [toLatin1(range.key), toLatin1(range.rangeEnd)];
    this.#deps = deps;
    // Copy the range, because the caller may reuse its own object and buffers.
    this.#keys = rangeToKeys(range);
    this.#isMirroredKey = (latin1Key) =>
      end === ""
        ? latin1Key === startKey
        : latin1Key >= startKey && (end === NO_END || latin1Key < end);
    const { consistency, maxStalenessMs } = passedOptions.freshness();
    this.#staleRead =
      consistency === "stale" ? { maxStalenessMs: maxStalenessMs ?? Infinity } : null;
    const onInvalid = listenerOption(passedOptions, "onInvalid");
    this.#table = new MirrorTable(
      decoderOption(passedOptions, defaultDecoder) as Decoder<Value>,
      passedOptions.get("onInvalid") === null
        ? null
        : (entry) => this.#task.notify(() => onInvalid(entry)),
    );
    this.#task = new BackgroundTask<MirrorState>(deps.calls, {
      taskName: "the mirror",
      failedState: "disconnected",
      signal: this.#limits.signal,
      onStateChange: listenerOption(passedOptions, "onStateChange"),
    });
    this.#age = new MirrorAge(deps.calls.context, {
      revision: () => this.#revision,
      updateState: () => this.#updateState(),
    });
    addAbortListener(this.#task.signal, () => this.#age.stop());
    setInspectView(this, () => {
      const { state, ageMs, revision, error, size } = this;
      return { state, ageMs, revision, error, size };
    });
  }

  get revision(): number {
    return this.#revision;
  }

  get state(): MirrorState {
    this.#updateState();
    return this.#task.state;
  }

  get ageMs(): number {
    return this.#age.ms;
  }

  get error(): Error | null {
    this.#updateState();
    return this.#task.error;
  }

  get size(): number {
    return this.#table.size;
  }

  async start(): Promise<this> {
    await this.#task.start(async () => {
      await this.#load();
      await this.#watchAndApplyChanges();
    });
    return this;
  }

  get(key: ByteSource): Value | undefined {
    const row = this.#row(key);
    const entry = validEntryOf(row);
    if (entry === undefined && row !== undefined && "error" in row) throw row.error;
    return entry?.value;
  }

  has(key: ByteSource): boolean {
    return this.#row(key) !== undefined;
  }

  entries(): readonly MirrorEntry<Value>[] {
    return this.#table.entries();
  }

  invalidEntries(): readonly InvalidEntry[] {
    return this.#table.invalidEntries();
  }

  changes(options?: unknown): MirrorChanges<Value> {
    const { signal } = new PassedOptions(options, ["signal"]).limits(Infinity);
    const source = { table: this.#table, task: this.#task, revision: () => this.#revision };
    return new MirrorChanges(source, signal);
  }

  waitFor(revision: number, options?: unknown): Promise<void> {
    return rejectOnThrow(() => {
      const { calls } = this.#deps;
      const targetRevision = requireWholeNumber("revision", revision, 0, Number.MAX_SAFE_INTEGER);
      const limits = calls.limitsOf(new PassedOptions(options, CANCELLATION_OPTION_NAMES));
      const { lineage } = calls.context.nodes;
      const isDone = (): boolean => {
        throwIfLineageEnded(lineage);
        // After a restore, the mirror's revision belongs to the old lineage until the mirror has
        // reloaded, and cannot be compared with `targetRevision`.
        return this.#lineage === lineage && this.#revision >= targetRevision;
      };
      return this.#task.wait({
        isDone,
        limits,
        goal: `revision ${targetRevision}`,
        outcome: "notApplied",
      });
    });
  }

  close(): Promise<void> {
    this.#task.end(null);
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #row(key: ByteSource): Row<Value> | undefined {
    const latin1Key = toLatin1(keyArgument(key));
    if (this.#isMirroredKey(latin1Key)) return this.#table.get(latin1Key);
    throw invalidArgument("key", key, "one of the mirrored keys, with its prefix");
  }

  async #load(): Promise<void> {
    const { calls, reads } = this.#deps;
    const { signal } = this.#task;
    const { lineage } = calls.context.nodes;
    // A reload always needs a quorum, so that a member that is far behind cannot replace the copy.
    const staleRead = this.#lineage === null ? this.#staleRead : null;
    const upToDateAt = staleRead === null ? readClock(calls.context.platform) : NEVER;
    const limits = toRequestOptions({ ...this.#limits, signal });
    const records = reads.range(this.#keys, { ...limits, ...staleRead });
    const rows = new Map<string, Row<Value>>();
    for await (const record of records) {
      rows.set(toLatin1(record.key), await this.#table.decodeRow(record));
    }
    throwIfLineageEnded(lineage);
    if (signal.aborted) return;
    this.#table.replace(rows);
    if (this.#lineage !== lineage) {
      for (const unread of this.#table.unreadChanges) unread.historyChanged = true;
    }
    this.#lineage = lineage;
    this.#catchUpRevision = 0;
    this.#age.recordLoad(lineage, upToDateAt);
    this.#revision = records.revision;
    // Reporting success makes `start()` resolve. Always report it after the first load, even if
    // it was stale or took longer than `FRESHNESS_LIMIT_MS`: the next line corrects the state.
    if (!this.#task.hasSucceededOnce) this.#task.reportSuccess("current");
    this.#updateState();
    this.#task.recheckWaits();
  }

  async #watchAndApplyChanges(): Promise<void> {
    const { calls, watches } = this.#deps;
    const { signal } = this.#task;
    const onDisconnect = (error: RequestError): void => {
      this.#catchUpRevision = Infinity;
      this.#task.reportFailure(error);
    };
    const watch = watches.watch(this.#keys, {
      startRevision: this.#revision + 1,
      progressNotify: true,
      timeoutMs: Infinity,
      signal,
      onDisconnect,
      onConnect: (revision) => {
        openTimer.cancel();
        if (this.#task.state !== "current") this.#catchUpRevision = revision;
        this.#advanceTo(this.#revision);
      },
    });
    const openTimeoutMs = calls.context.nodes.paced(WATCH_OPEN_TIMEOUT_MS);
    const openTimer = calls.context.platform.stack.after(openTimeoutMs, () => {
      const message = `no node has opened the mirror's watch within ${Math.round(openTimeoutMs)} ms`;
      onDisconnect(new RequestError("unreachable", "notApplied", { message }));
    });
    try {
      for await (const { revision, events } of watch) {
        const update = await this.#table.decodeEvents(events);
        if (signal.aborted) return;
        this.#table.apply(update);
        this.#advanceTo(revision);
      }
    } finally {
      openTimer.cancel();
      this.#catchUpRevision = Infinity;
    }
  }

  #advanceTo(revision: number): void {
    this.#revision = revision;
    if (this.#task.state !== "current") this.#updateState();
    this.#task.recheckWaits();
  }

  /**
   * Updates the state from the mirror's age: the time since it was last known to be up to date.
   * Does nothing until the mirror has caught up with the node that serves its watch. Catching up
   * alone does not make the mirror `current`, because that node may lag behind the cluster.
   */
  #updateState(): void {
    const task = this.#task;
    if (task.state === "closed" || this.#revision < this.#catchUpRevision) return;
    if (this.#age.checkFreshness()) {
      if (task.state !== "current") task.reportSuccess("current");
    } else if ((task.error as RequestError | null)?.code !== "tooStale") {
      const message =
        this.#age.ms === Infinity
          ? "the mirror has one member's copy of the keys, which no quorum has confirmed yet"
          : `the mirror was last known to be up to date more than ${Math.round(this.#age.limitMs)} ms ago: its node, the cluster or this program is slow`;
      task.reportFailure(new RequestError("tooStale", "notApplied", { message }));
    }
  }
}

/** @throws RequestError `invalid`. */
function decoderOption(
  passedOptions: PassedOptions,
  defaultDecoder: Decoder<unknown>,
): Decoder<unknown> {
  if (!passedOptions.isEnabled("json")) return defaultDecoder;
  const json = passedOptions.get("json");
  return jsonDecoder(toValidateFunction(json === true ? null : (json as Validator<unknown>)));
}

/**
 * @throws RequestError `historyChanged` if the client has learned that this lineage was ended by a
 * restore or recovery.
 */
function throwIfLineageEnded({ endReason }: PinnedLineage): void {
  if (endReason !== null) throw historyChangedError(endReason);
}

/** The callbacks through which {@link MirrorAge} reads a mirror's revision and updates its state. */
interface AgeSource {
  revision(): number;
  /** Called when the age may have crossed {@link FRESHNESS_LIMIT_MS}, in either direction. */
  updateState(): void;
}

/** How long ago a mirror was known to be up to date. */
class MirrorAge {
  readonly #platform: ClientPlatform;
  readonly #nodes: CallContext["nodes"];
  readonly #mirror: AgeSource;
  readonly #updateState = (): void => this.#mirror.updateState();
  /**
   * The client's recent linearizable reads. Each shows which revision the cluster had at a known
   * time. Null before the first load.
   */
  #recentReads: RecentLinearizableReads | null = null;
  #lastUpToDateAt: ClockReading;
  #timer: StackTimer | null = null;

  constructor({ platform, nodes }: CallContext, source: AgeSource) {
    this.#nodes = nodes;
    this.#platform = platform;
    this.#mirror = source;
    this.#lastUpToDateAt = readClock(platform);
  }

  /**
   * The age in milliseconds. It is computed on each access, not by a timer: after a process pause,
   * the program may ask for the age before any timer has fired.
   */
  get ms(): number {
    const previousUpToDateAt = this.#lastUpToDateAt;
    this.#lastUpToDateAt =
      this.#recentReads?.lastUpToDateAt(this.#mirror.revision(), previousUpToDateAt) ??
      previousUpToDateAt;
    return Math.ceil(elapsedMs(this.#lastUpToDateAt, this.#platform));
  }

  get limitMs(): number {
    return this.#nodes.paced(FRESHNESS_LIMIT_MS);
  }

  /** Records a load that has every write which was acknowledged before `upToDateAt`. */
  recordLoad(lineage: PinnedLineage, upToDateAt: ClockReading): void {
    this.stop();
    this.#lastUpToDateAt = upToDateAt;
    this.#recentReads = RecentLinearizableReads.forLineage(lineage);
  }

  /**
   * Returns whether the mirror is recent enough, and schedules a state update for when that may
   * change.
   */
  checkFreshness(): boolean {
    const leftMs = this.limitMs - this.ms;
    if (leftMs < 0) {
      this.#recentReads?.listeners.add(this.#updateState);
      return false;
    }
    this.#recentReads?.listeners.delete(this.#updateState);
    this.#timer ??= this.#platform.stack.after(leftMs + 1, () => {
      this.#timer = null;
      this.#updateState();
    });
    return true;
  }

  /** Cancels the scheduled state updates. The age stays readable. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#recentReads?.listeners.delete(this.#updateState);
  }
}

/** The parts of a mirror that a reader of its changes uses. */
interface ChangeSource<Value> {
  readonly table: MirrorTable<Value>;
  readonly task: BackgroundTask<MirrorState>;
  revision(): number;
}

/**
 * An async iterator over a mirror's changes, for one reader. It is not a generator, because a
 * generator runs no code before the first `next()`. This iterator must collect changes from its
 * creation, and must clean up in `return()` even if `next()` was never called.
 */
class MirrorChanges<Value> implements MirrorChangeStream<Value> {
  readonly #source: ChangeSource<Value>;
  readonly #unread: UnreadChanges<Value> = new UnreadChanges();
  readonly #abort: JoinedSignal;
  #hasEnded = false;

  constructor(source: ChangeSource<Value>, signal: AbortSignal | null) {
    const { unreadChanges } = source.table;
    this.#source = source;
    this.#abort = new JoinedSignal(signal);
    if (!this.#abort.signal.aborted) unreadChanges.add(this.#unread);
    addAbortListener(this.#abort.signal, () => unreadChanges.delete(this.#unread));
  }

  async next(): Promise<IteratorResult<MirrorChange<Value>, undefined>> {
    const { task } = this.#source;
    const isClosed = (): boolean => task.state === "closed" && isCleanClose(task.error);
    try {
      while (!this.#hasEnded && !isClosed()) {
        await task.wait({
          isDone: () => !this.#unread.isEmpty || isClosed(),
          limits: { timeoutMs: Infinity, signal: this.#abort.signal },
          goal: "a change",
          outcome: "notApplied",
        });
        // Later changes may have canceled out the unread ones, or a concurrent `next()` may have
        // taken them.
        if (this.#unread.isEmpty) continue;
        const value = { revision: this.#source.revision(), ...this.#unread.take() };
        return { done: false, value };
      }
    } catch (error) {
      const wasAlreadyEnded = this.#hasEnded;
      await this.return();
      if (!wasAlreadyEnded) throw error;
    }
    return this.return();
  }

  return(): Promise<IteratorResult<MirrorChange<Value>, undefined>> {
    this.#hasEnded = true;
    this.#abort.abort();
    return Promise.resolve(DONE);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/**
 * Whether the program itself closed the mirror or its client. A loop over the changes then ends
 * without an error.
 */
function isCleanClose(closeReason: Error | null): boolean {
  return (
    closeReason === null || (closeReason instanceof RequestError && closeReason.code === "closed")
  );
}
