import type { StateMachineActivity } from "@quorate/wire";
import type { CallKind, HandlerFailure, TimerList } from "./handler-runner.ts";

/** A module can throw any text, and each status carries it. */
const FAILURE_MAX_LENGTH = 300;

/** What a member's handlers have done since its process started, for its status and metrics. */
export class MachineActivity {
  /** Null unless this node leads, and has listed them. */
  timers: TimerList | null = null;
  /** By thread: why its latest attempt failed, through no fault of a call. */
  readonly #threadFailures = new Map<CallKind | "merge", string>();
  #handlerFailures = 0;
  #timerFailures = 0;
  #timerRefusals = 0;

  /** Why this member cannot run its state machine, or null if it can. */
  get failure(): string | null {
    return this.#threadFailures.values().next().value ?? null;
  }

  /** Null means that the thread has worked. Returns whether this is the first of a series of failures. */
  noteThread(thread: CallKind | "merge", failure: string | null): boolean {
    const isFirst = failure !== null && !this.#threadFailures.has(thread);
    if (failure === null) this.#threadFailures.delete(thread);
    else {
      this.#threadFailures.set(
        thread,
        (failure.split("\n", 1)[0] ?? "").slice(0, FAILURE_MAX_LENGTH),
      );
    }
    return isFirst;
  }

  noteFailure({ cause, timerId }: HandlerFailure): void {
    if (cause === "handlerFailed") this.#handlerFailures += 1;
    if (timerId !== null) this.#timerFailures += 1;
  }

  noteRefusedTimer(): void {
    this.#timerRefusals += 1;
  }

  report(wallMs: number): StateMachineActivity {
    const { timers, failure } = this;
    const dueAtMs = timers?.next[0]?.atMs ?? Infinity;
    return {
      handlerFailures: this.#handlerFailures,
      timerFailures: this.#timerFailures,
      timerRefusals: this.#timerRefusals,
      timers: timers?.count ?? null,
      postponedTimers: timers?.postponedCount ?? null,
      overdueMs: timers === null ? null : Math.max(0, Math.floor(wallMs - dueAtMs)),
      ...(failure === null ? {} : { failure }),
    };
  }
}
