import type { Episode } from "../../playback/episode.ts";
import type { RewindBuffer, ClusterMoment } from "../../dash-state/moments.ts";
import { frameLines } from "../screens/frame.ts";
import type { ScreenModel, ScreenSize } from "../screens/model.ts";
import { selectView } from "../../dash-state/select.ts";
import { startPlayback } from "../controls/playback.ts";
import type { UiState } from "../controls/ui-state.ts";
import { toAscii } from "../text/ascii.ts";
import { createPaint } from "../text/paint.ts";
import type { Frame } from "./animation.ts";

/**
 * The input for an animation of one election. `election` holds the election's steps. `rewindBuffer`
 * holds the cluster's status as the dashboard recorded it over time, with one `ClusterMoment` for
 * each status update.
 */
export interface StoryboardInput {
  readonly rewindBuffer: RewindBuffer;
  readonly election: Episode;
  /** The base screen model. Each frame overrides its cluster state and UI state. */
  readonly model: ScreenModel;
  readonly size: ScreenSize;
  readonly ascii: boolean;
}

/** One frame of the animation before it is rendered: what it shows, and for how long. */
interface FramePlan {
  readonly moment: ClusterMoment;
  readonly ui: Partial<UiState>;
  readonly durationMs: number;
}

const SHOWN_BEFORE_ELECTION_MS = 4000;
const SHOWN_AFTER_ELECTION_MS = 8000;
const REAL_TIME_FRAME_MS = 500;

/** The last frame is shown this much longer, so that the viewer notices when the animation restarts. */
const LAST_FRAME_EXTRA_MS = 1500;

/** How long the first frame without a leader is shown. */
const NO_LEADER_FRAME_MS = 2000;

/**
 * How long each step of the election is shown, together with the sentence that explains it. The
 * shorter time, `repeated`, applies if an earlier sentence differs only in node names and numbers.
 */
const STEP_MS = { novel: 1800, repeated: 750 } as const;

/**
 * A step's message moves across the diagram in three frames, each shown for `frameMs`. `elapsed`
 * lists the fraction of the step that has passed at each frame.
 */
const MESSAGE_ANIMATION = { elapsed: [0.15, 0.3, 0.45], frameMs: 130 } as const;

/**
 * The frames of a failover: the seconds before it, the loss of the leader, each step of the
 * election, and the seconds after it. `still` is the index of the frame to show when animation is
 * off.
 */
export function storyboard(input: StoryboardInput): { frames: Frame[]; still: number } {
  const { rewindBuffer, election } = input;
  // End the "before" part when the election starts, because later statuses would reveal its result
  // too early.
  const startMs = election.atMs - (election.steps.at(-1)?.offsetMs ?? 0);
  // There may be no leaderless moment, if the next leader was elected between two status updates.
  const leaderlessMoment = rewindBuffer.moments.find(
    ({ atMs, cluster }) =>
      atMs >= startMs &&
      atMs <= election.atMs + REAL_TIME_FRAME_MS &&
      cluster.report.leader === null,
  );
  const electionMoment =
    leaderlessMoment ?? rewindBuffer.moments[Math.max(0, rewindBuffer.indexAt(election.atMs))];
  const afterChapterStartMs = election.atMs + REAL_TIME_FRAME_MS;
  const chapters = Object.entries({
    "before, in real time": planRealTimeFrames(
      rewindBuffer,
      startMs - 1 - SHOWN_BEFORE_ELECTION_MS,
      startMs,
    ),
    "no leader":
      leaderlessMoment === undefined
        ? []
        : [{ moment: leaderlessMoment, ui: {}, durationMs: NO_LEADER_FRAME_MS }],
    "the election, in slow motion":
      electionMoment === undefined ? [] : planSlowMotionFrames(input, electionMoment),
    "after, in real time": planRealTimeFrames(
      rewindBuffer,
      afterChapterStartMs,
      afterChapterStartMs + SHOWN_AFTER_ELECTION_MS,
    ),
  }).filter(([, plans]) => plans.length > 0);
  const titles = chapters.map(([title]) => title);
  const plans = chapters.flatMap(([title, chapterPlans]) =>
    chapterPlans.map((plan) => ({ ...plan, title })),
  );
  const frames = plans.map((plan, at) => {
    const caption = captionOf(titles, plan.title);
    return {
      lines: [...renderPlannedFrame(input, plan), input.ascii ? toAscii(caption) : caption],
      durationMs: plan.durationMs + (at === plans.length - 1 ? LAST_FRAME_EXTRA_MS : 0),
    };
  });
  return { frames, still: stillFrameIndex(election, plans) };
}

