import { History, type Moment } from "../dash-state/moments.ts";
import type { Replay } from "../dash/controller/dashboard-options.ts";
import { RecordedEpisodes } from "../playback/recorded-episodes.ts";
import { formatDuration } from "../shell/durations.ts";
import type { Input } from "../input/input-file.ts";
import { readRecording, type Recorded } from "./recording-file.ts";
import { refuseBeyond } from "./run-summary.ts";

/** About 100 MB in memory. */
const MOMENTS_MAX = 5000;

/** Loads the moments around `wantedMs` after the start, or the last ones if it is Infinity. */
export async function loadReplay(chunks: Input, name: string, wantedMs: number): Promise<Replay> {
  const history = new History(MOMENTS_MAX);
  const episodes = new RecordedEpisodes();
  let last: Recorded | undefined;
  let first: Moment | undefined;
  for await (last of readRecording(chunks, name, episodes)) {
    if (first !== undefined && history.isFull && history.indexAt(first.atMs) <= MOMENTS_MAX / 2) {
      break;
    }
    history.offer(last);
    if (last.atMs - last.startMs >= wantedMs && history.moments.length > 0) first ??= last;
  }
  if (last === undefined) throw new Error("the recording is empty");
  if (wantedMs < Infinity) refuseBeyond(last, wantedMs);
  history.keep(last);
  const { startMs, clusterName } = last;
  const [from, to] = [history.moments[0] ?? last, last].map(({ atMs }) =>
    formatDuration(atMs - startMs),
  );
  const warning = history.isFull
    ? `only ${from} to ${to} is loaded; --at opens another part`
    : null;
  return { clusterName, history, episodes, first: first ?? last, warning };
}
