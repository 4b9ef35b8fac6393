import type { NodeId } from "@quorate/wire";
import type { PeerBoot } from "@quorate/node/internal/transport/peer-admission";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";

/** The incarnation (unique directory id) for a node that only ever has one data directory. */
export function incarnationOf(id: NodeId): string {
  return `${id}-directory`;
}

/**
 * What a data directory stores besides the log: its incarnation, its boot number and its peers'
 * identities. The boot number counts process starts. Each identity is what the peer presented when
 * it was last allowed to connect.
 */
export class SimIdentity {
  readonly incarnation: string;
  /** The store level that a release must support to open the directory. */
  requiredStoreLevel = 1;
  readonly #node: NodeId;
  #bootNumber = 0;
  #peers = new Map<NodeId, PeerBoot>();

  constructor(node: NodeId, incarnation: string = incarnationOf(node)) {
    this.#node = node;
    this.incarnation = incarnation;
  }

  /** A copy, for a backup. */
  copy(): SimIdentity {
    const copy = new SimIdentity(this.#node, this.incarnation);
    copy.#bootNumber = this.#bootNumber;
    copy.requiredStoreLevel = this.requiredStoreLevel;
    copy.#peers = new Map(this.#peers);
    return copy;
  }

  get bootNumber(): number {
    return this.#bootNumber;
  }

  /**
   * Durably records a process start, before the process does anything else. The boot number must
   * increase with each start, or peers would conclude that the node runs on an outdated copy of its
   * data (rule 60 in docs/internals/raft-rules.md).
   * @param bootNumber given only by simulations that use a real database, which keeps its own
   * count.
   */
  recordBoot(bootNumber: number = this.#bootNumber + 1): void {
    requireInvariant(
      bootNumber > this.#bootNumber,
      "Storage As Modelled",
      () =>
        `${this.#node} starts with boot number ${bootNumber}, but already used ` +
        `${this.#bootNumber}`,
    );
    this.#bootNumber = bootNumber;
  }

  peer(id: NodeId): PeerBoot | null {
    return this.#peers.get(id) ?? null;
  }

  /** Records the identity of a peer's process. The record is durable immediately. */
  rememberPeer(id: NodeId, peerBoot: PeerBoot): void {
    this.#peers.set(id, peerBoot);
  }
}
