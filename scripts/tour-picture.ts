/**
 * Records the start of `quorate tour` on real nodes, as the README's animated SVG. Run `npm run
 * build` first.
 */
import "@quorate/testkit/private-environment";
import { writeFileSync } from "node:fs";
import { renderAnimatedSvg, type Frame } from "../packages/cli/src/dash/picture/animation.ts";
import { StoryPlayer } from "../packages/cli/src/dash/story/story-player.ts";
import { Daemons } from "../packages/cli/src/lab/daemons.ts";
import { FilmEditor } from "../packages/cli/src/lab/film/film-editor.ts";
import { RecordingStoryRunner } from "../packages/cli/src/lab/film/recording-story-runner.ts";
import { slowTour } from "../packages/cli/src/lab/stories/slow-tour.ts";

const PICTURE = new URL("../docs/pictures/tour.svg", import.meta.url);
const SIZE = { columns: 100, rows: 38 } as const;
const FRAME_MS = 200;
const SPEED = 2;

await using daemons = await Daemons.reserve();
const recording = new FilmEditor(slowTour.name, slowTour.question);
await new RecordingStoryRunner(daemons, recording, new AbortController().signal).run(slowTour);

const player = new StoryPlayer(recording, { waitsForEnter: false, finishesAutomatically: false });
const frames: Frame[] = [];
for (;;) {
  // A picture needs no key hints.
  const lines = player.lines(SIZE, { colours: "256", ascii: false }).slice(0, -1);
  if (lines.some((line) => line.includes("Tour 4"))) break;
  frames.push({ lines, durationMs: FRAME_MS });
  player.animate(SPEED * FRAME_MS);
}

const stillFrameIndex = frames.findLastIndex(({ lines }) =>
  lines.join("").includes("vote granted"),
);
writeFileSync(PICTURE, renderAnimatedSvg(frames, stillFrameIndex, SIZE.columns, "quorate tour"));
