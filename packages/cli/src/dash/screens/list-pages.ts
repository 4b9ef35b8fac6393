import { filterFeed, indexInFeed } from "../../dash-state/event-feed.ts";
import { printable } from "../text/format.ts";
import { KEYS_MAX } from "../controls/lookups.ts";
import { eventLines } from "../widgets/event-lines.ts";
import { grid, note } from "../widgets/grid.ts";
import { leaderBand } from "../widgets/leader-band.ts";
import type { Paint } from "../text/paint.ts";
import { panel } from "../widgets/panel.ts";
import { whyNoContents } from "./log-page.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";

/** All events. Once scrolled, the page keeps its position as new events arrive. */
export function eventsPage(
  { view, ui }: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): readonly string[] {
  const filter = ui.mode === "filter" ? ui.draft : ui.filter;
  const lines = filterFeed(view.feed, filter);
  const shown = lines.slice(0, indexInFeed(lines, ui.anchor) + 1);
  const caption =
    ui.anchor === null
      ? "↑↓ scroll, / filter"
      : `${lines.length - shown.length} newer; End shows the latest`;
  const title =
    filter === ""
      ? "Events"
      : `Events /${printable(filter)}: ${lines.length} of ${view.feed.length}`;
  const footer = ` ${leaderBand(view, columns - 6, paint)} `;
  return panel({ title, caption, footer }, { columns, rows }, paint, (inner) =>
    eventLines(shown, inner, paint),
  );
}

/** Keys and their latest values on the selected node. */
export function keysPage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { ui, selected, lookups } = model;
  const prefix = ui.prefix === "" ? "" : `, with prefix ${printable(ui.prefix)}`;
  const heading = {
    title: `Keys on ${selected?.id ?? "-"} (${selected?.status?.keyCount ?? 0} total)${prefix}`,
    caption: "/ prefix, Tab next node",
  };
  const keys = lookups.keys ?? [];
  const none = ui.prefix === "" ? "no keys; press w to write one" : "no key has this prefix";
  const why = whyNoContents(model) ?? (keys.length === 0 ? none : null);
  return panel(heading, size, paint, ({ columns, rows }) => {
    if (why !== null) return [note(why, columns)];
    const lines = keys
      .slice(ui.anchor ?? 0)
      .slice(0, rows)
      .map(({ key, modRevision, version, value }) => [key, modRevision, version, value ?? "…"]);
    return [
      ...grid([["KEY", "REVISION", "VERSION", "VALUE"], ...lines], columns, paint),
      ...(keys.length < KEYS_MAX
        ? []
        : [note("there may be more keys; press / to filter by prefix", columns)]),
    ];
  });
}
