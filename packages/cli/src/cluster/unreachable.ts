import type { ClusterReport } from "./cluster-report.ts";
import { repairCommands } from "./cluster-wording.ts";
import type { Target } from "../shell/context.ts";
import { CommandError } from "../shell/errors.ts";

/** The rule of a target that nobody named: there is no cluster on this machine either. */
export const DEFAULT_RULE = "the default: no --endpoints, no QUORATE_ENDPOINTS, no local cluster";

/** Somebody new has most likely not started a cluster yet. */
export function firstSteps({ rule }: Target): string[] {
  return rule === DEFAULT_RULE ? ["quorate up"] : [];
}

/** The error of a command that needs an answer from a node. */
export function noNodeAnswers(target: Target, { nodes }: ClusterReport): CommandError {
  return new CommandError("unreachable", "no node answers", {
    why: [`endpoints: ${target.rule}`],
    try: [...repairCommands(nodes), ...firstSteps(target), "quorate ps -a"],
  });
}
