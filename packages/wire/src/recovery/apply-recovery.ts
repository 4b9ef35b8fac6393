import type { BackupSource, BackupSummary } from "../backup/index.ts";
import type { NodeCaller } from "../founding/ask-node.ts";
import { surveyNode } from "../founding/ask-node.ts";
import { InitError } from "../founding/init-error.ts";
import { withRequestTimeout, pauseBeforeRetry } from "../founding/init-steps.ts";
import { restoreCluster } from "../founding/restore-cluster.ts";
import type { NodeId } from "../protocol/ids.ts";
import type { NodeStatus } from "../protocol/node-status.ts";
import type { PlannedSurvivor, RecoveryPlan } from "../protocol/recovery.ts";
import { SurvivorBackup } from "./survivor-backup.ts";
import type { RecoveryTarget } from "./plan-recovery.ts";
import { settleAllOrThrow } from "./plan-recovery.ts";
import type { RecoveryErrorCode } from "./recovery-error.ts";
import { RecoveryError } from "./recovery-error.ts";
import type { Assessment } from "./recovery-plan.ts";
import { assessRecovery, isSealed } from "./recovery-plan.ts";
import type { Survey } from "./survey.ts";
import { surveyNodes, sendRecoverStep } from "./survey.ts";

/**
 * Errors that are retried. They can occur while a node restarts, or when another process is running
 * the same recovery and is further along.
 * - `unreachable`: a surviving node does not reply.
 * - `hidden`: this process cannot reach a member, but a surviving node is still connected to it.
 * - `unfinished`: the new cluster is being bootstrapped, and cannot serve requests yet.
 */
const TRANSIENT_CODES: readonly RecoveryErrorCode[] = ["unreachable", "hidden", "unfinished"];

export interface RecoveryProgress {
  /**
   * `sealing` takes the surviving nodes out of the old cluster. `copying`, `verifying` and `saving`
   * make a backup from the survivor with the most up-to-date log. `founding` bootstraps the new
   * cluster from that backup.
   */
  readonly step: "sealing" | "copying" | "verifying" | "saving" | "founding";
  /** From 0 to 1, or null if the end is not known. */
  readonly fraction: number | null;
}

export interface ApplyOptions extends RecoveryTarget {
  readonly planId: string;
  /** The members that the operator declares lost. They must be exactly those of the plan. */
  readonly lost: readonly NodeId[];
  /** The wall clock in ms since 1970. The recovered cluster's first revision is derived from it. */
  readonly wallMs: () => number;
  /**
   * Called with a backup of the surviving log that the recovery has chosen. At that point the
   * recovery can still be cancelled.
   */
  readonly save?: ((backup: BackupSource) => Promise<unknown>) | undefined;
  readonly onProgress?: ((progress: RecoveryProgress) => void) | undefined;
}

export interface RecoveryResult {
  readonly plan: RecoveryPlan;
  /** The leader of the recovered cluster. */
  readonly leader: NodeStatus;
  /**
   * The backup that the recovered cluster started from. Null if an earlier call had already
   * bootstrapped that cluster.
   */
  readonly copy: BackupSummary | null;
}

/**
 * Recovers from quorum loss (docs/internals/decisions/0032-recovery-is-a-restore.md). First it
 * seals the surviving nodes, which takes them out of the old cluster. Then it bootstraps a new
 * cluster on those nodes, from the most up-to-date of their logs. All state is on the nodes, so the
 * call may be interrupted at any point and repeated from any machine.
 *
 * @throws RecoveryError, or the error of `save`.
 */
export function applyRecovery(options: ApplyOptions): Promise<RecoveryResult> {
  return new Recovery(options).run();
}

class Recovery {
  readonly #options: ApplyOptions;
  readonly #requestOptions: NodeCaller;
  /**
   * The highest progress reported for each step, such as the bytes copied. The deadline is extended
   * only when a step exceeds this value, so a step that keeps starting over still times out.
   */
  readonly #maxProgress = new Map<string, number>();
  #deadlineMs = 0;
  #backupSummary: BackupSummary | null = null;
  #plan: RecoveryPlan | null = null;

