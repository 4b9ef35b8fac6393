import {
  type BoundHandler,
  isCallName,
  LIMITS,
  quotaOfChange,
  readReplyValue,
  type StateMachineCode,
  StoredDigits,
} from "@quorate/wire";
import type { CallTransaction } from "../object-state/call-transaction.ts";
import type { LeanRoot } from "../object-state/effects.ts";
import type { CommandTerms, NextTimer } from "../messages/call-batch.ts";
import type { KeyReader, ReadingBatch } from "./key-reader.ts";
import { byteStringOf } from "../../kv/machine/byte-strings.ts";
import { heldLifetime } from "./held-ttls.ts";
import type { KeyView } from "./key-view.ts";
import {
  checkTtl,
  KeyWrites,
  type Lifetime,
  lifetimeFrom,
  nothingToKeepError,
  type TtlOption,
} from "../../kv/machine/key-writes.ts";
import {
  moveTimer,
  readTimer,
  type StoredTimer,
  storeTimer,
  TIMERS_AT,
} from "../timers/stored-timer.ts";
import type { TimerChain } from "../timers/timer-index.ts";

const RETRY_MIN_MS = 1000;
const RETRY_MAX_MS = 10 * 60 * 1000;
/** Each attempt of an endless timer holds up all commands, so it starts at about a minute. */
const DOUBLINGS_AFTER_HARM = 6;
/** Ten years. An earlier time is a delay, or a number of seconds. */
const OVERDUE_MAX_MS = 10 * 365.25 * 24 * 60 * 60 * 1000;
/** So many timers in a row may set the next for a time that is no later. Then the others get their turn. */
const STALLS_MAX = 100;
/** Likewise for later times that come no closer to the clock, since such timers never catch up either. */
const LAGS_MAX = 1000;

type RunningTimer = NextTimer & { readonly chain: TimerChain };

/** What one command does besides changing the state: it writes keys, and sets timers. */
export class CommandScope {
  /** Null until the command writes a key. */
  writes: KeyWrites | null = null;
  /** Of the values that the command has parsed, as byte strings. */
  readonly digits: StoredDigits = new StoredDigits();
  readonly changedTimers: [id: string, chain?: TimerChain | undefined][] = [];
  readonly #code: StateMachineCode;
  readonly #transaction: CallTransaction;
  readonly #prefixes: readonly string[];
  readonly #leanRoot: LeanRoot;
  readonly #terms: CommandTerms;

  constructor(
    { code, prefixes }: ReadingBatch,
    transaction: CallTransaction,
    root: LeanRoot,
    terms: CommandTerms,
  ) {
    this.#code = code;
    this.#transaction = transaction;
    this.#prefixes = prefixes;
    this.#leanRoot = root;
    this.#terms = terms;
  }

  /**
   * Its functions need no `this`, so a handler may destructure it.
   * @param running The timer whose command this is.
   */
  createContext(
    { get, range, expiresInMs }: KeyReader,
    user: string | null,
    running: RunningTimer | null,
  ): Parameters<BoundHandler>[1] {
    const context = {
      get,
      range,
      expiresInMs,
      user,
      index: this.#terms.index,
      timeMs: this.#terms.timeMs,
      put: (key: unknown, value: unknown, options?: unknown): void => {
        const lifetime = this.#lifetimeFor(checkTtl(options));
        if (lifetime === "keep" && expiresInMs(key) === null) throw nothingToKeepError(key);
        this.#openWrites().put(key, this.#withStoredDigits(key, value), lifetime);
      },
      delete: (key: unknown, options?: unknown): void => {
        if (typeof options === "object") {
          throw new TypeError("delete takes one key, and no options");
        }
        this.#openWrites().delete(key);
      },
      schedule: (id: unknown, atMs: unknown, name: unknown, input?: unknown): void => {
        this.#transaction.beforeRead();
        const { timeMs } = this.#terms;
        const askedMs = checkTime(atMs, timeMs);
        const chain =
          running !== null && askedMs <= timeMs
            ? extendChain(running.chain, askedMs, timeMs)
            : undefined;
        // Timers that repeat without moving on would stay ahead of all others for ever.
        const isStalled =
          (running !== null && id === running.id && askedMs <= running.atMs) ||
          (chain !== undefined && (chain.stallCount > STALLS_MAX || chain.lagCount > LAGS_MAX));
        const timer = { atMs: atMs === 0 || isStalled ? timeMs : askedMs, failureCount: 0 };
        this.#setTimer(
          checkId(id),
          storeTimer({ ...timer, ...this.#checkCall(name, input) }),
          chain,
        );
      },
      cancel: (id: unknown): boolean => {
        this.#transaction.beforeRead();
        return this.removeTimer(checkId(id));
      },
    };
    return context;
  }

  /** Call when the handler has returned. Charges what the keys add to a full store, in the state's measure. */
  settleKeys(view: KeyView): void {
    const { keyCosts } = this.#terms;
    if (this.writes === null || keyCosts === undefined) return;
    view.prefetch(this.writes.values.keys());
    const change = this.writes.changeOfTotals((key) => view.get(key));
    const excusedBytes = keyCosts.excusedBytesPerKey * this.writes.values.size;
    const onlyLengthens = change.keyCount === 0 && change.payloadBytes > 0;
    if (onlyLengthens && change.payloadBytes <= excusedBytes) return;
    const addedBytes = quotaOfChange(keyCosts.keys, change, keyCosts.quota);
    this.#transaction.chargedBytes = Math.ceil(addedBytes / keyCosts.stateFactor);
  }

  removeTimer(id: string): boolean {
    this.changedTimers.push([id]);
    return this.#timers?.delete(id) ?? false;
  }

  /** A timer whose command has failed waits twice as long each time. */
  postponeTimer(id: string, isHarmful: boolean): void {
    const timer = this.#timers?.get(id) as StoredTimer;
    const { failureCount } = readTimer(timer);
    const doublings = failureCount + (isHarmful ? DOUBLINGS_AFTER_HARM : 0);
    const pauseMs = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** doublings);
    moveTimer(timer, this.#terms.timeMs + pauseMs, failureCount + 1);
    this.#setTimer(id, timer);
  }

  /** Most commands set no timer, and need no view of it. */
  get #root(): unknown[] {
    return this.#transaction.view(this.#leanRoot) as unknown[];
  }

