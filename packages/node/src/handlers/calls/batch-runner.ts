import { inspect } from "node:util";
import {
  type BoundHandler,
  type PreparedCall,
  encodeFailureReply,
  inexactCallReply,
  type LeanObject,
  LIMITS,
  readCallName,
  readReplyFailure,
  readReplyStatus,
  readReplyValue,
  type StateMachineCode,
  unpackData,
} from "@quorate/wire";
import { isErrorLike } from "@quorate/wire/text";
import { byteStringOf } from "../../kv/machine/byte-strings.ts";
import { CallTransaction } from "../object-state/call-transaction.ts";
import { CommandScope } from "./command-scope.ts";
import {
  applyEffects,
  LEAN,
  type LeanRoot,
  type Root,
  ROOT_PLACE,
} from "../object-state/effects.ts";
import { NO_EFFECTS, type CallKind } from "../../kv/machine/encoded-state.ts";
import type {
  CallBatch,
  BatchResult,
  CommandTerms,
  HandlerFailure,
  TimerMark,
  TimerRefusal,
} from "../messages/call-batch.ts";
import type { KeyRead } from "../../kv/machine/handler-reads.ts";
import { KeyReader, type ReadingBatch } from "./key-reader.ts";
import { KeyView } from "./key-view.ts";
import { ObstacleError } from "./obstacle-error.ts";
import { decodeOutcome, encodeOutcome, interruptedReply } from "../../kv/machine/outcome.ts";
import { splitRecords } from "../../kv/encoding/records.ts";
import { MissingCommands } from "../timers/timer-views.ts";
import { callOfTimer, TimerIndex } from "../timers/timer-index.ts";

/** A batch ends once its results reach this size, so that backpressure can act between batches. */
const RESULTS_MAX_BYTES = 256 * 1024;
/** How often a batch may look ahead. Each time finds one more key of each call. */
const LOOK_AHEADS_MAX = 4;
const STACK_MAX_LENGTH = 4000;
const NO_ANSWER = new Uint8Array(0);
const STATE_IS_FULL = "it would grow the state, which has reached its limit";
const STORE_IS_FULL =
  "its keys and changes would grow the store, whose keys and state have reached their limit";
const FULL_REMEDY =
  "delete something, or raise the nodes' memory limit or their setting store-max-bytes";

/**
 * Called before each call. It ends the batch, or else the looking ahead, by returning false.
 * @param isDry Whether the call runs only to show which keys it needs.
 */
type MayRun = (position: number, isDry: boolean) => boolean;

/** Runs a module's handlers on decoded copies of the state. */
export class BatchRunner {
  readonly #code: StateMachineCode;
  readonly #fieldNames: readonly string[];
  /** Decoded only if the state lacks a field, because it may be as large as the state. */
  #initialState: Record<string, unknown> | undefined;
  /** The same for queries, which see it through views. */
  #leanInitialState: LeanObject | undefined;
  readonly #copies: Record<CallKind, LeanRoot | null> = { command: null, query: null };
  /** How much this draft has grown since it was full. Growth is weighed, because a merge comes too late. */
  #usedReserveBytes = 0;
  readonly #timerIndex = new TimerIndex();
  readonly #missingCommands = new MissingCommands((name) => this.#code.commandNames.has(name));
  readonly #keys = new KeyView();
  /** The names of the calls that have read a key. No other handler runs ahead. */
  readonly #readers = new Set<string>();
  /** The rest is of the running batch. */
  #reading: ReadingBatch;
  #timeMs = 0;
  /** The calls that have been validated while looking ahead. */
  readonly #prepared = new Map<Uint8Array, PreparedCall>();
  #failures: HandlerFailure[] = [];
  #refusals: TimerRefusal[] = [];

  constructor(code: StateMachineCode) {
    this.#code = code;
    this.#reading = { view: this.#keys, code, prefixes: [] };
    this.#fieldNames = [...(unpackData(code.initialState, LEAN) as LeanObject).keys()] as string[];
  }

  get draft(): LeanRoot | null {
    return this.#copies.command;
  }

