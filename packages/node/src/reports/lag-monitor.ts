import type { LogIndex, NodeId } from "@quorate/wire";
import type { EffectiveConfig } from "../config/settings.ts";
import type { Clock } from "../ports/clock.ts";
import type { PeerView, RaftView } from "../raft/index.ts";
import type { NodeIdentity } from "./node-status.ts";

/**
 * The lag limit is how long a follower may take to store a committed entry. It is one second or
 * three election timeouts, whichever is longer.
 */
const LAG_LIMIT_MIN_MS = 1000;
const LAG_LIMIT_ELECTION_TIMEOUTS = 3;

/**
 * A follower that is missing only uncommitted entries may go this many times the lag limit without
 * progress. No quorum has stored those entries yet, so the follower is probably not at fault. A
 * large entry on a slow network is the likelier cause.
 */
const UNCOMMITTED_LAG_LIMIT_FACTOR = 10;

interface Dependencies {
  readonly identity: NodeIdentity;
  readonly config: EffectiveConfig;
  readonly clock: Clock;
}

interface FollowerLagState {
  /**
   * The commit index when the current measuring round began. The round ends when the follower has
   * stored this index.
   */
  targetIndex: LogIndex;
  roundStartMs: number;
  wasLastRoundLate: boolean;
  matchIndex: LogIndex;
  /** The last time that `matchIndex` advanced or that the follower had the leader's whole log. */
  lastProgressAtMs: number;
  isLagging: boolean;
}

/**
 * Finds the followers that store entries too slowly for a leader to rely on them for commits.
 * Replies to heartbeats do not show that: a network path that drops large packets passes heartbeats
 * but no entries.
 *
 * Lag is measured in time, because a number of entries means nothing without the write rate. It is
 * measured in rounds, like a learner's catch-up (Diss. §4.2.1): a round lasts until the follower
 * has every entry that was committed when the round began.
 */
export class LagMonitor {
  readonly #node: Dependencies;
  readonly #lagLimitMs: number;
  readonly #followers = new Map<NodeId, FollowerLagState>();

  constructor(node: Dependencies) {
    this.#node = node;
    this.#lagLimitMs = Math.max(
      LAG_LIMIT_MIN_MS,
      LAG_LIMIT_ELECTION_TIMEOUTS * node.identity.electionTimeoutMs,
    );
  }

  /** Always false on a node that is not the leader. */
  isLagging(id: NodeId): boolean {
    return this.#followers.get(id)?.isLagging ?? false;
  }

  /** Called after every step of the driver, and so at least once per tick. */
  onStep(before: RaftView, view: RaftView): void {
    if (view.currentTerm !== before.currentTerm) this.#followers.clear();
    if (view.peers.length === 0 && this.#followers.size === 0) return;
    const nowMs = this.#node.clock.nowMs();
    for (const peer of view.peers) this.#update(peer, view, nowMs);
    if (this.#followers.size === view.peers.length) return;
    for (const id of this.#followers.keys()) {
      if (!view.peers.some((peer) => peer.id === id)) this.#followers.delete(id);
    }
  }

  #update(peer: PeerView, { commitIndex, lastLogIndex }: RaftView, nowMs: number): void {
    const { matchIndex } = peer;
    const follower = this.#followers.get(peer.id) ?? this.#add(peer, commitIndex, nowMs);
    const isRoundLate = nowMs - follower.roundStartMs > this.#lagLimitMs;
    if (matchIndex >= follower.targetIndex) {
      // Remember that the round was late. Otherwise a follower that stays far behind would look
      // healthy at the start of each new round.
      follower.wasLastRoundLate = isRoundLate;
      follower.targetIndex = commitIndex;
      follower.roundStartMs = nowMs;
    }
    if (matchIndex >= commitIndex) follower.wasLastRoundLate = false;
    if (matchIndex > follower.matchIndex || matchIndex >= lastLogIndex) {
      follower.lastProgressAtMs = nowMs;
    }
    follower.matchIndex = matchIndex;

    const isBehind = matchIndex < commitIndex && (isRoundLate || follower.wasLastRoundLate);
    const isStalled =
      nowMs - follower.lastProgressAtMs > UNCOMMITTED_LAG_LIMIT_FACTOR * this.#lagLimitMs;
    const isSilent = peer.silentTicks * this.#node.config.tickIntervalMs > this.#lagLimitMs;
    follower.isLagging = isBehind || isStalled || isSilent || peer.state === "snapshot";
  }

  #add({ id, matchIndex }: PeerView, targetIndex: LogIndex, nowMs: number): FollowerLagState {
    const follower = {
      targetIndex,
      roundStartMs: nowMs,
      wasLastRoundLate: false,
      matchIndex,
      lastProgressAtMs: nowMs,
      isLagging: false,
    };
    this.#followers.set(id, follower);
    return follower;
  }
}
