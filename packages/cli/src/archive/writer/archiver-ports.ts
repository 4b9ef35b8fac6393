/** The archiver's external dependencies. Tests replace all of them. */
import type { LineagePosition, ReadEntriesReply } from "@quorate/wire";
import type { BackupSummary } from "@quorate/wire/backup";

import type { ArchiveTarget } from "../target.ts";

/** The cluster that is being archived. Its methods fail with a `RequestError` or a `BackupError`. */
export interface ArchiveSource {
  /** Reads the log entries that follow the log position `after`. */
  read(after: LineagePosition | null, signal: AbortSignal): Promise<ReadEntriesReply>;
  /** Saves a backup to a local file, which exists until `use` has finished. */
  withBackup<T>(
    signal: AbortSignal,
    use: (backup: BackupSummary, file: string) => Promise<T>,
  ): Promise<T>;
}

/** A monotonic clock. The archiver does not use its host's wall clock. */
export interface ArchiverClock {
  nowMs(): number;
  /** Rejects with `signal.reason` if the signal is aborted. */
  sleep(durationMs: number, signal: AbortSignal): Promise<void>;
}

/** Identifies a process to other archivers. */
export interface WriterProcess {
  readonly host: string;
  /** Identifies the PID namespace. Processes with the same value can see each other's pids. */
  readonly pidSpace: string;
  readonly pid: number;
  readonly startTime: string;
}

/** The archiver's progress and counters, which it publishes at `/metrics`. */
export interface ArchiveProgress {
  /**
   * A time on the {@link ArchiverClock}. Every write acknowledged before then can be restored from
   * the archive.
   */
  upToDateAtMs: number;
  revision: number;
  fullBackups: number;
  failures: number;
  /**
   * Counts incidents that may have lost archived objects, such as a failed request to the archive's
   * storage. An increase triggers a check of the archive.
   */
  suspectedLosses: number;
}

/**
 * The progress at startup. It reports the archive as one day behind, so that restarting the
 * archiver cannot make an outdated archive look current.
 */
export function initialProgress(nowMs: number): ArchiveProgress {
  return {
    upToDateAtMs: nowMs - 86_400_000,
    revision: 0,
    fullBackups: 0,
    failures: 0,
    suspectedLosses: 0,
  };
}

export interface ArchiverPorts {
  readonly source: ArchiveSource;
  readonly target: ArchiveTarget;
  readonly clock: ArchiverClock;
  readonly process: WriterProcess;
  /** True only if the process has certainly exited. */
  readonly hasExited: (process: WriterProcess) => boolean;
  readonly log: (level: "info" | "warning", message: string) => void;
  readonly progress: ArchiveProgress;
  readonly retentionMs: number;
}
