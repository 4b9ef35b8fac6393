import type { ApplicationClient, ApplicationTypes } from "@quorate/client/lib";
import {
  LIMITS,
  packData,
  type StateMachineCode,
  stateMachineCodeOf,
  unpackData,
} from "@quorate/wire";
import { NO_EFFECTS } from "../handlers/effects.ts";
import { HandlerHost } from "../handlers/handler-host.ts";
import type {
  BatchResult,
  CommandTerms,
  HandlerFailure,
  NextTimer,
} from "../handlers/handler-runner.ts";
import { decodeKeyWrites } from "../handlers/key-writes.ts";
import { decodeOutcome } from "../handlers/outcome.ts";

/** A state machine that runs in this process, without a cluster. */
export interface TestStateMachine<
  Definition extends ApplicationTypes,
> extends ApplicationClient<Definition> {
  /** What handlers get as `timeMs`. Only {@link advance} changes it. */
  readonly timeMs: number;
  /** The keys that the commands have written and not deleted, with their values, as UTF-8. */
  readonly keys: ReadonlyMap<string, string>;
  /**
   * Moves the clock, and on the way runs each timer at its own time.
   * @throws Error if a timer's command fails other than by a refusal, or if timers never let time pass.
   */
  advance(durationMs: number): void;
}

/** How many timers may run at one time, beyond those that were set when it came. */
const RESCHEDULED_MAX = 10_000;

/**
 * Runs a definition's handlers with a node's engine, but without its threads. So nothing is frozen,
 * no handler is stopped, the state is never full, and a query does not wait.
 *
 * @param options `timeMs` is where the clock starts. Default: now.
 */
export function testStateMachine<Definition extends ApplicationTypes>(
  definition: Definition,
  options: { readonly timeMs?: number | undefined } = {},
): TestStateMachine<Definition> {
  const create: unknown = definition;
  const code = typeof create === "function" ? stateMachineCodeOf(create()) : null;
  if (code?.createClient === undefined) {
    throw new TypeError(
      "testStateMachine needs the result of defineStateMachine, from the same version of Quorate",
    );
  }
  if (typeof options !== "object" || Object.keys(options).some((name) => name !== "timeMs")) {
    throw new TypeError("the only option of testStateMachine is { timeMs }");
  }
  const engine = new TestEngine(code, checkMs("timeMs", options.timeMs ?? Date.now()));
  const client = code.createClient({
    apply: (call) => Promise.resolve(engine.apply(call)),
    query: (call) => Promise.resolve(engine.query(call)),
  }) as ApplicationClient;
  /** A cluster logs where a handler threw. A test has no log, so the error's stack says it. */
  const withHandlerStack = async <Result>(result: Promise<Result>): Promise<Result> => {
    const failure = engine.takeFailure();
    return await result.catch((error: Error) => {
      if (failure !== undefined) error.stack += `\nCaused by: ${failure.stack}`;
      throw error;
    });
  };
  const machine: TestStateMachine<ApplicationTypes> = {
    apply: (name, ...rest) => withHandlerStack(client.apply(name, ...rest)),
    query: (name, ...rest) => withHandlerStack(client.query(name, ...rest)),
    advance: (durationMs) => engine.advance(checkMs("advance", durationMs)),
    keys: engine.keys,
    get timeMs() {
      return engine.timeMs;
    },
  };
  return machine as TestStateMachine<Definition>;
}

function checkMs(name: string, value: number): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw new TypeError(`${name} needs a whole number of ms, 0 or more`);
}

/** Stands for a leader that commits every command at once, so one copy of the state serves queries too. */
class TestEngine {
  readonly keys = new Map<string, string>();
  timeMs: number;
  readonly #host: HandlerHost;
  #image: Uint8Array | null;
  #index = 0;
  #nextTimer: NextTimer | undefined;
  #timerCount = 0;
  #failure: HandlerFailure | undefined;

  constructor(code: StateMachineCode, timeMs: number) {
    const state = unpackData(code.initialState) as object;
    this.#host = new HandlerHost(code);
    this.#image = packData([Object.keys(state), state]);
    this.timeMs = timeMs;
  }

  apply(call: Uint8Array, timer?: NextTimer): Uint8Array {
    const outcome = this.#run(call, {
      index: ++this.#index,
      timeMs: this.timeMs,
      outcomeMaxBytes: LIMITS.commandEffectsBytes.value,
      isFull: false,
      keyCosts: { keyMinBytes: 0, quotaFactor: 1 },
      timers: [timer],
    });
    const { reply, writes } = decodeOutcome(outcome);
    for (const [key, value] of writes === null ? [] : decodeKeyWrites(writes)) {
      if (value === null) this.keys.delete(Buffer.from(key).toString());
      else this.keys.set(Buffer.from(key).toString(), Buffer.from(value).toString());
    }
    return reply;
  }

  query(call: Uint8Array): Uint8Array | null {
    const reply = this.#run(call, null);
    return reply.length === 0 ? null : reply;
  }

  advance(durationMs: number): void {
    const endMs = this.timeMs + durationMs;
    let runsLeft = this.#timerCount + RESCHEDULED_MAX;
    for (let timer; (timer = this.#nextTimer) !== undefined && timer.atMs <= endMs;) {
      const label = `the timer ${JSON.stringify(timer.id)}`;
      if (timer.atMs > this.timeMs) {
        [this.timeMs, runsLeft] = [timer.atMs, this.#timerCount + RESCHEDULED_MAX];
      }
      if (--runsLeft < 0) {
        throw new Error(
          `${label} never lets time pass, or is one of over ${RESCHEDULED_MAX} that were set for now: schedule it after timeMs`,
        );
      }
      this.apply(Buffer.from(timer.name), timer);
      const failure = this.takeFailure();
      if (failure !== undefined) throw new Error(`${label} failed: ${failure.stack}`);
    }
    this.timeMs = endMs;
  }

  /** That of the last call. */
  takeFailure(): HandlerFailure | undefined {
    const failure = this.#failure;
    this.#failure = undefined;
    return failure;
  }

  #run(call: Uint8Array, commands: CommandTerms | null): Uint8Array {
    const { results, failures, timers } = this.#host.run({
      kind: "command",
      image: this.#image,
      effects: NO_EFFECTS,
      calls: [call],
      timeoutMs: Infinity,
      // No timer is due by then, so only the next one is listed.
      timersAtMs: -1,
      ...(commands !== null && { commands }),
    }) as BatchResult & { kind: "ran" };
    this.#image = null;
    [this.#nextTimer, this.#timerCount, this.#failure] = [
      timers?.next[0],
      timers?.count ?? 0,
      failures[0],
    ];
    return results[0] as Uint8Array;
  }
}
