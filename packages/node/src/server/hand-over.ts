import type { Logger } from "pino";
import type { Clock } from "../ports/clock.ts";
import type { TransferOutcome } from "../driver/driver-outcomes.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";

/**
 * How many times a leader that is shutting down tries to transfer leadership. Each attempt lasts at
 * most one election timeout, which may be too short for a busy target.
 */
export const HAND_OVER_TRIES = 5;

const POLL_MS = 10;

export interface HandOverOptions {
  readonly driver: Pick<RaftDriver<unknown>, "view" | "transferLeadership">;
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  /** Whether to give up at once, because no node is left to take over. */
  readonly hasNoPossibleSuccessor?: () => boolean;
  readonly log: Logger;
}

/**
 * Transfers leadership to a peer before this server stops (Diss. §3.10). The caller must first make
 * the server reject clients' transfer requests. To bound the shutdown time, this returns as soon
 * as:
 * - another node leads;
 * - there is no eligible target;
 * - this server has stepped down, and an election timeout has passed since the attempt began; or
 * - {@link HAND_OVER_TRIES} attempts have failed.
 */
export async function handOver(options: HandOverOptions): Promise<void> {
  const { driver, clock, log } = options;
  for (let tries = 0; tries < HAND_OVER_TRIES; tries++) {
    // An operator's transfer may be in progress. It times out after one election timeout.
    while (driver.view().transferTarget !== null) await waitOnePollInterval(clock);
    const { role, configuration } = driver.view();
    if (role !== "leader" || configuration.voters.length < 2) return;
    const begunMs = clock.nowMs();
    const attempt = startAttempt(driver);
    while (attempt.outcome === null) {
      if (options.hasNoPossibleSuccessor?.() === true) return;
      const hasElectionTimeoutPassed = clock.nowMs() - begunMs >= options.electionTimeoutMs;
      if (hasElectionTimeoutPassed && driver.view().role !== "leader") return;
      await waitOnePollInterval(clock);
    }
    if (attempt.outcome.kind === "moved") return;
    log.warn({ reason: attempt.outcome.reason }, "could not transfer leadership");
    if (!attempt.isBegun) return;
  }
}

function startAttempt(driver: HandOverOptions["driver"]): {
  outcome: TransferOutcome | null;
  readonly isBegun: boolean;
} {
  const attempt: { outcome: TransferOutcome | null; isBegun: boolean } = {
    outcome: null,
    isBegun: false,
  };
  driver.transferLeadership(null, (outcome) => {
    attempt.outcome = outcome;
  });
  attempt.isBegun = driver.view().transferTarget !== null;
  return attempt;
}

function waitOnePollInterval(clock: Clock): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  clock.after(POLL_MS, resolve);
  return promise;
}