  constructor(options: ApplyOptions) {
    this.#options = options;
    this.#requestOptions = withRequestTimeout(options);
  }

  async run(): Promise<RecoveryResult> {
    this.#extendDeadlineOnProgress("start", 1);
    for (;;) {
      try {
        return await this.#attempt();
      } catch (error) {
        if (!(error instanceof RecoveryError && TRANSIENT_CODES.includes(error.code))) throw error;
        if (this.#isPastDeadline) throw error;
      }
      await pauseBeforeRetry(this.#requestOptions);
    }
  }

  async #attempt(): Promise<RecoveryResult> {
    const { endpoints, planId } = this.#options;
    const survivorAddresses = this.#plan?.survivors.map(({ address }) => address) ?? [];
    const survey = await surveyNodes(this.#requestOptions, [...endpoints, ...survivorAddresses]);
    const recoveredNodes = survey.nodes.filter(
      (node) => !isSealed(node) && node.plan?.id === planId,
    );
    const plan = recoveredNodes[0]?.plan ?? null;
    if (plan !== null) {
      const leaderAddress = recoveredNodes.find(({ phase }) => phase === "leader")?.via;
      return {
        plan,
        leader: await this.#requireLeaderStatus(leaderAddress, survey),
        copy: this.#backupSummary,
      };
    }
    const assessment = this.#validatePlan(survey);
    this.#plan = assessment.plan;
    this.#options.onProgress?.({ step: "sealing", fraction: null });
    await settleAllOrThrow(
      assessment.plan.survivors.map((one) => this.#seal(one, assessment.plan)),
    );
    const backup = new SurvivorBackup(this.#requestOptions, assessment.source.log);
    this.#backupSummary = await this.#verifyAndSave(backup);
    const leader = await this.#bootstrap(assessment.plan, backup, this.#backupSummary);
    return { plan: assessment.plan, leader, copy: this.#backupSummary };
  }

  /**
   * Checks that the operator's plan still matches the nodes' state. The error code `moved` means
   * that it does not. This runs before every attempt, because a lost member may have come back in
   * the meantime.
   */
  #validatePlan(survey: Survey): Assessment {
    const { planId, lost } = this.#options;
    const assessment = assessRecovery(survey);
    if (assessment instanceof RecoveryError) throw assessment;
    const { plan } = assessment;
    const undeclaredLostMembers = assessment.lost.filter(({ id }) => !lost.includes(id));
    const hasBegun = this.#plan !== null || survey.nodes.some((node) => node.plan?.id === planId);
    if (plan.id !== planId && hasBegun && undeclaredLostMembers.length > 0) {
      const message = `plan ${planId} cannot go on without ${undeclaredLostMembers.map(({ id }) => id).join(", ")}`;
      throw new RecoveryError(
        "unreachable",
        message,
        undeclaredLostMembers.map(({ why }) => why),
      );
    }
    if (plan.id !== planId) {
      const returnedMembers = assessment.survivors.filter(({ log }) => lost.includes(log.id));
      const why = [
        ...returnedMembers.map(({ log }) => `${log.id} is not lost: it answers at ${log.address}`),
        ...undeclaredLostMembers.map(
          (one) => `${one.id} is not in --lost, and does not answer (${one.why})`,
        ),
      ];
      if (why.length === 0) why.push("a survivor's log has changed, or the plan is mistyped");
      throw new RecoveryError(
        "moved",
        `${planId} is not the plan for the cluster as it is now`,
        why,
      );
    }
    if ([...new Set(lost)].sort().join() !== plan.lost.toSorted().join()) {
      throw new RecoveryError(
        "moved",
        `--lost must list exactly the lost members of plan ${planId}`,
        [`they are: ${plan.lost.join(", ")}`],
      );
    }
    return assessment;
  }

  /** Resolves once the survivor has set its old data aside and accepts connections again. */
  async #seal({ name, address }: PlannedSurvivor, plan: RecoveryPlan): Promise<void> {
    for (;;) {
      const node = await sendRecoverStep(this.#requestOptions, address, "seal", plan);
      if (typeof node !== "string" && node.phase !== "sealing") break;
      if (this.#isPastDeadline) {
        const why = typeof node === "string" ? [node] : [];
        throw new RecoveryError("unreachable", `${name} has not confirmed that it is sealed`, why);
      }
      await pauseBeforeRetry(this.#requestOptions);
    }
    this.#extendDeadlineOnProgress(`seal ${name}`, 1);
  }

  async #verifyAndSave(backup: SurvivorBackup): Promise<BackupSummary> {
    const { save } = this.#options;
    const sizeBytes = await backup.waitUntilWritten((bytes) => {
      this.#reportProgress("copying", bytes, null);
      return !this.#isPastDeadline;
    });
    const summary = await backup.verify(sizeBytes, (at) =>
      this.#reportProgress("verifying", at, sizeBytes),
    );
    const content = backup.readSnapshotChunks(sizeBytes, (at) =>
      this.#reportProgress("saving", at, sizeBytes),
    );
    if (summary.id !== this.#backupSummary?.id) await save?.({ header: summary.header, content });
    return summary;
  }

  async #bootstrap(
    plan: RecoveryPlan,
    backup: SurvivorBackup,
    summary: BackupSummary,
  ): Promise<NodeStatus> {
    const { wallMs, timeoutMs, extraMs } = this.#options;
    const members = plan.survivors.map(({ name, address }) => ({ id: name, address }));
    try {
      const { leader } = await restoreCluster({
        ...this.#requestOptions,
        timeoutMs,
        extraMs,
        endpoints: members.map(({ address }) => address),
        members,
        ignoresInitialCluster: true,
        backup: { ...summary, read: (offset, length) => backup.read(offset, length) },
        wallMs: wallMs(),
        onProgress: ({ node, receivedBytes, writtenBytes }) => {
          this.#extendDeadlineOnProgress(`found ${node}`, receivedBytes + writtenBytes);
          const fraction = Math.min(1, (receivedBytes + writtenBytes) / (2 * summary.sizeBytes));
          this.#options.onProgress?.({ step: "founding", fraction });
        },
      });
      return leader;
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      throw new RecoveryError(
        toRecoveryErrorCode(error),
        error.message,
        error.why,
        error.cause ?? error,
      );
    }
  }

  async #requireLeaderStatus(
    address: string | undefined,
    { failures }: Survey,
  ): Promise<NodeStatus> {
    this.#extendDeadlineOnProgress("founded", 1);
    const node = address === undefined ? null : await surveyNode(this.#requestOptions, address);
    if (node !== null && "status" in node && node.status.role === "leader") return node.status;
    const message = "the new cluster was created, but has no leader yet";
    throw new RecoveryError("unfinished", message, [...failures.values()]);
  }

  #reportProgress(step: RecoveryProgress["step"], bytes: number, totalBytes: number | null): void {
    this.#extendDeadlineOnProgress(step, bytes);
    this.#options.onProgress?.({ step, fraction: totalBytes === null ? null : bytes / totalBytes });
  }

  #extendDeadlineOnProgress(step: string, position: number): void {
    if (position <= (this.#maxProgress.get(step) ?? 0)) return;
    this.#maxProgress.set(step, position);
    this.#deadlineMs = this.#options.stack.nowMs() + this.#options.timeoutMs;
  }

  get #isPastDeadline(): boolean {
    return this.#options.stack.nowMs() >= this.#deadlineMs;
  }
}

function toRecoveryErrorCode({ code }: InitError): RecoveryErrorCode {
  if (code === "denied") return "denied";
  if (code === "unreachable") return "unreachable";
  return code === "noLeader" ? "unfinished" : "refused";
}
