import type { Episode } from "../playback/episode.ts";
import type { Dashboard } from "./controller/dashboard.ts";
import { printable } from "./text/format.ts";
import type { DashOptions } from "./options.ts";
import { styleOf, write } from "./output.ts";
import { renderAnimatedSvg } from "./picture/animation.ts";
import { storyboard } from "./picture/storyboard.ts";
import { frameLines } from "./screens/frame.ts";
import type { ScreenModel } from "./screens/model.ts";
import type { DashRuntime } from "./runtime.ts";
import { episodeSentences } from "./slow-motion/sequence.ts";
import { renderSvg } from "./picture/svg.ts";
import { TRAFFIC_SPAN_MS, type TrafficSample } from "../dash-state/traffic.ts";
import { toAscii } from "./text/ascii.ts";

/** How long `--once` waits for nodes that do not respond. */
const ONCE_WAIT_MS = 1_500;

const TEXT_MIN_ROWS = 24;
const SVG_SIZE = { columns: 120, rows: 36 } as const;

/**
 * How long traffic is sampled to fill the graphs of an SVG picture, since nodes report no past
 * traffic.
 */
const SAMPLING_MS = 6_000;

const EXIT_UNREACHABLE = 4;

/** Draws one frame, once every node has replied or is known to be unavailable. */
export async function runOnce(runtime: DashRuntime, options: DashOptions): Promise<number> {
  const { dashboard } = runtime;
  const { stdout, savePicture, clusterName, ascii, explain } = options;
  const isLive = options.replay === undefined;
  await runtime.open();
  if (isLive) {
    await waitUntil(
      dashboard,
      ONCE_WAIT_MS,
      () => dashboard.model().view.hasFinishedConnecting && hasReceivedEventHistories(dashboard),
    );
  }
  const isReachable =
    !isLive || [...dashboard.cluster.links.values()].some(({ linkState }) => linkState === "live");
  if (explain !== undefined && isReachable) {
    return await printExplanation(dashboard, explain, options);
  }
  if (savePicture !== undefined && isLive && isReachable) await sampleTraffic(dashboard, options);
  if (options.animate === true) return await saveAnimation(dashboard, options);
  const model = dashboard.model();
  if (savePicture === undefined) {
    const columns = stdout.columns ?? positiveInteger(options.env["COLUMNS"]) ?? 80;
    const rows = Math.max(TEXT_MIN_ROWS, model.view.rows.length + 12);
    await write(
      stdout,
      `${trimTrailingBlanks(frameLines(model, { columns, rows }, styleOf(options, stdout.isTTY))).join("\n")}\n`,
    );
  } else {
    const rows = Math.max(SVG_SIZE.rows, 3 * model.view.rows.length + 16);
    const lines = trimTrailingBlanks(
      frameLines(
        withTimeAxisFittedToSamples(model),
        { ...SVG_SIZE, rows },
        { colours: "256", ascii },
      ),
    );
    savePicture(renderSvg(lines, SVG_SIZE.columns, `quorate dash: ${clusterName}`));
  }
  return isReachable ? 0 : EXIT_UNREACHABLE;
}

async function sampleTraffic(dashboard: Dashboard, { onProgress }: DashOptions): Promise<void> {
  onProgress?.(`sampling the traffic for ${SAMPLING_MS / 1000} s`);
  await waitUntil(
    dashboard,
    2 * SAMPLING_MS,
    () => sampledMs(dashboard.cluster.samples) >= SAMPLING_MS,
  );
}

/**
 * The length of the period for which traffic rates are known. It starts at the first sample that
 * has a node's counters, since a rate is the difference between two such samples.
 */
function sampledMs(samples: readonly TrafficSample[]): number {
  const first = samples.find(({ counters }) => counters.size > 0);
  return first === undefined ? 0 : (samples.at(-1) ?? first).atMs - first.atMs;
}

/**
 * Shortens the graphs' time axis to the sampled period, so that the data fills them. The length is
 * rounded down to an even number of seconds, so that the label in the middle of the axis is a whole
 * number.
 */
function withTimeAxisFittedToSamples(model: ScreenModel): ScreenModel {
  const { view } = model;
  const spanMs = 2000 * Math.floor(sampledMs(view.traffic.samples) / 2000);
  if (spanMs === 0 || spanMs >= TRAFFIC_SPAN_MS - 2000) return model;
  return { ...model, view: { ...view, traffic: { ...view.traffic, spanMs } } };
}

/** Waits for a change after which `isDone` holds, but at most `waitMs`. */
async function waitUntil(
  dashboard: Dashboard,
  waitMs: number,
  isDone: () => boolean,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, waitMs);
  const stop = dashboard.onChange(() => {
    if (isDone()) resolve();
  });
  await promise;
  stop();
  clearTimeout(timer);
}

/**
 * Finds a recent episode of the given kind, and prints one sentence for each of its steps. An
 * episode is a sequence of related Raft events, such as an election.
 */
async function printExplanation(
  dashboard: Dashboard,
  kind: Episode["kind"],
  options: DashOptions,
): Promise<number> {
  const { stdout, stderr } = options;
  const { ascii } = styleOf(options, false);
  const episodeOrError = await dashboard.player.find(kind, dashboard.model().view.nowMs);
  if (typeof episodeOrError === "string") {
    await write(stderr, `error: ${printable(episodeOrError)}\n`);
    return 1;
  }
  const text = `${episodeSentences(episodeOrError).join("\n")}\n`;
  await write(stdout, ascii ? toAscii(text) : text);
  return 0;
}

async function saveAnimation(dashboard: Dashboard, options: DashOptions): Promise<number> {
  const { replay, savePicture, stderr, ascii, clusterName } = options;
  if (replay === undefined || savePicture === undefined) throw new Error("nothing to animate");
  const model = dashboard.model();
  const election = await dashboard.player.find("election", model.view.nowMs);
  if (typeof election === "string") {
    await write(stderr, `error: ${printable(election)}\n`);
    return 1;
  }
  const { rewindBuffer } = replay;
  const { frames, still } = storyboard({ rewindBuffer, election, model, size: SVG_SIZE, ascii });
  savePicture(
    renderAnimatedSvg(
      frames,
      still,
      SVG_SIZE.columns,
      `quorate dash: ${clusterName}: ${election.title}`,
    ),
  );
  return 0;
}

function trimTrailingBlanks(lines: readonly string[]): string[] {
  return lines
    .slice(0, lines.findLastIndex((line) => line.trim() !== "") + 1)
    .map((line) => line.trimEnd());
}

/**
 * Whether every directly connected node has sent its event history, which a node does when the
 * dashboard connects. The history is never empty, because a node's startup is an event. So it is
 * enough to check that some event has arrived from each node.
 */
function hasReceivedEventHistories({ cluster }: Dashboard): boolean {
  const live = [...cluster.links.values()].filter(
    ({ linkState, via }) => linkState === "live" && via === undefined,
  );
  return live.every(({ lastSequence }) => lastSequence > 0);
}

function positiveInteger(text: string | undefined): number | null {
  const number = Number(text);
  return Number.isSafeInteger(number) && number > 0 ? number : null;
}