/**
 * Plans evenly spaced frames from `fromMs` to `toMs`. Skips the times that the recording does not
 * cover.
 */
function planRealTimeFrames(rewindBuffer: RewindBuffer, fromMs: number, toMs: number): FramePlan[] {
  const endMs = Math.min(toMs, (rewindBuffer.moments.at(-1)?.atMs ?? 0) + REAL_TIME_FRAME_MS);
  const plans: FramePlan[] = [];
  for (let atMs = fromMs; atMs < endMs; atMs += REAL_TIME_FRAME_MS) {
    const moment = rewindBuffer.moments[rewindBuffer.indexAt(atMs)];
    if (moment !== undefined) plans.push({ moment, ui: {}, durationMs: REAL_TIME_FRAME_MS });
  }
  return plans;
}

function planSlowMotionFrames(
  { election, rewindBuffer }: StoryboardInput,
  electionMoment: ClusterMoment,
): FramePlan[] {
  // The screen's header is drawn from recorded statuses. From the step that wins the election on,
  // use a status with the new leader, or the header would say "no leader" above a diagram that
  // shows one.
  const winningTerm = Math.max(
    ...Array.from(election.steps.at(-1)?.states.values() ?? [], (nodeState) => nodeState.term),
  );
  const electedMoment = rewindBuffer.moments.find(
    ({ cluster }) => cluster.report.leader?.term === winningTerm,
  );
  const winningStep = election.steps.findIndex(({ states }) =>
    [...states.values()].some(
      (nodeState) => nodeState.role === "leader" && nodeState.term === winningTerm,
    ),
  );
  const sentencePatterns = election.steps.map(({ sentence }) =>
    election.nodes.reduce((text, id) => text.replaceAll(id, ""), sentence).replaceAll(/\d/gu, ""),
  );
  return election.steps.flatMap(({ message }, step) => {
    const planFrame = (stepProgress: number, durationMs: number): FramePlan => ({
      moment:
        winningStep >= 0 && step >= winningStep
          ? (electedMoment ?? electionMoment)
          : electionMoment,
      ui: { mode: "slow", playback: { ...startPlayback(election), step, stepProgress } },
      durationMs,
    });
    const isRepeated = sentencePatterns.indexOf(sentencePatterns[step] ?? "") < step;
    const messagePlans =
      message === null
        ? []
        : MESSAGE_ANIMATION.elapsed.map((progress) =>
            planFrame(progress, MESSAGE_ANIMATION.frameMs),
          );
    const remainingMs =
      STEP_MS[isRepeated ? "repeated" : "novel"] - messagePlans.length * MESSAGE_ANIMATION.frameMs;
    return [...messagePlans, planFrame(0.9, remainingMs)];
  });
}

/**
 * The index of the frame to use as the still image: the end of the last step in which a candidate
 * is collecting votes, or else the first frame.
 */
function stillFrameIndex({ steps }: Episode, plans: readonly FramePlan[]): number {
  const step = steps.findLastIndex(
    ({ message, states }) =>
      message?.verdict === "granted" &&
      [...states.values()].some(({ role }) => role === "candidate"),
  );
  return Math.max(
    0,
    plans.findLastIndex(({ ui }) => ui.playback?.step === step),
  );
}

/** Renders the screen, leaving the last row free for the caption. */
function renderPlannedFrame(
  { model, rewindBuffer, size, ascii }: StoryboardInput,
  { moment, ui }: FramePlan,
): string[] {
  const frameModel: ScreenModel = {
    ...model,
    view: selectView(moment.cluster, moment.atMs),
    ui: { ...model.ui, message: null, frozenMoment: moment, ...ui },
    rewindPosition: `${rewindBuffer.indexAt(moment.atMs) + 1}/${rewindBuffer.moments.length}`,
  };
  const rows = size.rows - 1;
  const lines = frameLines(frameModel, { ...size, rows }, { colours: "256", ascii });
  return Array.from({ length: rows }, (_, row) => lines[row] ?? "");
}

function captionOf(titles: readonly string[], current: string): string {
  const paint = createPaint("256");
  return titles
    .map((title) =>
      title === current ? paint.tone("accent", ` ► ${title}`) : paint.tone("dim", `   ${title}`),
    )
    .join("   ");
}