  run(batch: CallBatch, mayRun: MayRun = () => true): BatchResult {
    const { kind, image, commands, timersAtMs } = batch;
    if (image !== null) {
      // Let the old copy be collected while the new one is built.
      this.#copies[kind] = null;
      this.#copies[kind] = unpackData(image, LEAN) as LeanRoot;
    }
    const root = this.#copies[kind];
    if (root === null) return { kind: "stateLost" };
    applyEffects(root, splitRecords(batch.effects));
    if (commands?.isFull !== true || batch.effects.length > 0) this.#usedReserveBytes = 0;
    if (kind === "command" && (image !== null || batch.effects.length > 0)) {
      this.#timerIndex.invalidate();
    }
    if (timersAtMs !== undefined) this.#timerIndex.prepare(root);
    const [failures, refusals] = [(this.#failures = []), (this.#refusals = [])];
    this.#beginReading(batch);
    const results = this.#runCalls(root, batch, mayRun);
    this.#prepared.clear();
    if (kind === "query") return { kind: "ran", results, failures };
    const missingCommands = this.#missingCommands.find(
      root,
      (image?.length ?? 0) + batch.effects.length,
    );
    if (timersAtMs === undefined) return { kind: "ran", results, failures, missingCommands };
    const timers = this.#timerIndex.list(root, timersAtMs);
    return { kind: "ran", results, failures, missingCommands, refusals, timers };
  }

  #beginReading({ commands, readKeys = () => null, keyPrefixes, timeMs = 0 }: CallBatch): void {
    // A process that has replaced another may have loaded a module with prefixes that the node does not order.
    const prefixes = this.#code.keyPrefixes
      .filter((own) => keyPrefixes?.some((prefix) => own.startsWith(prefix)) ?? true)
      .map((prefix) => byteStringOf(prefix));
    this.#reading = { view: this.#keys, code: this.#code, prefixes };
    this.#timeMs = timeMs;
    this.#keys.beginBatch(commands?.draft, readKeys);
  }

  #runCalls(root: LeanRoot, batch: CallBatch, mayRun: MayRun): Uint8Array[] {
    const { calls, commands } = batch;
    const results: Uint8Array[] = [];
    let [sizeBytes, index, lookAheadsLeft] = [0, commands?.index ?? 0, LOOK_AHEADS_MAX];
    for (let position = 0, call; (call = calls[position]) !== undefined; position++) {
      if (sizeBytes >= RESULTS_MAX_BYTES || !mayRun(position, false)) break;
      const { tripCount } = this.#keys;
      const terms = commands === undefined ? null : { ...commands, index };
      const timer = commands?.timers?.[position] ?? null;
      const result =
        terms === null || timer === null
          ? this.#runCall(root, call, terms, null)
          : this.#runTimer(root, timer, terms);
      // A skipped timer gets no entry, so the next batch would give out its index again.
      if (result.length > 0) index += 1;
      results.push(result);
      sizeBytes += result.length;
      if (this.#keys.tripCount === tripCount) continue;
      this.#readers.add(readCallName(call));
      if (lookAheadsLeft-- > 0) this.#lookAhead(root, batch, position + 1, mayRun);
    }
    return results;
  }

