import type { NodeId } from "../protocol/ids.ts";
import type { NodeStatus } from "../protocol/node-status.ts";
import type { NodeCaller } from "./ask-node.ts";
import { InitError } from "./init-error.ts";
import type { Obstacle } from "./init-plan.ts";
import { nextStep, waitingOf } from "./init-plan.ts";
import type { Whereabouts } from "./init-steps.ts";
import {
  callerWithin,
  checkAuthentication,
  failureOf,
  pause,
  send,
  surveyAll,
} from "./init-steps.ts";

export interface InitOptions extends Omit<NodeCaller, "timeoutMs">, Whereabouts {
  /** For the whole call. */
  readonly timeoutMs: number;
  /** By how much the timeout has grown, now that the nodes have turned out to be slow. */
  readonly extraMs?: (() => number) | undefined;
}

export interface InitResult {
  /** False if the cluster already existed when the call began. */
  readonly isNew: boolean;
  readonly leader: NodeStatus;
  /** The names of blank nodes that are still waiting to join. */
  readonly waiting: readonly NodeId[];
}

/**
 * Founds a cluster of blank nodes unless one exists, and waits until it can serve
 * (docs/internals/decisions/0029-founding-is-an-act.md). The caller keeps no state, so it may be
 * interrupted at any point, and several may run at once.
 *
 * @throws InitError
 */
export async function initCluster(options: InitOptions): Promise<InitResult> {
  const { stack, timeoutMs } = options;
  const deadlineMs = stack.nowMs() + timeoutMs;
  const caller = callerWithin(options);
  let isNew = false;
  for (;;) {
    const survey = await surveyAll(caller, options);
    const step = nextStep(survey);
    if (step.kind === "fail") throw new InitError(step);
    let obstacle: Obstacle | null;
    if (step.kind === "done") {
      obstacle = await checkAuthentication(caller, step.leader);
      const waiting = survey.nodes.flatMap((node) => waitingOf(node)?.name ?? []);
      if (obstacle === null) return { isNew, leader: step.leader.status, waiting };
    } else if (step.kind === "found") {
      obstacle = await send(caller, survey, "reserve", step.reservation);
      // One node is enough: the others create their directories when they see its origin.
      if (obstacle === null) await send(caller, survey, "create", step.reservation);
      isNew = true;
    } else {
      obstacle = step;
    }
    if (stack.nowMs() >= deadlineMs + (options.extraMs?.() ?? 0)) {
      throw new InitError(failureOf(obstacle, isNew));
    }
    await pause(caller);
  }
}
