import type { Founder, Hello, HelloRefused, Incarnation, NodeId } from "@quorate/wire";

/**
 * The maximum number of nodes tracked. They are listed in the `acquaintances` field of the Hello
 * handshake message. The limit ensures that the list fits, even if every id has the maximum length.
 */
const KNOWN_PEERS_MAX = 24;

/**
 * Keeps the nodes of two new clusters from mixing while they bootstrap.
 *
 * At first, members know each other only by id and address. If an address is wrong, n1 and n3 may
 * reach two different servers that are both named n2. Each connection looks correct, but n1 and n3
 * could then both win a majority (Raft §5.2).
 *
 * Every data directory has a unique id, called its incarnation. Members tell each other which
 * incarnation they know for each node id, and two nodes that disagree reject each other. This is
 * needed only until the cluster has committed a unique id for itself.
 */
export class BootstrapPeers {
  readonly #selfId: NodeId;
  readonly #incarnationById: Map<NodeId, Incarnation>;
  readonly #onNewPeer: () => void;

  /**
   * `self` is this node, which is a founder: one of the cluster's initial members. `onNewPeer` is
   * called when this node learns another node's incarnation, so that the caller can tell the other
   * members.
   */
  constructor(self: Founder, onNewPeer: () => void) {
    this.#selfId = self.id;
    this.#incarnationById = new Map([[self.id, self.incarnation]]);
    this.#onNewPeer = onNewPeer;
  }

  /** The id and incarnation of each known node, for the `acquaintances` field of a Hello message. */
  get knownNodes(): readonly Founder[] {
    return [...this.#incarnationById]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([id, incarnation]) => ({ id, incarnation }));
  }

  /**
   * Returns a refusal if the sender belongs to another new cluster, and otherwise null.
   * @param isAtMemberAddress True if the sender dialed this node, and advertises the address that
   * is configured for the sender's id. In that case, both nodes' addresses are known to be correct.
   */
  check(hello: Hello, isAtMemberAddress = false): HelloRefused | null {
    const { from, acquaintances = [] } = hello;
    const conflictingNode = acquaintances.find(({ id, incarnation }) =>
      this.#conflicts(id, incarnation),
    );
    if (conflictingNode === undefined) return null;
    const fixAddressesHint = `correct the addresses in --initial-cluster, here and on ${from}: they mix nodes of two clusters`;
    // If the conflicting id is this node's or the sender's, the cause may be a wiped data directory
    // instead of a wrong address.
    const nextStep = isAtMemberAddress
      ? `quorate member replace ${conflictingNode.id}`
      : "see docs/guides/troubleshooting.md";
    const wipedHint = `if they are correct, ${conflictingNode.id} has lost its data: ${nextStep}`;
    return {
      type: "HelloRefused",
      code: "otherHistory",
      message: `${from} belongs to another cluster: it knows a different node named ${conflictingNode.id}`,
      remedy: [from, this.#selfId].includes(conflictingNode.id)
        ? `${fixAddressesHint}; ${wipedHint}`
        : fixAddressesHint,
    };
  }

  /** Records the nodes listed in a Hello message. Its sender must belong to this cluster. */
  learn({ acquaintances = [] }: Hello): void {
    const sizeBefore = this.#incarnationById.size;
    for (const { id, incarnation } of acquaintances) {
      if (this.#incarnationById.size === KNOWN_PEERS_MAX) break;
      if (!this.#incarnationById.has(id)) this.#incarnationById.set(id, incarnation);
    }
    if (this.#incarnationById.size > sizeBefore) this.#onNewPeer();
  }

  #conflicts(id: NodeId, incarnation: Incarnation): boolean {
    const known = this.#incarnationById.get(id);
    return known !== undefined && known !== incarnation;
  }
}
