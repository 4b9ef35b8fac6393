/** Films the start of the tour on real nodes, as the README's picture. Run `npm run build` first. */
import "@quorate/testkit/private-environment";
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { animatedSvgOf, type Frame } from "../packages/cli/src/dash/picture/animation.ts";
import { DashRuntime } from "../packages/cli/src/dash/runtime.ts";
import { frameLines } from "../packages/cli/src/dash/screens/frame.ts";
import { Daemons } from "../packages/cli/src/lab/daemons.ts";
import { LiveTour } from "../packages/cli/src/lab/live-tour.ts";

const PICTURE = new URL("../docs/pictures/tour.svg", import.meta.url);
const SIZE = { columns: 100, rows: 28 } as const;
const FRAME_MS = 150;

await using daemons = await Daemons.reserve();
const filmed = new AbortController();
const tour = new LiveTour(daemons, false, filmed.signal);
const { stdin, stdout, stderr, env } = process;
const display = { once: false, plain: false, ascii: false, noColor: false, fps: 10 };
const runtime = new DashRuntime(
  { ...(await tour.open()), ...display, hint: (text) => text, stdin, stdout, stderr, env },
  true,
);
await runtime.open();
const played = tour.play().catch((error: unknown) => {
  if (!filmed.signal.aborted) throw error;
});

const frames: Frame[] = [];
while (!tour.guide.caption.title.startsWith("Tour 4")) {
  const next = sleep(FRAME_MS);
  const model = {
    ...runtime.dashboard.model(),
    hasKeys: false,
    caption: { ...tour.guide.caption, prompt: "npx quorate tour" },
  };
  if (model.view.rows.every(({ status }) => status !== null)) {
    frames.push({
      lines: frameLines(model, SIZE, { colours: "256", ascii: false }),
      durationMs: FRAME_MS,
    });
  }
  await next;
}
filmed.abort();
await played;
await runtime.close();

const still = frames.findLastIndex(({ lines }) =>
  /^(?=.*candidate).*✓ vote/su.test(lines.join("")),
);
writeFileSync(PICTURE, animatedSvgOf(frames, still, SIZE.columns, "quorate tour"));
