import type { BackupSource, BackupSummary } from "../backup/index.ts";
import type { NodeCaller } from "../founding/ask-node.ts";
import { surveyNode } from "../founding/ask-node.ts";
import { InitError } from "../founding/init-error.ts";
import { callerWithin, pause } from "../founding/init-steps.ts";
import { restoreCluster } from "../founding/restore-cluster.ts";
import type { NodeId } from "../protocol/ids.ts";
import type { NodeStatus } from "../protocol/node-status.ts";
import type { PlannedSurvivor, RecoveryPlan } from "../protocol/recovery.ts";
import { NodeCopy } from "./node-copy.ts";
import type { RecoveryTarget } from "./plan-recovery.ts";
import { allOf } from "./plan-recovery.ts";
import type { RecoveryErrorCode } from "./recovery-error.ts";
import { RecoveryError } from "./recovery-error.ts";
import type { Assessment } from "./recovery-plan.ts";
import { assess, isSealed } from "./recovery-plan.ts";
import type { Survey } from "./survey.ts";
import { surveyNodes, takeStep } from "./survey.ts";

/** A node that restarts causes these, and so does a racing call that gets ahead. */
const PASSING: readonly RecoveryErrorCode[] = ["unreachable", "hidden", "unfinished"];

export interface RecoveryProgress {
  readonly step: "sealing" | "copying" | "verifying" | "saving" | "founding";
  /** From 0 to 1, or null if the end is not known. */
  readonly fraction: number | null;
}

export interface ApplyOptions extends RecoveryTarget {
  readonly planId: string;
  /** The members that the operator declares lost. They must be exactly those of the plan. */
  readonly lost: readonly NodeId[];
  /** The time of day in ms since 1970, from which the first revision is derived. */
  readonly wallMs: () => number;
  /** Receives the copy, before the point from which the recovery cannot be cancelled. */
  readonly save?: ((copy: BackupSource) => Promise<unknown>) | undefined;
  readonly onProgress?: ((progress: RecoveryProgress) => void) | undefined;
}

export interface RecoveryResult {
  readonly plan: RecoveryPlan;
  /** The leader of the new lineage. */
  readonly leader: NodeStatus;
  /** What it began with. Null if an earlier call had already founded it. */
  readonly copy: BackupSummary | null;
}

/**
 * Seals the survivors, and founds a new lineage on them from the best log
 * (docs/internals/decisions/0032-recovery-is-a-restore.md). All state is on the nodes, so it may be
 * interrupted at any point and repeated from anywhere.
 *
 * @throws RecoveryError, or the error of `save`.
 */
export function applyRecovery(options: ApplyOptions): Promise<RecoveryResult> {
  return new Recovery(options).run();
}

class Recovery {
  readonly #options: ApplyOptions;
  readonly #caller: NodeCaller;
  /** The furthest point of each step, so that starting over is no progress. */
  readonly #reached = new Map<string, number>();
  #deadlineMs = 0;
  #copy: BackupSummary | null = null;
  #plan: RecoveryPlan | null = null;

  constructor(options: ApplyOptions) {
    this.#options = options;
    this.#caller = callerWithin(options);
  }

