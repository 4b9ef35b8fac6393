import { type CommandLine, durationArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { injectFaults, faultDurationOption } from "./fault-request.ts";
import { SELECTOR_HELP } from "../../target/local-nodes.ts";
import {
  observeTargetWithFaults,
  reachableMembers,
  resolveMembers,
} from "../../target/observed-cluster.ts";

const EXAMPLES = `
Examples:
  quorate disk n2 --slow 80ms
  quorate disk all --full --for 30s
  quorate disk leader --fail

The fault takes effect at the node's next log write. It is simulated: no file is filled or damaged.
Undo: quorate heal; after --fail: quorate start
`;

interface DiskFlags {
  readonly slow?: number;
  readonly full: boolean;
  readonly fail: boolean;
  readonly for: number;
}

async function disk(
  context: CommandContext,
  names: readonly string[],
  flags: DiskFlags,
): Promise<void> {
  const { slow: delayMs = 0, full, fail } = flags;
  if ([delayMs > 0, full, fail].filter(Boolean).length !== 1) {
    throw new CommandError("usage", "disk takes exactly one of --slow, --full and --fail", {
      try: ["quorate disk n1 --slow 80ms"],
    });
  }
  const observed = await observeTargetWithFaults(context);
  const ids = resolveMembers(
    names.flatMap((name) =>
      name === "all" ? reachableMembers(observed).map(({ id }) => id) : name,
    ),
    observed,
  );
  const fault = {
    kind: "disk",
    trouble: full ? "full" : fail ? "failing" : "slow",
    delayMs,
  } as const;
  await injectFaults(
    observed,
    [...new Set(ids)].map((id) => ({ id, fault })),
    flags.for,
  );
}

export function addDiskCommand({ program, runAction }: CommandLine): void {
  program
    .command("disk")
    .summary("simulate a slow, full or failing disk")
    .description("Simulates a slow, full or failing disk on the given nodes.")
    .argument("<nodes...>", SELECTOR_HELP)
    .option("--slow <duration>", "delay each write by this long", durationArgument)
    .option("--full", "block writes, as if the disk were full", false)
    .option("--fail", "fail the next write, which makes the node exit", false)
    .addOption(faultDurationOption("fault"))
    .addHelpText("after", EXAMPLES)
    .action((names: string[], flags: DiskFlags) =>
      runAction((context) => disk(context, names, flags)),
    );
}
