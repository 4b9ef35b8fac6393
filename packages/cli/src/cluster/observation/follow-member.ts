import type { MemberAddress, NodeId, NodeStatus } from "@quorate/wire";
import type {
  QuorateClient,
  SubscribeOptions,
  Subscription,
  SubscriptionHandlers,
} from "@quorate/client/lib";
import { ConnectionError } from "@quorate/wire/net";

import { knowsLeader, mayBeBalancer } from "./balanced-endpoint.ts";

/** How long to wait for a status from the member itself before also asking other nodes to fetch it. */
const DIRECT_HEAD_START_MS = 200;
const POLL_INTERVAL_MS = 200;
const DIRECT_RETRY_MS = 1000;
/**
 * How long a node behind a load balancer may be without a leader before we reconnect to get another
 * node. This is longer than an election takes.
 */
const LEADERLESS_MAX_MS = 1000;

/** A member's status, fetched by the node at the endpoint `via`. */
export interface ForwardedStatus {
  readonly status: NodeStatus;
  readonly via: string;
}

/** Asks the nodes at `endpoints` for a member's status. Null if none of them can reach it. */
export async function fetchForwardedStatus(
  client: Pick<QuorateClient, "status">,
  endpoints: readonly string[],
  { id: member, address }: MemberAddress,
): Promise<ForwardedStatus | null> {
  const listsMember = ({ members }: NodeStatus): boolean =>
    members.some((one) => one.address === address);
  const attempts = endpoints.map(async (via) => {
    const status = await client.status(via, { member });
    if (listsMember(status) || listsMember(await client.status(via))) return { via, status };
    throw new Error(`${via} knows another node named ${member}`);
  });
  return await Promise.any(attempts).catch(() => null);
}

export interface MemberHandlers extends SubscriptionHandlers {
  /**
   * Called while the member is not directly reachable, with a status that another node has fetched
   * from the member. The subscription delivers no other status updates or events during that time.
   */
  onForwardedState(forwarded: ForwardedStatus): void;
}

export interface FollowOptions {
  readonly client: Pick<QuorateClient, "status" | "subscribe">;
  readonly address: string;
  /** The member at this address; null if the user gave the address. */
  readonly member: NodeId | null;
  /**
   * Endpoints that may be asked for the member's status. Empty for a local cluster, whose nodes are
   * all directly reachable.
   */
  readonly endpoints: readonly string[];
  readonly subscribeOptions: SubscribeOptions;
  /** Whether a status from a member's advertised address is of the cluster at `endpoints`. */
  readonly isOwnCluster: (status: NodeStatus) => boolean;
}

type StreamError = Parameters<SubscriptionHandlers["onDisconnect"]>[0];

/**
 * Subscribes to a member's status. The member's address may be unreachable from this machine, for
 * example when the cluster is behind a load balancer. The nodes at `endpoints` are then polled, and
 * fetch the status from the member. `onDisconnect` means that neither the subscription nor polling
 * works.
 */
export function followNode(
  options: FollowOptions,
  handlers: MemberHandlers,
): Pick<Subscription, "cancel"> {
  const { client, address, member, endpoints, subscribeOptions } = options;
  if (endpoints.includes(address)) return followEndpoint(options, handlers);
  return member === null || endpoints.length === 0
    ? client.subscribe(address, handlers, subscribeOptions)
    : new MemberSubscription({ ...options, member }, handlers);
}

/**
 * Subscribes at an endpoint that the user gave. If a load balancer has picked a node without a
 * leader, the connection is dropped so that the balancer can pick another node.
 */
function followEndpoint(
  { client, address, subscribeOptions }: FollowOptions,
  handlers: SubscriptionHandlers,
): Pick<Subscription, "cancel"> {
  let status: NodeStatus | null = null;
  let reconnectTimer: NodeJS.Timeout | undefined;
  const update = (next: NodeStatus): void => {
    status = next;
    if (!knowsLeader(next) && mayBeBalancer(address, next)) {
      const reconnect = (): void =>
        void client.status(address, { reconnect: true }).catch(() => null);
      reconnectTimer ??= setTimeout(reconnect, LEADERLESS_MAX_MS);
    } else {
      clearTimeout(reconnectTimer);
      reconnectTimer = undefined;
    }
  };
  const subscription = client.subscribe(
    address,
    {
      ...handlers,
      onState: (state) => {
        update(state);
        handlers.onState(state);
      },
      onDelta: (changed) => {
        if (status !== null) update({ ...status, ...changed });
        handlers.onDelta(changed);
      },
      onDisconnect: (error) => {
        clearTimeout(reconnectTimer);
        handlers.onDisconnect(error);
      },
    },
    subscribeOptions,
  );
  return {
    cancel: () => {
      clearTimeout(reconnectTimer);
      subscription.cancel();
    },
  };
}

