import { RequestError } from "@quorate/client/lib";
import { BackupError } from "@quorate/wire/backup";

import { TargetError } from "../target.ts";
import { formatDuration } from "../../shell/durations.ts";
import type { ArchiverPorts } from "./archiver-ports.ts";

const FIRST_PAUSE_MS = 100;
const WARN_EVERY_MS = 60_000;

interface RetryOptions {
  /** The action, as it appears in log messages after "cannot", such as "open the archive". */
  readonly what: string;
  readonly signal: AbortSignal;
  readonly pauseMaxMs?: number;
  /** Returns true for an error that must be thrown instead of retried. */
  readonly isFatal?: (error: Error) => boolean;
}

/**
 * Retries `attempt`, with exponential backoff, after errors from the cluster, the archive's storage
 * or the local disk. Warns at most once a minute. A storage error (`TargetError`) may mean that
 * archived objects are missing, so it increments `suspectedLosses`, which triggers a check of the
 * archive.
 */
export async function retry<T>(
  { clock, log, progress }: Pick<ArchiverPorts, "clock" | "log" | "progress">,
  { what, signal, pauseMaxMs = 2000, isFatal }: RetryOptions,
  attempt: () => Promise<T>,
): Promise<T> {
  const beganMs = clock.nowMs();
  let warnedAtMs = -Infinity;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, pauseMaxMs)) {
    try {
      const result = await attempt();
      if (warnedAtMs > -Infinity) {
        log("info", `can ${what} again, after ${formatDuration(clock.nowMs() - beganMs)}`);
      }
      return result;
    } catch (error) {
      signal.throwIfAborted();
      if (!isRetryable(error) || isFatal?.(error) === true) throw error;
      progress.failures += 1;
      if (error instanceof TargetError) progress.suspectedLosses += 1;
      if (clock.nowMs() - warnedAtMs >= WARN_EVERY_MS) {
        warnedAtMs = clock.nowMs();
        const why = error instanceof TargetError ? error.why : [];
        log("warning", `cannot ${what}, and will retry: ${[error.message, ...why].join("; ")}`);
      }
    }
    await clock.sleep(pauseMs, signal);
  }
}

function isRetryable(error: unknown): error is Error {
  return [RequestError, TargetError, BackupError].some((kind) => error instanceof kind);
}
