import type { AimedFault, NodeId } from "@quorate/wire";
import { describeFault } from "@quorate/wire";
import { RequestError } from "@quorate/wire/client";
import { Option } from "commander";

import { durationArgument } from "../../shell/command-line.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { type AskedCluster, clientOf } from "./line-request.ts";

/** A fault, and the node that is to have it. */
export interface Aim {
  readonly id: NodeId;
  readonly fault: AimedFault;
}

/** `--for`, of the command that makes a `what`. */
export function forOption(what: string): Option {
  const parse = (text: string): number => {
    const ttlMs = durationArgument(text);
    if (ttlMs >= 1) return ttlMs;
    throw new CommandError("usage", `--for: "${text}" is too short for a ${what}`, {
      why: ["it lasts 1ms or more, at most 24h"],
      try: ["--for 30s", "quorate heal"],
    });
  };
  return new Option("--for <duration>", "heal by itself after this long")
    .default(600_000, "10m")
    .argParser(parse);
}

function endsProcess(fault: AimedFault): boolean {
  return (
    (fault.kind === "gate" && fault.action === "crash") ||
    (fault.kind === "disk" && fault.trouble === "failing")
  );
}

/** Gives all of these faults, and says so. If one is refused, all are ended. */
export async function aimAll(
  asked: AskedCluster,
  aims: readonly Aim[],
  ttlMs: number,
): Promise<void> {
  await using client = clientOf(asked);
  const give = ({ id, fault }: Aim, forMs: number): Promise<void> =>
    client.inspect(asked.nodes.find((node) => node.id === id)?.address ?? "").aim(fault, forMs);
  for (const [at, aim] of aims.entries()) {
    try {
      await give(aim, ttlMs);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      // One that gave no answer may have it all the same.
      await Promise.allSettled(
        aims.slice(0, error.code === "invalid" ? at : at + 1).map((given) => give(given, 0)),
      );
      throw new CommandError(
        error.code === "invalid" ? "usage" : "failed",
        `${aim.id} did not confirm the fault`,
        {
          why: [error.message],
          try:
            error.code === "faultsNotAllowed"
              ? [`start ${aim.id} again with --allow-faults`]
              : ["quorate status", "quorate heal"],
        },
      );
    }
  }
  const { printer } = asked.context;
  for (const { id, fault } of aims) printer.line(`${id} ${describeFault(fault)}.`);
  const doomed = aims.filter(({ fault }) => endsProcess(fault)).map(({ id }) => id);
  const start =
    doomed.length === 0 ? "" : `; once it has struck: quorate start ${doomed.join(" ")}`;
  const undo = printer.paint("dim", printer.hints.in(`Undo: quorate heal${start}`));
  printer.line(
    `That ends by itself after ${formatDuration(ttlMs)}, or with the node's process.   ${undo}`,
  );
  printer.document("FaultResult", {
    faults: aims.map(({ id, fault }) => ({ node: id, ...fault })),
    forMs: ttlMs,
  });
}
