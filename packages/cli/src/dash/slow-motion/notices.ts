import { stripVTControlCharacters } from "node:util";
import { printable, widthOf } from "../text/format.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import type { LeaderPeriod, Timeline } from "../../dash-state/timeline.ts";
import type { UiState } from "../controls/ui-state.ts";
import type { Paint } from "../text/paint.ts";

/** For how long after an election the status line offers to replay it. */
const REPLAY_OFFER_MS = 30_000;

/** The leader that was elected in the last few seconds while the dashboard watched, or null. */
export function recentElection({ leaderPeriods }: Timeline, nowMs: number): LeaderPeriod | null {
  const last = leaderPeriods.at(-1);
  if (last === undefined || last.id === null || nowMs - last.atMs > REPLAY_OFFER_MS) return null;
  // Only a higher term means an election. A leader that the dashboard merely lost contact with for
  // a while keeps its term.
  const earlierPeriods = leaderPeriods.slice(0, -1);
  return earlierPeriods.length > 0 && earlierPeriods.every(({ term }) => term < last.term)
    ? last
    : null;
}

/**
 * Appends notices to the status line, as far as they fit: an offer to replay a recent election, and
 * an indicator that the dashboard is generating demo traffic.
 */
export function withNotices(
  status: string,
  { view, ui }: { readonly view: ClusterView; readonly ui: UiState },
  columns: number,
  paint: Paint,
): string {
  if (ui.mode !== "browse" && ui.mode !== "slow") return status;
  const election = ui.mode === "browse" ? recentElection(view.timeline, view.nowMs) : null;
  const replayOfferVariants =
    election === null || (ui.replayedAtMs ?? -Infinity) >= election.atMs
      ? []
      : [
          `${printable(election.id ?? "")} won term ${election.term}: e replays the election in slow motion`,
          "e replays the election",
          "e replays it",
        ];
  const loadIndicator = ui.isDemoLoadRunning ? ["● demo load"] : [];
  const freeColumns = columns - widthOf(stripVTControlCharacters(status)) - 1;
  const notice = [...replayOfferVariants.map((offer) => [offer, ...loadIndicator]), loadIndicator]
    .map((parts) => parts.join("   "))
    .find((text) => text !== "" && widthOf(text) + 2 <= freeColumns);
  if (notice === undefined) return status;
  return status + " ".repeat(freeColumns - widthOf(notice)) + paint.tone("accent", notice);
}

/**
 * The current step of the slow-motion replay as text, for a terminal that is too small for panels.
 * Null if no replay is shown.
 */
export function replayStepLines({
  mode,
  page,
  playback,
  noEpisodeReason,
}: UiState): readonly string[] | null {
  if (mode !== "slow" && page !== "sequence") return null;
  if (playback === null) return noEpisodeReason === null ? null : [printable(noEpisodeReason)];
  const { episode, step } = playback;
  return [
    `${step + 1}/${episode.steps.length}: ${episode.steps[step]?.sentence ?? ""}`,
    ...episode.gaps.map(({ text }) => text),
    "Esc goes back.",
  ].map(printable);
}
