import type { NodeId, Term } from "@quorate/wire";
import type { RaftView } from "../raft/index.ts";
import type { TransferOutcome } from "./driver-outcomes.ts";

type OutcomeCallback = (outcome: TransferOutcome) => void;

interface PendingTransfer {
  readonly target: NodeId;
  readonly fromTerm: Term;
  readonly deadlineTick: number;
  readonly done: OutcomeCallback;
}

/** Leadership transfers that this node started and that are still in progress (Diss. §3.10). */
export class PendingTransfers {
  readonly #timeoutTicks: number;
  #pending: PendingTransfer[] = [];

  /** Waits at most `timeoutTicks` for a new leader to become known. */
  constructor(timeoutTicks: number) {
    this.#timeoutTicks = timeoutTicks;
  }

  get size(): number {
    return this.#pending.length;
  }

  add(target: NodeId, fromTerm: Term, nowTick: number, done: OutcomeCallback): void {
    this.#pending.push({ target, fromTerm, deadlineTick: nowTick + this.#timeoutTicks, done });
  }

  /**
   * Call when the Raft core has restarted the transfer. Gives every pending request a full timeout
   * again.
   */
  extendDeadlines(nowTick: number): void {
    const deadlineTick = nowTick + this.#timeoutTicks;
    this.#pending = this.#pending.map((transfer) => ({ ...transfer, deadlineTick }));
  }

  /**
   * Completes each transfer that has succeeded, failed or timed out, judging by the Raft state in
   * `view`.
   */
  settle(view: RaftView, nowTick: number): void {
    if (this.#pending.length === 0) return;
    const waiting: PendingTransfer[] = [];
    const settled: [OutcomeCallback, TransferOutcome][] = [];
    for (const transfer of this.#pending) {
      const outcome = transferOutcome(transfer, view, nowTick);
      if (outcome === null) waiting.push(transfer);
      else settled.push([transfer.done, outcome]);
    }
    this.#pending = waiting;
    for (const [done, outcome] of settled) done(outcome);
  }

  stop(leaderId: NodeId | null): void {
    const transfers = this.#pending;
    this.#pending = [];
    const reason = "the node is stopping";
    for (const { done } of transfers) done({ kind: "failed", code: "stopping", leaderId, reason });
  }
}

function transferOutcome(
  transfer: PendingTransfer,
  view: RaftView,
  nowTick: number,
): TransferOutcome | null {
  const { leaderId, currentTerm } = view;
  if (view.role === "leader") {
    if (currentTerm === transfer.fromTerm && view.transferTarget !== null) return null;
    // A TimeoutNow that was delayed starts an election for as long as its term lasts.
    const reason =
      currentTerm === transfer.fromTerm
        ? `${transfer.target} has not taken over within an election timeout, but still may`
        : `${transfer.target} did not take over, and the leader was elected again`;
    return { kind: "failed", code: "transferFailed", leaderId, reason };
  }
  if (currentTerm > transfer.fromTerm && leaderId !== null) {
    return { kind: "moved", leaderId, term: currentTerm };
  }
  if (nowTick < transfer.deadlineTick) return null;
  const reason = "the leader stepped down, but no new leader is known yet";
  return { kind: "failed", code: "noLeader", leaderId, reason };
}
