import type { WeakLink } from "@quorate/wire";
import { plainSpelling } from "@quorate/wire/text";

import { type CommandLine, durationArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { type FaultInjection, injectFaults, faultDurationOption } from "./fault-request.ts";
import {
  MEMBER_HELP,
  observeTargetWithFaults,
  resolveMembers,
} from "../../target/observed-cluster.ts";

const EXAMPLES = `
Examples:
  quorate link n1 n2 --drop 10%
  quorate link n1 n2 --delay 50ms±10                   or 50ms+-10
  quorate link leader follower --drop 100% --one-way   only what the leader sends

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
  throw new CommandError("usage", `--drop: "${text}" is not a percentage from 0% to 100%`, {
    try: ["--drop 10%"],
  });
}

/**
 * Parses a delay with optional jitter: `50ms`, `50ms±10`, `50±10ms` or `1s+-200ms`. If only one of
 * the two numbers has a unit, it applies to both.
 */
function delayArgument(text: string): LinkFlags["delay"] {
  const unit = /[a-z]+/iu.exec(text)?.[0] ?? "";
  const parts = /^(.*?)(?:±|\+\/?-)(.*)$/u.exec(text)?.slice(1) ?? [text];
  const [delayMs = 0, jitterMs = 0] = parts.map((part) =>
    durationArgument(/\d\s*$/u.test(part) ? part.trim() + unit : part),
  );
  return { delayMs, jitterMs };
}

async function impairLink(
  context: CommandContext,
  names: readonly string[],
  flags: LinkFlags,
): Promise<void> {
  const impairment = { dropRate: flags.drop ?? 0, delayMs: 0, jitterMs: 0, ...flags.delay };
  if (impairment.dropRate === 0 && impairment.delayMs === 0) {
    throw new CommandError("usage", "link needs a --drop or a --delay above 0", {
      try: ["quorate link n1 n2 --drop 10%", "quorate heal"],
    });
  }
  const observed = await observeTargetWithFaults(context);
  const [nodeId = "", peerId = ""] = resolveMembers(names, observed);
  if (nodeId === peerId) {
    throw new CommandError("usage", `link needs two different nodes, but both are ${nodeId}`, {
      try: [
        observed.nodes.length > 1
          ? "quorate link leader follower --delay 50ms"
          : "quorate add-node",
      ],
    });
  }
  const outboundFault = (id: string, peer: string): FaultInjection => ({
    id,
    fault: { kind: "link", direction: "to", peer, ...impairment },
  });
  await injectFaults(
    observed,
    [outboundFault(nodeId, peerId), ...(flags.oneWay ? [] : [outboundFault(peerId, nodeId)])],
    flags.for,
  );
}

export function addLinkCommand({ program, runAction }: CommandLine): void {
  program
    .command("link")
    .summary("drop or delay messages between two nodes")
    .description("Makes the link between two nodes drop or delay messages.")
    .argument("<node>", MEMBER_HELP)
    .argument("<peer>", `the other end: ${MEMBER_HELP}`)
    .option("--drop <percent>", "percentage of messages to drop", dropArgument)
    .option(
      "--delay <duration>",
      "delay per message, with optional jitter: 50ms, 50ms±10",
      delayArgument,
    )
    .option("--one-way", "affect only messages from <node> to <peer>", false)
    .addOption(faultDurationOption("fault"))
    .addHelpText("after", EXAMPLES)
    .action((node: string, peer: string, flags: LinkFlags) =>
      runAction((context) => impairLink(context, [node, peer], flags)),
    );
}
