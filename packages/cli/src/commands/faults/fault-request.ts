import { type AimedFault, describeFault, type NodeId } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { Option } from "commander";

import { routeToNode } from "../../cluster/observation/balanced-endpoint.ts";
import { explainDenial } from "../../connection/denial.ts";
import { durationArgument } from "../../input/command-line.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import {
  type ObservedCluster,
  createNodeClient,
  reportsOf,
} from "../../target/observed-cluster.ts";

/**
 * A fault, and the one node to inject it into. For example, a `disk` fault makes the node's disk
 * misbehave. A `gate` fault watches for certain messages, and then holds them, drops them or
 * crashes the node.
 */
export interface FaultInjection {
  readonly id: NodeId;
  readonly fault: AimedFault;
}

/** The `--for` option. `faultName` names the fault in error messages. */
export function faultDurationOption(faultName: string): Option {
  const parse = (text: string): number => {
    const ttlMs = durationArgument(text);
    if (ttlMs >= 1) return ttlMs;
    throw new CommandError("usage", `--for: "${text}" is too short for a ${faultName}`, {
      why: ["the duration must be between 1ms and 24h"],
      try: ["--for 30s", "quorate heal"],
    });
  };
  return new Option("--for <duration>", "heal automatically after this long")
    .default(600_000, "10m")
    .argParser(parse);
}

function crashesNode(fault: AimedFault): boolean {
  return (
    (fault.kind === "gate" && fault.action === "crash") ||
    (fault.kind === "disk" && fault.trouble === "failing")
  );
}

/** Injects the faults and prints them. If one fails, those already injected are cleared. */
export async function injectFaults(
  observed: ObservedCluster,
  injections: readonly FaultInjection[],
  ttlMs: number,
): Promise<void> {
  // `Infinity` lets each request use the whole --timeout. Every node must confirm its fault, and a
  // busy node may be slow to reply.
  await using client = await createNodeClient(observed, Infinity);
  const inject = async ({ id, fault }: FaultInjection, durationMs: number): Promise<void> => {
    const [node] = reportsOf(observed, [{ id }]);
    await client
      .inspect(node === undefined ? "" : await routeToNode(client, node))
      .aim(fault, durationMs);
  };
  for (const [at, injection] of injections.entries()) {
    try {
      await inject(injection, ttlMs);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      // Roll back by injecting each fault again with a duration of 0. A node that did not reply may
      // still have applied its fault. So roll back the failed injection too, unless it was rejected
      // as invalid.
      for (const injected of injections.slice(0, error.code === "invalid" ? at : at + 1)) {
        await inject(injected, 0).catch(() => undefined);
      }
      throw (
        explainDenial(error, observed.target) ??
        new CommandError(
          error.code === "invalid" ? "usage" : "failed",
          `${injection.id} did not confirm the fault`,
          {
            why: [error.message],
            try:
              error.code === "faultsNotAllowed"
                ? [`restart ${injection.id} with --allow-faults`]
                : ["quorate status", "quorate heal"],
          },
        )
      );
    }
  }
  const { printer } = observed.context;
  for (const { id, fault } of injections) printer.line(`${id} ${describeFault(fault)}.`);
  const crashingNodeIds = injections.filter(({ fault }) => crashesNode(fault)).map(({ id }) => id);
  const restartHint =
    crashingNodeIds.length === 0
      ? ""
      : `\nAfter the crash: quorate start ${crashingNodeIds.join(" ")}`;
  const undo = printer.paint("dim", printer.hints.rewrite(`Undo: quorate heal${restartHint}`));
  printer.line(
    `The fault expires after ${formatDuration(ttlMs)}, or when the node exits.   ${undo}`,
  );
  printer.printJsonDocument("FaultResult", {
    faults: injections.map(({ id, fault }) => ({ node: id, ...fault })),
    forMs: ttlMs,
  });
}
