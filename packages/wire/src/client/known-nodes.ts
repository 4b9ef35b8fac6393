import type { MemberStatus, NodeStatus } from "../client-messages.ts";
import type { Hello } from "../hello.ts";
import type { ClusterId, LogIndex, NodeId, Term } from "../ids.ts";
import { NodeLink, type LinkOptions } from "./node-link.ts";
import { type Mismatch, mismatch, PinnedHistory } from "./pinned-history.ts";

export interface KnownNodesOptions {
  readonly endpoints: readonly string[];
  /** Null: whichever cluster answers first. */
  readonly clusterId: ClusterId | null;
  readonly link: Omit<LinkOptions, "endpoint" | "onHello" | "onLost">;
  /** The client has left its history, for the one that has replaced it. */
  onHistoryChanged(why: string): void;
}

/** The endpoints given and learned, their links, which of them belong to the client's history, and the leader. */
export class KnownNodes {
  readonly #options: KnownNodesOptions;
  readonly #links: Map<string, NodeLink> = new Map();
  readonly #inOrder: NodeLink[] = [];
  /** Only of nodes of the client's history. */
  readonly #nodeIds: Map<string, NodeId> = new Map();
  /** Endpoints that may decide the client's cluster. One that is only asked for its status may not. */
  readonly #given: Set<string>;
  #history: PinnedHistory;
  #voters: readonly MemberStatus[] = [];
  #configurationIndex: LogIndex = 0;
  #leader: string | null = null;
  /** Highest term that is known to have a leader: one of an earlier term leads no more. */
  #leaderTerm: Term = 0;
  #turn = 0;

  constructor(options: KnownNodesOptions) {
    this.#options = options;
    this.#given = new Set(options.endpoints);
    this.#history = new PinnedHistory(options.clusterId);
    for (const endpoint of options.endpoints) this.link(endpoint);
  }

  get history(): PinnedHistory {
    return this.#history;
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
    return this.#links.get(endpoint)?.nodeHello?.from ?? this.#nodeIds.get(endpoint) ?? null;
  }

  /** The link to `endpoint`, which is known from now on. */
  link(endpoint: string): NodeLink {
    const known = this.#links.get(endpoint);
    if (known !== undefined) return known;
    const link = new NodeLink({
      ...this.#options.link,
      endpoint,
      onHello: () => this.#greeted(link),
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
      if (link?.isConnected !== true || link.mismatch !== null) continue;
      if (link.endpoint !== avoid) return link.endpoint;
      avoided = avoid;
    }
    return avoided;
  }

  /** The caller reads from this endpoint by name, so it may decide the cluster of a client that has none yet. */
  trust(endpoint: string): void {
    if (!this.#history.isOpen || this.#given.size === 0) return;
    this.#given.add(endpoint);
    this.#greeted(this.link(endpoint));
  }

  /**
   * Learns from a status who the members are, and whether `endpoint` leads. Returns why the node does not
   * belong to the client's history; then nothing is learned.
   */
  learn(endpoint: string, status: NodeStatus): Mismatch | null {
    const link = this.link(endpoint);
    if (link.mismatch !== null && status.leaderId !== null) this.#followIfReplaced(link);
    const found = link.mismatch;
    if (found === null) this.#learnOwn(endpoint, status);
    else if (found.kind === "unproven") link.renewHello();
    return found;
  }

  #learnOwn(endpoint: string, status: NodeStatus): void {
    for (const member of status.members) this.link(this.#endpointOf(member.id, member.address));
    if (status.configurationIndex >= this.#configurationIndex) {
      this.#configurationIndex = status.configurationIndex;
      this.#voters = status.members.filter(({ voter }) => voter);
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

  #greeted(link: NodeLink): void {
    const wasOpen = this.#history.isOpen;
    this.#check(link);
    if (wasOpen && !this.#history.isOpen) for (const other of this.#inOrder) this.#check(other);
  }

  #check(link: NodeLink): void {
    const { endpoint, nodeHello } = link;
    if (nodeHello === null) return;
    const found = this.#mismatchOf(endpoint, nodeHello);
    if (found === null) {
      this.#history.accept(nodeHello);
      this.#nodeIds.set(endpoint, nodeHello.from);
    } else {
      this.forgetLeader(endpoint);
    }
    link.setMismatch(found);
  }

  #mismatchOf(endpoint: string, hello: Hello): Mismatch | null {
    const mayDecide = this.#given.size === 0 || this.#given.has(endpoint);
    if (mayDecide || !this.#history.isOpen) return this.#history.compare(hello);
    return mismatch("unproven", `none of the client's own endpoints has confirmed ${hello.from}`);
  }

  /**
   * `link` leads to a working cluster of another history. The client follows it only if its own history
   * cannot have a quorum any more: the other one answers at the addresses of a majority of the voters.
   */
  #followIfReplaced(link: NodeLink): void {
    const { nodeHello, mismatch: found } = link;
    const voterLinks = this.#voterLinks();
    if (nodeHello === null || found === null || !voterLinks.includes(link)) return;
    const next = new PinnedHistory(this.#options.clusterId);
    if (next.compare(nodeHello) !== null) return;
    next.accept(nodeHello);
    const hasOwnNode = this.#inOrder.some((one) => one.isConnected && one.mismatch === null);
    const taken = voterLinks.filter((one) => {
      if (one.nodeHello === null || one.mismatch === null) return false;
      const isProven = one.mismatch.kind !== "unproven" || !hasOwnNode;
      return isProven && next.compare(one.nodeHello)?.kind !== "foreign";
    });
    // Members refuse a node that was restored alone: if it has a leader, they all were restored.
    if (found.kind === "restored" || 2 * taken.length > voterLinks.length) {
      this.#follow(next, found.refusal.message);
    } else {
      for (const one of voterLinks) one.warm();
    }
  }

  /** Without a status so far, the nodes that have answered stand for the voters. */
  #voterLinks(): NodeLink[] {
    const endpoints = this.#voters.map(({ id, address }) => this.#endpointOf(id, address));
    return (endpoints.length > 0 ? endpoints : [...this.#nodeIds.keys()]).map((one) =>
      this.link(one),
    );
  }

  #follow(next: PinnedHistory, why: string): void {
    // No link may be usable until the calls of the old history have ended: they would be retried on it.
    for (const link of this.#inOrder) {
      if (link.isConnected) link.setMismatch(link.mismatch ?? mismatch("foreign", why));
    }
    this.#history.endedBy = why;
    this.#history = next;
    this.#nodeIds.clear();
    this.#voters = [];
    this.#configurationIndex = 0;
    this.#leader = null;
    this.#leaderTerm = 0;
    this.#options.onHistoryChanged(why);
    for (const link of this.#inOrder) this.#check(link);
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
