/**
 * The names of the simulator's coverage counters. Each counter, called a mark, counts one kind of
 * event. If a counter is still 0 after a batch of simulation runs, the batch has not tested that
 * case. The less obvious names:
 * - `readsBehindWrites`: a read was sent to a node that had not yet committed a finished write.
 * - `bridges`: the network split into two halves, with one node that reaches both.
 * - `messagesCut`: a partition blocked a message. `clientCuts`: a client was cut off from nodes.
 * - `transfersMoved`: a leadership transfer succeeded.
 * - `snapshotsOverOtherLogs`: a snapshot replaced a conflicting log.
 * - `snapshotsOverChanges`: the same, and that log held a later membership change.
 * - `changesBehindSnapshots`: the log had a membership change after a new snapshot's index.
 * - `originsMinted`: a cluster committed its unique id.
 * - `configurationsEntered`: a joint configuration was committed.
 * - `answersOutOfTurn`: a session's write was answered while a later one was pending.
 * - `commandsThatAreNone`: an entry with a garbled command was applied.
 * - `silentNewcomersGivenUp`: the leader stopped waiting for a new member that never started.
 * - `snapshotsRotten`, `databasesRotten`: a stored file was corrupted.
 * - `snapshotsForged`: a snapshot was corrupted, but its checksums are still valid.
 * - `healsUndisturbed`: a node came back without deposing the leader.
 * - `deafLeadersReplaced`: a leader that could send but not receive was replaced.
 * - `strangersRefused`, `historiesKeptApart`: a node from outside the cluster was kept out.
 * - `writesUnknownBySession`: a write's outcome is unknown because its session expired.
 * - `eventsFollowed`: a subscriber received an event.
 * - `streamsFollowedOn`: a subscriber resumed an event stream where it had left off.
 * - `streamRuns`: runs over simulated TCP streams. `thinRuns`: runs over low-bandwidth links.
 * - `changedEntriesRefused`: entries that were corrupted in transit were rejected.
 * - `tidyingsFailed`: a background sync of the database failed.
 * - `quorumsKept`: a removal that would have lost the quorum was refused.
 * - `transactionsUnmet`: a transaction's comparison failed.
 * - `rangesOfThePast`: a range was read at an old revision.
 * - `watchesOverSnapshots`: a watch was open while its node installed a snapshot.
 */
export const COVERAGE_MARKS = [
  "elections",
  "leadersDeposed",
  "truncations",
  "entriesCommitted",
  "writesAcknowledged",
  "writesRefused",
  "writesUnknown",
  "readsAnswered",
  "readsByFollowers",
  "readsBehindWrites",
  "crashes",
  "crashesThatLostWrites",
  "restarts",
  "pauses",
  "partitions",
  "oneWayPartitions",
  "bridges",
  "messagesCut",
  "drops",
  "duplicates",
  "reorders",
  "replays",
  "slowSyncs",
  "peerDownNotices",
  "earlyTimeouts",
  "transfersMoved",
  "evenSizedClusters",
  "snapshotsTaken",
  "snapshotsInstalled",
  "snapshotResumes",
  "snapshotsOverOtherLogs",
  "snapshotsOverChanges",
  "changesBehindSnapshots",
  "snapshotsDamaged",
  "logReads",
  "logReadsFailed",
  "originsMinted",
  "configurationsEntered",
  "configurationsLeft",
  "configurationsRolledBack",
  "learnersAdded",
  "promotions",
  "removals",
  "leadersRemoved",
  "changesRefused",
  "removedServersReturned",
  "sessionsOpened",
  "sessionsExpired",
  "duplicatesAnswered",
  "answersOutOfTurn",
  "commandsThatAreNone",
  "newcomersPromoted",
  "silentNewcomersGivenUp",
  "removedServersTold",
  "disksDamaged",
  "snapshotsRotten",
  "wipes",
  "lostServersReplaced",
  "tornWrites",
  "sqliteRuns",
  "databasesRotten",
  "sqliteRepairs",
  "snapshotPiecesTorn",
  "disksFull",
  "writesThatFoundNoRoom",
  "writesRefusedByFullDisks",
  "disksStalled",
  "stalledLeadersDeposed",
  "stalledLeadersReplaced",
  "syncsFailed",
  "readOnlyDisks",
  "clockJumps",
  "wallClocksSkewed",
  "clockStalls",
  "longPauses",
  "healsUndisturbed",
  "leadershipHandedOver",
  "deafLeadersReplaced",
  "lastingFaultsOutlived",
  "settingsChanged",
  "streamResets",
  "streamsResumed",
  "halfOpenLinks",
  "oneByteReads",
  "slowReaders",
  "backPressure",
  "connectionsRefused",
  "connectionsDropped",
  "connectionsOverLimit",
  "strangersRefused",
  "historiesKeptApart",
  "clientRetries",
  "sessionsByClientLibrary",
  "writesThroughBalancer",
  "sessionsExpiredInLibrary",
  "writesUnknownBySession",
  "eventsFollowed",
  "streamsFollowedOn",
  "conditionsMet",
  "conditionsUnmet",
  "streamRuns",
  "thinRuns",
  "snapshotsOverThinLinks",
  "clientPauses",
  "clientCuts",
  "streamsResetAfterCut",
  "clocksDrifting",
  "changedEntriesRefused",
  "secondProcessesRefused",
  "secondBootstrapsRefused",
  "snapshotsForged",
  "forgedSnapshotsRefused",
  "tidyingsFailed",
  "formerMembersRefused",
  "unreadableMembersRefused",
  "quorumsKept",
  "wrongAddressesCorrected",
  "addressesMistaken",
  "storeChangesAcknowledged",
  "transactionsUnmet",
  "storeChangesRefused",
  "transactionsRepeated",
  "rangesOfThePast",
  "rangesCompacted",
  "changesWatched",
  "watchesResumed",
  "changesWatchedInLibrary",
  "watchesCompacted",
  "watchesOverSnapshots",
  "leasesEnded",
  "leasesEndedByOtherLeaders",
  "keysExpired",
  "entriesOfSeveralChanges",
  "entriesWithTransactions",
  "locksTaken",
] as const;

