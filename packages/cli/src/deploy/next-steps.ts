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
  const removals = removed.map(
    ({ name }) =>
      `members=$(${admin} member list) && if echo "$members" | grep -q '^${name}[.[:space:]]'; then ${admin} member remove ${name}; fi`,
  );
  const starts = platform.start(running);
  // Hosts are replaced by adding first. A smaller StatefulSet stops pods, which must have left by then.
  const isShrinking = deployment.nodes.length < running.length;
  const untilHealthy = (running.length === 0 ? undefined : platform.waitInUpdate) ?? [
    `${admin} ${UNTIL_HEALTHY}`,
  ];
  // One at a time, so that the others keep their quorum.
  const restarts = (mustRestart ? running.filter((node) => !removed.includes(node)) : [])
    .map((old) => platform.restart(deployment.nodes.find(({ name }) => name === old.name) ?? old))
    .flatMap((commands) => (commands.length === 0 ? [] : [...untilHealthy, ...commands]));
  return [
    ...(isShrinking ? [...removals, ...starts] : [...starts, ...removals]),
    ...restarts,
    ...(running.length === 0 ? [`${admin} init --timeout 1m`] : []),
    ...untilHealthy,
  ];
}

/** The lines to print, which stop at the first failure when they are pasted. */
export function chained(steps: readonly string[]): string[] {
  // Nodes on this machine start in the background, and are stopped by hand in between.
  if (steps.some((step) => step.endsWith("&"))) return [...steps];
  // `set -e` ignores a failure to the left of `&&`, but not that of a subshell.
  return pastedSteps(steps.map((step) => (step.includes(" && ") ? `(${step})` : step)));
}
