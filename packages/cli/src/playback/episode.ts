import type { NodeId, NodeStatus, Role } from "@quorate/wire";
import type { Membership } from "./membership.ts";

/**
 * Provides episodes from a live cluster or a recording. An episode is one election or one write,
 * broken into steps that the user can replay.
 */
export interface EpisodeSource {
  /**
   * Finds the latest episode at or before `atMs`, on the dashboard's clock. If there is none,
   * resolves to a sentence that tells the user why.
   */
  find(kind: Episode["kind"], atMs: number): Promise<Episode | string>;
}

/**
 * An election or a write, as steps in causal order. The steps are built from the nodes' traces,
 * which record what each node did.
 */
export interface Episode {
  readonly kind: "election" | "write";
  readonly title: string;
  /** When it happened, on the dashboard's clock. */
  readonly atMs: number;
  /** When the election was won, on the dashboard's clock. The election may have begun long before. */
  readonly wonAtMs?: number;
  /** Every node that was a member or took part, with or without a trace. Sorted. */
  readonly nodes: readonly NodeId[];
  /** Never empty. */
  readonly steps: readonly Step[];
  /**
   * A shorter version of `steps`, in which each broadcast or round of pre-votes is merged into one
   * step. Messages to dead nodes are omitted.
   */
  readonly foldedSteps?: readonly Step[];
  /**
   * The original episode, with all of its steps. Present only on a copy whose `steps` were replaced
   * by `foldedSteps`.
   */
  readonly unfolded?: Episode;
  readonly gaps: readonly TraceGapNote[];
  /** The nodes that the dashboard saw to be unavailable at the time. */
  readonly unavailableNodes?: ReadonlyMap<NodeId, Unavailability>;
}

/**
 * Why a node was unavailable, with the term and indexes from its last status. Those are null if it
 * never sent a status.
 */
export interface Unavailability {
  /**
   * The condition is `killed` only if a CLI command or a dashboard on this machine recorded that it
   * sent SIGKILL to the node.
   */
  readonly condition: "killed" | "down" | "paused" | "no reply" | "unreachable";
  readonly term: number | null;
  readonly lastIndex: number | null;
  readonly commitIndex: number | null;
}

/** A note for the user that a node's trace is missing or incomplete. */
export interface TraceGapNote {
  readonly nodeId: NodeId;
  readonly text: string;
}

export interface Step {
  /** A one-sentence description of the step, for the user. */
  readonly sentence: string;
  /** The node whose trace shows the step. */
  readonly nodeId: NodeId;
  /**
   * The time since the first step, estimated from the traces. Null if unknown. A later step never
   * has a smaller offset.
   */
  readonly offsetMs: number | null;
  readonly message: StepMessage | null;
  /**
   * If this step merges several steps (see `Episode.foldedSteps`), the messages of all those steps.
   * `message` is the first of them.
   */
  readonly messages?: readonly StepMessage[];
  /** The nodes' states after the step. A node without a trace is absent. */
  readonly states: ReadonlyMap<NodeId, NodeSnapshot>;
  /** Only on the first step: the states before it. */
  readonly statesBefore?: ReadonlyMap<NodeId, NodeSnapshot>;
  /**
   * Former leaders that are presumed dead at this step: another node has noticed their exit, and
   * they have shown no activity since.
   */
  readonly presumedDeadLeaders?: readonly NodeId[];
}

export interface StepMessage {
  /** The sender. Here and in `to`, null stands for the client. */
  readonly from: NodeId | null;
  readonly to: NodeId | null;
  readonly label: string;
  /** Whether the message is a request, a positive reply or a negative reply, or never arrived. */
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
  readonly membership: Membership;
  /**
   * The terms of the node's latest entries. Absent or empty if the node's trace cannot be replayed
   * to reconstruct its log.
   */
  readonly logTail?: NodeStatus["logTail"];
}

export function messagesOf({ message, messages }: Step): readonly StepMessage[] {
  return messages ?? (message === null ? [] : [message]);
}
