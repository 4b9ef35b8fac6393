import type { LogIndex, NodeId, Term } from "./ids.ts";
import type { LinkFault } from "./requests/set-faults.ts";

/** Of clients. They can be held back or end the node, but not be lost: TCP loses none. */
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

/** One end of a line that loses or delays messages. They keep their order. */
export interface WeakLink extends LinkFault {
  readonly kind: "link";
  /** Each delay differs by up to this much, either way, in ms. */
  readonly jitterMs: number;
}

/** What happens to each write of the log. `full`: it waits for room. `failing`: the node ends. */
export interface DiskFault {
  readonly kind: "disk";
  readonly trouble: "slow" | "full" | "failing";
  /** What a slow disk adds, in ms. */
  readonly delayMs: number;
}

/** Stops chosen messages as they leave a node (`to`) or reach it (`from`). Null matches all. */
export interface Gate {
  readonly kind: "gate";
  /** `hold`: they pass when the gate ends. `crash`: the process ends by SIGKILL instead. */
  readonly action: "hold" | "drop" | "crash";
  readonly direction: "to" | "from";
  readonly message: GatedMessage;
  readonly peer: NodeId | null;
  /** Only messages that carry or acknowledge this entry, or a later one. */
  readonly index: LogIndex | null;
  /** Only an AppendEntries which says that this entry is committed. */
  readonly commit: LogIndex | null;
  /** Only messages of this term, or a later one. */
  readonly term: Term | null;
}

/** A fault that one node has on purpose, for a time of its own. */
export type AimedFault = WeakLink | DiskFault | Gate;

/** What the node does, without its name: `drops AppendEntries to n2 from entry 7 on`. */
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
  const harms = [
    ...(dropRate > 0 ? [`${Number((100 * dropRate).toFixed(3))} % lost`] : []),
    ...(delayMs > 0 ? [`${delayMs}${jitterMs > 0 ? `±${jitterMs}` : ""} ms late`] : []),
  ];
  return `has a weak line ${direction} ${peer} (${harms.join(", ")})`;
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
