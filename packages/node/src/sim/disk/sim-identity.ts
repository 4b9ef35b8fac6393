import type { NodeId } from "@quorate/wire";
import type { PeerStart } from "../../transport/peer-admission.ts";
import { requireInvariant } from "../checkers/invariant-violation.ts";

/** Of the data directory of `id`, which has one only. */
export function incarnationOf(id: NodeId): string {
  return `${id}-directory`;
}

/**
 * What a data directory keeps beside the log: its own name, how often it was started, and which
 * start of each peer was let in last.
 */
export class SimIdentity {
  readonly incarnation: string;
  readonly #node: NodeId;
  #bootNumber = 0;
  #peers = new Map<NodeId, PeerStart>();

  constructor(node: NodeId, incarnation: string = incarnationOf(node)) {
    this.#node = node;
    this.incarnation = incarnation;
  }

  /** What a backup holds. */
  copy(): SimIdentity {
    const copy = new SimIdentity(this.#node, this.incarnation);
    copy.#bootNumber = this.#bootNumber;
    copy.#peers = new Map(this.#peers);
    return copy;
  }

  get bootNumber(): number {
    return this.#bootNumber;
  }

  /**
   * Durable before the process does anything else. `bootNumber` is what a real database says: each
   * start has a higher one than all before, or peers take it for that of an older copy (rule 60).
   */
  started(bootNumber: number = this.#bootNumber + 1): void {
    requireInvariant(
      bootNumber > this.#bootNumber,
      "Storage As Modelled",
      () => `${this.#node} starts as number ${bootNumber}, and did so as ${this.#bootNumber}`,
    );
    this.#bootNumber = bootNumber;
  }

  peer(id: NodeId): PeerStart | null {
    return this.#peers.get(id) ?? null;
  }

  /** Durable from now on. */
  remember(id: NodeId, start: PeerStart): void {
    this.#peers.set(id, start);
  }
}
