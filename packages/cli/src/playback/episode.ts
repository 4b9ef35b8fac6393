import type { NodeId, NodeStatus, Role } from "@quorate/wire";

/**
 * Provides episodes (an election or a write, as steps to replay) from a live cluster or a
 * recording.
 */
export interface EpisodeSource {
  /**
   * The latest episode at or before `atMs` (the dashboard's clock); otherwise a sentence that says
   * why there is none.
   */
  find(kind: Episode["kind"], atMs: number): Promise<Episode | string>;
}

/** An election or a write, from the nodes' traces, in causal order. */
export interface Episode {
  readonly kind: "election" | "write";
  readonly title: string;
  /** When it happened, on the dashboard's clock. */
  readonly atMs: number;
  /** When the election was won, on the same clock. It may have begun long before. */
  readonly wonAtMs?: number;
  /** Every node that was a member or took part, with or without a trace. Sorted. */
  readonly nodes: readonly NodeId[];
  /** Never empty. */
  readonly steps: readonly Step[];
  /**
   * A shorter version of `steps`. A broadcast or a round of pre-votes is folded (merged) into one
   * step, and messages to dead nodes are omitted.
   */
  readonly foldedSteps?: readonly Step[];
  /** If `steps` are the folded ones: the episode with all steps. */
  readonly unfolded?: Episode;
  readonly gaps: readonly Gap[];
  /** The nodes that the dashboard saw to be unavailable at the time. */
  readonly unavailableNodes?: ReadonlyMap<NodeId, Unavailability>;
}

/** Why a node was unavailable, and its last report. The figures are null if it never sent one. */
export interface Unavailability {
  /** `killed`: a command or a dashboard on this machine has recorded that it sent SIGKILL. */
  readonly condition: "killed" | "down" | "paused" | "no reply" | "unreachable";
  readonly term: number | null;
  readonly lastIndex: number | null;
  readonly commitIndex: number | null;
}

/** A trace that is missing or incomplete, as a sentence. */
export interface Gap {
  readonly nodeId: NodeId;
  readonly text: string;
}

export interface Step {
  /** One plain sentence. */
  readonly sentence: string;
  /** The node whose trace shows the step. */
  readonly nodeId: NodeId;
  /** The time since the first step, as far as the traces tell. It never decreases. */
  readonly offsetMs: number | null;
  readonly message: StepMessage | null;
  /** All messages of a folded step, of which `message` is the first. */
  readonly messages?: readonly StepMessage[];
  /** The nodes' states after the step. A node without a trace is absent. */
  readonly states: ReadonlyMap<NodeId, NodeSnapshot>;
  /** Only on the first step: the states before it. */
  readonly statesBefore?: ReadonlyMap<NodeId, NodeSnapshot>;
  /** Leaders whose exit a node has noticed by this step, and that have done nothing since. */
  readonly down?: readonly NodeId[];
}

export interface StepMessage {
  /** Null: the client. */
  readonly from: NodeId | null;
  readonly to: NodeId | null;
  readonly label: string;
  readonly verdict: "request" | "granted" | "refused" | "lost";
}

export interface NodeSnapshot {
  readonly role: Role;
  readonly term: number;
  readonly votedFor: NodeId | null;
  /** The votes of a candidate, or the pre-votes of a pre-candidate. */
  readonly votes: { readonly from: readonly NodeId[]; readonly needed: number } | null;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly isVoter: boolean;
  /** The terms of its latest entries. Unknown if its trace cannot be replayed. */
  readonly logTail?: NodeStatus["logTail"];
}

export function messagesOf({ message, messages }: Step): readonly StepMessage[] {
  return messages ?? (message === null ? [] : [message]);
}
