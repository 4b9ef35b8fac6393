import type { NodeStatus, PeerStatus } from "@quorate/wire";
import type { MonitoredNode } from "./monitored-node.ts";
import type { StateMetric } from "./state-metrics.ts";

type Member = NodeStatus & Pick<MonitoredNode, "proposals">;

const perPeer =
  (read: (peer: PeerStatus, own: Member) => number | boolean | null): StateMetric<Member>[2] =>
  (own) =>
    own.peers.map((peer) => [{ peer: peer.id }, read(peer, own)]);

const RAFT: readonly StateMetric<Member>[] = [
  ["raft_has_leader", "Whether this node knows a leader.", (own) => own.leaderId !== null],
  ["raft_is_leader", "Whether this node is the leader.", (own) => own.role === "leader"],
  ["raft_term", "The current term.", (own) => own.currentTerm],
  ["raft_voters", "Members that vote.", (own) => own.members.filter(({ voter }) => voter).length],
  ["raft_voters_reachable", "Voters that this node is connected to, and itself.", reachableVoters],
  ["raft_last_log_index", "The index of the last entry in the log.", (own) => own.lastLogIndex],
  ["raft_commit_index", "The highest index known to be committed.", (own) => own.commitIndex],
  ["raft_applied_index", "The highest index applied to the store.", (own) => own.lastApplied],
  ["raft_proposals_pending", "Proposed entries without an outcome.", (own) => own.proposals.size],
  [
    "raft_proposals_failed_total",
    "Proposed entries that were overwritten, or whose outcome is unknown.",
    (own) => own.proposals.failedCount,
  ],
  [
    "member_provisional",
    "Whether the member has replaced a voter automatically, and is not confirmed.",
    (own) => own.members.map(({ id, provisional }) => [{ member: id }, provisional === true]),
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
    perPeer(({ matchIndex }, own) => (matchIndex === null ? null : own.lastLogIndex - matchIndex)),
    "peer",
  ],
  [
    "peer_lagging",
    "Whether the peer takes too long to store entries. Only on the leader.",
    perPeer(({ lagging }, { role }) => (role === "leader" ? lagging === true : null)),
    "peer",
  ],
];

const STORE: readonly StateMetric<Member>[] = [
  ["store_bytes", "Size of the current keys and values.", (own) => own.storeBytes],
  ["store_history_bytes", "Memory that old revisions take.", (own) => own.historyBytes ?? 0],
  ["store_max_bytes", "The quota, at which puts are refused.", (own) => own.storeMaxBytes],
  ["store_keys", "Keys in the store.", (own) => own.keyCount],
  ["store_revision", "The store's revision.", (own) => own.revision],
  ["store_watches", "Watches that are open on this node.", (own) => own.watches],
  ["store_leases", "Leases in the store.", (own) => own.leases],
  [
    "store_hash_mismatch",
    "Whether this node's state differs from the leader's.",
    (own) => (own.differsFrom ?? null) !== null,
  ],
  [
    "backup_last_success_timestamp_seconds",
    "When the last backup from this process was taken, or 0. Stale backups do not count.",
    (own) => (own.lastBackupAtMs ?? 0) / 1000,
  ],
  ["client_connections", "Open client connections.", (own) => own.clientConnections],
  ["disk_log_bytes", "Size of the log's files.", (own) => own.storageBytes],
  ["disk_snapshot_bytes", "Size of the latest snapshot.", (own) => own.snapshotBytes],
  [
    "disk_snapshot_check_failed",
    "Whether the latest snapshot failed its check, so that the log was kept.",
    (own) => (own.snapshotFailure ?? null) !== null,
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

/** The metrics that only a member has. They are sizes and counts: none names a key or a user. */
export const MEMBER_METRICS: readonly StateMetric<Member>[] = [...RAFT, ...STORE].map(
  ([name, ...rest]) => [`quorate_${name}`, ...rest],
);

function reachableVoters({ members, peers, nodeId }: Member): number {
  const reached = new Set([nodeId, ...peers.filter((peer) => peer.connected).map(({ id }) => id)]);
  return members.filter(({ id, voter }) => voter && reached.has(id)).length;
}
