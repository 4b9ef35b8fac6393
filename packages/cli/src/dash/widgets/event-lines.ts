import type { EventSeverity } from "@quorate/wire";
import { CLUSTER_SUBJECT, type FeedLine } from "../../dash-state/event-feed.ts";
import { padOrTruncate, printable, timeOfDay, truncate, widthOf } from "../text/format.ts";
import type { Paint, Tone } from "../text/paint.ts";

/** The newest events that fit in `rows`, oldest first. */
export function eventLines(
  feed: readonly FeedLine[],
  size: { readonly columns: number; readonly rows: number },
  paint: Paint,
): readonly string[] {
  const shown = size.rows <= 0 ? [] : feed.slice(-size.rows);
  // A second row whose first has scrolled away stands on its own.
  return shown.map((line, row) =>
    eventLine(row === 0 ? { ...line, continuesLineAbove: false } : line, size.columns, paint),
  );
}

/** One event: time, glyph of its severity, node, sentence. */
function eventLine(line: FeedLine, columns: number, paint: Paint): string {
  if (line.continuesLineAbove === true) return continuationLine(line, columns, paint);
  const time = timeOfDay(line.atMs, "ms");
  const glyph = severityGlyph(line.severity);
  const times = line.occurrenceCount > 1 ? ` ×${line.occurrenceCount}` : "";
  const subject = padOrTruncate(printable(line.subject ?? CLUSTER_SUBJECT), subjectColumns(line));
  const available = columns - 1 - time.length - 3 - widthOf(subject) - 1;
  const text = truncate(sentenceFor(line, available) + times, Math.max(0, available));
  return ` ${paint.tone("dim", time)} ${paint.tone(severityTone(line.severity), glyph)} ${paint.tone("bold", subject)} ${text}`;
}

function continuationLine(line: FeedLine, columns: number, paint: Paint): string {
  const lead = "  └ ";
  const available = Math.max(0, columns - lead.length);
  const text = truncate(sentenceFor(line, available), available);
  return paint.tone("dim", lead) + paint.tone(line.severity === "bad" ? "bad" : "plain", text);
}

function sentenceFor({ text, shortText = text }: FeedLine, columns: number): string {
  return printable(widthOf(text) > columns ? shortText : text);
}

function subjectColumns(line: FeedLine): number {
  return Math.min(12, Math.max(3, widthOf(line.subject ?? CLUSTER_SUBJECT)));
}

/** The symbol for a severity, readable without colour. `✓` and `!` are reserved for the log panel. */
export function severityGlyph(severity: EventSeverity): string {
  return { info: "·", good: "·", warning: "△", bad: "✗" }[severity];
}

/** The tone that goes with {@link severityGlyph}. */
export function severityTone(severity: EventSeverity): Tone {
  return severity === "info" ? "dim" : severity;
}
