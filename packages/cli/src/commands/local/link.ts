import type { WeakLink } from "@quorate/wire";
import { plainSpelling } from "@quorate/wire/text";

import { type CommandLine, durationArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { type Aim, aimAll, forOption } from "./fault-request.ts";
import { look, resolveMember } from "./line-request.ts";

const EXAMPLES = `
Examples:
  quorate link n1 n2 --drop 10%
  quorate link n1 n2 --delay 50ms±10             or 50ms+-10
  quorate link leader n3 --drop 100% --one-way   only what the leader sends

Messages keep their order. Undo: quorate heal
`;

interface LinkFlags {
  readonly drop?: number;
  readonly delay?: Pick<WeakLink, "delayMs" | "jitterMs">;
  readonly oneWay: boolean;
  readonly for: number;
}

function dropArgument(text: string): number {
  const percent = Number(
    /^(\d+(?:[.,]\d+)?) ?%$/u.exec(plainSpelling(text))?.[1]?.replace(",", "."),
  );
  if (percent <= 100) return percent / 100;
  throw new CommandError("usage", `--drop: "${text}" is not a share from 0% to 100%`, {
    try: ["--drop 10%"],
  });
}

/** `50ms`, `50ms±10`, `50±10ms`, `1s+-200ms`: a number without a unit has that of the other. */
function delayArgument(text: string): LinkFlags["delay"] {
  const unit = /[a-z]+/iu.exec(text)?.[0] ?? "";
  const parts = /^(.*?)(?:±|\+\/?-)(.*)$/u.exec(text)?.slice(1) ?? [text];
  const [delayMs = 0, jitterMs = 0] = parts.map((part) =>
    durationArgument(/\d\s*$/u.test(part) ? part.trim() + unit : part),
  );
  return { delayMs, jitterMs };
}

async function link(
  context: CommandContext,
  names: readonly string[],
  flags: LinkFlags,
): Promise<void> {
  const harm = { dropRate: flags.drop ?? 0, delayMs: 0, jitterMs: 0, ...flags.delay };
  if (harm.dropRate === 0 && harm.delayMs === 0) {
    throw new CommandError("usage", "link needs a --drop or a --delay above 0", {
      try: ["quorate link n1 n2 --drop 10%", "quorate heal"],
    });
  }
  const asked = await look(context);
  const [first = "", second = ""] = names.map((name) => resolveMember(name, asked));
  const sent = (id: string, peer: string): Aim => ({
    id,
    fault: { kind: "link", direction: "to", peer, ...harm },
  });
  await aimAll(
    asked,
    [sent(first, second), ...(flags.oneWay ? [] : [sent(second, first)])],
    flags.for,
  );
}

export function addLinkCommand({ program, act }: CommandLine): void {
  program
    .command("link")
    .summary("make the line between two nodes lose or delay messages")
    .description("Makes the line between two nodes lose or delay messages.")
    .argument("<node>", "its name, or leader")
    .argument("<peer>", "the other end")
    .option("--drop <percent>", "share of the messages that is lost", dropArgument)
    .option("--delay <duration>", "by how much the others are late: 50ms, 50ms±10", delayArgument)
    .option("--one-way", "only what the first node sends", false)
    .addOption(forOption("fault"))
    .addHelpText("after", EXAMPLES)
    .action((node: string, peer: string, flags: LinkFlags) =>
      act((context) => link(context, [node, peer], flags)),
    );
}
