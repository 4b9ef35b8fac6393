import {
  type ClusterId,
  describeClusters,
  describeWorkingPredecessor,
  distinctClusters,
  type NodeStatus,
  type StatusAt,
} from "@quorate/wire";
import type { ClientPlatform } from "../runtime/client-platform.ts";
import { RequestError } from "../runtime/request-error.ts";
import type { NodeLink } from "./node-link.ts";

/**
 * How long after the first reply the check waits for the remaining endpoints. This delays a
 * client's first request.
 */
const WAIT_FOR_ENDPOINTS_MS = 300;
/** The shorter wait that applies if most endpoints have replied, and belong to the same cluster. */
const WAIT_FOR_MINORITY_MS = 100;

export interface EndpointCheckOptions {
  readonly clusterId: ClusterId | null;
  /** The client's request timeout. The check waits for at most a quarter of it. */
  readonly timeoutMs: number;
  readonly platform: ClientPlatform;
}

/**
 * Checks, before the client's first request, that all configured endpoints belong to one cluster.
 * Otherwise the client would use whichever cluster replied first. The check compares the statuses
 * that the nodes report. Once it has passed, finding another cluster only causes a warning
 * (docs/internals/decisions/0017-a-client-has-one-lineage.md).
 *
 * A link is the client's connection to one node. The link's `mismatch` says why the client must not
 * use that node, and is null if the client may use it.
 */
export class EndpointCheck {
  readonly #options: EndpointCheckOptions;
  readonly #configuredLinks: readonly NodeLink[];
  readonly #onConflictResolved: (chosen: readonly string[]) => void;
  readonly #statuses = new Map<NodeLink, NodeStatus>();
  #waitStartMs: number | null = null;
  #hasPassed = false;
  #sawSeveralClusters = false;
  #hasWarned = false;

  /**
   * @param onConflictResolved Called if the endpoints at first seemed to belong to different
   * clusters, but the check passes after all. Its argument lists the endpoints of the cluster to
   * use.
   */
  constructor(
    options: EndpointCheckOptions,
    configured: readonly NodeLink[],
    onConflictResolved: (chosen: readonly string[]) => void,
  ) {
    this.#options = options;
    this.#configuredLinks = [...new Set(configured)];
    this.#onConflictResolved = onConflictResolved;
  }

  get hasPassed(): boolean {
    return this.#hasPassed;
  }

  /** Whether requests must still wait for the check to pass. */
  get isPending(): boolean {
    return !this.#hasPassed && this.#configuredLinks.length > 1;
  }

  /**
   * The links to the configured endpoints, if the check has yet to pass but their hellos already
   * show that it will. Otherwise null.
   */
  get agreeingLinks(): readonly NodeLink[] | null {
    const links = this.#configuredLinks;
    const agree = links.every(({ isConnected, mismatch }) => isConnected && mismatch === null);
    return agree && !this.#hasPassed ? links : null;
  }

  /** The links to configured endpoints that have not reported a status on their current connection. */
  get linksWithoutStatus(): NodeLink[] {
    return this.#configuredLinks.filter((link) => !this.#statuses.has(link));
  }

  /**
   * Records a node's status. `link` goes to a configured endpoint, or to a voter that the client
   * has discovered.
   */
  recordStatus(link: NodeLink, status: NodeStatus): void {
    // A cluster's `origin` is a unique id chosen at its creation. Take it from the handshake,
    // which also has the origin that a node without entries has joined.
    this.#statuses.set(link, { ...status, origin: link.nodeHello?.origin ?? null });
    if (this.#hasPassed) this.#warnOnce(this.#describeMixedClusters());
  }

  forget(link: NodeLink): void {
    this.#statuses.delete(link);
  }

  /**
   * Compares the statuses so far. Returns an error if the endpoints lead to different clusters, and
   * null if the check has passed or is still pending.
   *
   * @param hasWaited the caller has already given every endpoint time to reply.
   */
  evaluate(hasWaited = false): RequestError | null {
    if (this.#hasPassed) return null;
    const { clusterId } = this.#options;
    const eligible = this.#configuredLinks.filter(
      (link) =>
        this.#statuses.has(link) && (clusterId === null || link.nodeHello?.clusterId === clusterId),
    );
    // Keep waiting if no usable node has replied. That node may be a configured endpoint, or a
    // member that the client has discovered.
    if (
      eligible.length === 0 &&
      [...this.#statuses.keys()].every(({ mismatch }) => mismatch !== null)
    ) {
      return null;
    }
    const groups = this.#groupByCluster(eligible);
    const endpoints = this.#configuredLinks.map(({ endpoint }) => endpoint);
    const candidates = groups.filter(
      (group) => !seemsStartedOnWrongVolumes(group, groups.flat(), endpoints),
    );
    const isMixed = candidates.length > 1;
    this.#sawSeveralClusters ||= groups.length > 1;
    // Also keep waiting if the nodes seem to belong to different clusters. That may be temporary,
    // because the nodes of a new cluster learn its origin id at different times.
    const isUndecided =
      isMixed || this.linksWithoutStatus.some(({ isUnreachable }) => !isUnreachable);
    if (this.isPending && isUndecided && !hasWaited && this.#mayKeepWaiting(eligible.length)) {
      return null;
    }
    if (isMixed) {
      const message = `${describeClusters(groups)}: keep only the endpoints of the cluster that you mean`;
      return new RequestError("mixedClusters", "notApplied", { message });
    }
    this.#hasPassed = true;
    const nodesWithLeader = candidates.flat().filter(hasLeader);
    if (this.#sawSeveralClusters) {
      this.#onConflictResolved(nodesWithLeader.map(({ address }) => address));
    }
    this.#warnOnce(this.#describeMixedClusters() ?? this.#describeSilentNonMembers());
    return null;
  }

  #mayKeepWaiting(replyCount: number): boolean {
    const { platform, timeoutMs } = this.#options;
    const nowMs = platform.stack.nowMs();
    this.#waitStartMs ??= nowMs;
    const hasAgreeingMajority =
      !this.#sawSeveralClusters && 2 * replyCount > this.#configuredLinks.length;
    return (
      nowMs - this.#waitStartMs <
      Math.min(hasAgreeingMajority ? WAIT_FOR_MINORITY_MS : WAIT_FOR_ENDPOINTS_MS, timeoutMs / 4)
    );
  }

  /**
   * Groups the nodes by cluster. `isOwn` marks the nodes of the cluster that the client uses.
   * Returns an empty list if all nodes belong to that cluster.
   */
  #groupByCluster(links: readonly NodeLink[]): (StatusAt & { isOwn: boolean })[][] {
    if (links.every(({ mismatch }) => mismatch === null)) return [];
    return distinctClusters(
      links.flatMap((link) => {
        const status = this.#statuses.get(link);
        return status === undefined
          ? []
          : { address: link.endpoint, status, isOwn: link.mismatch === null };
      }),
    );
  }

