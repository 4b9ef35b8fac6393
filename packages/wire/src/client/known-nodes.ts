import type { MemberStatus, NodeStatus } from "../protocol/client-messages.ts";
import type { Hello } from "../protocol/hello.ts";
import type { ClusterId, LogIndex, NodeId, Term } from "../protocol/ids.ts";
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
  readonly #given: ReadonlySet<string>;
  /** Endpoints that the caller has read from by name. They may decide it too. */
  readonly #trusted = new Set<string>();
  #history: PinnedHistory;
  #voters: readonly MemberStatus[] = [];
  #configurationIndex: LogIndex = 0;
  #leader: string | null = null;
  /** Set while `#leader` is a follower that forwards: the leader that this client cannot reach. */
  #forwardsTo: NodeId | null = null;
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

  /** The endpoint for requests that need the leader: the leader, or a follower that forwards to it. */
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

  /** The caller reads from this endpoint by name. */
  trust(endpoint: string): void {
    if (this.#trusted.has(endpoint)) return;
    this.#trusted.add(endpoint);
    this.#greeted(this.link(endpoint));
  }

  /**
   * Learns from a status who the members are, and whether `endpoint` leads. Returns why the node does not
   * belong to the client's history; then nothing is learned.
   */
  learn(endpoint: string, status: NodeStatus): Mismatch | null {
    const link = this.link(endpoint);
    if (link.mismatch?.refusal.code === "otherHistory") this.#proveByStatus(link, status);
    if (link.mismatch !== null && status.leaderId !== null) this.#followIfReplaced(link, status);
    const found = link.mismatch;
    if (found === null) this.#learnOwn(endpoint, status);
    else if (found.kind === "unproven") link.renewHello();
    return found;
  }

  /** For a history without an origin: a new cluster's, or one of the first release. */
  #proveByStatus(link: NodeLink, status: NodeStatus): void {
    const hasNoTies = this.#history.isBlank && this.#leaderTerm === 0;
    if (link.mismatch?.kind === "unproven" && this.#hasOwnMembers(status)) {
      this.#check(link, true);
    } else if (hasNoTies && status.leaderId !== null && this.#mayDecide(link.endpoint)) {
      // The node that answered first may be waiting to join, or be long removed.
      this.#history.reopen();
      this.#forgetMembers();
      for (const one of [link, ...this.#inOrder]) this.#check(one);
    }
  }

  #hasOwnMembers({ members }: NodeStatus): boolean {
    if (this.#voters.length === 0) return !this.#hasOwnNode();
    const shared = this.#voters.filter((voter) =>
      members.some(({ id, address }) => id === voter.id && address === voter.address),
    );
    return 2 * shared.length > this.#voters.length;
  }

  #hasOwnNode(): boolean {
    return this.#inOrder.some((link) => link.isConnected && link.mismatch === null);
  }

  #learnOwn(endpoint: string, status: NodeStatus): void {
    for (const member of status.members) this.link(this.#endpointOf(member.id, member.address));
    if (status.configurationIndex >= this.#configurationIndex) {
      this.#learnMoves(status.members);
      this.#configurationIndex = status.configurationIndex;
      this.#voters = status.members.filter(({ voter }) => voter);
    }
    this.#recheckUnproven();
    const isLeader = status.role === "leader" && status.currentTerm >= this.#leaderTerm;
    if (isLeader) this.#setLeader(endpoint, null);
    else if (!this.#stillForwards(endpoint, status)) this.forgetLeader(endpoint);
    if (isLeader || status.leaderId !== null) {
      this.#leaderTerm = Math.max(this.#leaderTerm, status.currentTerm);
    }
  }

  /** Also redials the leader, so that the client returns to it once it can. */
  #stillForwards(endpoint: string, status: NodeStatus): boolean {
    if (this.#leader !== endpoint || this.#forwardsTo !== status.leaderId) return false;
    const direct = this.unreachedLeader(status);
    direct?.warm();
    return direct !== null;
  }

  /** The link to the leader that a follower is connected to, if this client is not. Otherwise null. */
  unreachedLeader({ role, leaderId, currentTerm, members, peers }: NodeStatus): NodeLink | null {
    const leader = members.find(({ id }) => id === leaderId);
    if (role !== "follower" || leader === undefined || currentTerm < this.#leaderTerm) return null;
    if (!peers.some(({ id, connected }) => id === leaderId && connected)) return null;
    const link = this.link(this.#endpointOf(leader.id, leader.address));
    return link.nodeHello?.from === leaderId && link.mismatch === null ? null : link;
  }

  /** Sends requests for the leader through the follower at `endpoint`, if it can forward them. */
  forwardThrough(endpoint: string, leaderId: NodeId | null): void {
    if (this.link(endpoint).enableForwarding()) this.#setLeader(endpoint, leaderId);
  }

  #setLeader(endpoint: string | null, forwardsTo: NodeId | null): void {
    this.#leader = endpoint;
    this.#forwardsTo = forwardsTo;
  }

  /** An idle client would not notice that a voter's old address has stopped working. */
  #learnMoves(members: readonly MemberStatus[]): void {
    for (const { id, address } of members) {
      if (!this.#voters.some((voter) => voter.id === id && voter.address !== address)) continue;
      this.#nodeIds.set(address, id);
      this.link(address);
    }
  }

  /** Follows a redirect. Returns the endpoint to try; null: that address has never worked from here. */
  leaderNamed(leaderId: NodeId | null, address: string): string | null {
    const endpoint = leaderId === null ? address : this.#endpointOf(leaderId, address);
    const { isUnreachable, wasEverConnected } = this.link(endpoint);
    if (isUnreachable && !wasEverConnected) return null;
    this.#setLeader(endpoint, null);
    return endpoint;
  }

  /** `endpoint` does not lead. */
  forgetLeader(endpoint: string): void {
    if (this.#leader === endpoint) this.#setLeader(null, null);
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }

  #greeted(link: NodeLink): void {
    this.#check(link);
    if (link.mismatch !== null) return;
    if (link.nodeHello?.from === this.#forwardsTo) this.#setLeader(link.endpoint, null);
    this.#recheckUnproven();
  }

  /** The client has learned the cluster's id, its origin or its members. */
  #recheckUnproven(): void {
    for (const link of this.#inOrder) if (link.mismatch?.kind === "unproven") this.#check(link);
  }

  #check(link: NodeLink, hasOwnMembers = false): void {
    const { endpoint, nodeHello } = link;
    if (nodeHello === null) return;
    const found = this.#mismatchOf(endpoint, nodeHello, hasOwnMembers);
    if (found === null) {
      this.#history.accept(nodeHello);
      this.#nodeIds.set(endpoint, nodeHello.from);
    } else {
      this.forgetLeader(endpoint);
    }
    link.setMismatch(found);
  }

  #mayDecide(endpoint: string): boolean {
    return this.#given.size === 0 || this.#given.has(endpoint) || this.#trusted.has(endpoint);
  }

  #mismatchOf(endpoint: string, hello: Hello, hasOwnMembers: boolean): Mismatch | null {
    const history = this.#history;
    if (history.isOpen && !this.#mayDecide(endpoint)) {
      return mismatch("unproven", `none of the client's own endpoints has confirmed ${hello.from}`);
    }
    const found = history.compare(hello);
    if (found !== null || hasOwnMembers || history.recognizes(hello)) return found;
    // Neither side has an origin to compare, but a member or the caller has named this node.
    const isNamed = this.#nodeIds.get(endpoint) === hello.from || this.#trusted.has(endpoint);
    if (isNamed && hello.origin === undefined) return null;
    return mismatch("unproven", `${hello.from} has not shown that it has this cluster's members`);
  }

  /**
   * `link` leads to a working cluster of another history. The client follows it only if its own history
   * cannot have a quorum any more: the other one answers at the addresses of a majority of the voters.
   */
  #followIfReplaced(link: NodeLink, { members }: NodeStatus): void {
    const { nodeHello, mismatch: found } = link;
    const voterLinks = this.#voterLinks();
    if (nodeHello === null || found === null || !voterLinks.includes(link)) return;
    const next = new PinnedHistory(this.#options.clusterId);
    if (next.compare(nodeHello) !== null) return;
    next.accept(nodeHello);
    const hasOwnNode = this.#hasOwnNode();
    const taken = voterLinks.filter(({ nodeHello: hello, mismatch: other }) => {
      if (hello === null || other === null || (other.kind === "unproven" && hasOwnNode)) {
        return false;
      }
      const isMember = members.some(({ id }) => id === hello.from);
      return isMember && next.compare(hello)?.kind !== "foreign";
    });
    // Members refuse a node that was restored alone: if it has a leader, they all have its history.
    if (found.kind === "superseded" || 2 * taken.length > voterLinks.length) {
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
    this.#forgetMembers();
    this.#options.onHistoryChanged(why);
    for (const link of this.#inOrder) this.#check(link);
  }

  #forgetMembers(): void {
    this.#nodeIds.clear();
    this.#voters = [];
    this.#configurationIndex = 0;
    this.#setLeader(null, null);
    this.#leaderTerm = 0;
  }

  /**
   * One node may have several addresses. One that the caller gave is preferred to the cluster's, which may
   * not be reachable from here, but only for as long as it works: the node may have moved.
   */
  #endpointOf(nodeId: NodeId, address: string): string {
    const known = [...this.#nodeIds].flatMap(([endpoint, id]) => (id === nodeId ? [endpoint] : []));
    const links = known.flatMap((endpoint) => this.#links.get(endpoint) ?? []);
    const best =
      links.find((link) => link.nodeHello?.from === nodeId) ??
      (known.includes(address)
        ? null
        : links.find((link) => !link.isUnreachable && !link.isConnected));
    if (best !== null && best !== undefined) return best.endpoint;
    this.#nodeIds.set(address, nodeId);
    return address;
  }

  /** The leader is gone, so another node will be needed soon. Connect to it now. */
  #lost(endpoint: string): void {
    if (this.#leader !== endpoint) return;
    this.#setLeader(null, null);
    for (const link of this.#links.values()) if (link.endpoint !== endpoint) link.warm();
  }
}
