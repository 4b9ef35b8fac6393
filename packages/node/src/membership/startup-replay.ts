import type { LogIndex } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { Log } from "../reports/log.ts";

/** The replay of the log at startup is logged only if it takes at least this long. */
const LOG_THRESHOLD_MS = 1000;

/**
 * Reports when a restarted node has reapplied the entries that it knew to be committed. The node
 * waits for this before it connects to its peers. When two nodes connect, they compare their
 * stores' histories, and a partly replayed store could hide a divergence.
 */
export class StartupReplay {
  readonly #clock: Clock;
  readonly #log: Pick<Log, "info">;
  readonly #entryCount: number;
  readonly #commitIndex: LogIndex;
  /** The callbacks that wait for the replay to finish. Null once it has. */
  #callbacks: (() => void)[] | null;
  /** When the first entry was applied. Loading a snapshot comes before that. */
  #startedMs: number | null = null;
  #hasLoggedStart = false;

  constructor(
    clock: Clock,
    log: Pick<Log, "info">,
    start: { lastApplied: LogIndex; commitIndex: LogIndex },
  ) {
    this.#clock = clock;
    this.#log = log;
    this.#entryCount = start.commitIndex - start.lastApplied;
    this.#commitIndex = start.commitIndex;
    this.#callbacks = start.lastApplied < start.commitIndex ? [] : null;
  }

  /** Calls `done` immediately if the replay has finished, and otherwise asynchronously once it has. */
  whenDone(done: () => void): void {
    if (this.#callbacks === null) done();
    else this.#callbacks.push(done);
  }

  onApplied(index: LogIndex): void {
    if (this.#callbacks === null) return;
    this.#report(this.#commitIndex - index);
    if (index < this.#commitIndex) return;
    for (const done of this.#callbacks) this.#clock.soon(done);
    this.#callbacks = null;
  }

  /**
   * Logs the progress. Called per applied entry instead of from a timer, because an application's
   * slow commands would delay a timer.
   */
  #report(remaining: number): void {
    const nowMs = this.#clock.nowMs();
    this.#startedMs ??= nowMs;
    const elapsedMs = Math.round(nowMs - this.#startedMs);
    if (elapsedMs < LOG_THRESHOLD_MS) return;
    const entries = this.#entryCount;
    if (remaining <= 0) {
      this.#log.info({ entries, elapsedMs }, `replayed ${entries} log entries in ${elapsedMs} ms`);
    } else if (!this.#hasLoggedStart) {
      this.#hasLoggedStart = true;
      const text = `replaying ${entries} log entries before connecting to peers; a restart would begin again`;
      this.#log.info({ entries, remaining }, text);
    }
  }
}
