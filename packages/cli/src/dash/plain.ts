import { hasAllCauses } from "../cluster/events/causal-order.ts";
import { CLUSTER_SUBJECT, type FeedLine } from "../dash-state/event-feed.ts";
import { printable, timeOfDay } from "./text/format.ts";
import { clusterStateSentences } from "./text/sentences.ts";
import type { ClusterMoment } from "../dash-state/moments.ts";
import { type ClusterView, selectView } from "../dash-state/select.ts";
import { toAscii } from "./text/ascii.ts";

export interface PlainLogOptions {
  /** Rewrites the `quorate` commands in a text so that they can be pasted into the user's shell. */
  readonly rewriteHint: (text: string) => string;
  readonly ascii: boolean;
  readonly write: (line: string) => void;
}

/**
 * How long an event's line is held back before it is printed. Events from different nodes arrive
 * out of order, and the delay lets a cause be printed before its effect. If the same event repeats
 * during the delay, one line is printed with a count.
 */
const HOLD_MS = 1_000;
/**
 * The longest time for which an event's line waits for the event's cause to arrive. The cause may
 * never arrive, if the node that would report it was killed.
 */
const HOLD_MAX_MS = 5_000;

/**
 * The dashboard as lines of text, for pipes, files and screen readers. It prints each event once,
 * in causal order, and a summary whenever the cluster's state changes.
 */
export class PlainLog {
  readonly #options: PlainLogOptions;
  /**
   * The sequence numbers of the printed lines. Only the lines that are still in `cluster.feed`, the
   * list of recent events, are tracked.
   */
  #printedLineNumbers: ReadonlySet<number> = new Set();
  #lastSummaryKey = "";
  /** Summaries that are held back until the events that led to them have been printed. */
  readonly #heldSummaries: { readonly atMs: number; readonly text: string }[] = [];

  constructor(options: PlainLogOptions) {
    this.#options = options;
  }

  /**
   * Prints the new lines that have been held back long enough. If `isFinal` is true, prints all new
   * lines without waiting.
   */
  update({ cluster, atMs: nowMs }: ClusterMoment, isFinal = false): void {
    const { feed } = cluster;
    this.#queueSummaryIfChanged(selectView(cluster, nowMs));
    const unwritten = feed.filter(({ number }) => !this.#printedLineNumbers.has(number));
    const isHeld = (line: FeedLine): boolean =>
      !isFinal && nowMs - line.receivedMs < (hasAllCauses(line, feed) ? HOLD_MS : HOLD_MAX_MS);
    const firstHeld = unwritten.findIndex(isHeld);
    const held = firstHeld < 0 ? [] : unwritten.splice(firstHeld);
    for (const line of unwritten) {
      this.#writeSummariesBefore(line.atMs);
      this.#write(feedText(line));
    }
    this.#writeSummariesBefore(held[0]?.atMs ?? Infinity);
    if (unwritten.length === 0) return;
    this.#printedLineNumbers = new Set(
      feed.filter((line) => !held.includes(line)).map(({ number }) => number),
    );
  }

  #writeSummariesBefore(atMs: number): void {
    const count = this.#heldSummaries.findLastIndex((summary) => summary.atMs < atMs) + 1;
    for (const { text } of this.#heldSummaries.splice(0, count)) this.#write(text);
  }

  #queueSummaryIfChanged(view: ClusterView): void {
    const model = { view, rewriteCommands: this.#options.rewriteHint };
    const conditions = view.rows.map((row) => `${row.id} ${row.condition}`).join(" ");
    const { reasons, term, upVoterCount, voterCount } = view.report;
    const summaryKey = [view.health, term, upVoterCount, voterCount, conditions, ...reasons].join(
      " ",
    );
    if (summaryKey !== this.#lastSummaryKey && view.hasFinishedConnecting) {
      this.#lastSummaryKey = summaryKey;
      const text = `${timeOfDay(view.nowMs, "ms")} = ${CLUSTER_SUBJECT} ${clusterStateSentences(model).join(" ")}`;
      this.#heldSummaries.push({ atMs: view.nowMs, text });
    }
  }

  #write(line: string): void {
    this.#options.write(this.#options.ascii ? toAscii(line) : line);
  }
}

function feedText(line: FeedLine): string {
  const repeatSuffix = line.occurrenceCount > 1 ? ` ×${line.occurrenceCount}` : "";
  const glyph = { info: "·", good: "✓", warning: "!", bad: "✗" }[line.severity];
  const subject = printable(line.subject ?? CLUSTER_SUBJECT);
  return `${timeOfDay(line.atMs, "ms")} ${glyph} ${subject} ${printable(line.text)}${repeatSuffix}`;
}
