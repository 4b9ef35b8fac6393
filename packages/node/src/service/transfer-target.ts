import type { NodeId } from "@quorate/wire";
import { TRANSFER_ATTEMPTS_MAX } from "../driver/slow-link-timeouts.ts";
import type { Replica } from "../membership/replica.ts";

/**
 * Waits until `target` is close enough to this leader to take over. A transfer stops writes, so the
 * target catches up before it begins. It is ready once it stores, within one election timeout, what
 * was committed at the start of that round (as in Diss. §4.2.1). It gets further rounds only while
 * it receives entries.
 *
 * `done` gets the reason why the target cannot take over, or null. It also gets null if this node
 * does not lead or the target is no other voter, because the Raft core refuses those transfers.
 */
export function awaitTransferTarget(
  node: Replica,
  target: NodeId,
  done: (obstacle: string | null) => void,
  round = 1,
): void {
  const { driver, clock, config, identity, transport } = node;
  const start = driver.view();
  const startIndex = start.peers.find(({ id }) => id === target)?.matchIndex ?? 0;
  const endMs = clock.nowMs() + identity.electionTimeoutMs;
  let isReceiving = false;
  const check = (): void => {
    const { peers, configuration } = driver.view();
    const peer = peers.find(({ id }) => id === target);
    if (peer === undefined || !configuration.voters.includes(target)) return done(null);
    if (peer.recentlyActive && peer.matchIndex >= start.commitIndex) return done(null);
    isReceiving ||= peer.matchIndex > startIndex || transport.isDelivering?.(target) === true;
    if (clock.nowMs() < endMs) clock.after(config.tickIntervalMs, check);
    else if (!peer.recentlyActive) done("it does not reply to the leader");
    else if (peer.state === "snapshot") done("it is still receiving a snapshot");
    else if (!isReceiving || round === TRANSFER_ATTEMPTS_MAX) done("its log is behind");
    else awaitTransferTarget(node, target, done, round + 1);
  };
  check();
}
