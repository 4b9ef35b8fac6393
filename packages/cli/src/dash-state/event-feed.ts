import type { EventSeverity, NodeEvent, NodeEventKind, NodeId } from "@quorate/wire";
import { kindOfEvent } from "@quorate/wire";
import { inCausalOrder, type EventOrigin } from "../cluster/events/causal-order.ts";
import { causalLinks } from "../cluster/events/event-causes.ts";

/**
 * The maximum number of lines in the feed, which is the dashboard's list of recent events. Old
 * lines about committed entries are evicted first, so that hours of writes do not push out a rare
 * event such as an election.
 */
const FEED_MAX_LINES = 500;

/** Commits and repeated events within this time are merged into one line. */
const MERGE_WINDOW_MS = 1_000;

/** Events older than this are omitted, because a line shows only the time of day, not the date. */
const PAST_EVENT_MAX_AGE_MS = 12 * 3_600_000;

/** The subject shown for events about the whole cluster. */
export const CLUSTER_SUBJECT = "cluster";

/** The subject of what the user did. */
export const USER_SUBJECT = "you";

/**
 * An event, described by a sentence that is split into `subject` and `text`. For example, "n1" and
 * "won the election".
 */
export interface FeedNote {
  /** A node id, or "you" for the user's actions. Null: the whole cluster. */
  readonly subject: NodeId | null;
  readonly severity: EventSeverity;
  readonly text: string;
  /** Shown where `text` does not fit. */
  readonly shortText?: string;
  /** What it tells of its subject, if other lines may tell the same. */
  readonly topic?: "down" | "silent" | "back" | "partition" | undefined;
  /** For a report of the demo load: the term that began with the failover. */
  readonly failoverTerm?: number | undefined;
}

/** One line of the feed. Lines are in causal order: no line precedes its cause. */
export interface FeedLine extends FeedNote {
  /** Whether it is drawn as the second row of the line before it. */
  readonly continuesLineAbove?: boolean;
  /** Increases with each new line, and does not change when the line moves. */
  readonly number: number;
  /**
   * The time shown, which is normally when the dashboard received the event. Events can arrive out
   * of order: a vote may arrive before the start of its election. The cause is then shown with the
   * time of its effect, so that the cause does not appear later. Events from before the dashboard
   * connected use the node's timestamp.
   */
  readonly atMs: number;
  /** Whether it happened before the dashboard connected to its node. */
  readonly isPast?: boolean;
  /** When the dashboard received the event. */
  readonly receivedMs: number;
  /** How many times the event happened within {@link MERGE_WINDOW_MS}. */
  readonly occurrenceCount: number;
  /** The index range of a commit line; null for other lines. */
  readonly committedRange: { readonly from: number; readonly to: number } | null;
  /** Null for the dashboard's own notes. */
  readonly kind: NodeEventKind | null;
  /** The node's report. Absent for the dashboard's own notes. */
  readonly event?: NodeEvent | undefined;
  /**
   * The node on which the event happened, and its links to causes and effects. Used to order the
   * lines.
   */
  readonly origin: EventOrigin | null;
}

type UnnumberedLine = Omit<FeedLine, "number">;

/** The node that reports an event. */
export interface Reporter {
  readonly node: NodeId;
  readonly clusterId: string | null;
}

/** Whether later events can still change the line. */
function canStillMerge(line: FeedLine, atMs: number): boolean {
  return atMs - line.atMs < MERGE_WINDOW_MS;
}

/**
 * Adds a node's events to the feed, and merges repeats into recent lines. If an event's effects are
 * already in the feed, the event is placed before them.
 */
export function appendNodeEvents(
  feed: readonly FeedLine[],
  reporter: Reporter,
  events: readonly NodeEvent[],
  atMs: number,
): readonly FeedLine[] {
  const extended = events.reduce((lines, event) => {
    const line = createLine(reporter, event, atMs);
    if (event.kind !== "committed") return appendOrMergeLine(lines, line);
    const range = committedRange(event);
    return range === null ? lines : appendCommitted(lines, range, line);
  }, feed);
  // Skip the reordering for commits: they are most of the events, and cause no other lines.
  return events.every(({ kind }) => kind === "committed") ? extended : inCausalOrder(extended);
}

