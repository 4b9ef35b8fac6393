import {
  type BoundHandler,
  encodeFailureReply,
  inexactCallReply,
  LIMITS,
  type PreparedCall,
  readCallName,
  readReplyFailure,
  readReplyStatus,
  readReplyValue,
  type StateMachineCode,
} from "@quorate/wire";
import { byteStringOf } from "../../kv/machine/byte-strings.ts";
import { NO_EFFECTS } from "../../kv/machine/encoded-state.ts";
import { decodeOutcome, encodeOutcome, interruptedReply } from "../../kv/machine/outcome.ts";
import type {
  CallBatch,
  CommandTerms,
  FullRoom,
  HandlerFailure,
  TimerMark,
  TimerRefusal,
} from "../messages/call-batch.ts";
import { CallTransaction } from "../object-state/call-transaction.ts";
import { applyEffects, type LeanRoot, ROOT_PLACE } from "../object-state/effects.ts";
import { callOfTimer, type TimerIndex } from "../timers/timer-index.ts";
import { CommandScope } from "./command-scope.ts";
import { describeThrown } from "./describe-thrown.ts";
import { refuseGrowth, weighGrowth } from "./growth.ts";
import { KeyReader, type ReadingBatch } from "./key-reader.ts";
import type { KeyView } from "./key-view.ts";
import type { NewFields } from "./new-fields.ts";
import { StateFullError } from "./state-full-error.ts";

const NO_ANSWER = new Uint8Array(0);

/** What outlives a batch. */
export interface RunnerParts {
  readonly code: StateMachineCode;
  readonly keys: KeyView;
  readonly timerIndex: TimerIndex;
  readonly newFields: NewFields;
  /** How much the draft has grown since it was full. */
  readonly reserve: { usedBytes: number };
}

/** One call of a batch. */
export interface Call {
  readonly position: number;
  /** The name and the argument. A timer has only the name, because its argument is in the state. */
  readonly bytes: Uint8Array;
  readonly timer: TimerMark | null;
  readonly user: string | null;
}

/** Runs the calls of one batch, each in a transaction of its own. */
export class CallRunner {
  readonly failures: HandlerFailure[] = [];
  readonly refusals: TimerRefusal[] = [];
  readonly #parts: RunnerParts;
  readonly #root: LeanRoot;
  readonly #reading: ReadingBatch;
  readonly #queryTimeMs: number;
  /** Those of the next command. Null in a batch of queries. */
  #terms: CommandTerms | null;
  /** The calls that a dry run has validated already. */
  readonly #prepared = new Map<Uint8Array, PreparedCall>();

  constructor(parts: RunnerParts, root: LeanRoot, batch: CallBatch) {
    const { code, keys } = parts;
    // A process that has replaced another may have loaded a module with prefixes that the node does not order.
    const prefixes = code.keyPrefixes
      .filter((own) => batch.keyPrefixes?.some((prefix) => own.startsWith(prefix)) ?? true)
      .map((prefix) => byteStringOf(prefix));
    this.#parts = parts;
    this.#root = root;
    this.#reading = { view: keys, code, prefixes, ttlStartMs: batch.commands?.ttlStartMs ?? 0 };
    this.#queryTimeMs = batch.timeMs ?? 0;
    this.#terms = batch.commands ?? null;
  }

  /** Returns a command's outcome or a query's reply. Empty for a skipped timer, and for no answer. */
  run(call: Call): Uint8Array {
    const terms = this.#terms;
    if (terms === null) return this.#runHandler(call);
    const outcome =
      call.timer === null ? this.#runHandler(call) : this.#runTimer(call, call.timer, terms);
    // A skipped timer gets no entry, so the next batch would give out its index again.
    if (outcome.length > 0) this.#terms = { ...terms, index: terms.index + 1 };
    return outcome;
  }