/**
 * The counters that must be nonzero after runs that simulate client applications. Used instead of
 * {@link COVERAGE_MARKS}.
 */
export const APPLICATION_MARKS = [
  "applicationRuns",
  "locksLost",
  "permitsTaken",
  "clustersRebuilt",
  "clustersRestored",
  "disksRolledBack",
  "outages",
  "addressesTakenOver",
  "programsStalled",
  "transactionsRetried",
  "historyChangesReported",
  "watchesEndedByNewHistories",
  "mirrorsReloaded",
  "registrationsLost",
  "sickMembersLeft",
] as const;

/**
 * The counters that must be nonzero after runs that test access control. Used instead of
 * {@link COVERAGE_MARKS}.
 */
export const PERMISSION_MARKS = [
  "permissionRuns",
  "accessChanges",
  "permissionsDenied",
  "credentialsDenied",
  "deniedWhenApplied",
  "watchesRevoked",
] as const;

/**
 * The counters that must be nonzero after runs that test the etcd API. Used instead of
 * {@link COVERAGE_MARKS}.
 */
export const ETCD_MARKS = [
  "etcdRuns",
  "etcdWritesAcknowledged",
  "etcdWritesForwarded",
  "etcdWritesRefused",
  "etcdTimeoutsApplied",
  "etcdRetriesDeduplicated",
  "etcdSessionsExpired",
  "etcdReads",
  "etcdLeasesRenewed",
] as const;

/** The counters of runs with `defineStateMachine`. */
export const STATE_MACHINE_MARKS = [
  "stateMachineRuns",
  "effectsAcknowledged",
  "effectPartsApplied",
  "callsInterrupted",
  "handlerProcessesKilled",
  "fatalCallsFailed",
  "fatalTimersRun",
  "modulesReloaded",
  "loggedCommandsDenied",
  "staleEntriesSkipped",
  "journalsCompacted",
  "copiesCaughtUp",
  "abandonedCommandsRefused",
  "stateMachineMembersChanged",
  "commandReadsChecked",
  "queryReadsChecked",
  "sharedKeysExpired",
  "sharedLeasesRevoked",
  "sharedKeysReverted",
  "heldStepsRefused",
] as const;

const ALL_MARKS: readonly CoverageMark[] = [
  ...COVERAGE_MARKS,
  ...APPLICATION_MARKS,
  ...PERMISSION_MARKS,
  ...ETCD_MARKS,
  ...STATE_MACHINE_MARKS,
];

/**
 * How many opportunities a rare event must have had before its absence counts as a failure. For
 * example, `{ of: "sqliteRuns", atLeast: 60 }` requires the event once 60 runs have used SQLite.
 */
export interface MarkThreshold {
  readonly of: CoverageMark | "seeds";
  readonly atLeast: number;
}

