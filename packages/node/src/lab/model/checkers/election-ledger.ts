import type { NodeId, Term } from "@quorate/wire";
import { requireInvariant } from "./invariant-violation.ts";

/** Election Safety (Raft §5.2): a term never has more than one leader. */
export class ElectionLedger {
  readonly #leaders = new Map<Term, NodeId>();

  /** `node` leads in `term`, as shown by its state or by an AppendEntries that it sent. */
  leaderSeen(term: Term, node: NodeId): void {
    const known = this.#leaders.getOrInsert(term, node);
    requireInvariant(
      known === node,
      "Election Safety",
      () => `term ${term} has two leaders: ${known} and ${node}`,
    );
  }
}
