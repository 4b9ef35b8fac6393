import { filterFeed, indexInFeed } from "../../dash-state/event-feed.ts";
import { formatTime } from "../../input/parse-time.ts";
import { printable, truncateStart } from "../text/format.ts";
import {
  LISTED_ROWS_MAX,
  rowOfChange,
  rowOfKey,
  previewBytes as shownText,
} from "../controls/lookups.ts";
import { eventLines } from "../widgets/event-lines.ts";
import { tableLines, noteLine, panel } from "../widgets/layout.ts";
import { leaderTimeline } from "../widgets/leader-band.ts";
import type { Paint } from "../text/paint.ts";
import { contentsUnavailableReason, type ScreenModel, type ScreenSize } from "./model.ts";

/** All events. Once scrolled, the page keeps its position as new events arrive. */
export function eventsPage(
  { view, ui }: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): readonly string[] {
  const filter = ui.mode === "filter" ? ui.typedText : ui.filter;
  const lines = filterFeed(view.feed, filter);
  const shown = lines.slice(0, indexInFeed(lines, ui.scrollAnchor) + 1);
  const caption =
    ui.scrollAnchor === null
      ? "↑↓ scroll, / filter"
      : `${lines.length - shown.length} newer; End shows the latest`;
  const title =
    filter === ""
      ? "Events"
      : `Events /${printable(filter)}: ${lines.length} of ${view.feed.length}`;
  const footer = ` ${leaderTimeline(view, columns - 6, paint)} `;
  return panel({ title, caption, footer }, { columns, rows }, paint, (inner) =>
    eventLines(shown, inner, paint),
  );
}

/** Keys and their latest values on the selected node. */
export function keysPage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { ui, selected, lookups } = model;
  const prefixLabel = ui.prefix === "" ? "" : `, with prefix ${printable(ui.prefix)}`;
  const keys = lookups.keys ?? [];
  const selectedRow = rowOfKey(keys, ui.selectedKey);
  const opens = keys[selectedRow]?.keysInFolder === undefined ? "history" : "open";
  const heading = {
    title: `Keys on ${selected?.id ?? "-"} (${selected?.status?.keyCount ?? 0} total)${prefixLabel}`,
    caption: `Enter ${opens}, ${ui.prefix === "" ? "/ prefix, Tab node" : "Esc up"}`,
  };
  const emptyText = ui.prefix === "" ? "no keys; press w to write one" : "no key has this prefix";
  const emptyReason = contentsUnavailableReason(model) ?? (keys.length === 0 ? emptyText : null);
  return panel(heading, size, paint, ({ columns, rows }) => {
    if (emptyReason !== null) return [noteLine(emptyReason, columns)];
    // Scroll so that the selected key is visible, leaving one row for the headings and one for the
    // note below the table.
    const firstVisibleRow = Math.max(0, selectedRow - Math.max(0, rows - 3));
    const lines = keys
      .slice(firstVisibleRow, firstVisibleRow + rows)
      .map(({ key, keysInFolder: count, modRevision, version, value }) =>
        count === undefined
          ? [key, modRevision, version, value ?? "…"]
          : [key, "", "", `(${count.toLocaleString("en-US")} ${count === 1 ? "key" : "keys"})`],
      );
    const table = tableLines([["KEY", "REVISION", "VERSION", "VALUE"], ...lines], columns, paint, {
      keyColumn: 0,
    });
    return [
      ...table.map((line, at) =>
        firstVisibleRow + at - 1 === selectedRow ? line.replace(" ", "▸") : line,
      ),
      ...(keys.length < LISTED_ROWS_MAX
        ? []
        : [noteLine("there may be more keys; press / to filter by prefix", columns)]),
    ];
  });
}

/** The changes of one key, as `quorate history` lists them. */
export function historyPage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { ui, lookups } = model;
  const key = printable(shownText(ui.selectedKey ?? new Uint8Array()));
  const title = `History of ${truncateStart(key, size.columns - 17)}`;
  const emptyReason = contentsUnavailableReason(model);
  return panel({ title, caption: "↑↓ scroll, Esc keys" }, size, paint, ({ columns, rows }) => {
    if (emptyReason !== null) return [noteLine(emptyReason, columns)];
    const { changes = [], compactRevision = 0 } = lookups.history ?? {};
    const lines = changes
      .slice(rowOfChange(changes, ui.scrollAnchor))
      .slice(0, rows)
      .map(({ revision, time, user, type, value }) => [
        revision,
        time === null ? null : formatTime(time),
        user,
        type,
        value,
      ]);
    const notes =
      changes.length >= LISTED_ROWS_MAX
        ? ["quorate history lists the older changes"]
        : compactRevision > 1
          ? [`the history before revision ${compactRevision} is compacted`]
          : [];
    return [
      ...tableLines([["REVISION", "TIME", "USER", "TYPE", "VALUE"], ...lines], columns, paint),
      ...notes.map((text) => noteLine(text, columns)),
    ];
  });
}
