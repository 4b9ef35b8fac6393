import type { Check } from "./codec/checks.ts";
import * as t from "./codec/schema.ts";

/**
 * The client messages that a {@link Gate} can match. A gate is an injected fault that intercepts
 * messages. For a client message, it can delay delivery or crash the node. Dropping is not allowed,
 * because TCP never loses one message from the middle of a connection.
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

/** An injected fault on a node's link to one peer, which simulates a partition or a slow network. */
export interface LinkFault extends t.ObjectOf<typeof LINK_FAULT_FIELDS> {}
const LINK_FAULT_FIELDS = {
  peer: t.identifier,
  /**
   * `to`: messages that the node sends to the peer. `from`: those that it receives from the peer.
   */
  direction: t.stringEnum(["to", "from"]),
  /**
   * Fraction of messages dropped, from 0 to 1. At 1 the link is cut, and new connections fail too.
   */
  dropRate: t.fraction,
  /** Delay of the remaining messages, in ms. */
  delayMs: t.number,
};
export const LINK_FAULTS = t.list<LinkFault>(t.map("link fault", LINK_FAULT_FIELDS));

const FIELDS_BY_FAULT_KIND = {
  link: {
    ...LINK_FAULT_FIELDS,
    /** Each delay varies by up to this many ms in either direction. */
    jitterMs: t.number,
  },
  disk: {
    trouble: t.stringEnum(["slow", "full", "failing"]),
    /** Latency that a slow disk adds, in ms. */
    delayMs: t.number,
  },
  gate: {
    /**
     * What happens to a matching message. `hold` delays it until the gate is removed. `drop`
     * discards it. `crash` kills the node's process with SIGKILL.
     */
    action: t.stringEnum(["hold", "drop", "crash"]),
    direction: LINK_FAULT_FIELDS.direction,
    message: t.stringEnum<GatedMessage>([...GATED_PEER_MESSAGES, ...GATED_CLIENT_MESSAGES], "word"),
    peer: t.nullable(t.identifier),
    /** Matches only messages that carry or acknowledge an entry at this log index or later. */
    index: t.nullable(t.integer),
    /** Matches only an AppendEntries that reports this log index as committed. */
    commit: t.nullable(t.integer),
    /** Only messages of this term, or a later one. */
    term: t.nullable(t.integer),
  },
};
/**
 * An injected fault that makes a node drop or delay the messages to or from one peer, without
 * reordering them. Unlike {@link LinkFault}, it can also vary the delay.
 */
export interface WeakLink extends t.ObjectOf<
  typeof FIELDS_BY_FAULT_KIND.link,
  { readonly kind: "link" }
> {}
/**
 * An injected fault that affects every write to the log. `trouble` selects the effect: `slow`
 * delays the write, `full` makes it wait for disk space, and `failing` aborts the node.
 */
export interface DiskFault extends t.ObjectOf<
  typeof FIELDS_BY_FAULT_KIND.disk,
  { readonly kind: "disk" }
> {}
/**
 * An injected fault that intercepts matching messages as they leave a node (`to`) or reach it
 * (`from`). A field that is null matches every message.
 */
export interface Gate extends t.ObjectOf<
  typeof FIELDS_BY_FAULT_KIND.gate,
  { readonly kind: "gate" }
> {}

/**
 * An injected fault that is aimed at one part of a node: a link, the disk, or certain messages.
 * Each fault has its own expiry time.
 */
export type AimedFault = WeakLink | DiskFault | Gate;

export const AIMED_FAULT: t.Field<AimedFault> = t.variants(
  "aimed fault",
  "map",
  FIELDS_BY_FAULT_KIND,
);
export const asAimedFault: Check<AimedFault> = AIMED_FAULT.decode;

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
  const directionLabel = direction === "to" ? "outgoing" : "incoming";
  return [
    { hold: "holds back", drop: "drops", crash: "crashes at" }[action],
    peer === null ? `${directionLabel} ${message}` : `${message} ${direction} ${peer}`,
    ...(index === null ? [] : [`from entry ${index} on`]),
    ...(commit === null ? [] : [`that commit entry ${commit}`]),
    ...(term === null ? [] : [`from term ${term} on`]),
  ].join(" ");
}
