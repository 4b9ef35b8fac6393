import { once } from "node:events";
import { createInterface, type Interface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { Daemons } from "../../lab/daemons.ts";
import { Stage, type Story } from "../../lab/stage.ts";
import { STORIES } from "../../lab/stories/index.ts";
import { tour } from "../../lab/stories/partitions.ts";
import { type Audience, type Passage, passageLines } from "../../dash/narration/audience.ts";
import { tourInDash } from "./tour.ts";
import { dashDefaults } from "./dash-defaults.ts";
import type { Tone } from "../../output/colors.ts";

const EXAMPLES = `
Examples:
  quorate lab list
  quorate lab run split-brain
  quorate lab run figure-8 --step          press Enter for each step
  quorate lab run figure-7 --step --dash   with the live dashboard
  quorate lab run --all

Each story runs on its own temporary cluster. Exit code 8: an outcome differed from the paper.
`;

interface RunFlags {
  readonly all: boolean;
  readonly step: boolean;
  readonly dash: boolean;
}

function list({ printer }: CommandContext): void {
  printer.table({
    columns: [{ heading: "STORY" }, { heading: "WHAT HAPPENS" }],
    rows: STORIES.map(({ name, title }) => [name, title]),
  });
  if (printer.isTerminal) printer.line(printer.hints.in("Play one: quorate lab run split-brain"));
  printer.document("LabList", {
    stories: STORIES.map(({ name, title, rule, read }) => ({ name, title, rule, read })),
  });
}

function storyNamed(name: string): Story {
  const story = STORIES.find((one) => one.name === name);
  if (story !== undefined) return story;
  const similar = STORIES.filter((one) =>
    one.name.startsWith(name.toLowerCase().slice(0, 5)),
  ).slice(0, 2);
  throw new CommandError("notFound", `there is no story "${name}"`, {
    try: [...similar.map((one) => `quorate lab run ${one.name}`), "quorate lab list"],
  });
}

/** Resolves with the reason for the story's failure, or null if it passed. */
async function perform(
  story: Story,
  audience: Audience,
  signal: AbortSignal,
): Promise<string | null> {
  await using daemons = await Daemons.reserve();
  try {
    await new Stage(daemons, audience, signal).perform(story);
    return null;
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof Error)) throw error;
    return [error.message, ...(error instanceof CommandError ? error.why : [])].join("\n");
  }
}

async function runStories(
  context: CommandContext,
  stories: readonly Story[],
  pace: Pace,
): Promise<void> {
  const { printer } = context;
  const signal = context.interrupts.claim();
  using terminal = new TerminalAudience(context, pace, signal);
  const results = [];
  for (const story of stories) {
    const beganMs = performance.now();
    const narration: Pick<Passage, "kind" | "text">[] = [];
    const hear = (passage: Passage): void => {
      narration.push(passage);
      terminal.hear(passage);
    };
    const failure = await perform(story, { hear, pause: () => terminal.pause() }, signal);
    const tookMs = Math.round(performance.now() - beganMs);
    printer.line(
      failure === null
        ? printer.paint(
            "good",
            `\n✓ ${story.name}: the outcome matches the paper (${formatDuration(tookMs)})`,
          )
        : printer.paint("bad", `\n✗ ${story.name}: ${failure}`),
    );
    results.push({ name: story.name, passed: failure === null, failure, tookMs, narration });
  }
  printer.document("LabResult", { stories: results });
  const failed = results.filter(({ passed }) => !passed);
  if (failed.length > 0) {
    throw new CommandError("checkFailed", `${failed.length} of ${results.length} stories failed`, {
      why: failed.map(({ name, failure }) => `${name}: ${failure}`),
      try: [`quorate lab run ${failed[0]?.name} --step --dash`],
    });
  }
  if (results.length > 1) {
    printer.line(printer.paint("good", `✓ all ${results.length} stories passed`));
  }
}

async function run(
  context: CommandContext,
  names: readonly string[],
  flags: RunFlags,
): Promise<number | void> {
  const stories = flags.all ? STORIES : names.map(storyNamed);
  const [first, ...more] = stories;
  if (first === undefined || (flags.all && names.length > 0) || (flags.dash && more.length > 0)) {
    throw new CommandError(
      "usage",
      flags.dash ? "--dash takes exactly one story" : "lab run takes either story names or --all",
      {
        try: ["quorate lab run split-brain", "quorate lab list"],
      },
    );
  }
  return await (flags.dash
    ? performInDash(context, first, flags.step)
    : runStories(context, stories, flags.step ? "step" : "fast"));
}