  /** Runs the handler only for its reads. */
  runDry(call: Call): void {
    const bytes = call.timer === null ? call.bytes : callOfTimer(this.#root, call.timer);
    if (bytes === null) return;
    const prepared = this.#prepared.getOrInsertComputed(bytes, () => this.#prepare(bytes));
    prepared((handler) => {
      const transaction = new CallTransaction();
      try {
        const state = this.#openState(transaction);
        handler(state, this.#createContext(call, transaction, this.#createScope(transaction)));
      } catch {
        // It lacks a key, or else the real run will report this.
      } finally {
        transaction.close();
      }
    });
  }

  /** A timer ends in the same outcome as its command, so it takes effect exactly once. */
  #runTimer(call: Call, timer: TimerMark, terms: CommandTerms): Uint8Array {
    const { id, atMs, name, hasEnded } = timer;
    const bytes = callOfTimer(this.#root, timer);
    if (bytes === null || atMs > terms.timeMs) return NO_ANSWER;
    if (hasEnded !== undefined) {
      const reply = interruptedReply("command", bytes, "it ended its process");
      return this.#changeTimer(terms, reply, (scope) => scope.postponeTimer(id, true));
    }
    if (!this.#parts.timerIndex.isFirst(id)) return NO_ANSWER;

    const outcome = this.#runHandler({ ...call, bytes });
    const { reply } = decodeOutcome(outcome);
    const status = readReplyStatus(reply);
    if (status === "ok") return outcome;
    if (status === "refused") {
      const [refusal] = readReplyValue(reply) as unknown[];
      this.refusals.push({ timerId: id, name, refusal: describeThrown(refusal) });
    }
    // The command has changed nothing, so its timer is still set.
    return this.#changeTimer(terms, reply, (scope) => {
      if (status === "refused") scope.removeTimer(id);
      else scope.postponeTimer(id, false);
    });
  }

  /** This change is the engine's own, so a full state takes it too. */
  #changeTimer(
    terms: CommandTerms,
    reply: Uint8Array,
    change: (scope: CommandScope) => void,
  ): Uint8Array {
    const transaction = new CallTransaction();
    const scope = new CommandScope(this.#reading, transaction, this.#root, terms);
    change(scope);
    const effects = transaction.encodeEffects();
    transaction.close();
    return this.#commit(reply, effects, scope);
  }

  #runHandler(call: Call): Uint8Array {
    const terms = this.#terms;
    const timerId = call.timer?.id ?? null;
    let effects = NO_EFFECTS;
    let scope: CommandScope | null = null;
    let thrown: unknown;
    // The module's library validates the argument, calls this, and turns what it throws into a reply.
    const invoke = (handler: BoundHandler): Uint8Array => {
      const transaction = new CallTransaction();
      try {
        const state = this.#openState(transaction);
        if (terms !== null && terms.room.kind !== "free") {
          // A new version's fields must not fail every command of a full state.
          transaction.excusedBytes = transaction.growthBytes(0, true);
        }
        scope = this.#createScope(transaction);
        if (timerId !== null) scope?.removeTimer(timerId);
        const result = handler(state, this.#createContext(call, transaction, scope));
        transaction.collectLeaves();
        if (terms === null && (result ?? null) === null) return NO_ANSWER;
        const encoded = transaction.encodeReply(result);
        scope?.settleKeys(this.#parts.keys);
        if (terms !== null) effects = this.#effectsWithinLimits(call, transaction, encoded, terms);
        return encoded;
      } catch (error) {
        thrown = error;
        scope = null;
        throw error;
      } finally {
        transaction.close();
      }
    };
    const prepared = this.#prepared.get(call.bytes) ?? this.#prepare(call.bytes);
    const answer = prepared(invoke);
    const reply = this.#reportIfFailed(call, answer, thrown);
    return terms === null ? reply : this.#commit(reply, effects, scope);
  }

  #prepare(bytes: Uint8Array): PreparedCall {
    const { code } = this.#parts;
    const kind = this.#terms === null ? "query" : "command";
    const errorReply = inexactCallReply(bytes);
    if (errorReply !== null) return () => errorReply;
    return code.prepare(kind, bytes);
  }

  /** Returns the handler's view of the state. */
  #openState(transaction: CallTransaction): unknown {
    const isQuery = this.#terms === null;
    this.#parts.newFields.addTo(this.#root, transaction, isQuery);
    transaction.isReadOnly = isQuery;
    return transaction.view(this.#root[1], ROOT_PLACE, 1);
  }

  /** Null for a query. */
  #createScope(transaction: CallTransaction): CommandScope | null {
    if (this.#terms === null) return null;
    return new CommandScope(this.#reading, transaction, this.#root, this.#terms);
  }

  #createContext(
    { timer, user }: Call,
    transaction: CallTransaction,
    scope: CommandScope | null,
  ): Parameters<BoundHandler>[1] {
    const reader = new KeyReader(this.#reading, transaction, scope);
    if (scope === null) {
      const { get, range, expiresInMs } = reader;
      const context = { get, range, expiresInMs, timeMs: this.#queryTimeMs, user };
      return context;
    }
    const running =
      timer === null ? null : { ...timer, chain: this.#parts.timerIndex.chainOf(timer) };
    return scope.createContext(reader, user, running);
  }

  /** @throws RangeError if the command must fail instead. */
  #effectsWithinLimits(
    call: Call,
    transaction: CallTransaction,
    reply: Uint8Array,
    { outcomeMaxBytes, room }: CommandTerms,
  ): Uint8Array {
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
    if (room.kind !== "free") this.#admitGrowth(call, transaction, room);
    return effects;
  }

  #admitGrowth(call: Call, transaction: CallTransaction, fullRoom: FullRoom): void {
    const { code, reserve } = this.#parts;
    const room = { ...fullRoom, usedReserveBytes: reserve.usedBytes };
    const growth = weighGrowth(transaction, room);
    const refusal = refuseGrowth(growth, room, code.isAllowedWhenFull(readCallName(call.bytes)));
    if (refusal !== null) throw new StateFullError(refusal);
    reserve.usedBytes += growth.reserveBytes;
  }

  /** Returns the reply, with its cause if the module's library cannot know that. */
  #reportIfFailed({ bytes, timer }: Call, reply: Uint8Array, thrown: unknown): Uint8Array {
    const failure = readReplyFailure(reply);
    if (failure === null) return reply;
    // A client hears of its own mistake. A timer has nobody to tell but the log.
    if (failure.cause === "invalidCall" && timer === null) return reply;
    const cause = StateFullError.is(thrown) ? "stateFull" : failure.cause;
    const stack = cause === "handlerFailed" ? describeThrown(thrown) : failure.message;
    this.failures.push({ name: readCallName(bytes), cause, stack, timerId: timer?.id ?? null });
    if (cause === failure.cause) return reply;
    return encodeFailureReply({ cause, message: failure.message });
  }

  /**
   * Applies a command's effects to the draft, and returns its outcome.
   * @param scope Null if the command has failed, so that it writes no key and sets no timer.
   */
  #commit(reply: Uint8Array, effects: Uint8Array, scope: CommandScope | null): Uint8Array {
    const { keys, timerIndex } = this.#parts;
    if (effects.length > 0) applyEffects(this.#root, [effects]);
    if (scope === null) return encodeOutcome(reply, effects);
    if (scope.writes !== null) keys.addOutcome(scope.writes);
    for (const [id, chain] of scope.changedTimers) timerIndex.update(this.#root, id, chain);
    return encodeOutcome(reply, effects, scope.writes?.encode());
  }
}
