import { type ClientErrorCode, RequestError, type RequestOptions } from "@quorate/client/lib";
import { pacedMs } from "@quorate/wire";
import { systemClock } from "../server/system-clock.ts";
import type { NodeSupervisor } from "./node-supervisor.ts";

const LEADER_WAIT_MS = 10_000;
/** The longest delay that Node.js timers support. A timer with a longer delay would fire at once. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/**
 * Waits until this node has applied every change that was acknowledged before the call. Implements
 * `RunningNode.caughtUp`. Fails at once if the node is sealed, which means that `quorate recover`
 * has taken it out of service.
 */
export async function caughtUp(
  supervisor: NodeSupervisor,
  options?: RequestOptions,
): Promise<void> {
  const { timeoutMs, signal } = options ?? {};
  if (timeoutMs !== undefined && !(typeof timeoutMs === "number" && timeoutMs > 0)) {
    throw catchUpError("invalid", "timeoutMs must be a number above 0");
  }
  const { server } = supervisor;
  if (server === null) {
    throw (
      supervisor.failure ??
      catchUpError("noLeader", "it has stopped serving for a recovery that has not finished")
    );
  }
  const canceled = (): Error => catchUpError("canceled", "the signal was aborted", signal?.reason);
  if (signal?.aborted === true) throw canceled();
  const { promise: timeoutOrAbort, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => reject(canceled());
  signal?.addEventListener("abort", onAbort);
  const timer =
    timeoutMs === undefined || timeoutMs > TIMER_MAX_MS
      ? null
      : systemClock.after(timeoutMs, () =>
          reject(catchUpError("timeout", `${timeoutMs} ms have passed`)),
        );
  const leaderWaitMs = timeoutMs === undefined ? pacedMs(LEADER_WAIT_MS, server.isSlow) : Infinity;
  let isOver = false;
  try {
    await Promise.race([server.caughtUp(leaderWaitMs, () => isOver), timeoutOrAbort]);
  } finally {
    isOver = true;
    timer?.cancel();
    signal?.removeEventListener("abort", onAbort);
  }
}

function catchUpError(code: ClientErrorCode, why: string, cause?: unknown): RequestError {
  const message = `cannot confirm that this node has caught up: ${why}`;
  return new RequestError(code, "notApplied", { message, cause });
}
