import type { RaftCore } from "@quorate/node/playback";
import type { Configuration, EntryId, LogEntry, NodeId } from "@quorate/wire";
import { decodeConfiguration } from "@quorate/wire";

/** The maximum number of log entries per node that the dashboard's live view draws. */
export const ENTRIES_SHOWN = 60;

export interface LoggedEntry extends EntryId {
  /** The node whose log holds this entry. */
  readonly nodeId: NodeId;
  /**
   * The last three kinds are configuration entries. `joint` starts joint consensus (C_old,new in
   * Raft §6), `new` ends it (C_new), and `members` is any other configuration entry.
   */
  readonly kind: "command" | "noop" | "members" | "joint" | "new";
  /** Set for a configuration that changes no member, such as the one that names the cluster's origin. */
  readonly keepsMembers?: true;
}

export interface LogTail {
  /**
   * The latest entries. The array is reused while they do not change, so it can be compared by
   * reference.
   */
  readonly log: readonly LoggedEntry[];
  /** The last entry that the snapshot includes. */
  readonly snapshot: EntryId | null;
  readonly lastApplied: number;
}

/**
 * The parts of a node's state that only the dashboard's live view needs, in addition to those in
 * `NodeSnapshot`.
 */
export interface NodeDetail extends LogTail {
  readonly leaderId: NodeId | null;
  /**
   * The Raft core's commit index. On a leader it may be ahead of `NodeSnapshot.commitIndex`, which
   * advances only as entries are applied.
   */
  readonly commitIndex: number;
  readonly durableIndex: number;
  readonly configuration: Configuration;
  readonly configurationIndex: number;
  /** The replication progress of each peer. Empty unless the node is the leader. */
  readonly peers: ReturnType<RaftCore["view"]>["peers"];
  /**
   * The heartbeat round that reads from clients or followers are waiting for. Null if no such read
   * is waiting.
   */
  readonly readRound: ReadRound | null;
}

/**
 * A heartbeat round with which a leader confirms its leadership before it serves reads (Diss.
 * §6.4).
 */
export interface ReadRound {
  readonly requestIds: readonly number[];
  readonly confirmedBy: readonly NodeId[];
}

export function captureDetail(
  nodeId: NodeId,
  core: RaftCore,
  previousDetail: NodeDetail | undefined,
  clientReadIds: ReadonlySet<number>,
): NodeDetail {
  const view = core.view();
  const { leaderId, durableIndex, lastApplied, configuration, configurationIndex, peers } = view;
  const snapshotIndex = view.snapshotIndex;
  return {
    log: captureLogTail(nodeId, core, view.firstLogIndex, previousDetail?.log ?? []),
    snapshot:
      snapshotIndex === 0 ? null : { index: snapshotIndex, term: core.termAt(snapshotIndex) ?? 0 },
    lastApplied,
    leaderId,
    commitIndex: view.commitIndex,
    durableIndex,
    configuration,
    configurationIndex,
    peers,
    readRound: view.round > view.confirmedRound ? pendingReadRound(core, clientReadIds) : null,
  };
}

/**
 * Returns the heartbeat round that reads from clients or followers are waiting for, or null. The
 * data comes from `core.image()`, a serializable copy of the Raft core's state. In that copy,
 * `plain` holds the fields that need no conversion for JSON.
 */
function pendingReadRound(core: RaftCore, clientReadIds: ReadonlySet<number>): ReadRound | null {
  const { roundInFlight = null, waitingReads = [], progress = [] } = core.image().leader ?? {};
  if (roundInFlight === null) return null;
  const clientOrFollowerReadIds = (reads: typeof roundInFlight.reads): number[] =>
    reads
      .filter((one) => one.from !== null || clientReadIds.has(one.requestId))
      .map((one) => one.requestId);
  const [requestIds, nextRoundIds] = [
    clientOrFollowerReadIds(roundInFlight.reads),
    clientOrFollowerReadIds(waitingReads),
  ];
  // No read from a client or follower is in the current round. Show the reads that wait for the
  // next round instead, which have no confirmations yet.
  if (requestIds.length === 0) {
    return nextRoundIds.length === 0 ? null : { requestIds: nextRoundIds, confirmedBy: [] };
  }
  const confirmingPeers = progress.filter(({ plain }) => plain.ackedRound >= roundInFlight.round);
  return { requestIds, confirmedBy: confirmingPeers.map(({ plain }) => plain.id) };
}

function captureLogTail(
  nodeId: NodeId,
  core: RaftCore,
  firstLogIndex: number,
  previousLog: LogTail["log"],
): LogTail["log"] {
  const firstShownIndex = Math.max(firstLogIndex, core.lastLogIndex - ENTRIES_SHOWN + 1);
  const previousFirstIndex = previousLog[0]?.index ?? 0;
  const log: LoggedEntry[] = [];
  for (let index = firstShownIndex; index <= core.lastLogIndex; index++) {
    const [entry, previousEntry] = [core.entryAt(index), previousLog[index - previousFirstIndex]];
    // Large entries leave a node's memory soon.
    if (entry === null) continue;
    const { term } = entry;
    if (previousEntry?.term === term) {
      log.push(previousEntry);
      continue;
    }
    const logged = { nodeId, index, term, kind: classifyEntry(entry, log, core) };
    const isUnchanged = logged.kind === "members" && keepsMembers(entry, log, core);
    log.push(isUnchanged ? { ...logged, keepsMembers: true } : logged);
  }
  return log.length === previousLog.length && log.at(-1) === previousLog.at(-1) ? previousLog : log;
}

function keepsMembers(entry: LogEntry, earlierEntries: LogTail["log"], core: RaftCore): boolean {
  const previous = core.entryAt(earlierEntries.findLast(isConfiguration)?.index ?? 0);
  const membersOf = ({ voters, learners, staging }: Configuration): string =>
    JSON.stringify([voters, learners, staging]);
  const before =
    previous === null
      ? core.image().plain.snapshot.configuration
      : decodeConfiguration(previous.data);
  return membersOf(before) === membersOf(decodeConfiguration(entry.data));
}

function isConfiguration({ kind }: LoggedEntry): boolean {
  return kind !== "command" && kind !== "noop";
}

function classifyEntry(
  entry: LogEntry,
  earlierEntries: LogTail["log"],
  core: RaftCore,
): LoggedEntry["kind"] {
  if (entry.kind !== "configuration") return entry.kind;
  if (decodeConfiguration(entry.data).votersOutgoing.length > 0) return "joint";
  const previousConfigurationEntry = earlierEntries.findLast(isConfiguration);
  if (previousConfigurationEntry !== undefined) {
    return previousConfigurationEntry.kind === "joint" ? "new" : "members";
  }
  const { configuration, configurationIndex } = core.image().plain.snapshot;
  const endsJointConsensus =
    configurationIndex < entry.index && configuration.votersOutgoing.length > 0;
  return endsJointConsensus ? "new" : "members";
}