function otherClusterError(address: string): ConnectionError {
  return new ConnectionError("protocol", address, {
    message: "another cluster's node replies there",
  });
}

type MemberOptions = FollowOptions & { readonly member: NodeId };

class MemberSubscription {
  readonly #options: MemberOptions;
  readonly #handlers: MemberHandlers;
  #directSubscription: Subscription;
  /** Why the last direct attempt failed; null if none has. */
  #directError: StreamError | null = null;
  /**
   * How the member's status is obtained:
   * - `trying`: no status has arrived yet.
   * - `forwarded`: it is polled through other nodes.
   * - `directOnly`: polling has failed, and the direct subscription has not answered yet.
   * - `streaming`: the direct subscription works.
   * - `ended`: the subscription was canceled or has failed.
   */
  #state: "trying" | "forwarded" | "directOnly" | "streaming" | "ended" = "trying";
  #isPolling = false;
  #pollTimer: NodeJS.Timeout;
  #retryTimer: NodeJS.Timeout | undefined;

  constructor(options: MemberOptions, handlers: MemberHandlers) {
    this.#options = options;
    this.#handlers = handlers;
    this.#directSubscription = this.#subscribe();
    this.#pollTimer = setTimeout(() => void this.#pollForwardedStatus(), DIRECT_HEAD_START_MS);
  }

  cancel(): void {
    this.#state = "ended";
    clearTimeout(this.#pollTimer);
    clearTimeout(this.#retryTimer);
    this.#directSubscription.cancel();
  }

  #subscribe(): Subscription {
    const { client, address, subscribeOptions } = this.#options;
    const handlers: SubscriptionHandlers = {
      ...this.#handlers,
      onState: (status) => {
        if (!this.#options.isOwnCluster(status)) {
          this.#directSubscription.cancel();
          this.#onDirectFailure(otherClusterError(address));
          return;
        }
        this.#state = "streaming";
        clearTimeout(this.#pollTimer);
        this.#handlers.onState(status);
        void this.#verifyMemberIdentity(status);
      },
      onDisconnect: (error) => this.#onDirectFailure(error),
    };
    return client.subscribe(address, handlers, subscribeOptions);
  }

  /**
   * Checks that the node at the member's address is really that member. From this machine, the
   * address may lead to an unrelated cluster with the same node names. So this method also fetches
   * the member's status through the user's endpoints, and compares `incarnation`, the unique id of
   * a node's data directory.
   */
  async #verifyMemberIdentity({ incarnation }: NodeStatus): Promise<void> {
    const { client, endpoints, member: id, address } = this.#options;
    const forwarded = await fetchForwardedStatus(client, endpoints, { id, address });
    if (this.#state !== "streaming" || forwarded === null) return;
    if (forwarded.status.incarnation === incarnation) return;
    this.#directSubscription.cancel();
    this.#directError = otherClusterError(address);
    this.#state = "forwarded";
    await this.#pollForwardedStatus();
  }

  #onDirectFailure(error: StreamError): void {
    this.#directError = error;
    if (this.#state === "streaming" || this.#state === "directOnly") {
      this.#end(error);
      return;
    }
    this.#retryTimer = setTimeout(
      () => (this.#directSubscription = this.#subscribe()),
      DIRECT_RETRY_MS,
    );
    if (this.#state === "trying") void this.#pollForwardedStatus();
  }

  async #pollForwardedStatus(): Promise<void> {
    if (this.#isPolling) return;
    const { client, endpoints, member: id, address } = this.#options;
    clearTimeout(this.#pollTimer);
    this.#isPolling = true;
    const forwarded = await fetchForwardedStatus(client, endpoints, { id, address });
    this.#isPolling = false;
    if (this.#state === "streaming" || this.#state === "ended") return;
    if (forwarded !== null) {
      this.#state = "forwarded";
      this.#pollTimer = setTimeout(() => void this.#pollForwardedStatus(), POLL_INTERVAL_MS);
      this.#handlers.onForwardedState(forwarded);
    } else if (this.#directError === null) {
      this.#state = "directOnly";
    } else {
      this.#end(this.#directError);
    }
  }

  #end(error: StreamError): void {
    this.cancel();
    this.#handlers.onDisconnect(error);
  }
}