/**
 * Inserts a node's events from before the dashboard connected. Events are ordered by cause and
 * effect, and by the nodes' timestamps where they are unrelated. Commits are omitted, because the
 * node table shows them.
 */
export function insertPastEvents(
  feed: readonly FeedLine[],
  reporter: Reporter,
  events: readonly NodeEvent[],
  nowMs: number,
): readonly FeedLine[] {
  const isShown = ({ kind, wallMs }: NodeEvent): boolean =>
    kind !== "committed" && nowMs - wallMs < PAST_EVENT_MAX_AGE_MS;
  // Even if the node's clock is behind or was set back, its events stay in their own order.
  let atMs = feed.findLast(({ origin }) => origin?.node === reporter.node)?.atMs ?? -Infinity;
  const past = events.filter(isShown).reduce((lines: readonly FeedLine[], event) => {
    atMs = Math.max(atMs, Math.min(event.wallMs, nowMs));
    return appendOrMergeLine(lines, { ...createLine(reporter, event, nowMs), atMs, isPast: true });
  }, []);
  const firstNumber = newestLineNumber(feed) + 1;
  const allLines = [
    ...feed,
    ...past.map((line, index) => ({ ...line, number: firstNumber + index })),
  ];
  return inCausalOrder(allLines.toSorted((a, b) => a.atMs - b.atMs)).slice(-FEED_MAX_LINES);
}

/**
 * Adds a line that the dashboard itself produced. The line normally goes at the end. If `origin`
 * marks the event as the cause of events already in the feed, the line goes before their lines. A
 * repeat within a second only increments the earlier line's `occurrenceCount`.
 */
export function appendNote(
  feed: readonly FeedLine[],
  note: FeedNote,
  atMs: number,
  origin: EventOrigin | null = null,
): readonly FeedLine[] {
  const defaults = { atMs, receivedMs: atMs, occurrenceCount: 1, committedRange: null, kind: null };
  const extended = appendOrMergeLine(feed, { ...defaults, ...note, origin });
  return origin === null ? extended : inCausalOrder(extended);
}

/**
 * Inserts a note about something that began at `sinceMs`, but was only noticed at `atMs`. The note
 * is dated `sinceMs`. If the feed has a later line about the same subject, the note gets that
 * line's time instead, so that it follows that line. Commit lines are ignored in this comparison.
 */
export function insertBackdatedNote(
  feed: readonly FeedLine[],
  note: FeedNote,
  origin: EventOrigin,
  { sinceMs, atMs }: { readonly sinceMs: number; readonly atMs: number },
): readonly FeedLine[] {
  const subjectLastLineMs =
    feed.findLast(
      ({ subject, committedRange: committed }) => subject === note.subject && committed === null,
    )?.atMs ?? -Infinity;
  const defaults = {
    receivedMs: atMs,
    occurrenceCount: 1,
    committedRange: null,
    kind: null,
    origin,
  };
  const allLines = appendAndEvict(feed, {
    ...note,
    ...defaults,
    atMs: Math.max(subjectLastLineMs, sinceMs),
  });
  return inCausalOrder(allLines.toSorted((a, b) => a.atMs - b.atMs));
}

function createLine(reporter: Reporter, event: NodeEvent, atMs: number): UnnumberedLine {
  const { severity, text } = event;
  const kind = kindOfEvent(event);
  const origin = { ...reporter, ...causalLinks(reporter.node, event) };
  const defaults = { atMs, receivedMs: atMs, occurrenceCount: 1, committedRange: null };
  return { ...defaults, subject: reporter.node, severity, text, kind, origin, event };
}

/**
 * Appends a line, or merges it into a recent identical line. The two are not merged if their
 * subject had a different event in between. For example, a node that disconnects, reconnects and
 * disconnects again gets three lines.
 */
function appendOrMergeLine(feed: readonly FeedLine[], line: UnnumberedLine): readonly FeedLine[] {
  const index = findRecent(
    feed,
    line.atMs,
    ({ subject, text, kind, severity, committedRange: committed }) =>
      subject === line.subject &&
      committed === null &&
      (text === line.text || kind !== line.kind || severity !== line.severity),
  );
  const recentLine = feed[index];
  return recentLine?.text === line.text && recentLine.failoverTerm === line.failoverTerm
    ? feed.with(index, { ...recentLine, occurrenceCount: recentLine.occurrenceCount + 1 })
    : appendAndEvict(feed, line);
}

