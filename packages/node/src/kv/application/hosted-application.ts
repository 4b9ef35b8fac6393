import { hash } from "node:crypto";
import { inspect, types } from "node:util";
import { isErrorLike } from "@quorate/wire/text";
import type { Clock } from "../../ports/clock.ts";
import type { Chunks } from "../../ports/state-machine.ts";
import { TimeSlice } from "../../ports/time-slice.ts";
import { ApplicationSave, type ChunkIterator } from "./application-save.ts";
import { type QueryResult, runQuery } from "./application-query.ts";
import { ChunkJoiner } from "../snapshot/chunk-joiner.ts";
import { ApplicationCost } from "./application-cost.ts";
import type { ApplicationErrorCode } from "./application-error.ts";
import { ApplicationError } from "./application-error.ts";
import type {
  AnyApplication,
  CommandContext,
  StreamingApplication,
} from "../../ports/application.ts";
import type { ApplicationCommand, MachineEntry } from "../commands/kv-command.ts";
import { type AppliedOutcome, LoggedMachine } from "../machine/logged-machine.ts";

const NEEDS_STATE_MACHINE =
  "the cluster runs a state machine from defineStateMachine: start this node with a module that uses it";

type FailureHandler = (
  method: ApplicationErrorCode,
  problem: string,
  options?: ErrorOptions,
) => ApplicationError;

/**
 * Wraps the user's state machine, which is called the application. The store calls the application
 * only through this wrapper. The wrapper shares no buffers with the application, and validates the
 * application's return values.
 *
 * If the application fails, the wrapper throws {@link ApplicationError} and never calls the
 * application again. The exception is a failure in {@link saveForBackup}, which ends only that
 * backup.
 */
export class HostedApplication {
  /** The size of the application's state when it was last saved or loaded. */
  savedBytes = 0;
  /** Incremented whenever the application's state may have changed. */
  changeCount = 0;
  /** The application, if it comes from `defineStateMachine`. */
  readonly machine: LoggedMachine | null;
  readonly #openSaves = new Set<ApplicationSave>();
  readonly #closeController = new AbortController();
  #loading: Promise<void> | null = null;
  readonly #application: AnyApplication;
  readonly #costTracker: ApplicationCost;
  /** The index of the command that is being applied. */
  #applyingIndex = 0;
  #failure: ApplicationError | null = null;
  /**
   * The cached hash of the application's state. Null if the state has changed since the hash was
   * computed.
   */
  #cachedHash: string | null = null;
  /** The {@link changeCount} at the last barrier. A leader holds commands until it has that hash. */
  #changeCountAtBarrier = -1;

  constructor(application: AnyApplication, cost: ApplicationCost = new ApplicationCost()) {
    this.#costTracker = cost;
    this.#application = application;
    this.machine = application instanceof LoggedMachine ? application : null;
  }

  get hashVersion(): number {
    return this.#application.hashVersion ?? 0;
  }

  get hasHash(): boolean {
    return this.machine?.hasHash ?? this.#application.hash !== undefined;
  }

  /** What the log holds for a typed state machine. Null for the interface of bytes. */
  get logged(): "moving" | "effects" | null {
    if (this.machine === null) return null;
    return this.machine.version > 0 ? "effects" : "moving";
  }

