import type { DescribedEntry, NodeId } from "@quorate/wire";

/**
 * One event in the playback of a simulated scenario: an injected fault, or the next part of each
 * node's trace (the recorded inputs and outputs of its Raft core).
 */
export type SimulatedCue =
  | { readonly kind: "crash"; readonly id: NodeId }
  | { readonly kind: "partition"; readonly side: readonly NodeId[] }
  | { readonly kind: "traces"; readonly pages: readonly SimulatedPage[] };

/** The part of one node's trace that was recorded since the previous page. */
export interface SimulatedPage {
  readonly id: NodeId;
  readonly bootId: string;
  /**
   * Whether this page starts a new trace. It then includes a checkpoint: the core's state from
   * which the replay begins.
   */
  readonly isFresh: boolean;
  /** The page's data, encoded as a `trace` line of a recording file. */
  readonly line: string;
  readonly entries: DescribedEntry[];
}
