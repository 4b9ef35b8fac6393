import { asMap, asText, badField, truncateText, TEXT_MAX_UNITS } from "./codec/checks.ts";
import * as t from "./codec/schema.ts";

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
  "accessChanged",
  "accessDenied",
  "adminRequest",
  "login",
  "loginFailed",
  "storeNearlyFull",
  "storeFull",
  "storeHasSpace",
  "writesBlocked",
  "writesResumed",
  "filesLost",
  "snapshotLost",
  "snapshotRepaired",
  "stateDiverged",
  "stateMatches",
  "snapshotRejected",
  "entryUnreadable",
  "diskFaultInjected",
  "diskFaultCleared",
  "networkFaultInjected",
  "networkFaultCleared",
  "crashInjected",
] as const;
export type NodeEventKind = (typeof NODE_EVENT_KINDS)[number];

export type EventSeverity = "info" | "good" | "warning" | "bad";

type Details = Readonly<Record<string, string | number | boolean | null>>;

/** Something that happened on a node, such as a vote or a role change. Each event is reported once. */
export interface NodeEvent extends t.Of<typeof EVENT> {}
const EVENT = t.map("event", {
  /** Increases by one with each event. It starts over when the node's process restarts. */
  sequence: t.integer,
  /** A later release may add kinds. */
  kind: t.identifier as t.Field<NodeEventKind>,
  severity: t.stringEnum<EventSeverity>(["info", "good", "warning", "bad"]),
  /** The node's current term. */
  term: t.integer,
  /** Milliseconds since the Unix epoch on the node's wall clock: for display only. */
  wallMs: t.number,
  /** Milliseconds on the node's monotonic clock. */
  monotonicMs: t.number,
  /** A sentence without its subject: "voted for n3 in term 8". */
  text: t.text,
  /** The event's data, in at most 32 fields. Field names are alphanumeric, and start with a letter. */
  details: t.custom("map", asDetails),
});
export const NODE_EVENT: t.Field<NodeEvent> = { ...EVENT, encode: truncateNodeEvent };

/** A node of 0.11 sends some events under another kind, with their own in `details.eventName`. */
export function kindOfEvent({ kind, details }: Pick<NodeEvent, "kind" | "details">): NodeEventKind {
  const { eventName } = details;
  return typeof eventName === "string" ? (eventName as NodeEventKind) : kind;
}

/** Truncates the texts of `event` to the length that the receiver accepts. */
function truncateNodeEvent(event: NodeEvent): NodeEvent {
  const details: Record<string, string | number | boolean | null> = {};
  for (const [name, detail] of Object.entries(event.details)) {
    details[name] = typeof detail === "string" ? truncateText(detail) : detail;
  }
  return { ...event, text: truncateText(event.text), details };
}

const DETAIL_NAME_PATTERN = /^[A-Za-z][A-Za-z0-9]{0,63}$/u;
const DETAILS_MAX = 32;

function asDetails(value: unknown, field: string): Details {
  const entries = Object.entries(asMap(value, field));
  if (entries.length > DETAILS_MAX) {
    throw badField(field, `a map of at most ${DETAILS_MAX} details`);
  }
  const details: Record<string, string | number | boolean | null> = {};
  for (const [name, detail] of entries) {
    if (!DETAIL_NAME_PATTERN.test(name)) throw badField(field, "a map with alphanumeric keys");
    details[name] = asDetail(detail, `${field}.${name}`);
  }
  return details;
}

function asDetail(value: unknown, field: string): string | number | boolean | null {
  if (value === null || typeof value === "boolean") return value;
  if (typeof value === "number" && Number.isFinite(value)) return value + 0; // -0 becomes 0
  return asText(value, field, TEXT_MAX_UNITS);
}
