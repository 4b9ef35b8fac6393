import type {
  Configuration,
  InstallSnapshot,
  LogIndex,
  NodeId,
  RaftMessage,
  Term,
} from "@quorate/wire";
import type { RaftConfig, RaftView } from "../../../../raft/index.ts";
import { requireInvariant } from "../invariant-violation.ts";

/** An input to a node's Raft core. Nothing else changes the core's state. */
export type StepInput =
  | { readonly kind: "message"; readonly from: NodeId; readonly message: RaftMessage }
  | { readonly kind: "tick" }
  | { readonly kind: "persisted" }
  | { readonly kind: "peerDown"; readonly peer: NodeId }
  | { readonly kind: "snapshotTaken"; readonly index: LogIndex }
  | { readonly kind: "snapshotReceived"; readonly message: InstallSnapshot }
  /**
   * Any other input from the disk, a client or an operator. The checker has no specific rule for
   * these.
   */
  | { readonly kind: "other" };

/** An input to a Raft core, recorded before the resulting state is known. */
export interface PendingStep {
  readonly node: NodeId;
  readonly config: RaftConfig;
  readonly input: StepInput;
  readonly before: RaftView;
  /**
   * If the input refers to a log index: the term of the node's entry at that index, before the
   * step. Otherwise, or if there is no such entry, null.
   */
  readonly referencedTerm: Term | null;
}

/** An input to a core, and the resulting state. */
export interface Step extends PendingStep {
  readonly after: RaftView;
}

/** The term of an entry in the core's log; null if it is absent or compacted. */
export type TermAt = (index: LogIndex) => Term | null;

/** Global knowledge that no single server has. */
export interface ClusterKnowledge {
  /** The latest committed configuration at or before `index`. */
  committedConfigurationAt(index: LogIndex): Configuration;
  /** Whether the disk of `node` has ever lost entries. */
  hasLostEntries(node: NodeId): boolean;
  /** The candidate that `voter` voted for in `term`, possibly itself; or null. */
  voteOf(term: Term, voter: NodeId): NodeId | null;
}

/** Fails the run unless `condition`, a rule of the Raft paper, holds for a step. */
export function requireRule(condition: boolean, message: () => string): asserts condition {
  requireInvariant(condition, "Rules Of A Step", message);
}
