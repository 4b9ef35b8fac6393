import type { LogEntry, LogIndex } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { ReadResult, Storage } from "../ports/storage.ts";
import { entrySizeBytes, type LogRead, type RaftCore } from "../raft/index.ts";
import { StorageError } from "../storage/failures/storage-error.ts";
import type { DriverObserver } from "./driver-outcomes.ts";

/** The pause before a failed read is tried again. */
export const READ_RETRY_MS = 250;
/** A node stops after this many failures in a row to read an entry that it has yet to apply. */
export const APPLY_READ_ATTEMPTS = 10;

interface LogReadsOptions {
  readonly storage: Pick<Storage, "readEntries">;
  readonly clock: Clock;
  readonly observer: Pick<DriverObserver, "onEntryUnreadable">;
}

interface AppliedState {
  readonly lastApplied: LogIndex;
  takeSnapshot(): unknown;
}

interface Inspection {
  readonly fromIndex: LogIndex;
  readonly toIndex: LogIndex;
  readonly entries: LogEntry[];
  readonly done: (entries: readonly LogEntry[] | null) => void;
}

/** Reads the entries that are no longer in memory: for the core, and for those who inspect the log. */
export class LogReads {
  readonly #options: LogReadsOptions;
  readonly #applied: AppliedState;
  readonly #core: RaftCore;
  readonly #beforeInput: () => void;
  /** They take turns, so that any number of them holds only one's entries, and delays no follower. */
  readonly #inspections: Inspection[] = [];
  readonly #retryTimers = new Set<Timer>();
  #failedApplyReads = 0;
  #mayRepair = true;
  #isStopped = false;

  /** `beforeInput` is called before each input to the core. */
  constructor(
    options: LogReadsOptions,
    applied: AppliedState,
    core: RaftCore,
    beforeInput: () => void,
  ) {
    this.#applied = applied;
    this.#core = core;
    this.#beforeInput = beforeInput;
    this.#options = options;
  }

  /**
   * Answers a request of the core. Only a restart repairs a log whose unapplied part is damaged, so
   * the storage's callback then throws, which ends the node.
   */
  serve({ reader, fromIndex, toIndex }: LogRead): void {
    const { clock } = this.#options;
    const answer = (entries: readonly LogEntry[]): void => {
      this.#beforeInput();
      this.#core.entriesRead(reader, entries);
    };
    this.#read(fromIndex, toIndex, (result) => {
      const hasFailed = result instanceof Error;
      if (reader === null) this.#failedApplyReads = hasFailed ? this.#failedApplyReads + 1 : 0;
      if (!hasFailed) return answer(result);
      if (this.#failedApplyReads >= APPLY_READ_ATTEMPTS && this.#mayRepair) throw result;
      const timer = clock.after(READ_RETRY_MS, () => {
        this.#retryTimers.delete(timer);
        answer([]);
      });
      this.#retryTimers.add(timer);
    });
  }

  /**
   * Calls `done` with the entries from `fromIndex` to `toIndex`: at once, if they are in memory. It
   * gets null if one of them is unreadable, or has left the log.
   */
  inspect(fromIndex: LogIndex, toIndex: LogIndex, done: Inspection["done"]): void {
    const inspection = { fromIndex, toIndex, entries: [], done };
    if (this.#completeFromMemory(inspection)) done(inspection.entries);
    else if (this.#isStopped) done(null);
    else if (this.#inspections.push(inspection) === 1) this.#continueInspection(inspection);
  }

  /**
   * From now on, a failed read neither begins a snapshot nor ends the node. If its files were replaced,
   * its memory may be the last copy of the data, and a restart would take the wrong files for its own.
   */
  stopRepairing(): void {
    this.#mayRepair = false;
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#retryTimers) timer.cancel();
    for (const { done } of this.#inspections.splice(0)) done(null);
  }

  /** Adds the entries that are still missing, if they are in memory. Returns whether all are there. */
  #completeFromMemory({ fromIndex, toIndex, entries }: Inspection): boolean {
    for (let index = fromIndex + entries.length; index <= toIndex; index += 1) {
      const entry = this.#core.entryAt(index);
      if (entry === null) return false;
      entries.push(entry);
    }
    return true;
  }

  #continueInspection(inspection: Inspection): void {
    const { fromIndex, toIndex, entries } = inspection;
    this.#read(fromIndex + entries.length, toIndex, (result) => {
      const isRead = !(result instanceof Error) && result.length > 0;
      if (isRead) for (const entry of result) entries.push(entry);
      if (isRead && !this.#completeFromMemory(inspection)) {
        this.#continueInspection(inspection);
        return;
      }
      this.#inspections.shift();
      const [next] = this.#inspections;
      if (next !== undefined) this.#continueInspection(next);
      inspection.done(isRead ? entries : null);
    });
  }

  /** `done` gets no entries if the first has left the log meanwhile. */
  #read(fromIndex: LogIndex, toIndex: LogIndex, done: (result: ReadResult) => void): void {
    this.#options.storage.readEntries(fromIndex, toIndex, (stored) => {
      if (this.#isStopped) return;
      if (this.#core.sizeAt(fromIndex) === 0) return done([]);
      const result = stored instanceof Error ? stored : this.#matchingLog(stored, fromIndex);
      if (result instanceof Error) this.#onUnreadable(fromIndex, result);
      done(result);
    });
  }

  /**
   * The state machine holds the effect of an applied entry. So a snapshot can replace the entry,
   * for every reader, and at the next start.
   */
  #onUnreadable(index: LogIndex, error: Error): void {
    this.#options.observer.onEntryUnreadable?.(index, error);
    if (!this.#mayRepair) return;
    this.#beforeInput();
    this.#core.entryUnreadable(index);
    const needsSnapshot = this.#core.sizeAt(index) > 0 && index <= this.#applied.lastApplied;
    if (needsSnapshot) this.#applied.takeSnapshot();
  }

  /**
   * Cuts `entries` off where they differ from the log. A write that the disk has lost leaves an
   * older entry with a valid checksum, and so does a truncation that is not durable yet. A file that
   * was overwritten with another cluster's may even have the same terms.
   */
  #matchingLog(entries: readonly LogEntry[], fromIndex: LogIndex): ReadResult {
    const count = entries.findIndex(
      (entry) =>
        entry.term !== this.#core.termAt(entry.index) ||
        entrySizeBytes(entry) !== this.#core.sizeAt(entry.index),
    );
    if (count !== 0) return count === -1 ? entries : entries.slice(0, count);
    return new StorageError({
      code: "damaged",
      subject: "the database",
      verb: `has entry ${fromIndex} with another term or size than was written`,
      remedy: "Check the disk, and that no other program writes to the data directory",
    });
  }
}
