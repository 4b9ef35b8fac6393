import type { NodeEvent, NodeId, NodeStatus } from "@quorate/wire";
import type { Subscription } from "@quorate/client/lib";

import { followNode, type FollowOptions, type MemberHandlers } from "./follow-member.ts";

/** A message from a node's status stream. These are also stored in the dashboard's recordings. */
export type NodeUpdate =
  /**
   * The node's full status. If the node is not directly reachable, `via` is the endpoint through
   * which the status was fetched.
   */
  | { readonly kind: "state"; readonly status: NodeStatus; readonly via?: string }
  | { readonly kind: "delta"; readonly changed: Partial<NodeStatus> }
  /**
   * `arePast` is true for the backlog: events from before the subscriber first connected to the
   * node's current process.
   */
  | { readonly kind: "events"; readonly events: readonly NodeEvent[]; readonly arePast: boolean }
  /** A heartbeat, which shows that the stream is still alive. */
  | { readonly kind: "tick" }
  /** The subscriber has missed some of the node's events. `lost` is how many. */
  | { readonly kind: "gap"; readonly lost: number };

interface SubscriberOptions extends Pick<FollowOptions, "client" | "endpoints"> {
  /** The maximum number of status updates per second that each node should send. */
  readonly stateRateMaxHz: number;
  /**
   * How many past events to request on connecting. If absent, none are requested, and events missed
   * during a reconnect are not fetched either.
   */
  readonly eventBacklogMax?: number;
  readonly onUpdate: (address: string, update: NodeUpdate) => void;
  /**
   * Returns the delay in ms before reconnecting, or null to give up. `disconnectCount` counts the
   * earlier disconnects since the last full status was received.
   */
  readonly onDisconnect: (address: string, error: Error, disconnectCount: number) => number | null;
  /** Called on every call of `follow`, even if the address is already followed. */
  readonly onFollow?: (address: string, member: NodeId | null) => void;
  /**
   * Called when one node turns out to be followed at two addresses. `address` is the one that is
   * not in the member list, for example an alias that the user typed.
   */
  readonly onDuplicate?: (address: string) => void;
}

interface Stream {
  readonly address: string;
  /** The id of the member that is expected at this address, or null if it is unknown. */
  readonly member: NodeId | null;
  /** Whether only a member list names this address, and neither the user nor a local cluster. */
  readonly isAdvertised: boolean;
  disconnectCount: number;
  subscription?: Pick<Subscription, "cancel">;
  reconnectTimer?: NodeJS.Timeout;
  /** The node that last replied at this address. */
  nodeId?: NodeId;
  members?: NodeStatus["members"];
  /** The cluster that last replied at this address. It outlives a disconnect. */
  cluster?: { readonly clusterId: string; readonly origin: string | null };
  /**
   * Where to resume after a reconnect. `bootId` identifies the node's process, and `sequence` is
   * the number of the last event received from that process.
   */
  resumePosition?: { readonly bootId: string; sequence: number };
  /** Whether the next batch of events will be past events, from before the connection was made. */
  isBacklogNext?: boolean;
}

/**
 * Subscribes to the status and events of every node in a cluster. When a node's status lists a new
 * member, that member is subscribed to as well. A stream that disconnects is reopened. Unless the
 * node has restarted, the stream resumes after the last event received.
 */
export class ClusterSubscriber {
  readonly #options: SubscriberOptions;
  readonly #streams: Map<string, Stream> = new Map();
  #isStopped = false;

  constructor(options: SubscriberOptions) {
    this.#options = options;
  }

