import { RewindBuffer, type ClusterMoment } from "../dash-state/moments.ts";
import type { Replay } from "../dash/controller/dashboard-options.ts";
import { RecordedEpisodes } from "../playback/recorded-episodes.ts";
import { formatDuration } from "../shell/durations.ts";
import type { Input } from "../input/input-file.ts";
import { readRecording, type RecordedState } from "./recording-file.ts";
import { rejectTimePastEnd } from "./run-summary.ts";

/**
 * The limit on loaded moments, which keeps them to about 100 MB of memory. A moment is the
 * cluster's state at one point in time.
 */
const MOMENTS_MAX = 5000;

/**
 * Loads the part of a recording around `wantedMs`, measured from the recording's start. Infinity
 * loads the last part.
 */
export async function loadReplay(chunks: Input, name: string, wantedMs: number): Promise<Replay> {
  const history = new RewindBuffer(MOMENTS_MAX);
  const episodes = new RecordedEpisodes();
  let last: RecordedState | undefined;
  let initialMoment: ClusterMoment | undefined;
  for await (last of readRecording(chunks, name, episodes)) {
    if (
      initialMoment !== undefined &&
      history.isFull &&
      history.indexAt(initialMoment.atMs) <= MOMENTS_MAX / 2
    ) {
      break;
    }
    history.addIfChanged(last);
    if (last.atMs - last.startMs >= wantedMs && history.moments.length > 0) initialMoment ??= last;
  }
  if (last === undefined) throw new Error("the recording is empty");
  if (wantedMs < Infinity) rejectTimePastEnd(last, wantedMs);
  history.add(last);
  const { startMs, clusterName } = last;
  const [from, to] = [history.moments[0] ?? last, last].map(({ atMs }) =>
    formatDuration(atMs - startMs),
  );
  const warning = history.isFull
    ? `only ${from} to ${to} is loaded; --at opens another part`
    : null;
  return {
    clusterName,
    rewindBuffer: history,
    episodes,
    initialMoment: initialMoment ?? last,
    warning,
  };
}
