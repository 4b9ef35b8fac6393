import { isSlow, type NodeId, type NodeStatus } from "@quorate/wire";
import { reportedTermAt } from "../../cluster/health/node-health.ts";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";
import { ENTRIES_SHOWN, type LogTail, type LoggedEntry } from "../../playback/node-detail.ts";
import { liveScene } from "../diagram/live-scene.ts";
import type { SceneLink, SceneNode, NodeInternals } from "../diagram/scene.ts";

const UNAVAILABLE_REASONS = ["killed", "down", "paused", "unknown"] as const;

/**
 * The dashboard draws the cluster from each node's trace of Raft events. This object supplies what
 * the traces lack: the current time, and the state of the processes and network links.
 */
export interface ObservedFacts {
  readonly nowMs: number;
  /**
   * The time that a message takes between two nodes. It also sets the pace of the on-screen text
   * that explains Raft's events.
   */
  readonly messageDelayMs: number;
  readonly nodes: readonly ObservedNode[];
  /** Links without a fault may be left out. */
  readonly links: readonly SceneLink[];
  readonly selectedId: NodeId | null;
  /**
   * True in a teaching simulation that deliberately violates Raft §5.4.2: its leaders commit an
   * older term's entry by counting replicas.
   */
  readonly commitsOldTermEntries?: boolean;
}

export interface ObservedNode {
  readonly id: NodeId;
  /** Why the node is unavailable. Null if it is running and replies. */
  readonly unavailableReason: (typeof UNAVAILABLE_REASONS)[number] | null;
  readonly note?: string | null;
  /** Set if its replies to writes are known not to reach their clients. Traces do not show that. */
  readonly losesReplies?: boolean;
  readonly timer?: NodeInternals["electionTimer"];
  /**
   * How to draw the node in the cluster diagram, according to its status reply. Used only if the
   * node has no event trace.
   */
  readonly nodeFromStatus?: SceneNode;
  /**
   * The end of the node's log, according to its status reply. Used only if the node has no event
   * trace.
   */
  readonly logFromStatus?: LogTail;
}

export function observedFacts(view: ClusterView, selectedId: NodeId | null): ObservedFacts {
  const { nodes, links } = liveScene(view, null);
  return {
    nowMs: view.nowMs,
    messageDelayMs: Math.max(1, ...view.rows.map(({ status }) => status?.messageDelayMs ?? 0)),
    nodes: nodes.map((node, at) => observedNode(node, view.rows[at])),
    links,
    selectedId,
  };
}

function observedNode(nodeFromStatus: SceneNode, row: NodeRow | undefined): ObservedNode {
  const { id, role, electionTimer } = nodeFromStatus;
  const unavailableReason = UNAVAILABLE_REASONS.find((one) => one === role) ?? null;
  const node = {
    id,
    unavailableReason,
    nodeFromStatus,
    note: role === "deposedLeader" ? null : nodeFromStatus.note,
  };
  const status = row?.status ?? null;
  if (status === null) return node;
  const leftMs = (electionTimer ?? 0) * (status.electionTimerMs ?? 0);
  const hasTimer = electionTimer !== null && isSlow(status);
  const timer = hasTimer ? { leftMs, longestMs: 2 * status.electionTimeoutMs } : null;
  return { ...node, timer, logFromStatus: logEndFromStatus(status) };
}

/**
 * Rebuilds the end of a node's log from its status, which gives the entries' terms but not their
 * contents.
 */
function logEndFromStatus(status: NodeStatus): LogTail {
  const { lastLogIndex, lastApplied, snapshotIndex } = status;
  const log: LoggedEntry[] = [];
  for (let index = Math.max(1, lastLogIndex - ENTRIES_SHOWN + 1); index <= lastLogIndex; index++) {
    const term = reportedTermAt(status, index);
    if (term !== null) log.push({ nodeId: status.nodeId, index, term, kind: "command" });
  }
  const term = reportedTermAt(status, snapshotIndex);
  return { log, lastApplied, snapshot: term === null ? null : { index: snapshotIndex, term } };
}
