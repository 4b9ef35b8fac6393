import type { DescribedEntry, NodeId } from "@quorate/wire";

/**
 * One playback event of a simulated scenario: an injected fault, or the new rows of each node's
 * trace.
 */
export type SimulatedCue =
  | { readonly kind: "crash"; readonly id: NodeId }
  | { readonly kind: "partition"; readonly side: readonly NodeId[] }
  | { readonly kind: "traces"; readonly pages: readonly SimulatedPage[] };

export interface SimulatedPage {
  readonly id: NodeId;
  readonly bootId: string;
  /** Whether this page starts a new trace, and so includes a checkpoint. */
  readonly isFresh: boolean;
  /** A `trace` line, as in a recording. */
  readonly line: string;
  readonly entries: DescribedEntry[];
}