  /**
   * Runs the calls from `first` on, each up to a key that it lacks, and fetches those keys in one trip.
   * Nothing that they do is kept, and no result depends on this.
   */
  #lookAhead(root: LeanRoot, { calls, commands }: CallBatch, first: number, mayRun: MayRun): void {
    if (first + 1 >= calls.length) return;
    const terms = commands ?? null;
    const wanted = new Map<string, KeyRead>();
    for (let position = first, call; (call = calls[position]) !== undefined; position++) {
      const timer = commands?.timers?.[position] ?? null;
      if (timer?.hasEnded === true || !this.#readers.has(readCallName(call))) continue;
      if (!mayRun(position, true)) break;
      const whole = timer === null ? call : callOfTimer(root, timer);
      if (whole === null) continue;
      this.#keys.wanted = wanted;
      this.#prepared.getOrInsertComputed(whole, () => this.#prepare(whole, terms))((handler) =>
        this.#runDry(root, handler, terms),
      );
      this.#keys.wanted = null;
    }
    if (wanted.size > 0) this.#keys.fetch(Array.from(wanted.values()));
  }

  #runDry(root: LeanRoot, handler: BoundHandler, terms: CommandTerms | null): void {
    const transaction = new CallTransaction();
    try {
      const state = this.#openState(root, transaction, terms === null);
      const scope =
        terms === null ? null : new CommandScope(this.#reading, transaction, root, terms);
      handler(state, this.#createContext(transaction, scope, null));
    } catch {
      // It lacks a key, or else the real run will report this.
    } finally {
      transaction.close();
    }
  }

  #prepare(call: Uint8Array, terms: CommandTerms | null): PreparedCall {
    const kind = terms === null ? "query" : "command";
    const errorReply = inexactCallReply(call);
    if (errorReply !== null) return () => errorReply;
    return this.#code.prepare?.(kind, call) ?? ((invoke) => this.#code.run(kind, call, invoke));
  }

  #createContext(
    transaction: CallTransaction,
    scope: CommandScope | null,
    timer: TimerMark | null,
  ): Parameters<BoundHandler>[1] {
    const reader = new KeyReader(this.#reading, transaction, scope);
    if (scope !== null) {
      return scope.createContext(
        reader,
        timer === null ? null : { ...timer, chain: this.#timerIndex.chainOf(timer) },
      );
    }
    const context = { get: reader.get, range: reader.range, timeMs: this.#timeMs };
    return context;
  }

  /** A timer ends in the same outcome as its command, so it takes effect exactly once. */
  #runTimer(root: LeanRoot, timer: TimerMark, terms: CommandTerms): Uint8Array {
    const { id, atMs, name, hasEnded } = timer;
    const call = callOfTimer(root, timer);
    if (call === null || atMs > terms.timeMs) return NO_ANSWER;
    if (hasEnded !== undefined) {
      const reply = interruptedReply("command", call, "it ended its process");
      return this.#changeTimer(root, terms, reply, (scope) => scope.postponeTimer(id, true));
    }
    if (!this.#timerIndex.isFirst(id)) return NO_ANSWER;
    const outcome = this.#runCall(root, call, terms, timer);
    const { reply } = decodeOutcome(outcome);
    const status = readReplyStatus(reply);
    if (status === "ok") return outcome;
    if (status === "refused") {
      const [refusal] = readReplyValue(reply) as unknown[];
      this.#refusals.push({ timerId: id, name, refusal: describeThrown(refusal) });
    }
    return this.#changeTimer(root, terms, reply, (scope) => {
      if (status === "refused") scope.removeTimer(id);
      else scope.postponeTimer(id, false);
    });
  }

  /** This change is the engine's own, so a full state takes it too. */
  #changeTimer(
    root: LeanRoot,
    terms: CommandTerms,
    reply: Uint8Array,
    change: (scope: CommandScope) => void,
  ): Uint8Array {
    const transaction = new CallTransaction();
    const scope = new CommandScope(this.#reading, transaction, root, terms);
    change(scope);
    const effects = transaction.encodeEffects();
    transaction.close();
    return this.#commit(root, reply, effects, scope);
  }

  #runCall(
    root: LeanRoot,
    call: Uint8Array,
    terms: CommandTerms | null,
    timer: TimerMark | null,
  ): Uint8Array {
    const timerId = timer?.id ?? null;
    let effects = NO_EFFECTS;
    let scope: CommandScope | null = null;
    let thrown: unknown;
    const invoke = (handler: BoundHandler): Uint8Array => {
      const transaction = new CallTransaction();
      try {
        const state = this.#openState(root, transaction, terms === null);
        // A new version's fields must not fail every command of a full state.
        if (terms?.isFull === true) transaction.excusedBytes = transaction.growthBytes(0, true);
        if (terms !== null) scope = new CommandScope(this.#reading, transaction, root, terms);
        if (timerId !== null) scope?.removeTimer(timerId);
        const result = handler(state, this.#createContext(transaction, scope, timer));
        transaction.collectLeaves();
        if (terms === null && (result ?? null) === null) return NO_ANSWER;
        const encoded = transaction.encodeReply(result);
        scope?.settleKeys(this.#keys);
        if (terms !== null) effects = this.#effectsWithinLimits(transaction, call, encoded, terms);
        return encoded;
      } catch (error) {
        thrown = error;
        scope = null;
        throw error;
      } finally {
        transaction.close();
      }
    };
    const answer = (this.#prepared.get(call) ?? this.#prepare(call, terms))(invoke);
    const reply = this.#reportIfFailed(call, answer, thrown, timerId);
    return terms === null ? reply : this.#commit(root, reply, effects, scope);
  }

  /** Returns the reply, with its cause if the module's library cannot know that. */
  #reportIfFailed(
    call: Uint8Array,
    reply: Uint8Array,
    thrown: unknown,
    timerId: string | null,
  ): Uint8Array {
    const failure = readReplyFailure(reply);
    if (failure === null || (failure.cause === "invalidCall" && timerId === null)) return reply;
    const cause = ObstacleError.causeOf(thrown) ?? failure.cause;
    const stack = cause === "handlerFailed" ? describeThrown(thrown) : failure.message;
    this.#failures.push({ name: readCallName(call), cause, stack, timerId });
    return cause === failure.cause
      ? reply
      : encodeFailureReply({ cause, message: failure.message });
  }

  /** Applies a command's effects to the draft, and returns its outcome. */
  #commit(
    root: LeanRoot,
    reply: Uint8Array,
    effects: Uint8Array,
    scope: CommandScope | null,
  ): Uint8Array {
    if (effects.length > 0) applyEffects(root, [effects]);
    if (scope !== null && scope.writes !== null) this.#keys.addOutcome(scope.writes.values);
    for (const [id, chain] of scope?.changedTimers ?? []) this.#timerIndex.update(root, id, chain);
    return encodeOutcome(reply, effects, scope?.writes?.encode());
  }

  /**
   * Adds the fields that no earlier version of the module has declared. They are logged with the
   * first command that succeeds.
   */
  #openState(root: LeanRoot, transaction: CallTransaction, isQuery: boolean): unknown {
    for (const field of this.#fieldNames) {
      if (root[0].includes(field)) continue;
      const view = transaction.view(root) as Root;
      view[0].push(field);
      if (root[1].has(field)) continue;
      const { initialState } = this.#code;
      if (isQuery) {
        this.#leanInitialState ??= unpackData(initialState, LEAN) as LeanObject;
        view[1][field] = transaction.view(this.#leanInitialState.get(field));
      } else {
        this.#initialState ??= unpackData(initialState) as Root[1];
        view[1][field] = this.#initialState[field];
      }
    }
    transaction.isReadOnly = isQuery;
    return transaction.view(root[1], ROOT_PLACE, 1);
  }

  #effectsWithinLimits(
    transaction: CallTransaction,
    call: Uint8Array,
    reply: Uint8Array,
    terms: CommandTerms,
  ): Uint8Array {
    const { outcomeMaxBytes, isFull, reserveBytes = 0, isOvergrown = false } = terms;
    const effects = transaction.encodeEffects();
    const sizeBytes = effects.length + reply.length;
    if (sizeBytes > outcomeMaxBytes) {
      throw new RangeError(
        `its changes and result take ${sizeBytes} bytes, and the limit is ${outcomeMaxBytes}: split the work into several commands`,
      );
    }
    if (reply.length > LIMITS.commandResultBytes.value) {
      throw new RangeError(
        `its result takes ${reply.length} bytes, and the limit is ${LIMITS.commandResultBytes.value}: return it in parts, from several commands`,
      );
    }
    if (!isFull) return effects;
    const problem = `${transaction.chargedBytes > 0 ? STORE_IS_FULL : STATE_IS_FULL}: ${FULL_REMEDY}`;
    const isAllowed = this.#code.isAllowedWhenFull(readCallName(call));
    // Keys grow the store at once, so they get less benefit of the doubt.
    const isDoubted =
      terms.isFarOvergrown === true || (isOvergrown && transaction.chargedBytes > 0);
    const growthBytes = transaction.growthBytes(-this.#usedReserveBytes, !isDoubted);
    // Removals refill the reserve even in an overgrown state, or it could not be emptied.
    if (!isAllowed && (isOvergrown ? transaction.growthBytes(0, false) : growthBytes) > 0) {
      throw new ObstacleError(
        "stateFull",
        `${problem}. If this command helps to make room, declare it with { allowWhenFull: true }`,
      );
    }
    if (this.#usedReserveBytes + growthBytes > reserveBytes) {
      const advice =
        terms.isFarOvergrown === true
          ? ". The state is so far beyond its limit that removed objects do not refill the reserve until it shrinks, or the members restart"
          : "";
      throw new ObstacleError(
        "stateFull",
        `${problem}. It needs ${growthBytes} bytes, and the reserve for allowWhenFull has ${reserveBytes - this.#usedReserveBytes} of ${reserveBytes} left${advice}`,
      );
    }
    this.#usedReserveBytes += growthBytes;
    return effects;
  }
}

/** An error's properties are left out, because they may hold the state. */
export function describeThrown(thrown: unknown): string {
  try {
    const text = isErrorLike(thrown)
      ? String(thrown.stack ?? thrown)
      : inspect(thrown, { depth: 0 });
    if (text.length <= STACK_MAX_LENGTH) return text;
    return `${text.slice(0, STACK_MAX_LENGTH / 2)}…${text.slice(-STACK_MAX_LENGTH / 2)}`;
  } catch {
    return "a value that cannot be printed";
  }
}
