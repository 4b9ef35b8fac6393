import type { Term } from "./ids.ts";

export const NODE_EVENT_KINDS = [
  "started",
  "stopping",
  "roleChanged",
  "termChanged",
  "leaderChanged",
  "voteGranted",
  "voteRefused",
  "electionStarted",
  "electionWon",
  "steppedDown",
  "entriesTruncated",
  "committed",
  "peerConnected",
  "peerDisconnected",
  "peerRefused",
  "persistSlow",
  "transferStarted",
  "transferEnded",
  "snapshotTaken",
  "snapshotSending",
  "snapshotInstalled",
  "snapshotDamaged",
  "membersChanged",
  "promoted",
  "retired",
  // Audit events, sent only over TLS or to a client with `ACCESS_CAPABILITY`.
  "accessChanged",
  "accessDenied",
  "adminRequest",
  "login",
  "loginFailed",
] as const;
export type NodeEventKind = (typeof NODE_EVENT_KINDS)[number];

export type EventSeverity = "info" | "good" | "warning" | "bad";

/** An event on a node, reported once. */
export interface NodeEvent {
  /** Increases by one with each event of a process (`bootId`). */
  readonly sequence: number;
  readonly kind: NodeEventKind;
  readonly severity: EventSeverity;
  readonly term: Term;
  /** Milliseconds since the Unix epoch on the node's wall clock: for display only. */
  readonly wallMs: number;
  /** Milliseconds on the node's monotonic clock. */
  readonly monotonicMs: number;
  /** A sentence without its subject: "voted for n3 in term 8". */
  readonly text: string;
  /** The event's data: at most 32 fields, named by a letter followed by letters and digits. */
  readonly details: Readonly<Record<string, string | number | boolean | null>>;
}
