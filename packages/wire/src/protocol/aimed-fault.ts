import type { LogIndex, NodeId, Term } from "./ids.ts";
import type { LinkFault } from "./requests/lab/set-faults.ts";

/**
 * Client messages that a gate can hold or crash on. They cannot be dropped, because TCP loses none.
 */
export const GATED_CLIENT_MESSAGES = ["Put", "PutReply", "ChangeMembers"] as const;

export const GATED_PEER_MESSAGES = [
  "AppendEntries",
  "AppendEntriesReply",
  "PreVote",
  "PreVoteReply",
  "RequestVote",
  "RequestVoteReply",
  "InstallSnapshot",
  "InstallSnapshotReply",
  "ReadIndex",
  "ReadIndexReply",
  "TimeoutNow",
] as const;

export type GatedMessage = (typeof GATED_CLIENT_MESSAGES | typeof GATED_PEER_MESSAGES)[number];

/** One end of a link that drops or delays messages, without reordering them. */
export interface WeakLink extends LinkFault {
  readonly kind: "link";
  /** Each delay varies by up to this many ms in either direction. */
  readonly jitterMs: number;
}

/**
 * A fault on every write to the log. `full`: the write waits for disk space. `failing`: the node
 * aborts.
 */
export interface DiskFault {
  readonly kind: "disk";
  readonly trouble: "slow" | "full" | "failing";
  /** Latency that a slow disk adds, in ms. */
  readonly delayMs: number;
}

/**
 * Intercepts matching messages as they leave a node (`to`) or reach it (`from`). A null field
 * matches all.
 */
export interface Gate {
  readonly kind: "gate";
  /**
   * `hold` releases the messages when the gate is removed. `crash` kills the process with SIGKILL.
   */
  readonly action: "hold" | "drop" | "crash";
  readonly direction: "to" | "from";
  readonly message: GatedMessage;
  readonly peer: NodeId | null;
  /** Only messages that carry or acknowledge this entry, or a later one. */
  readonly index: LogIndex | null;
  /** Only an AppendEntries that reports this entry as committed. */
  readonly commit: LogIndex | null;
  /** Only messages of this term, or a later one. */
  readonly term: Term | null;
}

/** A fault injected into one node, with its own expiry time. */
export type AimedFault = WeakLink | DiskFault | Gate;

/**
 * Describes the fault as a sentence without a subject: `drops AppendEntries to n2 from entry 7 on`.
 */
export function describeFault(fault: AimedFault): string {
  switch (fault.kind) {
    case "link":
      return describeLink(fault);
    case "disk":
      return `has a ${fault.trouble} disk${fault.trouble === "slow" ? ` (+${fault.delayMs} ms)` : ""}`;
    case "gate":
      return describeGate(fault);
  }
}

function describeLink({ peer, direction, dropRate, delayMs, jitterMs }: WeakLink): string {
  const effects = [
    ...(dropRate > 0 ? [`${Number((100 * dropRate).toFixed(3))} % loss`] : []),
    ...(delayMs > 0 ? [`${delayMs}${jitterMs > 0 ? `±${jitterMs}` : ""} ms delay`] : []),
  ];
  return `has a degraded link ${direction} ${peer} (${effects.join(", ")})`;
}

function describeGate({ action, direction, message, peer, index, commit, term }: Gate): string {
  const way = direction === "to" ? "outgoing" : "incoming";
  return [
    { hold: "holds back", drop: "drops", crash: "crashes at" }[action],
    peer === null ? `${way} ${message}` : `${message} ${direction} ${peer}`,
    ...(index === null ? [] : [`from entry ${index} on`]),
    ...(commit === null ? [] : [`that commit entry ${commit}`]),
    ...(term === null ? [] : [`from term ${term} on`]),
  ].join(" ");
}
