import { filterFeed, placeIn } from "../event-feed.ts";
import { printable } from "../format.ts";
import { KEYS_MAX } from "../lookups.ts";
import { eventLines } from "../widgets/event-lines.ts";
import { grid, note } from "../widgets/grid.ts";
import { leaderBand } from "../widgets/leader-band.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { whyNoContents } from "./log-page.ts";
import type { ScreenModel, ScreenSize } from "./overview.ts";

/** All events. Once scrolled, the page stays where it is while new ones come. */
export function eventsPage(
  { view, ui }: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const filter = ui.mode === "filter" ? ui.draft : ui.filter;
  const lines = filterFeed(view.feed, filter);
  const shown = lines.slice(0, placeIn(lines, ui.anchor) + 1);
  const fact =
    ui.anchor === null
      ? "↑↓ scroll, / filter"
      : `${lines.length - shown.length} newer; End follows`;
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

/** Keys and their latest values, as the selected node has them. */
export function keysPage(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const { ui, selected, lookups } = model;
  const prefix = ui.prefix === "" ? "" : `, with prefix ${printable(ui.prefix)}`;
  const title = rule(
    `Keys at ${selected?.id ?? "-"} (${selected?.status?.keyCount ?? 0} in all)${prefix}`,
    "/ prefix, Tab next node",
    columns,
    paint,
  );
  const why =
    whyNoContents(model) ?? (lookups.keys.length === 0 ? "there is none; w writes one" : null);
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
      : [note("there may be more: / chooses a prefix", columns)]),
  ];
}
