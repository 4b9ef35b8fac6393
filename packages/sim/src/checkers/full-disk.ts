import type { NodeId } from "@quorate/wire";
import type { RaftCore, RaftView } from "@quorate/node/internal/raft/index";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";

/**
 * Checks that a leader with a full disk accepts no commands, since it could not reply to them
 * (docs/internals/raft-rules.md, rule 54). The check runs after each event loop iteration, which is
 * enough because a simulated disk becomes full only between iterations.
 */
export class FullDiskChecker {
  readonly #node: NodeId;
  /** The Raft state after the previous iteration, if the node was then a leader with a full disk. */
  #lastView: RaftView | null = null;

  constructor(node: NodeId) {
    this.#node = node;
  }

  checkAfterTurn(isFull: boolean, core: Pick<RaftCore, "view" | "entryAt">): void {
    const previousView = this.#lastView;
    const view = isFull ? core.view() : null;
    this.#lastView = view?.role === "leader" ? view : null;
    if (previousView === null || this.#lastView?.currentTerm !== previousView.currentTerm) return;
    for (let index = previousView.lastLogIndex + 1; index <= this.#lastView.lastLogIndex; index++) {
      requireInvariant(
        core.entryAt(index)?.kind !== "command",
        "Bounded Windows",
        () => `leader ${this.#node} accepted the command at ${index} although its disk is full`,
      );
    }
  }
}
