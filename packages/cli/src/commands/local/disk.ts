import { type CommandLine, durationArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { aimAll, forOption } from "./fault-request.ts";
import { look, reachable, resolveMember } from "./line-request.ts";

const EXAMPLES = `
Examples:
  quorate disk n2 --slow 80ms
  quorate disk all --full --for 30s
  quorate disk leader --fail

The node meets the fault when it next writes its log. No file is filled or damaged.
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
    throw new CommandError("usage", "disk takes one of --slow, --full and --fail", {
      try: ["quorate disk n1 --slow 80ms"],
    });
  }
  const asked = await look(context);
  const ids = names.flatMap((name) =>
    name === "all" ? reachable(asked).map(({ id }) => id) : resolveMember(name, asked),
  );
  const fault = {
    kind: "disk",
    trouble: full ? "full" : fail ? "failing" : "slow",
    delayMs,
  } as const;
  await aimAll(
    asked,
    [...new Set(ids)].map((id) => ({ id, fault })),
    flags.for,
  );
}

export function addDiskCommand({ program, act }: CommandLine): void {
  program
    .command("disk")
    .summary("make the disks of nodes slow, full or failing")
    .description("Makes nodes find their disks slow, full or failing.")
    .argument("<nodes...>", "names, leader or all")
    .option("--slow <duration>", "each write takes this much longer", durationArgument)
    .option("--full", "writes wait for room", false)
    .option("--fail", "the next write fails, which ends the node", false)
    .addOption(forOption("fault"))
    .addHelpText("after", EXAMPLES)
    .action((names: string[], flags: DiskFlags) => act((context) => disk(context, names, flags)));
}
