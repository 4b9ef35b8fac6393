import type { NodeId } from "@quorate/wire";
import type { Transport } from "../ports/transport.ts";
import type { RaftCore, RaftView } from "../raft/index.ts";

/**
 * The maximum number of attempts at one leadership transfer. It must be bounded, because a leader
 * rejects writes during a transfer.
 */
export const TRANSFER_ATTEMPTS_MAX = 30;

/** A leadership transfer in progress. */
interface Transfer {
  readonly target: NodeId;
  readonly attempts: number;
  /** Entries were in flight to the target during this attempt. */
  hadEntriesInFlight: boolean;
}

/**
 * Extends the Raft core's timeouts while a link is busy with bulk data, so that the delay is not
 * mistaken for a failed peer.
 */
export class SlowLinkTimeouts {
  readonly #core: RaftCore;
  readonly #transport: Pick<Transport, "isCongested" | "isDelivering">;
  readonly #electionTicks: number;
  #transfer: Transfer | null = null;

  constructor(core: RaftCore, transport: Transport, electionTicks: number) {
    this.#core = core;
    this.#transport = transport;
    this.#electionTicks = electionTicks;
  }

  /**
   * Call before each tick. Tells the core which peers may be silent merely because their link is
   * congested, and tracks any leadership transfer. `view` may be a few ticks old.
   */
  beforeTick(view: RaftView): void {
    for (const peer of this.#findAwaitedPeers(view)) {
      if (this.#transport.isCongested?.(peer) === true) this.#core.peerDelayed(peer);
    }
    const target = view.transferTarget === null ? null : this.#core.view().transferTarget;
    if (target === null) {
      this.#transfer = null;
      return;
    }
    if (this.#transfer?.target !== target) {
      this.#transfer = { target, attempts: 1, hadEntriesInFlight: false };
    }
    this.#transfer.hadEntriesInFlight ||= this.#transport.isDelivering?.(target) === true;
  }

  /**
   * Restarts a leadership transfer that timed out while the target was still receiving entries, and
   * returns whether it did. Call it after each tick. The core aborts a transfer after one election
   * timeout (Raft dissertation §3.10), which is too short for a large entry on a slow link.
   */
  retryTimedOutTransfer(): boolean {
    const transfer = this.#transfer;
    if (transfer === null) return false;
    const { transferTarget, peers } = this.#core.view();
    if (transferTarget !== null) return false;
    this.#transfer = null;
    const { target, attempts, hadEntriesInFlight } = transfer;
    const isCatchingUp = peers.some(
      ({ id, state, recentlyActive }) => id === target && state === "replicate" && recentlyActive,
    );
    if (!hadEntriesInFlight || !isCatchingUp || attempts >= TRANSFER_ATTEMPTS_MAX) return false;
    if (this.#core.transferLeadership(target).kind !== "started") return false;
    this.#transfer = { target, attempts: attempts + 1, hadEntriesInFlight: false };
    return true;
  }

  /**
   * A leader checks the peers that have been silent for half an election timeout. A follower always
   * checks its leader, whose heartbeats may overtake the entry that it is waiting for.
   */
  #findAwaitedPeers(view: RaftView): NodeId[] {
    const isOverdue = (silentTicks: number): boolean => 2 * silentTicks >= this.#electionTicks;
    if (view.role === "leader") {
      return view.peers.filter(({ silentTicks }) => isOverdue(silentTicks)).map(({ id }) => id);
    }
    return view.leaderId === null ? [] : [view.leaderId];
  }
}