export function addLabCommands({ program, act }: CommandLine): void {
  program
    .command("tour")
    .summary("see a failover, a split brain and a repair, in two minutes")
    .description(
      "Demonstrates a failover, a split brain and log repair on a temporary five-node cluster. On a terminal, it runs slowly in the dashboard, and then hands you the cluster.",
    )
    .option("--step", "wait for Enter after each step", false)
    .addHelpText("after", "\nExamples:\n  quorate tour\n  quorate tour --step\n")
    .action(({ step }: Pick<RunFlags, "step">) =>
      act(async (context) => {
        const isInteractive = context.printer.isTerminal && context.printer.format !== "json";
        const code = isInteractive ? await tourInDash(context, step) : null;
        return (
          code ??
          (await runStories(context, [tour], step ? "step" : isInteractive ? "reading" : "fast"))
        );
      }),
    );
  const lab = program
    .command("lab")
    .summary("run scenarios from the Raft paper on real nodes")
    .description(
      "Runs scenarios from the Raft paper on real nodes, narrates them, and checks each outcome.",
    )
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  lab
    .command("list")
    .summary("list the stories")
    .action(() => act(list));
  lab
    .command("run [stories...]")
    .summary("run one or more stories")
    .option("--all", "run every story in turn", false)
    .option("--step", "wait for Enter after each step", false)
    .option("--dash", "show the story in the dashboard", false)
    .action((names: string[], flags: RunFlags) => act((context) => run(context, names, flags)));
}

/** Narrates a story below a dashboard of its nodes, which stays open until the user quits. */
async function performInDash(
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

/** When a story continues: immediately, after a reading delay or Enter, or only after Enter. */
type Pace = "fast" | "reading" | "step";

const COLUMNS = 79;
const TONES: Readonly<Partial<Record<Passage["kind"], Tone>>> = {
  title: "strong",
  legend: "dim",
  quote: "warning",
  check: "good",
};

/** How long each scene is shown at the `reading` pace. */
const READING_MS = 20_000;

/** Prints a story as it is played. */
class TerminalAudience implements Audience {
  readonly #context: CommandContext;
  readonly #pace: Pace;
  readonly #signal: AbortSignal;
  readonly #input: Interface | null;
  readonly #lines: AsyncIterator<string> | null;
  #entered: Promise<unknown> | null = null;

  constructor(context: CommandContext, pace: Pace, signal: AbortSignal) {
    this.#context = context;
    this.#pace = pace;
    this.#signal = signal;
    this.#input =
      pace === "fast" ? null : createInterface({ input: context.stdin, terminal: false });
    this.#lines = this.#input?.[Symbol.asyncIterator]() ?? null;
  }

  hear(passage: Passage): void {
    const { printer } = this.#context;
    const { kind } = passage;
    const tone = TONES[kind];
    if (kind !== "quote" && kind !== "check") printer.line("");
    for (const line of passageLines({ kind, text: printer.hints.in(passage.text) }, COLUMNS)) {
      printer.line(tone === undefined ? line : printer.paint(tone, line));
    }
  }

  async pause(): Promise<void> {
    if (this.#lines === null) return;
    const { printer } = this.#context;
    const isTimed = this.#pace === "reading";
    printer.line(
      printer.paint(
        "dim",
        `  Press Enter to continue${isTimed ? ` (or wait ${READING_MS / 1000} s)` : ""}, Ctrl-C to quit.`,
      ),
    );
    this.#signal.throwIfAborted();
    this.#entered ??= this.#lines.next().then(() => (this.#entered = null));
    const over = new AbortController();
    const { signal } = over;
    const timed = isTimed ? [sleep(READING_MS, null, { signal })] : [];
    await Promise.race([this.#entered, once(this.#signal, "abort", { signal }), ...timed]);
    over.abort();
    this.#signal.throwIfAborted();
  }

  [Symbol.dispose](): void {
    this.#input?.close();
  }
}
