import type { NodeId, NodeStatus } from "@quorate/wire";
import type { Timer } from "../ports/clock.ts";
import type { Forwarder } from "../service/forwarding/forwarder.ts";
import type { ServiceDependencies } from "../service/member-parts.ts";
import { ownRequestContext, type RequestContext } from "../service/request-context.ts";
import { awaitTransferTarget } from "../service/transfer-target.ts";

/**
 * The delay before each attempt to transfer leadership. It is longer than the storage's retry
 * interval, so that a brief shortage of disk space causes no election.
 */
const ATTEMPT_INTERVAL_MS = 1000;

interface Dependencies extends ServiceDependencies {
  readonly forwarder: Forwarder;
}

/**
 * A leader is unfit if its disk is full, or its state machine is loading a snapshot or cannot run.
 * Such a node may have the whole log and win elections, but cannot serve clients. While this node
 * is an unfit leader, this class tries to transfer leadership to a voter that would do better.
 *
 * The Raft core makes a leader step down when a log write hangs, but that is not enough. The leader
 * may discover the full disk while it writes a checkpoint or a snapshot. From then on it refuses
 * client writes, so there is no log write that could hang.
 *
 * If every voter's disk is full, this node remains leader: it still serves reads, and the voters
 * might be unable to persist their votes. Likewise if no voter can run the state machine: the
 * store is still served.
 */
export class UnfitLeaderHandOver {
  readonly #node: Dependencies;
  readonly #statusRequestContext: RequestContext;
  #timer: Timer | null = null;
  #attempts = 0;
  #isStopped = false;

  constructor(node: Dependencies) {
    this.#node = node;
    this.#statusRequestContext = ownRequestContext(node.identity);
  }

  /**
   * Schedules a transfer attempt if this node leads but cannot serve clients. It is cheap enough to
   * call after every step of the Raft core.
   */
  check(): void {
    if (this.#timer !== null || !this.#shouldHandOver()) return;
    this.#timer = this.#node.clock.after(ATTEMPT_INTERVAL_MS, () => {
      this.#timer = null;
      this.#tryNextVoter();
      this.check();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #shouldHandOver(): boolean {
    const { driver, stateMachine } = this.#node;
    if (this.#isStopped || driver.live.role !== "leader") return false;
    return !this.#servesStore() || (stateMachine?.activity.failure ?? null) !== null;
  }

  #servesStore(): boolean {
    const { disk, store } = this.#node;
    return disk.state() !== "full" && !store.isLoading;
  }

  /** Leadership must not come straight back, so the peer has to be fitter than this node. */
  #wouldDoBetter(peer: NodeStatus): boolean {
    if (peer.storageState !== "ok") return false;
    if (!this.#servesStore()) return true;
    const isLoading = peer.lastApplied < peer.snapshotIndex;
    return !isLoading && peer.stateMachineActivity?.failure === undefined;
  }

  /**
   * Tries to transfer leadership to the next active voter, round-robin. That way a voter that
   * cannot win an election is not chosen every time.
   */
  #tryNextVoter(): void {
    const { forwarder, driver } = this.#node;
    if (!this.#shouldHandOver()) return forwarder.release(this.#statusRequestContext);
    const { peers, configuration, transferTarget } = driver.view();
    // Wait for the transfer in progress. Another attempt now would be refused, and would skip a
    // voter in the round-robin order.
    if (transferTarget !== null) return;
    const activeVoters = peers.filter(
      ({ id, recentlyActive }) => recentlyActive && configuration.voters.includes(id),
    );
    const target = activeVoters[this.#attempts++ % activeVoters.length]?.id;
    if (target === undefined) return;
    forwarder.forward(
      target,
      { type: "Status", requestId: 0 },
      this.#statusRequestContext,
      (reply) => {
        const isFitter =
          "type" in reply && reply.type === "StatusReply" && this.#wouldDoBetter(reply.status);
        if (isFitter) this.#handOverTo(target);
      },
    );
  }

  /** A transfer stops writes until its target has caught up, which matters if the store takes any. */
  #handOverTo(target: NodeId): void {
    const transfer = (obstacle: string | null): void => {
      if (obstacle !== null || !this.#shouldHandOver()) return;
      this.#node.driver.transferLeadership(target, () => undefined);
    };
    if (this.#servesStore()) awaitTransferTarget(this.#node, target, transfer);
    else transfer(null);
  }
}
