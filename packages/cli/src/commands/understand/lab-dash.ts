import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { Daemons } from "../../lab/daemons.ts";
import { Stage, type Story } from "../../lab/stage.ts";
import { dashDefaults } from "./dash-defaults.ts";

/** Narrates a story below a dashboard of its nodes, which stays open until the user quits. */
export async function performInDash(
  context: CommandContext,
  story: Story,
  isStepped: boolean,
): Promise<number> {
  const { runDash, whyPlain, Narration } = await import("../../dash/index.ts");
  const defaults = dashDefaults(context);
  if (whyPlain(defaults) !== null || context.stdin.isTTY !== true) {
    throw new CommandError("usage", "--dash needs a terminal", {
      try: [`quorate lab run ${story.name}`],
    });
  }
  context.interrupts.leaveToCommand();
  await using daemons = await Daemons.reserve();
  const left = new AbortController();
  const narration = new Narration(isStepped);
  const played = new Stage(daemons, narration, left.signal).perform(story).then(
    () => narration.end("The outcome matches the paper."),
    (error: unknown) => {
      narration.end(`The story failed: ${error instanceof Error ? error.message : ""}.`);
      return left.signal.aborted ? undefined : error;
    },
  );
  const code = await runDash({
    ...defaults,
    endpoints: [daemons.addressOf("n1")],
    clusterName: story.name,
    narration,
  });
  left.abort();
  narration.leave();
  const failure = await played;
  if (failure instanceof Error) throw failure;
  return code === "tour" ? 0 : code;
}
