import type { Founder, Hello, HelloRefused, Incarnation, NodeId } from "@quorate/wire";

/**
 * The maximum number of nodes tracked. This many fit in a Hello, even with ids of the maximum
 * length.
 */
const KNOWN_PEERS_MAX = 24;

/**
 * The data directory (incarnation) behind each node id, while a cluster is bootstrapping.
 *
 * At first, members know each other only by id and address. If an address is wrong, a node of
 * another new cluster may reply under the expected id. No single pair of nodes can detect this, but
 * majorities formed from such pairs need not overlap (Raft §5.2). So until the cluster has
 * committed its origin (its unique id), members exchange the incarnations they know, and two nodes
 * that know different incarnations for one id reject each other.
 */
export class BootstrapPeers {
  readonly #self: NodeId;
  readonly #known: Map<NodeId, Incarnation>;
  readonly #onNew: () => void;

  /** `onNew` is called when a node is added, which the other members may not know yet. */
  constructor(self: Founder, onNew: () => void) {
    this.#self = self.id;
    this.#known = new Map([[self.id, self.incarnation]]);
    this.#onNew = onNew;
  }

  /** The list to send in a Hello. */
  get all(): readonly Founder[] {
    return [...this.#known]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([id, incarnation]) => ({ id, incarnation }));
  }

  /**
   * Rejects a sender that belongs to another new cluster; otherwise returns null.
   *
   * @param isAtMemberAddress The sender has dialed this node, and advertises the address configured
   * for its id, so neither node's address is misconfigured.
   */
  check(hello: Hello, isAtMemberAddress = false): HelloRefused | null {
    const { from, acquaintances = [] } = hello;
    const conflictingNode = acquaintances.find(({ id, incarnation }) =>
      this.#conflicts(id, incarnation),
    );
    if (conflictingNode === undefined) return null;
    const correction = `correct the addresses in --initial-cluster, here and on ${from}: they mix nodes of two clusters`;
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
      remedy: [from, this.#self].includes(conflictingNode.id)
        ? `${correction}; ${wipedHint}`
        : correction,
    };
  }

  /** Adds the nodes known to the sender of `hello`, which belongs to this cluster. */
  learn({ acquaintances = [] }: Hello): void {
    const sizeBefore = this.#known.size;
    for (const { id, incarnation } of acquaintances) {
      if (this.#known.size === KNOWN_PEERS_MAX) break;
      if (!this.#known.has(id)) this.#known.set(id, incarnation);
    }
    if (this.#known.size > sizeBefore) this.#onNew();
  }

  #conflicts(id: NodeId, incarnation: Incarnation): boolean {
    const known = this.#known.get(id);
    return known !== undefined && known !== incarnation;
  }
}
