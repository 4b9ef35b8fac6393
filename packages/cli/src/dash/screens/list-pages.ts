import { filterFeed, indexInFeed } from "../event-feed.ts";
import { printable } from "../format.ts";
import { KEYS_MAX } from "../lookups.ts";
import { eventLines } from "../widgets/event-lines.ts";
import { grid, note } from "../widgets/grid.ts";
import { leaderBand } from "../widgets/leader-band.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { whyNoContents } from "./log-page.ts";
import type { ScreenModel, ScreenSize } from "./overview.ts";

/** All events. Once scrolled, the page keeps its position as new events arrive. */
export function eventsPage(
  { view, ui }: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const filter = ui.mode === "filter" ? ui.draft : ui.filter;
  const lines = filterFeed(view.feed, filter);
  const shown = lines.slice(0, indexInFeed(lines, ui.anchor) + 1);
  const fact =
    ui.anchor === null
      ? "↑↓ scroll, / filter"
      : `${lines.length - shown.length} newer; End shows the latest`;
  return [
    leaderBand(view, columns, paint),
    rule(
      filter === ""
        ? "Events"
        : `Events /${printable(filter)}: ${lines.length} of ${view.feed.length}`,
      fact,
      columns,
      paint,
    ),
    ...eventLines(shown, { columns, rows: rows - 2 }, paint),
  ];
}

/** Keys and their latest values on the selected node. */
export function keysPage(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const { ui, selected, lookups } = model;
  const prefix = ui.prefix === "" ? "" : `, with prefix ${printable(ui.prefix)}`;
  const title = rule(
    `Keys on ${selected?.id ?? "-"} (${selected?.status?.keyCount ?? 0} total)${prefix}`,
    "/ prefix, Tab next node",
    columns,
    paint,
  );
  const why =
    whyNoContents(model) ?? (lookups.keys.length === 0 ? "no keys; press w to write one" : null);
  if (why !== null) return [title, note(why, columns)];
  const lines = lookups.keys
    .slice(ui.anchor ?? 0)
    .slice(0, rows)
    .map(({ key, modRevision, version, value }) => [key, modRevision, version, value ?? "…"]);
  return [
    title,
    ...grid([["KEY", "REVISION", "VERSION", "VALUE"], ...lines], columns, paint),
    ...(lookups.keys.length < KEYS_MAX
      ? []
      : [note("there may be more keys; press / to filter by prefix", columns)]),
  ];
}
