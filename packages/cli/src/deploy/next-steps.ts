import { pastedSteps } from "../shell/pasted-steps.ts";
import { type PlannedNode, UNTIL_HEALTHY } from "./deployment.ts";
import type { Platform } from "./platforms.ts";

/**
 * The commands that bring a cluster with the nodes `running` to what its folder describes.
 *
 * @param mustRestart whether the nodes that stay are restarted with the folder's files.
 */
export function nextSteps(
  platform: Platform,
  running: readonly PlannedNode[],
  mustRestart: boolean,
): string[] {
  const { admin, deployment } = platform;
  const removed = running.filter((old) => deployment.nodes.every(({ name }) => name !== old.name));
  // The folder does not show whether the operator has removed a member already.
  const removals = removed.flatMap((node) => [
    `members=$(${admin} member list) && if echo "$members" | grep -q '^${node.name}[.[:space:]]'; then ${admin} member remove ${node.name}; fi`,
    ...(platform.stop === undefined ? [] : [platform.stop(node)]),
  ]);
  const added = deployment.nodes.filter((node) => running.every(({ name }) => name !== node.name));
  const joins = removed.length === 0 ? [] : added.map((node) => untilVoter(admin, node));
  const starts = platform.start(running);
  // Hosts are replaced by adding first. A smaller StatefulSet stops pods, which must have left by then.
  const removesFirst = platform.stop === undefined && added.length === 0;
  const untilHealthy = (running.length === 0 ? undefined : platform.waitInUpdate) ?? [
    `${admin} ${UNTIL_HEALTHY}`,
  ];
  // One at a time, so that the others keep their quorum.
  const restarts = (mustRestart ? deployment.nodes : (platform.moved ?? []))
    .filter((node) => !added.includes(node))
    .map((node) => platform.restart(node))
    .flatMap((commands) => (commands.length === 0 ? [] : [...untilHealthy, ...commands]));
  return [
    ...(removesFirst ? [...removals, ...starts] : [...starts, ...joins, ...removals]),
    ...restarts,
    ...(running.length === 0 ? [`${admin} init --timeout 1m`] : []),
    ...untilHealthy,
  ];
}

/** A wait for a healthy cluster would never end if the member to be removed is down. */
function untilVoter(admin: string, { name }: PlannedNode): string {
  const votes = `${admin} member list | cut -f 1,3 | grep -q '^${name}[.[:space:]].*voter'`;
  return `(for try in $(seq 150); do if ${votes}; then exit; fi; sleep 2; done; echo 'error: ${name} is not a voter yet: see quorate status'; exit 1)`;
}

/** The lines to print, which stop at the first failure when they are pasted. */
export function chained(steps: readonly string[]): string[] {
  // Nodes on this machine start in the background. In a subshell, they would not be the user's jobs.
  if (steps.some((step) => step.endsWith("&"))) {
    return steps
      .map((step) => (step.endsWith("&") ? `{ ${step} }` : step))
      .join(" &&\n")
      .split("\n");
  }
  // `set -e` ignores a failure to the left of `&&`, but not that of a subshell.
  return pastedSteps(steps.map((step) => (step.includes(" && ") ? `(${step})` : step)));
}
