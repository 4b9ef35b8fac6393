import type { AppendEntries, Configuration, NodeId, RaftMessage } from "@quorate/wire";
import type { NodeSnapshot } from "./episode.ts";
import type { NodeDetail } from "./node-detail.ts";

/** An AppendEntries without its entries. */
export interface AppendEntriesSummary extends Omit<AppendEntries, "entries"> {
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The index of its last entry that is a command; null if it carries none. */
  readonly lastCommandIndex: number | null;
}

export type Message = Exclude<RaftMessage, AppendEntries> | AppendEntriesSummary;

/** A Raft message that the node sent or received. */
export interface MessageFact {
  readonly kind: "send" | "receive";
  readonly peer: NodeId;
  readonly message: Message;
  /**
   * Why this node refused or ignored a vote request. Null unless the trace shows the reason for
   * certain.
   */
  readonly refusalReason: string | null;
  /** This node had seen the peer's process exit, and had not heard from it since. */
  readonly isPeerDown: boolean;
}

/**
 * A change of role, or another transition in an election. Its `kind` is `turn`, as in "turning
 * point". `transitionKind` says which transition it is, and `sentence` describes it to the user.
 */
export interface TransitionFact {
  readonly kind: "turn";
  readonly transitionKind: "lostLeader" | "preVote" | "candidate" | "won" | "committed" | "other";
  readonly sentence: string;
  /** For a `lostLeader` transition, the id of the leader whose process has exited. */
  readonly lostLeaderId?: NodeId | undefined;
}

/** What happened in a {@link TraceEvent}. */
export type Fact =
  | MessageFact
  | TransitionFact
  | {
      readonly kind: "propose";
      readonly index: number;
      readonly bytes: number;
      /** Null in the traces of earlier releases. */
      readonly isClientWrite: boolean | null;
    }
  /** The trace begins, with a new process or after a gap. */
  | { readonly kind: "start" }
  | { readonly kind: "snapshot"; readonly index: number; readonly from: NodeId | null }
  /** A client's read. A node's internal reads produce neither `read` nor `readDone`. */
  | { readonly kind: "read"; readonly requestId: number }
  | { readonly kind: "readDone"; readonly requestId: number; readonly isConfirmed: boolean }
  | { readonly kind: "persisted"; readonly index: number }
  /**
   * Entries were applied. On a leader, `storedIndexByVoter` lists each voter with the last index
   * that it is known to have stored.
   */
  | {
      readonly kind: "apply";
      readonly firstIndex: number;
      readonly index: number;
      readonly storedIndexByVoter: readonly (readonly [NodeId, number])[];
    };

/** One event in a node's trace, which is the recorded log of its Raft core's inputs and outputs. */
export interface TraceEvent<F extends Fact = Fact> {
  readonly nodeId: NodeId;
  /** On that node's wall clock. */
  readonly atMs: number;
  /** The term that the event belongs to. For a pre-vote, that is the proposed term. */
  readonly term: number;
  readonly fact: F;
  readonly before: NodeSnapshot;
  readonly after: NodeSnapshot;
  readonly configuration: Configuration;
  /**
   * Additional state of the node after the event, computed by replaying the trace on a Raft core.
   * Set only for the events in {@link NodeRecord.detailedEvents}, and only as long as the replay
   * produces the same outputs as the trace recorded.
   */
  readonly detail?: NodeDetail | undefined;
  readonly detailBefore?: NodeDetail | undefined;
  /**
   * The previous message of the same type and term in the same direction on this link. Set only in
   * a {@link NodeRecord}'s `detailedEvents`.
   */
  readonly previousMessage?: Message | undefined;
  /**
   * Set on the last event of an election attempt that failed: one election timeout later, the old
   * leader was still active.
   */
  leaderSurvived?: true;
}

/** A period that a node's trace covers without gaps. */
export interface TraceSpan {
  readonly fromTerm: number;
  /** Whether the cluster ran in slow motion, with every message delayed on purpose. */
  readonly isSlowCluster: boolean;
  fromMs: number | null;
  toTerm: number;
  toMs: number;
}

/** The events that are kept from one node's trace, in the order in which they happened. */
export interface NodeRecord {
  readonly nodeId: NodeId;
  readonly electionEvents: readonly TraceEvent[];
  readonly writeEvents: readonly TraceEvent[];
  /**
   * The node's latest events of every kind, even heartbeats. Empty unless the code that read the
   * trace requested them.
   */
  readonly detailedEvents: readonly TraceEvent[];
  readonly spans: readonly TraceSpan[];
  /**
   * How far the node's clock is ahead of the clock of the process that read the trace. 0 if the
   * difference is too small to measure reliably.
   */
  readonly skewMs: number;
  /**
   * The raw estimate of the clock difference. Unlike {@link skewMs}, it is not replaced by 0 when
   * it is small. Null if there is no estimate.
   */
  readonly rawSkewMs: number | null;
}

/** The traces of a cluster. */
export interface Traces {
  readonly records: readonly NodeRecord[];
  /** For each node whose trace could not be read, the reason, worded to fit inside a sentence. */
  readonly problems: ReadonlyMap<NodeId, string>;
}

export function withoutEntries(message: RaftMessage): Message {
  if (message.type !== "AppendEntries") return message;
  const { type, term, leaderId, prevLogIndex, prevLogTerm, leaderCommit, round, entries } = message;
  return {
    type,
    term,
    leaderId,
    prevLogIndex,
    prevLogTerm,
    leaderCommit,
    round,
    lastIndex: prevLogIndex + entries.length,
    lastTerm: entries.at(-1)?.term ?? prevLogTerm,
    lastCommandIndex: entries.findLast(({ kind }) => kind === "command")?.index ?? null,
  };
}

export function isMessageEvent(event: TraceEvent): event is TraceEvent<MessageFact> {
  return event.fact.kind === "send" || event.fact.kind === "receive";
}

export function isTransition(
  { fact }: TraceEvent,
  transition: TransitionFact["transitionKind"],
): boolean {
  return fact.kind === "turn" && fact.transitionKind === transition;
}

export function messageEndpoints({ nodeId, fact }: TraceEvent<MessageFact>): {
  from: NodeId;
  to: NodeId;
} {
  return fact.kind === "send" ? { from: nodeId, to: fact.peer } : { from: fact.peer, to: nodeId };
}

/**
 * Returns a key that matches a message's send event with its receive event. Retries of the message
 * have the same key.
 */
export function messageKey(event: TraceEvent<MessageFact>): string {
  const { from, to } = messageEndpoints(event);
  return `${from} ${to} ${JSON.stringify(event.fact.message)}`;
}
