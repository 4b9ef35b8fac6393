import type { NodeId } from "@quorate/wire";
import { assert } from "./assert.ts";

/** The settings of one node's core. All members of a cluster should use the same tick counts. */
export interface RaftConfig {
  readonly nodeId: NodeId;
  /** Ticks between a leader's heartbeats. */
  readonly heartbeatTicks: number;
  /**
   * Shortest election timeout, in ticks; each timeout is drawn from [this, 2 x this).
   * At least 3 x `heartbeatTicks`, so that two lost heartbeats start no election
   * (broadcastTime << electionTimeout, Raft §5.6).
   */
  readonly electionTicks: number;
  /** Entries in one AppendEntries stop at this many bytes; one entry always fits. */
  readonly appendEntriesMaxBytes: number;
  /** Maximum number of AppendEntries with entries in flight to one follower. */
  readonly inFlightMaxMessages: number;
  /** Maximum bytes of entries in flight to one follower; one message always fits. */
  readonly inFlightMaxBytes: number;
  /** Bytes of uncommitted entries at which a leader refuses proposals; one always fits. */
  readonly uncommittedMaxBytes: number;
  /** Entries that stay in the log below a snapshot, for followers that are a little behind. */
  readonly trailingEntries: number;
  /**
   * Serve reads without a confirmation round for a while after the last one (Diss. §6.4.1). Voters
   * then refuse other candidates for a whole election timeout after hearing from the leader, even
   * if they know that it has failed. All members must agree on this setting.
   */
  readonly leaseReads: boolean;
  /**
   * Elections as in Figure 2 of the paper: no pre-votes, a failure is noticed by silence alone, and
   * only a voter's later term deposes the leader. As safe, but a voter that was cut off causes an
   * election when it returns.
   */
  readonly plainElections?: boolean;
  /** Bytes of committed entries handed out for applying at a time; one entry always fits. */
  readonly applyMaxBytes: number;
}

/** Defaults for all but the node's name, for ticks of 10 ms. */
export const RAFT_DEFAULTS: Omit<RaftConfig, "nodeId"> = {
  heartbeatTicks: 5,
  electionTicks: 30,
  appendEntriesMaxBytes: 1024 * 1024,
  inFlightMaxMessages: 64,
  inFlightMaxBytes: 8 * 1024 * 1024,
  uncommittedMaxBytes: 64 * 1024 * 1024,
  applyMaxBytes: 1024 * 1024,
  trailingEntries: 10_000,
  leaseReads: false,
};

/** Throws an InvariantError for invalid settings that the daemon's own validation has missed. */
export function assertRaftConfig(config: RaftConfig): void {
  for (const [name, value] of Object.entries(config)) {
    if (typeof value === "number") {
      assert(
        Number.isSafeInteger(value) && value >= 1,
        `${name} is ${value}, not a whole number >= 1`,
      );
    }
  }
  assert(
    config.electionTicks >= 3 * config.heartbeatTicks,
    `electionTicks ${config.electionTicks} is less than 3 x heartbeatTicks ${config.heartbeatTicks}`,
  );
}
