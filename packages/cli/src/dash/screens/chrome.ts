/* The lines around every page: the header above it, and the status, tabs and keys below. */
import { count, paintedWidthOf, printable, truncate } from "../text/format.ts";
import { withNotices } from "../slow-motion/notices.ts";
import { TABS, type UiState } from "../controls/ui-state.ts";
import { footerLines, statusLine } from "../widgets/footer.ts";
import { headerLine } from "../widgets/header.ts";
import { blanks } from "../widgets/layout.ts";
import type { Paint } from "../text/paint.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";

/** From this height the second line is always there, so that a fault does not shift the page. */
const SUMMARY_MIN_ROWS = 30;

/** Draws `content` between the header and the footer. Exactly `size.rows` lines. */
export function withChrome(
  model: ScreenModel,
  size: ScreenSize,
  paint: Paint,
  content: (available: ScreenSize) => readonly string[],
): readonly string[] {
  const top = [header(model, size, paint), ...summaryLines(model, size, paint)];
  const bottom = bottomLines(model, size, paint);
  const rows = size.rows - top.length - bottom.length;
  const lines = content({ columns: size.columns, rows }).slice(0, rows);
  return [...top, ...lines, ...blanks(rows - lines.length), ...bottom];
}

function header(model: ScreenModel, size: ScreenSize, paint: Paint): string {
  const facts = {
    clusterName: model.clusterName,
    frozenAtMs: model.ui.frozen?.atMs ?? null,
    position: model.position,
    isReplay: model.permissions.isReplay === true,
    readOnly: model.permissions.readOnly && model.permissions.isReplay !== true,
  };
  return headerLine(model.view, facts, size.columns, paint);
}

/** Why the cluster is not healthy, or else a few figures of the leader. */
function summaryLines(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { view, hint, ui, narration } = model;
  const isTall = size.rows >= SUMMARY_MIN_ROWS;
  const isFirstPage = ui.page === "nodes" && !["help", "partition", "slow"].includes(ui.mode);
  if (!isTall && !isFirstPage) return [];
  // The statuses of one moment would contradict most steps of a replay.
  if (ui.mode === "slow") return [""];
  const { reasons, quorum } = view.report;
  const isKnown = view.health !== "connecting" && narration?.isSimulated !== true;
  if (isKnown && reasons.length > 0) {
    const text = truncate(` ${printable(hint(reasons.join("; ")))}`, size.columns);
    return [paint.tone("warning", text)];
  }
  if (!isTall) return [];
  const { leader } = view.traffic;
  if (!isKnown || leader === null) return [""];
  const keys = `${count(leader.keyCount, 7)} ${leader.keyCount === 1 ? "key" : "keys"}`;
  const commitIndex = Math.max(leader.commitIndex, lastCommitEvent(model));
  const text = ` quorum ${quorum} · committed up to entry ${commitIndex} · ${keys}`;
  return [paint.tone("dim", truncate(text, size.columns))];
}

/** A commit's event arrives before the status that includes it. */
function lastCommitEvent({ view }: ScreenModel): number {
  return view.feed.findLast(({ committed }) => committed !== null)?.committed?.to ?? 0;
}

/** Status line, tabs and keys, as the last lines of every screen. */
export function bottomLines(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  if (!model.hasKeys) {
    return model.ui.message === null ? [] : [statusLine(model.ui, size.columns, paint)];
  }
  const rows = size.rows >= 24 ? 2 : 1;
  const keys = footerLines(model, { columns: size.columns, rows }, paint);
  return [
    withNotices(statusLine(model.ui, size.columns, paint), model, size.columns, paint),
    tabsLine(model.ui, size.columns, paint),
    ...keys,
    ...blanks(rows - keys.length),
  ];
}

function tabsLine({ mode, page }: UiState, columns: number, paint: Paint): string {
  const tabs = TABS.map((tab, at) =>
    tab === page
      ? paint.tone("bold", `[${at + 1} ${tab}]`)
      : paint.tone("accent", `${at + 1}`) + paint.tone("dim", ` ${tab}`),
  );
  const text = ` ${tabs.join("  ")} `;
  const rest = columns - 1 - paintedWidthOf(text);
  if (mode !== "browse" || rest < 0) return paint.tone("frame", "─".repeat(columns));
  return paint.tone("frame", "─") + text + paint.tone("frame", "─".repeat(rest));
}
