import type { NodeId } from "@quorate/wire";
import { TRANSFER_ATTEMPTS_MAX } from "../driver/slow-link-timeouts.ts";
import type { Replica } from "../membership/replica.ts";

/** A slow link may deliver only an entry or two in a round, which says little about its pace. */
const PACE_ROUNDS_MIN = 3;

/**
 * Waits until `target` is close enough to this leader to take over. A transfer stops writes, so the
 * target catches up before it begins. It is ready once it stores, within one election timeout, what
 * was committed at the start of that round (as in Diss. §4.2.1). It gets further rounds only while
 * it receives entries.
 *
 * If new writes take up most of the target's link, it catches up only when they stop. It is then
 * ready as soon as its pace shows that a transfer would end in time.
 *
 * `done` gets the reason why the target cannot take over, or null. It also gets null if this node
 * does not lead or the target is no other voter, because the Raft core refuses those transfers.
 */
export function awaitTransferTarget(
  { driver, clock, config, identity, transport }: Replica,
  target: NodeId,
  done: (obstacle: string | null) => void,
): void {
  const isDelivering = (): boolean => transport.isDelivering?.(target) === true;
  const indexes = (): { commitIndex: number; matchIndex: number } => {
    const { commitIndex, peers } = driver.view();
    return { commitIndex, matchIndex: peers.find(({ id }) => id === target)?.matchIndex ?? 0 };
  };
  const first = indexes();
  const needsOnlyPause = (rounds: number): boolean => {
    const { commitIndex, matchIndex } = indexes();
    const received = matchIndex - first.matchIndex;
    const isLinkTaken = isDelivering() && commitIndex - first.commitIndex > received / 2;
    return isLinkTaken && commitIndex - matchIndex <= (received / rounds) * TRANSFER_ATTEMPTS_MAX;
  };
  const startRound = (round: number): void => {
    const start = indexes();
    const endMs = clock.nowMs() + identity.electionTimeoutMs;
    let isReceiving = false;
    const check = (): void => {
      const { peers, configuration } = driver.view();
      const peer = peers.find(({ id }) => id === target);
      if (peer === undefined || !configuration.voters.includes(target)) return done(null);
      if (peer.recentlyActive && peer.matchIndex >= start.commitIndex) return done(null);
      isReceiving ||= peer.matchIndex > start.matchIndex || isDelivering();
      if (clock.nowMs() < endMs) clock.after(config.tickIntervalMs, check);
      else if (!peer.recentlyActive) done("it does not reply to the leader");
      else if (peer.state === "snapshot") done("it is still receiving a snapshot");
      else if (round >= PACE_ROUNDS_MIN && needsOnlyPause(round)) done(null);
      else if (!isReceiving || round === TRANSFER_ATTEMPTS_MAX) done("its log is behind");
      else startRound(round + 1);
    };
    check();
  };
  startRound(1);
}
