import type {
  CopyReply,
  ErrorReply,
  ReadCopyRequest,
  RecoverReply,
  RecoverRequest,
  Reservation,
  SurvivorState,
  WaitingStatus,
} from "@quorate/wire";
import type { Log } from "../reports/log.ts";
import { StorageError } from "../storage/index.ts";
import type { RecoveryBackupWriter } from "./recovery-backup-writer.ts";
import { conflictRefusal } from "../service/recovery-handler.ts";
import type { SealedData, SecurityFlags } from "../storage/directory/seal.ts";
import { formatApplyCommand, checkSurvivor } from "../storage/directory/seal.ts";
import type { PeerRows } from "../storage/directory/waiting-directory.ts";

const CHUNK_BYTES = 1024 * 1024;

type Refusal = Pick<ErrorReply, "code" | "message">;

/**
 * After a cluster loses its quorum, `quorate recover` creates a new cluster from the surviving
 * nodes' data. Meanwhile, each survivor belongs to no cluster, and waits with its port open.
 * Through this handle, {@link SealedNode} reads the waiting node's status and can stop the node.
 */
interface WaitingNodeHandle {
  readonly status: WaitingStatus;
  readonly isStopped: boolean;
  stop(): void;
}

export interface SealedNodeOptions {
  /** The data that the node had as a member, preserved for the recovery. */
  readonly sealedData: SealedData;
  /** Writes that data as a backup, from which the new cluster is restored. */
  readonly backupWriter: RecoveryBackupWriter;
  readonly log: Log;
  /**
   * Called when the recovery is cancelled and the waiting node has stopped. The owner then closes
   * the port, and restarts the node as a member of its old cluster.
   */
  readonly onUnsealed: () => void;
}

/**
 * Serves recovery requests on a node that survived its cluster's loss of quorum. The node is
 * "sealed": it no longer takes part in Raft, and its data is frozen, so that a new cluster can be
 * restored from that data. An on-disk record, called the seal, marks the node as sealed and holds
 * the recovery plan (docs/internals/decisions/0032-recovery-is-a-restore.md).
 */
export class SealedNode {
  readonly #options: SealedNodeOptions;

  constructor(options: SealedNodeOptions) {
    this.#options = options;
  }

  /** Why the node is waiting. Completes a sentence that starts with the node's name. */
  get waitingReason(): string {
    return `has stopped serving for a recovery that has not finished: run ${formatApplyCommand(this.#options.sealedData.seal.plan)}`;
  }

  /**
   * The security settings that the node had as a member. They still apply, so that the frozen data
   * stays protected.
   */
  get securityFlags(): SecurityFlags {
    return this.#options.sealedData.seal.flags;
  }

  /**
   * The database rows that record which members have the `hold-upgrades` setting. With that
   * setting, a cluster keeps its old data format until an operator finishes the upgrade. The new
   * cluster must inherit these rows, even if those members are lost.
   */
  get upgradeHoldRows(): PeerRows {
    return this.#options.sealedData.seal.hold ?? [];
  }

  /**
   * Whether the node may accept a reservation, which is a promise to be an initial member of a new
   * cluster. There are two conditions:
   * - The new cluster is restored from a backup. An empty cluster must never replace the node's
   * data.
   * - Its initial members (`founders`) are exactly the survivors in the recovery plan.
   */
  allowsReservation({ founders, restore }: Reservation): boolean {
    const names = this.#options.sealedData.seal.plan.survivors.map(({ name }) => name);
    return restore !== undefined && founders.map(({ id }) => id).join() === names.join();
  }

  /**
   * Handles a recovery step (`Recover`), or a request for a chunk of the node's backup
   * (`ReadCopy`). Calls `reply` exactly once, possibly asynchronously.
   */
  serve(
    request: RecoverRequest | ReadCopyRequest,
    node: WaitingNodeHandle,
    reply: (reply: RecoverReply | CopyReply | Refusal) => void,
  ): void {
    if (request.type === "Recover") reply(this.#recover(request, node));
    else void this.#readBackupChunk(request).then(reply);
  }

  #recover(
    { requestId, step, plan }: RecoverRequest,
    node: WaitingNodeHandle,
  ): RecoverReply | Refusal {
    if (node.isStopped) return { code: "stopping", message: "it is about to reopen its port" };
    try {
      const refusal =
        step === "inspect" ? null : step === "seal" ? this.#replacePlan(plan) : this.#unseal(node);
      return refusal ?? { type: "RecoverReply", requestId, state: this.#state(node) };
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return conflictRefusal(`${error.subject} ${error.verb}`);
    }
  }

  /**
   * Reads one chunk of the backup of the node's data. A failure is returned as a refusal, so the
   * promise never rejects.
   */
  async #readBackupChunk({ requestId, offset }: ReadCopyRequest): Promise<CopyReply | Refusal> {
    const { sealedData, backupWriter } = this.#options;
    try {
      const sizeBytes = backupWriter.getSizeOrStartWriting();
      const hasDataAtOffset = offset < (sizeBytes ?? 0);
      const data = hasDataAtOffset
        ? await sealedData.readCopy(offset, CHUNK_BYTES)
        : new Uint8Array();
      return {
        type: "CopyReply",
        requestId,
        sizeBytes,
        workedBytes: backupWriter.processedBytes,
        data,
      };
    } catch (error) {
      return conflictRefusal(
        `${sealedData.seal.log.name} cannot copy its data: ${(error as Error).message}`,
      );
    }
  }

  #state(node: WaitingNodeHandle): SurvivorState {
    const { log, plan } = this.#options.sealedData.seal;
    const sealedPhase = node.status.reservation === null ? "sealed" : "reserved";
    return { phase: node.isStopped ? "sealing" : sealedPhase, log, connected: [], plan };
  }

  /**
   * Replaces the recovery plan. If the node has already promised to join a new cluster under the
   * old plan, that promise still holds. The node may then be unable to bootstrap a cluster with a
   * different set of survivors.
   */
  #replacePlan(plan: RecoverRequest["plan"]): Refusal | null {
    const { sealedData, log } = this.#options;
    if (plan === null) return { code: "invalid", message: "a seal needs a plan" };
    if (plan.id === sealedData.seal.plan.id) return null;
    const problem = checkSurvivor(sealedData.seal.log, plan);
    if (problem !== null) return conflictRefusal(problem);
    sealedData.reseal({ ...sealedData.seal, plan });
    log.warn({ plan: plan.id, lost: plan.lost }, `sealed anew by ${formatApplyCommand(plan)}`);
    return null;
  }

  /**
   * Cancels the recovery, so that the node can rejoin its old cluster as if it had merely been
   * down. Refused if the node has promised to join the new cluster, because that cluster may
   * already exist.
   */
  #unseal(node: WaitingNodeHandle): Refusal | null {
    const { sealedData, log } = this.#options;
    const { name } = sealedData.seal.log;
    if (node.status.reservation !== null) {
      return conflictRefusal(`${name} may already have created the new cluster`);
    }
    sealedData.unseal();
    log.warn(
      { plan: sealedData.seal.plan.id },
      "returns to its lineage: the recovery was cancelled",
    );
    node.stop();
    this.#options.onUnsealed();
    return null;
  }
}
