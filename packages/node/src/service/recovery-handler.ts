import type {
  NodeId,
  NodeStatus,
  RecoverReply,
  RecoverRequest,
  RecoveryPlan,
  SurvivorLog,
  SurvivorState,
} from "@quorate/wire";
import { LOST_FILES_REMEDY, TEXT_MAX_UNITS } from "@quorate/wire";
import type { ServiceDependencies } from "./member-parts.ts";
import type { Refusal } from "./refusal.ts";
import type { Caller } from "./request-context.ts";
import { StorageError } from "../storage/index.ts";
import type { Seal, SealStore } from "../storage/directory/seal.ts";
import { formatApplyCommand, checkSurvivor } from "../storage/directory/seal.ts";

/**
 * For a recovery, a member describes the end of its log as runs of consecutive entries with the
 * same term. This is the most runs that it reports. A recovery needs only the terms of uncommitted
 * entries, which rarely span more than two terms.
 */
const TERM_RUNS_MAX = 64;

/**
 * What a member needs in order to seal itself. Sealing prepares a recovery from quorum loss: the
 * member records on disk that it has left its cluster, and stops Raft so that its log no longer
 * changes.
 */
export interface SealOptions {
  /** The node's configured name. */
  readonly name: NodeId;
  readonly store: SealStore;
  /**
   * Called once the seal is durable and the Raft core has stopped. The callback must stop the rest
   * of the node, and then restart the node.
   */
  readonly onSealed: () => void;
}

/**
 * Handles the requests of `quorate recover`, which rebuilds a cluster from its surviving members
 * after quorum is lost. This member describes its log and, on request, seals itself: it leaves the
 * old cluster and freezes its log.
 */
export class RecoveryHandler {
  readonly #node: ServiceDependencies;
  readonly #sealOptions: SealOptions | undefined;
  #seal: Seal | null = null;

  constructor(node: ServiceDependencies, sealOptions: SealOptions | undefined) {
    this.#sealOptions = sealOptions;
    this.#node = node;
  }

  handle({ requestId, step, plan }: RecoverRequest, caller: Caller): RecoverReply | Refusal {
    const { nodeId, storageLoss = null } = this.#node.status();
    // Refuse if files are missing, because sealing would restart the node from its disk.
    if (storageLoss !== null) {
      return conflictRefusal(`${nodeId} has lost its files; ${LOST_FILES_REMEDY}`);
    }
    const refusal = step === "seal" && this.#seal === null ? this.#trySeal(plan, caller) : null;
    return refusal ?? { type: "RecoverReply", requestId, state: this.#survivorState() };
  }

  #survivorState(): SurvivorState {
    const seal = this.#seal;
    if (seal !== null) return { phase: "sealing", log: seal.log, connected: [], plan: seal.plan };
    const status = this.#node.status();
    return {
      phase: status.retired ? "retired" : status.leaderId === status.nodeId ? "leader" : "member",
      log: this.#describeLog(status),
      connected: status.peers.filter(({ connected }) => connected).map(({ id }) => id),
      plan: this.#sealOptions?.store.recoveredBy() ?? null,
      ...(typeof status.exclusion === "string" ? { isExcluded: true } : {}),
    };
  }

  #describeLog({ nodeId, incarnation, address, members, revision }: NodeStatus): SurvivorLog {
    const { driver } = this.#node;
    const { configuration, commitIndex, lastLogIndex, lastLogTerm, voteFloor } = driver.view();
    return {
      id: nodeId,
      incarnation,
      lastLogIndex,
      lastLogTerm,
      name: this.#sealOptions?.name ?? nodeId,
      address,
      // The origin is the cluster's unique id, and is stored in a log entry. Report the origin even
      // if this node does not know whether that entry is committed. The members that are now gone
      // may have committed the entry, and given the id to their clients.
      origin: configuration.origin?.id ?? null,
      replaces: configuration.origin?.replaces ?? [],
      commitIndex,
      commitTerm: driver.termAt(commitIndex) ?? 0,
      revision,
      logTail: driver.termRuns(lastLogIndex).slice(-TERM_RUNS_MAX),
      damagedUpTo: voteFloor?.index ?? null,
      ...(voteFloor === null ? {} : { damagedTerm: voteFloor.term }),
      voters: configuration.voters,
      votersOutgoing: configuration.votersOutgoing,
      members: members.map((member) => ({ id: member.id, address: member.address })),
    };
  }

  /**
   * Checks the plan and seals this member. This is synchronous, so that the log cannot change
   * between the check and the seal.
   */
  #trySeal(plan: RecoveryPlan | null, caller: Caller): Refusal | null {
    const sealOptions = this.#sealOptions;
    const { driver, security } = this.#node;
    const { isTlsRequired, isAuthEnabled } = security;
    if (plan === null) return { code: "invalid", message: "a seal needs a plan" };
    if (isAuthEnabled && caller.principal?.kind !== "admin") return NOT_ADMIN_REFUSAL;
    const state = this.#survivorState();
    const { log } = state;
    // Nothing to do: a concurrent `quorate recover` has already recovered this node with the same
    // plan.
    if (state.plan?.id === plan.id) return null;
    if (sealOptions === undefined) {
      return conflictRefusal(`${log.id} was started without a way to restart`);
    }
    const problem = checkSurvivor(log, plan) ?? this.#checkCanSeal(state, plan);
    if (problem !== null) return conflictRefusal(problem);
    const flags = { isTlsRequired, isAuthEnabled };
    const { clusterId } = this.#node.status();
    const seal = {
      clusterId,
      plan,
      log,
      folder: plan.id,
      flags,
      hold: this.#node.upgradeHold.peerTableRows,
    };
    try {
      sealOptions.store.seal(seal);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return conflictRefusal(`${log.id} cannot be sealed: ${error.subject} ${error.verb}`);
    }
    this.#seal = seal;
    driver.halt(() => true);
    this.#node.log.warn(
      { plan: plan.id, lost: plan.lost, by: caller.address },
      `left its lineage at index ${log.lastLogIndex}: sealed by ${formatApplyCommand(plan)}`,
    );
    sealOptions.onSealed();
    return null;
  }

  #checkCanSeal({ phase, log, connected }: SurvivorState, plan: RecoveryPlan): string | null {
    if (phase === "leader") return `${log.id} leads, so the cluster has a quorum`;
    const reachableLostId = plan.lost.find((id) => connected.includes(id));
    if (reachableLostId !== undefined) {
      return `${reachableLostId} is not lost: ${log.id} is connected to it`;
    }
    if (this.#node.driver.view().durableIndex >= log.lastLogIndex) return null;
    return `${log.id} has entries that are not on its disk yet: free some space, or wait for the disk`;
  }
}

/**
 * Only the admin may apply a recovery: a sealed node has no user database, so any other caller
 * would lose access halfway through.
 */
const NOT_ADMIN_REFUSAL: Refusal = {
  code: "permissionDenied",
  message: "only the admin, who holds the cluster key, may apply a recovery",
};

export function conflictRefusal(message: string): Required<Pick<Refusal, "code" | "message">> {
  return { code: "conflict", message: message.slice(0, TEXT_MAX_UNITS) };
}