  get addresses(): string[] {
    return [...this.#streams.keys()];
  }

  /**
   * Subscribes to the node at `address`, unless a subscription exists. `member` is the id of the
   * node expected there, if known.
   */
  follow(address: string, member: NodeId | null, isAdvertised = false): void {
    if (this.#isStopped) return;
    this.#options.onFollow?.(address, member);
    if (this.#streams.has(address)) return;
    const stream = { address, member, isAdvertised, disconnectCount: 0 };
    this.#streams.set(address, stream);
    this.#open(stream);
  }

  unfollow(address: string): void {
    const stream = this.#streams.get(address);
    clearTimeout(stream?.reconnectTimer);
    stream?.subscription?.cancel();
    this.#streams.delete(address);
  }

  /** Ends every stream. Nothing is reported afterwards. */
  stop(): void {
    this.#isStopped = true;
    for (const address of this.addresses) this.unfollow(address);
  }

  #open(stream: Stream): void {
    const { client, endpoints, stateRateMaxHz, eventBacklogMax } = this.#options;
    const { address, member, resumePosition = null } = stream;
    const eventOptions =
      eventBacklogMax === undefined ? {} : { resume: resumePosition, eventBacklogMax };
    const options = {
      client,
      endpoints,
      address,
      member,
      subscribeOptions: { stateRateMaxHz, ...eventOptions },
      isOwnCluster: (status: NodeStatus) => this.#isOwnCluster(stream, status),
    };
    stream.subscription = followNode(options, this.#createHandlers(stream));
  }

  /**
   * As in the client, a cluster that differs from the one that the streams follow must reply at an
   * address that has led to theirs. Behind a tunnel, an advertised address belongs to another network.
   */
  #isOwnCluster(stream: Stream, { clusterId, origin }: NodeStatus): boolean {
    if (!stream.isAdvertised || (stream.cluster?.origin ?? null) !== null) return true;
    const known = [...this.#streams.values()].flatMap(({ cluster }) => cluster ?? []);
    return (
      known.length === 0 ||
      known.some((own) => own.clusterId === clusterId && (origin ?? own.origin) === own.origin)
    );
  }

  #createHandlers(stream: Stream): MemberHandlers {
    const { onUpdate, onDisconnect, eventBacklogMax = 0 } = this.#options;
    const report = (update: NodeUpdate): void => {
      if (update.kind === "state") stream.disconnectCount = 0;
      else if (update.kind !== "gap") stream.isBacklogNext = false;
      onUpdate(stream.address, update);
    };
    return {
      onForwardedState: (forwarded) => report({ kind: "state", ...forwarded }),
      onState: (status) => {
        stream.nodeId = status.nodeId;
        stream.cluster = { clusterId: status.clusterId, origin: status.origin ?? null };
        if (status.bootId !== stream.resumePosition?.bootId) {
          stream.resumePosition = { bootId: status.bootId, sequence: 0 };
          stream.isBacklogNext = eventBacklogMax > 0;
        }
        report({ kind: "state", status });
        this.#followMembersAndReportDuplicates(stream, status.members);
      },
      onDelta: (changed) => {
        const { origin = stream.cluster?.origin ?? null } = changed;
        stream.cluster &&= { ...stream.cluster, origin };
        report({ kind: "delta", changed });
        if (changed.members !== undefined) {
          this.#followMembersAndReportDuplicates(stream, changed.members);
        }
      },
      onEvents: (events) => {
        const { resumePosition, isBacklogNext = false } = stream;
        const lastSequence = events.at(-1)?.sequence ?? 0;
        if (resumePosition !== undefined) {
          resumePosition.sequence = Math.max(resumePosition.sequence, lastSequence);
        }
        report({ kind: "events", events, arePast: isBacklogNext });
      },
      onTick: () => report({ kind: "tick" }),
      onGap: (lost) => report({ kind: "gap", lost }),
      onDisconnect: (error) => {
        const delayMs = onDisconnect(stream.address, error, stream.disconnectCount);
        stream.disconnectCount += 1;
        if (delayMs === null || this.#isStopped) return;
        stream.reconnectTimer = setTimeout(() => this.#open(stream), delayMs);
      },
    };
  }

  #followMembersAndReportDuplicates(source: Stream, members: NodeStatus["members"]): void {
    if (source.nodeId === undefined || sameMembers(source.members ?? [], members)) return;
    source.members = members;
    for (const { address, id } of members) this.follow(address, id, true);
    const memberAddresses = new Set(members.map(({ address }) => address));
    if (!memberAddresses.has(source.address)) return;
    for (const { address, nodeId } of this.#streams.values()) {
      if (nodeId === source.nodeId && !memberAddresses.has(address)) {
        this.#options.onDuplicate?.(address);
      }
    }
  }
}

function sameMembers(a: NodeStatus["members"], b: NodeStatus["members"]): boolean {
  return (
    a.length === b.length &&
    a.every((member, at) => member.id === b[at]?.id && member.address === b[at].address)
  );
}