  get #timers(): Map<string, StoredTimer> | undefined {
    return this.#root[TIMERS_AT] as Map<string, StoredTimer> | undefined;
  }

  #setTimer(id: string, timer: StoredTimer, chain?: TimerChain): void {
    // A state gets its Map of timers with the first one.
    while (this.#root.length < TIMERS_AT) this.#root.push(false);
    if (this.#root.length === TIMERS_AT) this.#root.push(new Map());
    // Move it to the end, because the order of the Map decides between equal times.
    this.#timers?.delete(id);
    this.#timers?.set(id, timer);
    this.changedTimers.push([id, chain]);
  }

  /** A mistake fails the command that makes it, instead of the timer much later. */
  #checkCall(name: unknown, input: unknown): { name: string; input: Uint8Array } {
    if (typeof name !== "string" || !isCallName(name)) {
      throw new TypeError("schedule needs an id, a time and the name of a command");
    }
    const call = this.#transaction.encodeCall(name, input);
    const errorReply = this.#code.run("command", call, () => null);
    if (errorReply === null) return { name, input: new Uint8Array(call.subarray(name.length)) };
    throw new TypeError(`it cannot schedule that: ${String(readReplyValue(errorReply))}`);
  }

  /** As in a client's transaction, bytes stay as they are. */
  #withStoredDigits(key: unknown, value: unknown): unknown {
    if (!this.digits.isNeeded || typeof value !== "string") return value;
    return this.digits.restore(byteStringOf(key), value);
  }

  #lifetimeFor(option: TtlOption | null): Lifetime | null {
    if (option === null) return null;
    const { ttlStartMs } = this.#terms;
    return ttlStartMs === undefined ? heldLifetime(option) : lifetimeFrom(ttlStartMs, option);
  }

  #openWrites(): KeyWrites {
    this.#transaction.beforeRead();
    this.writes ??= new KeyWrites(this.#prefixes);
    return this.writes;
  }
}

function extendChain(chain: TimerChain, askedMs: number, timeMs: number): TimerChain {
  return {
    reachedMs: Math.max(chain.reachedMs, askedMs),
    stallCount: askedMs > chain.reachedMs ? 0 : chain.stallCount + 1,
    lagMs: Math.min(chain.lagMs, timeMs - askedMs),
    lagCount: timeMs - askedMs < chain.lagMs ? 0 : chain.lagCount + 1,
  };
}

function checkId(id: unknown): string {
  const maxLength = LIMITS.timerIdLength.value;
  if (typeof id === "string" && id.length <= maxLength) return id;
  throw new TypeError(`a timer's id must be a string of up to ${maxLength} characters`);
}

/** Rounds up, because a timer must not be early. */
function checkTime(atMs: unknown, timeMs: number): number {
  const rule = "a timer's time must be a number of ms since 1970, as in timeMs + 60_000";
  if (typeof atMs !== "number" || !Number.isFinite(atMs)) throw new TypeError(rule);
  if (atMs === 0 || atMs >= timeMs - OVERDUE_MAX_MS) return Math.ceil(atMs);
  throw new RangeError(`${rule}, or 0 for now, and ${atMs} is over ten years ago`);
}
