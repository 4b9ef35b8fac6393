import type { LogIndex, NodeId, Term } from "@quorate/wire";
import { requireInvariant } from "./invariant-violation.ts";

/** Far above any term in a simulation, so that (index, term) packs into one exact number. */
const TERMS_MAX = 2 ** 20;

/**
 * Log Matching (Raft §5.3): logs that hold an entry of the same index and term are equal up to it.
 * Each entry has a chain hash, which covers it and all earlier entries, so one look-up compares
 * whole logs.
 */
export class LogMatching {
  readonly #chainHashes = new Map<number, number>();

  /**
   * Records that `node` holds this entry, and checks that every entry seen with the same index and
   * term had the same chain hash.
   */
  entrySeen(index: LogIndex, term: Term, chainHash: number, node: NodeId): void {
    const key = index * TERMS_MAX + term;
    const known = this.#chainHashes.getOrInsert(key, chainHash);
    requireInvariant(
      known === chainHash,
      "Log Matching",
      () => `${node} has entry ${index} of term ${term}, but its log up to there differs`,
    );
  }
}
