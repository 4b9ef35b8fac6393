import type { CallContext } from "../connection/call.ts";
import { atDeadline } from "../runtime/long-timer.ts";

/**
 * How long disposal waits for a lease or lock to be released. It is longer than a failover, but
 * short enough for a program that is shutting down.
 */
const DISPOSAL_WAIT_MS = 1000;

/**
 * For each client, the number of overdue releases: those that are still in flight after
 * {@link awaitDisposal} has stopped waiting for them.
 */
const overdueCounts = new WeakMap<CallContext, number>();

/**
 * Waits briefly for `release`, then lets it finish in the background. Never rejects. If an earlier
 * release is still overdue, the wait is skipped. So a program that exits many `await using` blocks
 * during an outage is delayed only once.
 */
export function awaitDisposal(context: CallContext, release: Promise<unknown>): Promise<void> {
  const addOverdue = (count: number): void =>
    void overdueCounts.set(context, (overdueCounts.get(context) ?? 0) + count);
  return new Promise((resolve) => {
    let state: "waiting" | "overdue" | "settled" = "waiting";
    const fullMs = context.nodes.paced(DISPOSAL_WAIT_MS);
    const waitMs = (overdueCounts.get(context) ?? 0) > 0 ? 0 : fullMs;
    const timer = atDeadline(context.platform.stack, waitMs, () => {
      if (state === "settled") return;
      state = "overdue";
      addOverdue(1);
      resolve();
    });
    const settle = (): void => {
      if (state === "overdue") addOverdue(-1);
      state = "settled";
      timer.cancel();
      resolve();
    };
    release.then(settle, settle);
  });
}
