import type { NodeId, NodeStatus } from "@quorate/wire";

/**
 * The state of the dashboard's connection to a node.
 * - `connecting`: no result yet.
 * - `live`: the node is streaming.
 * - `silent`: connected, but the node sends nothing (paused or stuck).
 * - `refused`: no process is listening.
 * - `unreachable`: no response at all.
 * - `turnedAway`: the node responded and rejected the connection.
 */
export type LinkState = "connecting" | "live" | "silent" | "refused" | "unreachable" | "turnedAway";

/** Why a link ended or never came up. */
export interface LinkProblem {
  /**
   * The state that the problem puts the link in. Do not rename the field: saved dashboard
   * recordings contain it.
   */
  readonly verdict: Exclude<LinkState, "live">;
  /** Human-readable, such as "connection refused". */
  readonly text: string;
}

/** The dashboard's connection to one node address, and what was last received from it. */
export interface NodeLink {
  readonly address: string;
  /** Null until a member list names the address or the node replies. */
  readonly nodeId: NodeId | null;
  /** The last status received. It is kept after contact is lost. */
  readonly status: NodeStatus | null;
  /** Set if `address` is not directly reachable: the endpoint through which `status` was fetched. */
  readonly via?: string | undefined;
  /** The link's current state. */
  readonly linkState: LinkState;
  /** When the link entered its current state. */
  readonly sinceMs: number;
  readonly problem: string | null;
  readonly lastMessageMs: number | null;
  readonly retryAtMs: number | null;
  /** When contact was lost; null while in contact. */
  readonly lostAtMs: number | null;
  /**
   * The highest event sequence number received from the node's current process (`status.bootId`).
   * The numbering starts over when the node restarts.
   */
  readonly lastSequence: number;
}
