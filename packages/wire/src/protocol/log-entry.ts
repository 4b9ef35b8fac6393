import type { Incarnation, LogIndex, NodeId, OriginId, Term } from "./ids.ts";

/**
 * `noop` is a leader's first entry in its term (Diss. §6.4), `command` changes the state machine,
 * and `configuration` changes the membership.
 */
export type EntryKind = "noop" | "command" | "configuration";

/** An entry's index and term, which together identify it (Raft §5.3, Log Matching). */
export interface EntryId {
  readonly index: LogIndex;
  readonly term: Term;
}

/** An entry of the replicated log. `data` is never modified after the entry is created. */
export interface LogEntry extends EntryId {
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** A member and its address. */
export interface MemberAddress {
  readonly id: NodeId;
  /** `host:port`. */
  readonly address: string;
}

/** A member and the incarnation of its data directory. */
export interface Founder {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
}

/**
 * Distinguishes one lineage from another. A leader creates it through the log once every member
 * supports origins. A server with log entries belongs to the lineage whose origin it reports.
 */
export interface Origin {
  readonly id: OriginId;
  /**
   * The members when the origin was created that are still members, sorted by id. Only they can
   * have entries without knowing the origin: a server that was added later started with an empty
   * log.
   */
  readonly founders: readonly Founder[];
  /**
   * The lineages that this one has replaced through a restore or a recovery, newest first: 1 to
   * {@link REPLACES_MAX} of them. Absent if it has replaced none.
   */
  readonly replaces?: readonly OriginId[];
}

/** An origin lists at most this many predecessors, which fit in a hello beside the epochs. */
export const REPLACES_MAX = 8;

/** A node never starts on a data directory that has this file: its lineage was replaced. */
export const REPLACED_FILE = "replaced.json";

/**
 * The `replaces` field of a lineage that succeeds `previous`, to spread into its {@link Origin}.
 * Empty if `previous` never had an origin.
 */
export function replacing(previous: {
  readonly origin?: OriginId | null;
  readonly replaces?: readonly OriginId[];
}): Pick<Origin, "replaces"> {
  const { origin = null, replaces = [] } = previous;
  const all = origin === null ? replaces : [origin, ...replaces];
  return all.length === 0 ? {} : { replaces: all.slice(0, REPLACES_MAX) };
}

/**
 * The voters and learners. During a change (joint consensus, Raft §6), `votersOutgoing` holds C_old
 * and `voters` holds C_new. Otherwise `votersOutgoing` is empty. Each list is sorted and free of
 * duplicates, and no learner is a voter.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Learners that the leader promotes to voters once they have caught up (Diss. §4.2.1). */
  readonly staging: readonly NodeId[];
  /** The members' addresses, sorted by id. Members with an unknown address are omitted. */
  readonly addresses: readonly MemberAddress[];
  /** The ids of all former members. They can never be added again. */
  readonly retired: readonly NodeId[];
  /** Absent until the lineage has an origin. Every later configuration includes it. */
  readonly origin?: Origin;
  /**
   * The members with a suffix that are not provisional: an operator has named them in a change, or
   * they were the first of their name. Absent if there are none. An older release drops the list,
   * which only makes successors provisional again.
   */
  readonly confirmed?: readonly NodeId[];
}

/** Builds a configuration. Omitted lists are empty. */
export function configurationOf(
  parts: Partial<Configuration> & Pick<Configuration, "voters">,
): Configuration {
  return {
    votersOutgoing: [],
    learners: [],
    staging: [],
    addresses: [],
    retired: [],
    ...parts,
  };
}
