import type { StateMachineActivity } from "@quorate/wire";
import type { HandlerFailure, TimerList } from "./handler-runner.ts";

/** What a member's handlers have done since its process started, for its status and metrics. */
export class MachineActivity {
  /** Null unless this node leads, and has listed them. */
  timers: TimerList | null = null;
  #handlerFailures = 0;
  #timerFailures = 0;

  noteFailure({ cause, timerId }: HandlerFailure): void {
    if (cause === "handlerFailed") this.#handlerFailures += 1;
    if (timerId !== null) this.#timerFailures += 1;
  }

  report(wallMs: number): StateMachineActivity {
    const { timers } = this;
    const dueAtMs = timers?.next[0]?.atMs ?? Infinity;
    return {
      handlerFailures: this.#handlerFailures,
      timerFailures: this.#timerFailures,
      timers: timers?.count ?? null,
      postponedTimers: timers?.postponedCount ?? null,
      overdueMs: timers === null ? null : Math.max(0, Math.floor(wallMs - dueAtMs)),
    };
  }
}