/**
 * Adds a commit event. Every node reports every commit, so the reports are merged into one line per
 * second. After a leader change a new line starts, so that later commits appear after the election.
 */
function appendCommitted(
  feed: readonly FeedLine[],
  range: { readonly from: number; readonly to: number },
  line: UnnumberedLine,
): readonly FeedLine[] {
  const lastRange =
    feed.findLast(({ committedRange: committed }) => committed !== null)?.committedRange ?? null;
  if (lastRange !== null && range.to <= lastRange.to) return feed;
  const index = findRecent(
    feed,
    line.atMs,
    ({ kind }) => kind === "committed" || kind === "electionWon" || kind === "leaderChanged",
  );
  const recentLine = feed[index];
  const mergeableRange = recentLine?.committedRange ?? null;
  if (recentLine !== undefined && mergeableRange !== null) {
    // Extend only the end of the range: a lagging node reports indexes that the feed already shows.
    const committed = { from: mergeableRange.from, to: range.to };
    return feed.with(index, {
      ...recentLine,
      committedRange: committed,
      text: committedText(committed),
    });
  }
  const from = lastRange === null ? range.from : Math.max(range.from, lastRange.to + 1);
  const committed = { from, to: range.to };
  return appendAndEvict(feed, {
    ...line,
    subject: null,
    text: committedText(committed),
    committedRange: committed,
  });
}

function committedText({ from, to }: { readonly from: number; readonly to: number }): string {
  return from === to
    ? `committed entry ${to}`
    : `committed ${from}–${to} (${to - from + 1} entries)`;
}

function committedRange(event: NodeEvent): { readonly from: number; readonly to: number } | null {
  const { details } = event;
  const from = details["firstIndex"];
  const to = details["lastIndex"];
  return typeof to === "number" && typeof from === "number" ? { from, to } : null;
}

/** Index of the newest line that `matches` and is recent enough to merge into; -1 if none. */
function findRecent(
  feed: readonly FeedLine[],
  atMs: number,
  matches: (line: FeedLine) => boolean,
): number {
  for (let index = feed.length - 1; index >= 0; index -= 1) {
    const line = feed[index];
    if (line === undefined || !canStillMerge(line, atMs)) return -1;
    if (matches(line)) return index;
  }
  return -1;
}

/**
 * The `number` of the most recently added line, which need not be last in the feed. 0 for an empty
 * feed.
 */
export function newestLineNumber(feed: readonly FeedLine[]): number {
  return feed.reduce((highest, { number }) => Math.max(highest, number), 0);
}

/**
 * The index of the line whose `number` is `lineNumber`. If that line is gone, the index of the last
 * line with a lower number. If `lineNumber` is null, the last index.
 */
export function indexInFeed(feed: readonly FeedLine[], lineNumber: number | null): number {
  const position = feed.findIndex(({ number }) => number === lineNumber);
  return position >= 0
    ? position
    : feed.findLastIndex(({ number }) => number <= (lineNumber ?? Infinity));
}

function appendAndEvict(feed: readonly FeedLine[], line: UnnumberedLine): readonly FeedLine[] {
  const number = newestLineNumber(feed) + 1;
  const oldCommitPosition = feed.findIndex(
    ({ committedRange: committed }, index) => committed !== null && index < FEED_MAX_LINES - 10,
  );
  const kept =
    feed.length < FEED_MAX_LINES ? feed : feed.toSpliced(Math.max(0, oldCommitPosition), 1);
  return [...kept, { ...line, number }];
}

/**
 * The lines that contain every word of `filter`, except that words starting with `!` must be
 * absent.
 */
export function filterFeed(feed: readonly FeedLine[], filter: string): readonly FeedLine[] {
  const words = filter
    .toLowerCase()
    .split(" ")
    .filter((word) => word !== "" && word !== "!");
  return feed.filter(({ subject, text }) => {
    const line = `${subject ?? CLUSTER_SUBJECT} ${text}`.toLowerCase();
    return words.every((word) =>
      word.startsWith("!") ? !line.includes(word.slice(1)) : line.includes(word),
    );
  });
}
