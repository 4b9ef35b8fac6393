/*
 * Builds the data for the dashboard's log grid, which shows each node's Raft log as one row. The
 * input is either the nodes' statuses or a `Scene`, which is the data behind the dashboard's
 * diagram of the cluster. Statuses come with a `LogScale`, which holds what all rows share, such as
 * the leader and the first index of each term. An entry of the kind "bare" is drawn as just its
 * term.
 */
import type { DescribedEntry, EntryId, Term } from "@quorate/wire";
import { reportedTermAt } from "../../cluster/health/node-health.ts";
import { type KnownLog, knownLogOf } from "../../dash-state/known-log.ts";
import type { LogScale, NodeRow } from "../../dash-state/select.ts";
import { sceneEntry } from "../diagram/scene-entry.ts";
import { isAvailable, leadersIn } from "../diagram/scene-facts.ts";
import type { Scene, SceneEntry, SceneNode } from "../diagram/scene.ts";

/**
 * One node's log, as the grid draws it. Entries are looked up on demand, so the cost of drawing
 * does not depend on the log's length.
 */
export interface GridLog {
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The last index in the node's snapshot. The entries up to this index are drawn as one block. */
  readonly snapshotIndex: number;
  readonly snapshotTerm: Term | null;
  /** The index of the next entry that the leader will send to this node. */
  readonly nextIndex: number | null;
  /** The node is unavailable, and this is its last known log. */
  readonly isStale: boolean;
  readonly entryAt: (index: number) => SceneEntry | null;
  /** Null if it has no such entry, or the term is unknown. */
  readonly termAt: (index: number) => Term | null;
  readonly leader: LeaderLog | null;
}

export interface LeaderLog {
  readonly term: Term;
  readonly lastIndex: number;
  /**
   * The leader's commit index. {@link isConflict} needs it to flag an entry that a node has already
   * committed. {@link logsFromStatuses} omits it, so that only uncommitted entries are flagged. The
   * reason is that a status reports only the terms of the latest entries, and the earlier terms are
   * merely inferred.
   */
  readonly commitIndex?: number;
  readonly termAt: (index: number) => Term | null;
}

/**
 * Whether a node's entry conflicts with the leader's log (Raft §5.3). It does if the entry is from
 * before the leader's term, and the leader has a different entry, or no entry, at that index.
 * Without one of Raft's safety rules, both may also have committed different entries there.
 */
export function isConflict({ leader, commitIndex }: GridLog, { index, term }: EntryId): boolean {
  if (leader === null || (term >= leader.term && index > commitIndex)) return false;
  // The leader may be stale, so a committed entry counts as a conflict only if the leader has also
  // committed that index.
  if (index <= commitIndex && index > (leader.commitIndex ?? 0)) return false;
  return index > leader.lastIndex || (leader.termAt(index) ?? term) !== term;
}

export function logsFromScene(scene: Scene): GridLog[] {
  const leaders = leadersIn(scene);
  const currentLeader = leaders.find(({ role }) => role === "leader");
  const leader =
    currentLeader === undefined
      ? null
      : {
          term: currentLeader.term ?? 0,
          lastIndex: currentLeader.lastIndex ?? Infinity,
          commitIndex: currentLeader.commitIndex ?? 0,
          termAt: (index: number) => entryIn(currentLeader, index)?.term ?? null,
        };
  return scene.nodes.map((node) => {
    const followedLeader = leaders.find(({ term }) => term === node.term) ?? currentLeader;
    return {
      lastIndex: node.lastIndex ?? 0,
      commitIndex: node.commitIndex ?? 0,
      snapshotIndex: node.internals?.snapshot?.index ?? 0,
      snapshotTerm: node.internals?.snapshot?.term ?? null,
      nextIndex:
        followedLeader === node
          ? null
          : (followedLeader?.internals?.nextIndex?.get(node.id) ?? null),
      isStale: !isAvailable(node),
      entryAt: (index) => entryIn(node, index),
      termAt: (index) => entryIn(node, index)?.term ?? null,
      leader,
    };
  });
}

function entryIn(node: SceneNode, index: number): SceneEntry | null {
  const { internals, logTail = [], lastIndex, commitIndex } = node;
  if (internals !== undefined) return internals.log[index - (internals.log[0]?.index ?? 0)] ?? null;
  const term = reportedTermAt({ lastLogIndex: lastIndex ?? 0, logTail }, index);
  const stage = index <= (commitIndex ?? 0) ? "committed" : "stored";
  return term === null ? null : { index, term, commandText: null, kind: "bare", stage };
}

export function logsFromStatuses(rows: readonly NodeRow[], scale: LogScale): GridLog[] {
  const currentLeader = scale.leader;
  const leader =
    currentLeader === null
      ? null
      : {
          term: currentLeader.currentTerm,
          lastIndex: currentLeader.lastLogIndex,
          termAt: (index: number) => entryTermAt(currentLeader, index, scale),
        };
  return rows.map((row) => {
    const log = knownLogOf(row);
    const termAt = (index: number) => (log === null ? null : entryTermAt(log, index, scale));
    const entryAt = (index: number): SceneEntry | null => {
      const term = termAt(index);
      if (term === null) return null;
      const isCommitted = index <= (log?.commitIndex ?? 0);
      const isApplied = index <= (row.status?.lastApplied ?? 0);
      return sceneEntry({ index, term, isCommitted, isApplied }, (at, inTerm) =>
        contentsOf({ index: at, term: inTerm }, scale),
      );
    };
    return {
      lastIndex: log?.lastLogIndex ?? 0,
      commitIndex: log?.commitIndex ?? 0,
      snapshotIndex: Math.max(0, (log?.firstLogIndex ?? 0) - 1),
      snapshotTerm: null,
      nextIndex: row.progress?.nextIndex ?? null,
      isStale: row.isStale,
      entryAt,
      termAt,
      leader,
    };
  });
}

/** What an entry holds, if it was fetched from the leader or read from a disk (Raft §5.3). */
export function contentsOf(
  { index, term }: EntryId,
  { entries, entriesOnDisks }: LogScale,
): DescribedEntry | undefined {
  const read = entriesOnDisks.map((onDisk) => onDisk[index - (onDisk[0]?.index ?? 0)]);
  return [entries.get(index), ...read].find((entry) => entry?.term === term);
}

/** The term of a node's entry at `index`; null if it has no such entry or the term is unknown. */
export function entryTermAt(
  status: KnownLog,
  index: number,
  { termStarts }: LogScale,
): Term | null {
  if (index > status.lastLogIndex || index < status.firstLogIndex) return null;
  const reported = reportedTermAt(status, index);
  if (reported !== null) return reported;
  // Committed entries are the same in every log, so their terms can be inferred from the known
  // first index of each term.
  return index > status.commitIndex
    ? null
    : (termStarts.findLast((known) => known.index <= index)?.term ?? null);
}
