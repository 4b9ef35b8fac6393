import { padOrTruncate, compactDuration } from "../text/format.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import type { Paint } from "../text/paint.ts";

const TITLE = "leaders ";
const NOW = " now";
const DURATION_LABEL_COLUMNS = 5;
const TIME_SPAN_MS = { min: 30_000, max: 600_000 } as const;

/**
 * The leadership timeline, with the present at the right. Even the shortest period without a leader
 * gets a `✗`.
 */
export function leaderTimeline(
  { timeline, nowMs }: ClusterView,
  columns: number,
  paint: Paint,
): string {
  const { leaderPeriods } = timeline;
  const available = columns - TITLE.length - DURATION_LABEL_COLUMNS - NOW.length;
  const shownMs = Math.min(
    TIME_SPAN_MS.max,
    Math.max(TIME_SPAN_MS.min, nowMs - (leaderPeriods[0]?.atMs ?? nowMs)),
  );
  let band = "";
  let usedColumns = 0;
  for (const [at, { atMs, id, term }] of [...leaderPeriods.entries()].toReversed()) {
    const width = Math.min(
      available - usedColumns,
      Math.max(1, Math.round((available * (nowMs - atMs)) / shownMs) - usedColumns),
    );
    // Next to a name, a ✗ would say that this node is down.
    const name = leaderPeriods[at - 1]?.id === null ? `━━ ${id}` : `${id}`;
    const label =
      [`${name} term ${term} `, `${name} T${term} `, name].find(({ length }) => length <= width) ??
      "";
    band =
      (id === null
        ? paint.tone("bad", "✗".repeat(width))
        : paint.term(term, label.padEnd(width, "━"), "open")) + band;
    usedColumns += width;
  }
  return (
    paint.tone(
      "dim",
      TITLE + padOrTruncate(`-${compactDuration(shownMs)}`, DURATION_LABEL_COLUMNS),
    ) +
    paint.tone(
      "frame",
      usedColumns < available ? `${"─".repeat(available - usedColumns - 1)} ` : "",
    ) +
    band +
    paint.tone("dim", NOW)
  );
}
