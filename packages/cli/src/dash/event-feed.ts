import type { EventSeverity, NodeEvent, NodeId } from "@quorate/wire";

/**
 * Maximum number of lines. Old commit lines are evicted first, so that a night of writes does not
 * push out its one election.
 */
const FEED_MAX = 500;

/** Commits and repeated events within this time are merged into one line. */
const FOLD_MS = 1_000;

/** Older events are omitted, because a line shows only the time of day. */
const PAST_MAX_MS = 12 * 3_600_000;

/** The subject shown for events about the whole cluster. */
export const CLUSTER_SUBJECT = "cluster";

/** An event as a subject and the rest of its sentence. */
export interface FeedNote {
  /** A node id, or "you" for the user's actions. Null: the whole cluster. */
  readonly subject: NodeId | null;
  readonly severity: EventSeverity;
  readonly text: string;
}

/** One line of the feed. */
export interface FeedLine extends FeedNote {
  /** Increases with each new line, and does not change when past events are inserted before it. */
  readonly number: number;
  /**
   * When the dashboard received the event. For events from before it connected, the node's
   * timestamp.
   */
  readonly atMs: number;
  /** How often it happened within {@link FOLD_MS}. */
  readonly times: number;
  /** The index range of a commit line; null for other lines. */
  readonly committed: { readonly from: number; readonly to: number } | null;
}

/** Whether later events can still change the line. */
export function canStillFold(line: FeedLine, atMs: number): boolean {
  return atMs - line.atMs < FOLD_MS;
}

/** Appends a node's event, or merges it into a recent line that it repeats. */
export function appendNodeEvent(
  feed: readonly FeedLine[],
  node: NodeId,
  event: NodeEvent,
  atMs: number,
): readonly FeedLine[] {
  if (event.kind === "committed") {
    const range = committedRange(event);
    return range === null ? feed : appendCommitted(feed, range, atMs);
  }
  return appendNote(feed, { subject: node, severity: event.severity, text: event.text }, atMs);
}

/**
 * Inserts a node's events from before the dashboard connected, ordered by the nodes' clocks.
 * Commits are omitted, because the table shows them.
 */
export function insertPastEvents(
  feed: readonly FeedLine[],
  node: NodeId,
  events: readonly NodeEvent[],
  nowMs: number,
): readonly FeedLine[] {
  const isShown = ({ kind, wallMs }: NodeEvent): boolean =>
    kind !== "committed" && nowMs - wallMs < PAST_MAX_MS;
  const past = events.filter(isShown).reduce((lines: readonly FeedLine[], event) => {
    const { severity, text, wallMs } = event;
    return appendNote(lines, { subject: node, severity, text }, Math.min(wallMs, nowMs));
  }, []);
  const first = nextNumber(feed);
  return [...past.map((line, at) => ({ ...line, number: first + at })), ...feed]
    .toSorted((a, b) => a.atMs - b.atMs)
    .slice(-FEED_MAX);
}

/** Appends a note. A repeat within a second only increments the earlier line's "×n". */
export function appendNote(
  feed: readonly FeedLine[],
  note: FeedNote,
  atMs: number,
): readonly FeedLine[] {
  const { subject, severity, text } = note;
  const at = findFold(feed, atMs, (line) => line.subject === subject && line.text === text);
  const found = feed[at];
  if (found !== undefined) return feed.with(at, { ...found, times: found.times + 1 });
  return push(feed, { atMs, subject, severity, text, times: 1, committed: null });
}

/** Every node reports every commit, so they are merged into at most one line per second. */
function appendCommitted(
  feed: readonly FeedLine[],
  range: { readonly from: number; readonly to: number },
  atMs: number,
): readonly FeedLine[] {
  const known = feed.findLast((line) => line.committed !== null)?.committed ?? null;
  if (known !== null && range.to <= known.to) return feed;
  const at = findFold(feed, atMs, (line) => line.committed !== null);
  const found = feed[at];
  const open = found?.committed ?? null;
  if (found !== undefined && open !== null) {
    // A node that is behind repeats what another one reported, so the line keeps its start.
    const committed = { from: open.from, to: range.to };
    return feed.with(at, { ...found, committed, text: committedText(committed) });
  }
  const from = known === null ? range.from : Math.max(range.from, known.to + 1);
  const committed = { from, to: range.to };
  const text = committedText(committed);
  return push(feed, { atMs, subject: null, severity: "info", text, times: 1, committed });
}

function committedText({ from, to }: { readonly from: number; readonly to: number }): string {
  return from === to ? `committed ${to}` : `committed ${from}–${to} (${to - from + 1} entries)`;
}

function committedRange(event: NodeEvent): { readonly from: number; readonly to: number } | null {
  const { details } = event;
  const from = details["firstIndex"];
  const to = details["lastIndex"];
  return typeof to === "number" && typeof from === "number" ? { from, to } : null;
}

/** Index of the newest line that `matches` and is recent enough to merge into; -1 if none. */
function findFold(
  feed: readonly FeedLine[],
  atMs: number,
  matches: (line: FeedLine) => boolean,
): number {
  for (let at = feed.length - 1; at >= 0; at -= 1) {
    const line = feed[at];
    if (line === undefined || !canStillFold(line, atMs)) return -1;
    if (matches(line)) return at;
  }
  return -1;
}

function nextNumber(feed: readonly FeedLine[]): number {
  return feed.reduce((most, { number }) => Math.max(most, number), 0) + 1;
}

/**
 * Index of the line numbered `wanted`, or else of the last one before it. For null, the last index.
 */
export function indexInFeed(feed: readonly FeedLine[], wanted: number | null): number {
  const position = feed.findIndex(({ number }) => number === wanted);
  return position >= 0
    ? position
    : feed.findLastIndex(({ number }) => number <= (wanted ?? Infinity));
}

function push(feed: readonly FeedLine[], line: Omit<FeedLine, "number">): readonly FeedLine[] {
  const number = nextNumber(feed);
  const oldCommit = feed.findIndex(({ committed }, at) => committed !== null && at < FEED_MAX - 10);
  const kept = feed.length < FEED_MAX ? feed : feed.toSpliced(Math.max(0, oldCommit), 1);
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
