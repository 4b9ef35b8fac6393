import type { NodeId } from "@quorate/wire";
import type { RaftCore, RaftView } from "@quorate/node/internal/raft/index";
import { requireInvariant } from "@quorate/node/internal/model/checkers/invariant-violation";

/**
 * Bounded Windows (rule 54): a leader with a full disk accepts no commands, because it could not
 * reply to them. Checked after each turn of a node's event loop, during which its disk does not
 * change.
 */
export class FullDiskChecker {
  readonly #node: NodeId;
  /** The view after the last turn, if the node was then a leader with a full disk. */
  #before: RaftView | null = null;

  constructor(node: NodeId) {
    this.#node = node;
  }

  checkAfterTurn(isFull: boolean, core: Pick<RaftCore, "view" | "entryAt">): void {
    const before = this.#before;
    const view = isFull ? core.view() : null;
    this.#before = view?.role === "leader" ? view : null;
    if (before === null || this.#before?.currentTerm !== before.currentTerm) return;
    for (let index = before.lastLogIndex + 1; index <= this.#before.lastLogIndex; index++) {
      requireInvariant(
        core.entryAt(index)?.kind !== "command",
        "Bounded Windows",
        () => `leader ${this.#node} accepted the command at ${index} although its disk is full`,
      );
    }
  }
}
