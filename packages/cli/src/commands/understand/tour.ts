import type { CommandContext } from "../../input/context.ts";
import { Daemons } from "../../lab/daemons.ts";
import { LiveTour } from "../../lab/live-tour.ts";
import { CommandError } from "../../shell/errors.ts";
import { dashDefaults } from "./dash-defaults.ts";
import { runForKey } from "./dash.ts";

/** On a smaller terminal, five nodes and the tour's text do not fit. */
const SCREEN_MIN = { columns: 60, rows: 20 } as const;

const OWN_CLUSTER = "quorate up --slow";

/** Plays the tour in the dashboard. Returns the exit code, or null if this terminal cannot show it. */
export async function tourInDash(
  context: CommandContext,
  isStepped: boolean,
): Promise<number | null> {
  const { whyPlain } = await import("../../dash/index.ts");
  const defaults = dashDefaults(context);
  const { columns, rows } = defaults.stdout;
  const fits = columns >= SCREEN_MIN.columns && rows >= SCREEN_MIN.rows;
  if (whyPlain(defaults) !== null || context.stdin.isTTY !== true || !fits) return null;
  context.interrupts.leaveToCommand();
  let ending = await playOnce(context, isStepped);
  while (ending === "tour") ending = await playOnce(context, isStepped);
  if (ending === 0) {
    context.printer.line(
      defaults.hint(`The tour's cluster is deleted. For one that stays: ${OWN_CLUSTER}`),
    );
  }
  return ending;
}

async function playOnce(context: CommandContext, isStepped: boolean): Promise<number | "tour"> {
  const { runDash } = await import("../../dash/index.ts");
  const defaults = dashDefaults(context);
  await using daemons = await Daemons.reserve();
  const left = new AbortController();
  const tour = new LiveTour(daemons, isStepped, left.signal);
  const options = await tour.open();
  const played = tour.play().then(
    () => null,
    (error: unknown) => {
      const why = error instanceof Error ? error.message : String(error);
      tour.guide.handOver("The tour has failed", [why]);
      return left.signal.aborted ? null : why;
    },
  );
  const ending = await runDash({
    ...defaults,
    ...options,
    // These two commands need a cluster's folder, and the tour has none.
    runCommand: async (words) =>
      words[0] === "add-node" || words[0] === "remove-node"
        ? {
            severity: "warning",
            text: defaults.hint(`the tour keeps its five nodes; try: ${OWN_CLUSTER}`),
          }
        : await runForKey(context, { cluster: null, endpoints: options.endpoints }, words),
  }).finally(() => left.abort());
  const why = await played;
  if (why === null) return ending;
  throw new CommandError("checkFailed", "the tour has failed", {
    why: [why],
    try: ["quorate tour"],
  });
}
