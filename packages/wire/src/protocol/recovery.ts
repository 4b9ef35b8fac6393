import type { Incarnation, LogIndex, NodeId, OriginId, Term } from "./ids.ts";
import type { MemberAddress } from "./log-entry.ts";
import type { TermRun } from "./node-status.ts";

/** Capability of a node that supports Recover and ReadCopy. */
export const RECOVERY_CAPABILITY = "recovery";

/** Identifies a node's log exactly: equal positions on one directory mean equal entries (Raft §5.3). */
export interface LogPosition {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
}

/** A survivor as a plan names it. */
export interface PlannedSurvivor extends LogPosition {
  /** Its configured name, which is its id in the new lineage. */
  readonly name: NodeId;
  /** Its advertised `host:port`. */
  readonly address: string;
}

/** What a node has of a lineage. It no longer changes once the node is sealed. */
export interface SurvivorLog extends PlannedSurvivor {
  readonly origin: OriginId | null;
  readonly replaces: readonly OriginId[];
  /** The last entry that it knows to be committed, and the store's revision there. */
  readonly commitIndex: LogIndex;
  readonly commitTerm: Term;
  readonly revision: number;
  /** The latest terms of its log, oldest first, ending at `lastLogIndex`. */
  readonly logTail: readonly TermRun[];
  /** Where its log ended before damage truncated it. Null if it is whole. */
  readonly damagedUpTo: LogIndex | null;
  /** Its latest configuration. `members` includes the learners. */
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly members: readonly MemberAddress[];
}

/** What every survivor agrees to when it is sealed. */
export interface RecoveryPlan {
  /** A hash of the rest, and of the survivor whose log is kept. */
  readonly id: string;
  /** Sorted by name. */
  readonly survivors: readonly PlannedSurvivor[];
  readonly lost: readonly NodeId[];
}

/**
 * - `leader`, `member`: it takes part in its lineage.
 * - `retired`: it was removed.
 * - `sealing`: it has left its lineage, and is about to close its port and open it again.
 * - `sealed`: it has set its data aside, and can still take it back.
 * - `reserved`: it has also promised to found the new lineage.
 */
export type SurvivorPhase = "leader" | "member" | "retired" | "sealing" | "sealed" | "reserved";

/** A node's part in a recovery. */
export interface SurvivorState {
  readonly phase: SurvivorPhase;
  readonly log: SurvivorLog;
  /** The members that it is connected to. */
  readonly connected: readonly NodeId[];
  /** The plan that it is sealed for, or else the one that made it a member. Null if there is none. */
  readonly plan: RecoveryPlan | null;
  /** It is a clone or a reverted disk, and counts for no quorum. */
  readonly isExcluded?: true;
}
