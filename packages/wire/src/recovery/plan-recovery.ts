import type { NodeCaller } from "../founding/ask-node.ts";
import type { InitOptions } from "../founding/init-cluster.ts";
import { withRequestTimeout, pauseBeforeRetry } from "../founding/init-steps.ts";
import type { NodeId } from "../protocol/ids.ts";
import type { RecoveryErrorCode } from "./recovery-error.ts";
import { RecoveryError } from "./recovery-error.ts";
import type { Assessment } from "./recovery-plan.ts";
import { assessRecovery, isSealed, checkSameCluster } from "./recovery-plan.ts";
import type { Survey } from "./survey.ts";
import { surveyNodes, sendRecoverStep } from "./survey.ts";

/**
 * A recovery builds a new cluster from the surviving nodes of a cluster that has lost its quorum.
 * Just after the loss, planning a recovery can fail with transient errors. This table says how long
 * to retry each error code.
 * - `quorum`: the cluster still seems to have a quorum, but its leader may be about to step down.
 * - `unfinished`: a recovered cluster exists, but cannot serve yet.
 * - `hidden`: this client cannot reach a member, but a surviving node still reports a connection to
 * that member. If the member has lost power, the survivor soon notices the missing pings.
 */
const RETRY_MS_BY_CODE: Partial<Record<RecoveryErrorCode, number>> = {
  quorum: 2000,
  unfinished: 2000,
  hidden: 15_000,
};

export interface RecoveryTarget extends NodeCaller, Pick<InitOptions, "extraMs"> {
  readonly endpoints: readonly string[];
  /** The call fails after this long without progress. */
  readonly timeoutMs: number;
  /**
   * Adjusts how long a transient error is retried. A cluster with the `slow` setting needs longer:
   * its messages are delayed on purpose, so its leader takes longer to step down.
   */
  readonly paced?: (usualMs: number) => number;
}

/**
 * Finds out how the cluster could be recovered, without changing anything.
 * @throws RecoveryError if the cluster cannot be recovered, or does not need to be.
 */
export async function planRecovery(target: RecoveryTarget): Promise<Assessment> {
  const { stack, endpoints, timeoutMs } = target;
  const caller = withRequestTimeout(target);
  const beganMs = stack.nowMs();
  for (;;) {
    const outcome = assessRecovery(await surveyNodes(caller, endpoints));
    if (!(outcome instanceof RecoveryError)) return outcome;
    const retryMs = RETRY_MS_BY_CODE[outcome.code] ?? 0;
    const waitMaxMs = Math.min(
      target.paced?.(retryMs) ?? retryMs,
      timeoutMs + (target.extraMs?.() ?? 0),
    );
    if (stack.nowMs() - beganMs >= waitMaxMs) throw outcome;
    await pauseBeforeRetry(caller);
  }
}

/**
 * Cancels an unfinished recovery. A recovery first takes the surviving nodes out of service, which
 * is called sealing them. This function returns each reachable sealed node to its old cluster,
 * waits until all are members again, and returns their ids. A node that has promised to bootstrap
 * the new cluster cannot return, and is passed to `onStranded`.
 * @throws RecoveryError `reserved` if the old cluster has no quorum without such nodes, or
 * `mismatch` if the nodes do not belong to the same cluster.
 */
export async function cancelRecovery(
  target: RecoveryTarget,
  onStranded?: (id: NodeId) => void,
): Promise<NodeId[]> {
  const { stack, endpoints, timeoutMs } = target;
  const caller = withRequestTimeout(target);
  const deadlineMs = stack.nowMs() + timeoutMs;
  const survey = await surveyNodes(caller, endpoints);
  const { nodes, failures } = survey;
  if (nodes.length === 0) {
    const what = "no node that has the cluster's data is reachable";
    throw new RecoveryError("unreachable", what, [...failures.values()]);
  }
  const sealed = nodes.filter((node) => isSealed(node) && node.phase !== "reserved");
  const reservedIds = nodes.filter(({ phase }) => phase === "reserved").map(({ log }) => log.id);
  if (reservedIds.length > 0 && !hasUnreservedQuorum(survey)) {
    throw new RecoveryError("reserved", "it is too late to cancel the recovery", [
      `${reservedIds.join(", ")} may already have created the new cluster`,
    ]);
  }
  const mismatch = checkSameCluster(nodes);
  if (mismatch !== null) throw mismatch;
  const unseal = async (address: string): Promise<void> => {
    for (;;) {
      const nodeOrErrorText = await sendRecoverStep(caller, address, "unseal");
      if (typeof nodeOrErrorText !== "string" && !isSealed(nodeOrErrorText)) return;
      if (stack.nowMs() >= deadlineMs) {
        const why = typeof nodeOrErrorText === "string" ? [nodeOrErrorText] : [];
        throw new RecoveryError("unreachable", `${address} is not a member again yet`, why);
      }
      await pauseBeforeRetry(caller);
    }
  };
  await settleAllOrThrow(sealed.map(({ via }) => unseal(via)));
  for (const id of reservedIds) onStranded?.(id);
  return sealed.map(({ log }) => log.id);
}

/** Asks the plan, so that cancelling is possible whenever planning is refused as needless. */
function hasUnreservedQuorum(survey: Survey): boolean {
  const outcome = assessRecovery(survey);
  return outcome instanceof RecoveryError && ["quorum", "sealedQuorum"].includes(outcome.code);
}

/** Like `Promise.all`, but waits for every promise to settle before it rejects. */
export async function settleAllOrThrow(steps: readonly Promise<void>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(steps)) {
    if (outcome.status === "rejected") throw outcome.reason;
  }
}
