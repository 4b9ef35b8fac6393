import type { NodeStatus } from "../client-messages.ts";
import type { ClusterId, NodeId, Term } from "../ids.ts";
import { NodeLink, type LinkOptions } from "./node-link.ts";

/** The endpoints given and learned, their links, and who leads as far as is known. */
export class KnownNodes {
  readonly #linkOptions: Omit<LinkOptions, "endpoint" | "onConnected" | "onLost">;
  readonly #links: Map<string, NodeLink> = new Map();
  readonly #inOrder: NodeLink[] = [];
  readonly #nodeIds: Map<string, NodeId> = new Map();
  readonly #passedOver: Set<string> = new Set();
  #leader: string | null = null;
  /** Highest term that is known to have a leader: one of an earlier term leads no more. */
  #leaderTerm: Term = 0;
  #clusterId: ClusterId | null = null;
  #turn = 0;

  constructor(
    endpoints: readonly string[],
    linkOptions: Omit<LinkOptions, "endpoint" | "onConnected" | "onLost">,
  ) {
    this.#linkOptions = linkOptions;
    for (const endpoint of endpoints) this.link(endpoint);
  }

  get endpoints(): string[] {
    return [...this.#links.keys()];
  }

  get isEmpty(): boolean {
    return this.#links.size === 0;
  }

  /** Endpoint of the leader, as far as is known. */
  get leader(): string | null {
    return this.#leader;
  }

  has(endpoint: string): boolean {
    return this.#links.has(endpoint);
  }

  nodeIdAt(endpoint: string): NodeId | null {
    return this.#nodeIds.get(endpoint) ?? null;
  }

  /** The link to `endpoint`, which is known from now on. */
  link(endpoint: string): NodeLink {
    const known = this.#links.get(endpoint);
    if (known !== undefined) return known;
    const link = new NodeLink({
      ...this.#linkOptions,
      endpoint,
      onConnected: (nodeId) => this.#nodeIds.set(endpoint, nodeId),
      onLost: () => this.#lost(endpoint),
    });
    this.#links.set(endpoint, link);
    this.#inOrder.push(link);
    return link;
  }

  /** The next connected endpoint, in turn; `avoid` only if there is no other; null if there is none. */
  anyConnected(avoid: string | null = null): string | null {
    const links = this.#inOrder;
    let avoided: string | null = null;
    for (let left = links.length; left > 0; left -= 1) {
      this.#turn = (this.#turn + 1) % links.length;
      const link = links[this.#turn];
      if (link?.isConnected !== true || this.#passedOver.has(link.endpoint)) continue;
      if (link.endpoint !== avoid) return link.endpoint;
      avoided = avoid;
    }
    return avoided;
  }

  /** False: the node belongs to another cluster than those that have answered so far. */
  isOfCluster({ clusterId }: NodeStatus): boolean {
    return this.#clusterId === null || clusterId === this.#clusterId;
  }

  /** No request goes to this endpoint only because it is connected, until a status of it is learnt. */
  passOver(endpoint: string): void {
    this.#passedOver.add(endpoint);
    this.forgetLeader(endpoint);
  }

  /** Learns from a status who the members are, and whether `endpoint` leads. */
  learn(endpoint: string, status: NodeStatus): void {
    this.#passedOver.delete(endpoint);
    this.#nodeIds.set(endpoint, status.nodeId);
    for (const member of status.members) this.link(this.#endpointOf(member.id, member.address));
    if (status.clusterId !== this.#clusterId) {
      this.#clusterId = status.clusterId;
      this.#leaderTerm = 0;
    }
    const isLeader = status.role === "leader" && status.currentTerm >= this.#leaderTerm;
    if (isLeader) this.#leader = endpoint;
    else this.forgetLeader(endpoint);
    if (isLeader || status.leaderId !== null) {
      this.#leaderTerm = Math.max(this.#leaderTerm, status.currentTerm);
    }
  }

  /** Takes another node's word for who leads. Returns the endpoint to try. */
  leaderNamed(leaderId: NodeId | null, address: string): string {
    const endpoint = leaderId === null ? address : this.#endpointOf(leaderId, address);
    this.link(endpoint);
    this.#leader = endpoint;
    return endpoint;
  }

  /** `endpoint` does not lead. */
  forgetLeader(endpoint: string): void {
    if (this.#leader === endpoint) this.#leader = null;
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }

  /**
   * One node may have several addresses. An address that the caller gave and that has worked is
   * preferred to the one that the cluster uses, which may not be reachable from here.
   */
  #endpointOf(nodeId: NodeId, address: string): string {
    if (this.#nodeIds.get(address) === nodeId) return address;
    for (const [endpoint, id] of this.#nodeIds) if (id === nodeId) return endpoint;
    this.#nodeIds.set(address, nodeId);
    return address;
  }

  /** The leader is gone, so another node will be needed soon. Connect to it now. */
  #lost(endpoint: string): void {
    if (this.#leader !== endpoint) return;
    this.#leader = null;
    for (const link of this.#links.values()) if (link.endpoint !== endpoint) link.warm();
  }
}