  async run(): Promise<RecoveryResult> {
    this.#advanced("start", 1);
    for (;;) {
      try {
        return await this.#attempt();
      } catch (error) {
        if (!(error instanceof RecoveryError && PASSING.includes(error.code))) throw error;
        if (this.#isLate) throw error;
      }
      await pause(this.#caller);
    }
  }

  async #attempt(): Promise<RecoveryResult> {
    const { endpoints, planId } = this.#options;
    const known = this.#plan?.survivors.map(({ address }) => address) ?? [];
    const survey = await surveyNodes(this.#caller, [...endpoints, ...known]);
    const founded = survey.nodes.filter((node) => !isSealed(node) && node.plan?.id === planId);
    const plan = founded[0]?.plan ?? null;
    if (plan !== null) {
      const via = founded.find(({ phase }) => phase === "leader")?.via;
      return { plan, leader: await this.#servingLeader(via, survey), copy: this.#copy };
    }
    const assessment = this.#confirm(survey);
    this.#plan = assessment.plan;
    this.#options.onProgress?.({ step: "sealing", fraction: null });
    await allOf(assessment.plan.survivors.map((one) => this.#seal(one, assessment.plan)));
    const copy = new NodeCopy(this.#caller, assessment.source.log);
    this.#copy = await this.#check(copy);
    const leader = await this.#found(assessment.plan, copy, this.#copy);
    return { plan: assessment.plan, leader, copy: this.#copy };
  }

  /** Checked before every attempt: a lost member may have come back in the meantime. */
  #confirm(survey: Survey): Assessment {
    const { planId, lost } = this.#options;
    const assessment = assess(survey);
    if (assessment instanceof RecoveryError) throw assessment;
    const { plan } = assessment;
    const undeclared = assessment.lost.filter(({ id }) => !lost.includes(id));
    const hasBegun = this.#plan !== null || survey.nodes.some((node) => node.plan?.id === planId);
    if (plan.id !== planId && hasBegun && undeclared.length > 0) {
      const what = `plan ${planId} cannot go on without ${undeclared.map(({ id }) => id).join(", ")}`;
      throw new RecoveryError(
        "unreachable",
        what,
        undeclared.map(({ why }) => why),
      );
    }
    if (plan.id !== planId) {
      const back = assessment.survivors.filter(({ log }) => lost.includes(log.id));
      const why = [
        ...back.map(({ log }) => `${log.id} is not lost: it answers at ${log.address}`),
        ...undeclared.map((one) => `${one.id} is not in --lost, and does not answer (${one.why})`),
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

  /** Resolves once the survivor has set its data aside, and listens again. */
  async #seal({ name, address }: PlannedSurvivor, plan: RecoveryPlan): Promise<void> {
    for (;;) {
      const node = await takeStep(this.#caller, address, "seal", plan);
      if (typeof node !== "string" && node.phase !== "sealing") break;
      if (this.#isLate) {
        const why = typeof node === "string" ? [node] : [];
        throw new RecoveryError("unreachable", `${name} has not confirmed that it is sealed`, why);
      }
      await pause(this.#caller);
    }
    this.#advanced(`seal ${name}`, 1);
  }

  async #check(copy: NodeCopy): Promise<BackupSummary> {
    const { save } = this.#options;
    const sizeBytes = await copy.whenWritten((bytes) => {
      this.#report("copying", bytes, null);
      return !this.#isLate;
    });
    const summary = await copy.verify(sizeBytes, (at) => this.#report("verifying", at, sizeBytes));
    const content = copy.content(sizeBytes, (at) => this.#report("saving", at, sizeBytes));
    if (summary.id !== this.#copy?.id) await save?.({ header: summary.header, content });
    return summary;
  }

  async #found(plan: RecoveryPlan, copy: NodeCopy, summary: BackupSummary): Promise<NodeStatus> {
    const { wallMs, timeoutMs, extraMs } = this.#options;
    const members = plan.survivors.map(({ name, address }) => ({ id: name, address }));
    try {
      const { leader } = await restoreCluster({
        ...this.#caller,
        timeoutMs,
        extraMs,
        endpoints: members.map(({ address }) => address),
        members,
        ignoresInitialCluster: true,
        backup: { ...summary, read: (offset, length) => copy.read(offset, length) },
        wallMs: wallMs(),
        onProgress: ({ node, receivedBytes, writtenBytes }) => {
          this.#advanced(`found ${node}`, receivedBytes + writtenBytes);
          const fraction = Math.min(1, (receivedBytes + writtenBytes) / (2 * summary.sizeBytes));
          this.#options.onProgress?.({ step: "founding", fraction });
        },
      });
      return leader;
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      throw new RecoveryError(codeOf(error), error.message, error.why, error.cause ?? error);
    }
  }

  async #servingLeader(address: string | undefined, { silent }: Survey): Promise<NodeStatus> {
    this.#advanced("founded", 1);
    const node = address === undefined ? null : await surveyNode(this.#caller, address);
    if (node !== null && "status" in node && node.status.role === "leader") return node.status;
    const what = "the new lineage is founded, but has no leader yet";
    throw new RecoveryError("unfinished", what, [...silent.values()]);
  }

  #report(step: RecoveryProgress["step"], bytes: number, totalBytes: number | null): void {
    this.#advanced(step, bytes);
    this.#options.onProgress?.({ step, fraction: totalBytes === null ? null : bytes / totalBytes });
  }

  #advanced(step: string, position: number): void {
    if (position <= (this.#reached.get(step) ?? 0)) return;
    this.#reached.set(step, position);
    this.#deadlineMs = this.#options.stack.nowMs() + this.#options.timeoutMs;
  }

  get #isLate(): boolean {
    return this.#options.stack.nowMs() >= this.#deadlineMs;
  }
}

function codeOf({ code }: InitError): RecoveryErrorCode {
  if (code === "denied") return "denied";
  if (code === "unreachable") return "unreachable";
  return code === "noLeader" ? "unfinished" : "refused";
}
