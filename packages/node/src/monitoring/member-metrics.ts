import type { NodeStatus, PeerStatus } from "@quorate/wire";
import type { MonitoredNode } from "./monitored-node.ts";
import type { StateMetric } from "./state-metrics.ts";

type MemberState = NodeStatus & Pick<MonitoredNode, "proposals">;

/**
 * Builds the `read` function (element 2 of a `StateMetric` tuple) for a metric that has one value
 * per peer.
 */
const perPeer =
  (
    read: (peer: PeerStatus, status: MemberState) => number | boolean | null,
  ): StateMetric<MemberState>[2] =>
  (status) =>
    status.peers.map((peer) => [{ peer: peer.id }, read(peer, status)]);

const RAFT_METRICS: readonly StateMetric<MemberState>[] = [
  ["raft_has_leader", "Whether this node knows a leader.", (status) => status.leaderId !== null],
  ["raft_is_leader", "Whether this node is the leader.", (status) => status.role === "leader"],
  ["raft_term", "The current term.", (status) => status.currentTerm],
  [
    "raft_voters",
    "Members that vote.",
    (status) => status.members.filter(({ voter }) => voter).length,
  ],
  ["raft_voters_reachable", "Voters that this node is connected to, and itself.", reachableVoters],
  [
    "raft_last_log_index",
    "The index of the last entry in the log.",
    (status) => status.lastLogIndex,
  ],
  ["raft_commit_index", "The highest index known to be committed.", (status) => status.commitIndex],
  ["raft_applied_index", "The highest index applied to the store.", (status) => status.lastApplied],
  [
    "raft_proposals_pending",
    "Proposed entries without an outcome.",
    (status) => status.proposals.size,
  ],
  [
    "raft_proposals_failed_total",
    "Proposed entries that were overwritten, or whose outcome is unknown.",
    (status) => status.proposals.failedCount,
  ],
  [
    "member_provisional",
    "Whether the member has replaced a voter automatically, and is not confirmed.",
    (status) => status.members.map(({ id, provisional }) => [{ member: id }, provisional === true]),
    "member",
  ],
  [
    "peer_connected",
    "Whether this node is connected to the peer.",
    perPeer(({ connected }) => connected),
    "peer",
  ],
  [
    "peer_lag_entries",
    "Entries of the leader's log that the peer has not stored. Only on the leader.",
    perPeer(({ matchIndex }, status) =>
      matchIndex === null ? null : status.lastLogIndex - matchIndex,
    ),
    "peer",
  ],
  [
    "peer_lagging",
    "Whether the peer takes too long to store entries. Only on the leader.",
    perPeer(({ lagging }, { role }) => (role === "leader" ? lagging === true : null)),
    "peer",
  ],
];

const STORE_AND_DISK_METRICS: readonly StateMetric<MemberState>[] = [
  [
    "store_bytes",
    "What counts against the quota: keys, values and a state machine.",
    (status) => status.storeBytes,
  ],
  ["store_history_bytes", "Memory that old revisions take.", (status) => status.historyBytes ?? 0],
  ["store_max_bytes", "The quota, at which puts are refused.", (status) => status.storeMaxBytes],
  [
    "state_machine_bytes",
    "Size of a state machine's encoded state.",
    (status) => status.stateMachineBytes,
  ],
  [
    "state_machine_max_bytes",
    "The size of that state at which the store is full, given its current keys.",
    (status) => status.stateMachineMaxBytes,
  ],
  ["store_keys", "Keys in the store.", (status) => status.keyCount],
  ["store_revision", "The store's revision.", (status) => status.revision],
  ["store_watches", "Watches that are open on this node.", (status) => status.watches],
  ["store_leases", "Leases in the store.", (status) => status.leases],
  [
    "store_hash_mismatch",
    "Whether this node's state differs from the leader's.",
    (status) => (status.differsFrom ?? null) !== null,
  ],
  [
    "backup_last_success_timestamp_seconds",
    "When the last backup from this process was taken, or 0. Stale backups do not count.",
    (status) => (status.lastBackupAtMs ?? 0) / 1000,
  ],
  ["client_connections", "Open client connections.", (status) => status.clientConnections],
  ["disk_log_bytes", "Size of the log's files.", (status) => status.storageBytes],
  ["disk_snapshot_bytes", "Size of the latest snapshot.", (status) => status.snapshotBytes],
  [
    "disk_snapshot_check_failed",
    "Whether the latest snapshot failed its check, so that the log was kept.",
    (status) => (status.snapshotFailure ?? null) !== null,
  ],
  [
    "disk_state",
    "1 for the current state: ok, stalled, full or lost.",
    ({ storageState, storageLoss = null }) => {
      const current = storageLoss === null ? storageState : "lost";
      return ["ok", "stalled", "full", "lost"].map((state) => [{ state }, state === current]);
    },
    "state",
  ],
];

const STATE_MACHINE_METRICS: readonly StateMetric<MemberState>[] = [
  [
    "handler_failures_total",
    "Commands, queries and timers whose handler threw or was stopped.",
    (status) => status.stateMachineActivity?.handlerFailures,
  ],
  [
    "timers",
    "Timers that are set. Only on the leader.",
    (status) => status.stateMachineActivity?.timers,
  ],
  [
    "timers_postponed",
    "Timers that have failed, and wait for another attempt. Only on the leader.",
    (status) => status.stateMachineActivity?.postponedTimers,
  ],
  [
    "timers_overdue_seconds",
    "How long the oldest timer that has not run has been due. Only on the leader.",
    (status) => {
      const overdueMs = status.stateMachineActivity?.overdueMs ?? null;
      return overdueMs === null ? null : overdueMs / 1000;
    },
  ],
  [
    "timer_failures_total",
    "Attempts of timers that failed, whatever the cause.",
    (status) => status.stateMachineActivity?.timerFailures,
  ],
  [
    "timer_refusals_total",
    "Timers that have ended without effect, because their command refused.",
    (status) => status.stateMachineActivity?.timerRefusals,
  ],
];

/**
 * The metrics that a node reports only once it is a cluster member. They are sizes and counts, and
 * never reveal a key or a user name.
 */
export const MEMBER_METRICS: readonly StateMetric<MemberState>[] = [
  ...RAFT_METRICS,
  ...STORE_AND_DISK_METRICS,
  ...STATE_MACHINE_METRICS,
].map(([name, ...rest]) => [`quorate_${name}`, ...rest]);

function reachableVoters({ members, peers, nodeId }: MemberState): number {
  const reached = new Set([nodeId, ...peers.filter((peer) => peer.connected).map(({ id }) => id)]);
  return members.filter(({ id, voter }) => voter && reached.has(id)).length;
}