  /** Whether the command can take effect. A call cannot, once the log holds the state. */
  accepts(command: ApplicationCommand | MachineEntry): boolean {
    const { machine } = this;
    if (command.kind === "application") return machine === null || machine.version === 0;
    if (machine !== null) return command.step !== "retry" && machine.isOnBase(command);
    // A move that never got as far as the state does not bind this member.
    if (command.step === "barrier" || command.step === "part") return false;
    throw (this.#failure ??= new ApplicationError("missing", NEEDS_STATE_MACHINE));
  }

  /** Applies an entry that {@link accepts} has passed. */
  applyEntry(entry: MachineEntry): AppliedOutcome {
    const machine = this.machine as LoggedMachine;
    if (entry.step === "barrier") this.#changeCountAtBarrier = this.changeCount;
    if (entry.step === "barrier" || entry.step === "part") return machine.applyEntry(entry);
    this.#cachedHash = null;
    this.changeCount += 1;
    let outcome!: AppliedOutcome;
    this.#costTracker.measureCommand(() => (outcome = machine.applyEntry(entry)).reply);
    return outcome;
  }

  /**
   * Applies a command. Returns null if the application's reply is not a Uint8Array. In that case
   * the client's request fails, but the node keeps running, because the command ran to completion.
   */
  apply(command: Uint8Array, context: CommandContext): Uint8Array | null {
    this.#cachedHash = null;
    this.changeCount += 1;
    this.#applyingIndex = context.index;
    return this.#costTracker.measureCommand(() => {
      // Pass a copy: the command is a view of the log entry, which may still have to be stored and
      // sent to followers.
      const reply = this.#callGuarded("apply", () =>
        this.#application.apply(unpooledCopy(command), context),
      );
      return types.isUint8Array(reply) ? new Uint8Array(reply) : null;
    });
  }

  /** Captures the state. The caller must release the result. */
  save(): ApplicationSave {
    return this.#save(this.#recordFailure);
  }

  /** Like {@link save}, but a failure ends only this save: the node can go on without a backup. */
  saveForBackup(): ApplicationSave {
    return this.#save((...errorArgs) => this.#createError(...errorArgs));
  }

  #save(fail: FailureHandler): ApplicationSave {
    const state = this.#callGuarded("save", () => this.#application.save(), fail);
    const source = types.isUint8Array(state)
      ? state
      : this.#callGuarded("save", () => iteratorOf(state), fail);
    if (source === null) {
      throw fail("save", `returned ${describe(state)} instead of a Uint8Array or chunks`);
    }
    let failure: ApplicationError | null = null;
    const save: ApplicationSave = new ApplicationSave(source as Uint8Array | ChunkIterator, {
      throwIfFailed: () => {
        this.#throwIfFailed();
        if (failure !== null) throw failure;
      },
      onError: (cause) => (failure ??= fail("save", `threw ${describe(cause)}`, { cause })),
      onComplete: (sizeBytes) => (this.savedBytes = sizeBytes),
      onClosed: () => this.#openSaves.delete(save),
    });
    this.#openSaves.add(save);
    return save;
  }

  /**
   * Cancels the saves in progress, and loads `chunks` into the application. Rejects if the
   * application fails or `chunks` cannot be read. The application's state must not be used until
   * the promise resolves.
   */
  load(chunks: Chunks, clock: Clock): Promise<void> {
    this.#cachedHash = null;
    this.changeCount += 1;
    return (this.#loading = this.#load(chunks, clock));
  }

  /**
   * Runs a read-only query on the application. Errors are returned, never thrown. Do not call this
   * during a load.
   */
  query(query: Uint8Array): QueryResult {
    if (this.#failure !== null || this.#closeController.signal.aborted) return { code: "stopping" };
    return runQuery(this.#application, unpooledCopy(query));
  }

  /** Abandons any save or load. Resolves once the application has returned from them. */
  async close(): Promise<void> {
    this.#closeController.abort();
    await Promise.allSettled([this.#closeSaves(), this.#loading]);
  }

  async #closeSaves(): Promise<void> {
    await Promise.all(Array.from(this.#openSaves, (save) => save.close()));
  }

  async #load(chunks: Chunks, clock: Clock): Promise<void> {
    await this.#closeSaves();
    this.#throwIfFailed();
    const readFailure = new AbortController();
    const chunkStream = this.#streamChunks(chunks, new TimeSlice(clock), readFailure);
    try {
      // Give the application an iterator without a `return` method. If the application leaves its
      // loop early, `chunkStream` then stays open, and the check below finds the unread chunks.
      await this.#callLoad({ [Symbol.asyncIterator]: () => ({ next: () => chunkStream.next() }) });
      if ((await chunkStream.next()).done !== true) {
        this.#recordFailure("load", "returned before the last chunk");
      }
    } catch (cause) {
      if (!readFailure.signal.aborted) {
        this.#recordFailure("load", `threw ${describe(cause)}`, { cause });
      }
    }
    await chunkStream.return();
    // Rethrow any error from reading the chunks, because the application may have swallowed it.
    readFailure.signal.throwIfAborted();
    this.#throwIfFailed();
  }

  async *#streamChunks(
    chunks: Chunks,
    timeSlice: TimeSlice,
    readFailure: AbortController,
  ): AsyncGenerator<Uint8Array, void> {
    let sizeBytes = 0;
    try {
      for await (const chunk of chunks) {
        await timeSlice.yieldIfExpired();
        this.#closeController.signal.throwIfAborted();
        sizeBytes += chunk.length;
        yield chunk;
      }
    } catch (error) {
      readFailure.abort(error);
      throw error;
    }
    this.savedBytes = sizeBytes;
  }

  async #callLoad(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const application = this.#application;
    if (!loadsChunks(application)) {
      const joiner = new ChunkJoiner();
      for await (const chunk of chunks) joiner.add(chunk);
      const state = joiner.take();
      this.#callGuarded("load", () => application.load(state));
      return;
    }
    const loading: Partial<PromiseLike<void>> | undefined = application.loadChunks(chunks);
    if (loading?.then === undefined) throw this.#recordFailure("load", "did not return a promise");
    await (loading as PromiseLike<void>);
  }

  #throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  /**
   * The hash of the application's state: 16 hexadecimal digits, prefixed with `N:` if the
   * application has `hashVersion` N. Null without a `hash` method, or if hashing for status
   * requests has exhausted its time budget.
   */
  hash(): string | null {
    if (this.hasHash) {
      if (this.changeCount === this.#changeCountAtBarrier) this.#cachedHash ??= this.#computeHash();
      this.#cachedHash ??= this.#costTracker.hashWithinBudget("status", () => this.#computeHash());
    }
    return this.#cachedHash;
  }

  /**
   * Like {@link hash}, but for the periodic check that all members have the same state. `isDue`
   * says whether it is time to compute a new hash. If not, returns the cached hash, or null.
   */
  hashForCheck(isDue: boolean): string | null {
    if (isDue) {
      this.#cachedHash ??= this.#costTracker.hashWithinBudget("check", () => this.#computeHash());
    }
    return this.#cachedHash;
  }

  #computeHash(): string {
    const value = this.#callGuarded("hash", () => this.#application.hash?.());
    const prefix = this.hashVersion === 0 ? "" : `${this.hashVersion}:`;
    if (typeof value === "string" || types.isUint8Array(value)) return prefix + shortHash(value);
    throw this.#recordFailure(
      "hash",
      `returned ${describe(value)} instead of a Uint8Array or a string`,
    );
  }

  #callGuarded(
    method: ApplicationErrorCode,
    call: () => unknown,
    fail = this.#recordFailure,
  ): unknown {
    this.#throwIfFailed();
    let result: unknown;
    try {
      result = call();
    } catch (cause) {
      throw fail(method, `threw ${describe(cause)}`, { cause });
    }
    if (!types.isPromise(result)) return result;
    // Ignore the promise's rejection, so that the failure is not reported again as an unhandled
    // rejection.
    result.catch(() => undefined);
    throw fail(method, "returned a promise, but must be synchronous");
  }

  readonly #recordFailure: FailureHandler = (...errorArgs) =>
    (this.#failure ??= this.#createError(...errorArgs));

  #createError(
    method: ApplicationErrorCode,
    problem: string,
    options?: ErrorOptions,
  ): ApplicationError {
    const name = method === "load" && loadsChunks(this.#application) ? "loadChunks" : method;
    const where = method === "apply" ? ` (at log index ${this.#applyingIndex})` : "";
    return new ApplicationError(method, `the application's ${name}() ${problem}${where}`, options);
  }
}

/**
 * Whether to load the state with `loadChunks` instead of `load`. If the application has both
 * methods, `loadChunks` is used only if `save` is a generator. Both can exist because a streaming
 * application may inherit a `load`, and a non-streaming application may have an unrelated method
 * named `loadChunks`.
 */
export function loadsChunks(application: object): application is StreamingApplication {
  const { save, load, loadChunks } = application as Record<string, unknown>;
  return loadChunks !== undefined && (load === undefined || types.isGeneratorFunction(save));
}

/** Hashes `value` to 16 hexadecimal digits, the length of the store's own hash. */
export function shortHash(value: Uint8Array | string): string {
  return hash("sha256", value).slice(0, 16);
}

/**
 * Copies `bytes` into a buffer of their own. `Buffer.from(bytes)` may return a slice of Node's
 * shared pool, whose `.buffer` also holds other data.
 */
function unpooledCopy(bytes: Uint8Array): Buffer {
  return Buffer.from(new Uint8Array(bytes).buffer);
}

/**
 * An iterator over the chunks that `save` returned, or null if `state` is not an iterable of
 * chunks. The items are not checked.
 */
function iteratorOf(state: unknown): ChunkIterator | null {
  if (typeof state !== "object" || state === null || ArrayBuffer.isView(state)) return null;
  // Copy the array: it may be the application's own, which later commands modify.
  if (Array.isArray(state)) return state.slice().values();
  const iterable = state as Partial<Iterable<unknown> & AsyncIterable<unknown>>;
  return iterable[Symbol.asyncIterator]?.() ?? iterable[Symbol.iterator]?.() ?? null;
}

function describe(value: unknown): string {
  if (isErrorLike(value)) return `${value.name}: ${value.message}`;
  return inspect(value, { depth: 0, maxArrayLength: 4, maxStringLength: 80 });
}
