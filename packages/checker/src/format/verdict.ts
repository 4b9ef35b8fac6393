import type { HistoryBytes, Operation } from "./operation.ts";

/**
 * The checker decides whether a history (the recorded operations of all clients) is linearizable.
 * The checker has several algorithms, called tiers. From cheapest to most expensive:
 * - `witness` replays the operations in the order of their positions in the Raft log, if the
 * history records those positions.
 * - `zones` compares the time spans during which a key must have held each value (Gibbons &
 * Korach).
 * - `search` searches depth-first for a valid order (Wing & Gong, Lowe).
 * - `justInTime` also searches, but takes the operations in the order in which they returned
 * (Lowe).
 * - `watch` checks watch streams against the revisions.
 */
export type Tier = "witness" | "zones" | "search" | "justInTime" | "watch";

export interface HistoryCounts {
  readonly operations: number;
  /** Operations whose outcome is `ok`. */
  readonly completed: number;
  readonly failed: number;
  readonly indeterminate: number;
  readonly watches: number;
  readonly keys: number;
  /**
   * The number of partitions. A partition is a group of keys that can be checked independently of
   * all other keys.
   */
  readonly partitions: number;
}

/** Some order of all operations respects real time and explains every result. */
export interface Linearizable {
  readonly kind: "linearizable";
  /** The most expensive tier that was needed. */
  readonly tier: Tier;
  readonly counts: HistoryCounts;
  /** For each tier, the number of partitions that the tier proved linearizable. */
  readonly decidedBy: Readonly<Partial<Record<Tier, number>>>;
  /** The number of search steps that the check took. */
  readonly steps: number;
}

/**
 * The kind of violation.
 * - `notLinearizable`: no order of the operations explains their results.
 * - `positionAgainstTime`: operation A ended before operation B began, yet A comes after B in the
 * log. Either the recorded positions or the store's ordering is wrong.
 * - `revisionAgainstTime`: A ended before B began, yet A has the higher revision.
 * - `watchOrder`: a watch delivered changes out of order.
 * - `watchGap`: a watch skipped a change.
 * - `watchDuplicate`: a watch repeated a change.
 * - `watchPhantom`: a watch delivered a change that never happened.
 */
export type ViolationProblem =
  | "notLinearizable"
  | "positionAgainstTime"
  | "revisionAgainstTime"
  | "watchOrder"
  | "watchGap"
  | "watchDuplicate"
  | "watchPhantom";

/** A correct store could not have produced this history. */
export interface Violation {
  readonly kind: "violation";
  readonly tier: Tier;
  readonly problem: ViolationProblem;
  /** The keys involved. */
  readonly keys: readonly HistoryBytes[];
  /**
   * The smallest set of contradicting operations that was found, sorted by call time. They
   * contradict each other whatever values the keys had beforehand, and each operation is needed for
   * the contradiction.
   */
  readonly window: readonly Operation[];
  /** The operations that are not in `window`, but wrote values that the operations in `window` read. */
  readonly writers: readonly Operation[];
  /** The operation in the window that cannot be ordered, or null if no single one is to blame. */
  readonly culprit: Operation | null;
  /** A human-readable explanation. */
  readonly explanation: string;
  readonly counts: HistoryCounts;
}

/**
 * Why a check ended without a verdict.
 * - `time`, `steps`, `memory`: that limit was reached.
 * - `unconfirmed`: a fast check suspected a contradiction, but the exact search could not confirm
 * it.
 */
export type UnknownWhy = "time" | "steps" | "memory" | "unconfirmed";

/** The check reached a limit before a verdict. Do not treat this as a pass. */
export interface Unknown {
  readonly kind: "unknown";
  readonly why: UnknownWhy;
  /** A human-readable explanation. */
  readonly explanation: string;
  /** The keys that were left undecided, at most 100. */
  readonly keys: readonly HistoryBytes[];
  readonly counts: HistoryCounts;
}

/**
 * Why a history cannot be checked.
 * - `empty`: no operation completed.
 * - `overlap`: a client had two operations in flight, so the recording is unreliable.
 * - `duplicate`: two writes have the same log position, and no revisions distinguish them.
 * - `dirtyStart`: a read found a value before any write to that key, and the history's header does
 * not list it as an initial value.
 */
export type VoidReason = "empty" | "overlap" | "duplicate" | "dirtyStart";

/** The history is unusable and proves nothing either way. Do not treat this as a pass. */
export interface Void {
  readonly kind: "void";
  readonly reason: VoidReason;
  readonly explanation: string;
  /** The operations at fault. */
  readonly operations: readonly Operation[];
  readonly counts: HistoryCounts;
}

export type Verdict = Linearizable | Violation | Unknown | Void;

/** The progress of a check. */
export interface CheckProgress {
  readonly partitions: number;
  readonly decided: number;
  readonly steps: number;
}

export interface CheckOptions {
  /** Gives up with `unknown` after this many milliseconds. Default: no limit. */
  readonly budgetMs?: number;
  /** The clock for `budgetMs`, in ms. Default: the process's monotonic clock. */
  readonly now?: () => number;
  /**
   * Gives up with `unknown` after this many search steps. Unlike `budgetMs`, this is deterministic.
   */
  readonly stepsMax?: number;
  /** If false, recorded log positions are ignored. Default: true. */
  readonly usePositions?: boolean;
  /** Called each time a partition is decided. */
  readonly onProgress?: (progress: CheckProgress) => void;
}