  #describeMixedClusters(): string | null {
    const groups = this.#groupByCluster([...this.#statuses.keys()]);
    const ownClusterNode = groups.flat().find(({ isOwn }) => isOwn);
    if (groups.length > 1 && ownClusterNode !== undefined) {
      return `${describeClusters(groups)}; using the one at ${ownClusterNode.address}`;
    }
    return describeWorkingPredecessor(
      [...this.#statuses].map(([{ endpoint }, status]) => ({ address: endpoint, status })),
    );
  }

  /**
   * Returns a warning if most endpoints have not replied, and are not members of the cluster that
   * did reply. The user's intended cluster may be down or slow, and the reply may come from an
   * endpoint that was listed by mistake.
   */
  #describeSilentNonMembers(): string | null {
    for (const [{ endpoint, mismatch }, { members, replaces = [] }] of this.#statuses) {
      const addresses = new Set(members.map(({ address }) => address));
      // Skip this node if its member list says nothing about the other endpoints. That is the case
      // behind a proxy, where endpoints differ from member addresses. It is also the case after a
      // recovery (`replaces` is not empty), which may have dropped most members.
      if (mismatch !== null || !addresses.has(endpoint) || replaces.length > 0) continue;
      const nonMembers = this.linksWithoutStatus
        .map((link) => link.endpoint)
        .filter((one) => !addresses.has(one));
      if (2 * nonMembers.length <= this.#configuredLinks.length) return null;
      return `using the cluster at ${endpoint}, but ${nonMembers.join(", ")} have not replied and are not its members: check the endpoints`;
    }
    return null;
  }

  #warnOnce(message: string | null): void {
    if (this.#hasWarned || message === null) return;
    this.#hasWarned = true;
    this.#options.platform.warn?.(message);
  }
}

function hasLeader({ status }: StatusAt): boolean {
  return status.leaderId !== null;
}

/**
 * Whether the nodes in `group` only appear to be a separate cluster because their hosts were
 * started with the wrong data volumes. The signs are that `group` has no leader, and that another
 * cluster, which has a leader, lists their addresses as its members. The configured endpoints are
 * then correct.
 */
function seemsStartedOnWrongVolumes(
  group: readonly StatusAt[],
  allNodes: readonly StatusAt[],
  endpoints: readonly string[],
): boolean {
  if (group.some(hasLeader)) return false;
  // Find the configured endpoints that `group` lists as its members. The cluster with a leader must
  // list them all too. Otherwise `group` is probably the cluster that the user intended, and has no
  // leader because most of its nodes are down.
  const groupEndpoints = endpoints.filter((endpoint) =>
    group.some(({ status }) => hasMemberAt(status, endpoint)),
  );
  return allNodes
    .filter(hasLeader)
    .some(
      ({ status }) =>
        group.every((node) => usesMemberAddress(node, status)) &&
        groupEndpoints.every((endpoint) => hasMemberAt(status, endpoint)),
    );
}

function hasMemberAt({ members }: NodeStatus, endpoint: string): boolean {
  return members.some(({ address }) => address === endpoint);
}

/**
 * Whether `node` occupies the address of a member listed in the given status. There are two ways to
 * tell:
 * - The client reached `node` at the member's address.
 * - `node` advertises the member's address, and the status reports a refused handshake with that
 * member. Advertising alone proves nothing, because `node` could be on another network that uses
 * the same addresses.
 */
function usesMemberAddress(node: StatusAt, { members, peers }: NodeStatus): boolean {
  return members.some(
    ({ id, address }) =>
      address === node.address ||
      (address === node.status.address &&
        peers.some((peer) => peer.id === id && typeof peer.refusal === "string")),
  );
}