/**
 * The counters of rare events, which may stay at 0 until there have been enough opportunities. If
 * each opportunity produces the event with probability p, then n opportunities all miss it with a
 * probability of about e^(-np). That is 1 in 10,000 for n = 9.2 / p, and each threshold is well
 * above this.
 */
export const RARE_MARKS: Readonly<Partial<Record<CoverageMark, MarkThreshold>>> = {
  configurationsRolledBack: { of: "seeds", atLeast: 500 },
  sessionsExpired: { of: "seeds", atLeast: 500 },
  snapshotsRotten: { of: "seeds", atLeast: 500 },
  snapshotsForged: { of: "seeds", atLeast: 500 },
  forgedSnapshotsRefused: { of: "snapshotsForged", atLeast: 20 },
  writesRefusedByFullDisks: { of: "seeds", atLeast: 500 },
  entriesWithTransactions: { of: "seeds", atLeast: 1000 },
  transactionsRepeated: { of: "seeds", atLeast: 1000 },
  watchesCompacted: { of: "seeds", atLeast: 1000 },
  watchesOverSnapshots: { of: "seeds", atLeast: 1000 },
  snapshotResumes: { of: "seeds", atLeast: 1000 },
  snapshotPiecesTorn: { of: "seeds", atLeast: 1000 },
  secondBootstrapsRefused: { of: "sqliteRuns", atLeast: 5 },
  secondProcessesRefused: { of: "secondBootstrapsRefused", atLeast: 50 },
  databasesRotten: { of: "sqliteRuns", atLeast: 60 },
  sqliteRepairs: { of: "sqliteRuns", atLeast: 120 },
  tidyingsFailed: { of: "sqliteRuns", atLeast: 200 },
  thinRuns: { of: "seeds", atLeast: 1500 },
  snapshotsOverThinLinks: { of: "thinRuns", atLeast: 10 },
  streamResets: { of: "streamRuns", atLeast: 30 },
  oneByteReads: { of: "streamRuns", atLeast: 30 },
  slowReaders: { of: "streamRuns", atLeast: 30 },
  connectionsOverLimit: { of: "streamRuns", atLeast: 30 },
  clientRetries: { of: "streamRuns", atLeast: 40 },
  clientPauses: { of: "streamRuns", atLeast: 30 },
  historiesKeptApart: { of: "streamRuns", atLeast: 30 },
  clientCuts: { of: "streamRuns", atLeast: 30 },
  streamsResetAfterCut: { of: "streamRuns", atLeast: 30 },
  eventsFollowed: { of: "streamRuns", atLeast: 30 },
  streamsFollowedOn: { of: "streamRuns", atLeast: 30 },
  sessionsExpiredInLibrary: { of: "streamRuns", atLeast: 30 },
  quorumsKept: { of: "newcomersPromoted", atLeast: 100 },
  wrongAddressesCorrected: { of: "streamRuns", atLeast: 40 },
  addressesMistaken: { of: "streamRuns", atLeast: 100 },
  changesWatchedInLibrary: { of: "streamRuns", atLeast: 40 },
  locksTaken: { of: "streamRuns", atLeast: 30 },
  writesUnknownBySession: { of: "streamRuns", atLeast: 100 },
};

export type CoverageMark = (
  | typeof COVERAGE_MARKS
  | typeof APPLICATION_MARKS
  | typeof PERMISSION_MARKS
  | typeof ETCD_MARKS
  | typeof STATE_MACHINE_MARKS
)[number];

/** The value of each coverage counter. */
export type CoverageCounts = Readonly<Partial<Record<CoverageMark, number>>>;

/** Counts how often each kind of event occurred in a simulation. */
export class Coverage {
  readonly #counts = new Map<CoverageMark, number>();

  add(mark: CoverageMark, count = 1): void {
    this.#counts.set(mark, this.count(mark) + count);
  }

  count(mark: CoverageMark): number {
    return this.#counts.get(mark) ?? 0;
  }

  /** Adds everything that `other` counted. */
  merge(other: Coverage): void {
    this.addCounts(other.toJSON());
  }

  /** Adds counts in the form that {@link toJSON} returns. */
  addCounts(counts: CoverageCounts): void {
    for (const mark of ALL_MARKS) this.add(mark, counts[mark] ?? 0);
  }

  /** The counters that are still 0. */
  missing(marks: readonly CoverageMark[] = COVERAGE_MARKS): CoverageMark[] {
    return marks.filter((mark) => this.count(mark) === 0);
  }

  toJSON(): CoverageCounts {
    return Object.fromEntries(ALL_MARKS.map((mark) => [mark, this.count(mark)]));
  }
}
