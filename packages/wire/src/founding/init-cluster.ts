import type { NodeId } from "../protocol/ids.ts";
import type { NodeStatus } from "../protocol/node-status.ts";
import type { NodeCaller } from "./ask-node.ts";
import { InitError } from "./init-error.ts";
import type { InitFailure } from "./init-plan.ts";
import { nextStep, waitingStatus } from "./init-plan.ts";
import type { NodeAddresses } from "./init-steps.ts";
import {
  withRequestTimeout,
  checkAuthCommitted,
  timeoutFailure,
  pauseBeforeRetry,
  sendInitStep,
  queryAllStatuses,
} from "./init-steps.ts";

export interface InitOptions extends Omit<NodeCaller, "timeoutMs">, NodeAddresses {
  /** The time limit for the whole of `initCluster`, not for each request. */
  readonly timeoutMs: number;
  /**
   * Returns extra time to add to `timeoutMs`. It is called at each deadline check, so the caller
   * can extend the deadline if the nodes are slow.
   */
  readonly extraMs?: (() => number) | undefined;
}

export interface InitResult {
  /** False if the cluster already existed when the call began. */
  readonly isNew: boolean;
  readonly leader: NodeStatus;
  /** The names of the nodes that have no data yet, and are still waiting to join. */
  readonly waiting: readonly NodeId[];
}

/**
 * Creates a cluster from nodes that have no data, unless a cluster exists, and waits until it can
 * serve. The nodes are first reserved for the new cluster, and then told to create it. All progress
 * is stored on the nodes, so a call may be interrupted at any point, and several calls may run at
 * once. In the code, "found" is the verb "to found", meaning to create a cluster
 * (docs/internals/decisions/0029-founding-is-an-act.md).
 * @throws InitError
 */
export async function initCluster(options: InitOptions): Promise<InitResult> {
  const { stack, timeoutMs } = options;
  const deadlineMs = stack.nowMs() + timeoutMs;
  const nodeCaller = withRequestTimeout(options);
  let hasBegunCreation = false;
  for (;;) {
    const survey = await queryAllStatuses(nodeCaller, options);
    const step = nextStep(survey);
    if (step.kind === "fail") throw new InitError(step);
    let failure: InitFailure | null;
    if (step.kind === "done") {
      failure = await checkAuthCommitted(nodeCaller, step.leader);
      const waiting = survey.nodes.flatMap((node) => waitingStatus(node)?.name ?? []);
      if (failure === null) return { isNew: hasBegunCreation, leader: step.leader.status, waiting };
    } else if (step.kind === "found") {
      failure = await sendInitStep(nodeCaller, survey, "reserve", step.reservation);
      // Failures of the "create" step are ignored. It only needs to succeed on one node: the others
      // then see the new cluster's id on that node, and create their own data directories.
      if (failure === null) await sendInitStep(nodeCaller, survey, "create", step.reservation);
      hasBegunCreation = true;
    } else {
      failure = step;
    }
    if (stack.nowMs() >= deadlineMs + (options.extraMs?.() ?? 0)) {
      throw new InitError(timeoutFailure(failure, hasBegunCreation));
    }
    await pauseBeforeRetry(nodeCaller);
  }
}
