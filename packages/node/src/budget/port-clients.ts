import type { MemoryBudget } from "./memory-budget.ts";
import type { Owner } from "./shares.ts";

/**
 * When a port has reached its connection limit, this many extra unauthenticated connections are
 * allowed, so that an administrator can still log in.
 */
const EXTRA_UNAUTHENTICATED_SLOTS = 8;

/** An established connection of a client. */
export interface PortClient {
  /**
   * Who is currently using the connection. The owner's `kind` is `stranger` if not authenticated,
   * `privileged` for a cluster member or an administrator, and otherwise `user`.
   */
  currentOwner(): Owner;
  disconnect(): void;
}

/**
 * Shares the connection slots of one port between users. When the port is full, the user with the
 * most connections loses one.
 */
export class PortClients {
  readonly #connectionsMax: number;
  /** Oldest first. */
  readonly #clients = new Set<PortClient>();

  constructor(connectionsMax: number) {
    this.#connectionsMax = connectionsMax;
  }

  /** Whether a new connection of `owner` would be kept, and not disconnected at once. */
  admits(owner: Owner): boolean {
    if (owner.kind !== "user" || this.#clients.size < this.#connectionsMax) return true;
    const { unauthenticated, byUser, largestGroup } = this.#groupByUser();
    if (this.#clients.size - unauthenticated.length < this.#connectionsMax) return true;
    return largestGroup.length > (byUser.get(owner.name)?.length ?? 0) + 1;
  }

  /**
   * Adds a connection. If the port is then over its limit, one is disconnected. That may be
   * `client` itself, if its user has the most connections.
   */
  add(client: PortClient): void {
    this.#clients.add(client);
    while (this.#clients.size > this.#connectionsMax) {
      const victim = this.#chooseVictim(client);
      if (victim === undefined) return;
      this.#clients.delete(victim);
      victim.disconnect();
    }
  }

  remove(client: PortClient): void {
    this.#clients.delete(client);
  }

  /**
   * Picks the connection to close, if any. A user loses its newest connection, because the older
   * ones are more likely to hold leases and watches.
   */
  #chooseVictim(added: PortClient): PortClient | undefined {
    const { unauthenticated, largestGroup } = this.#groupByUser();
    if (this.#clients.size - unauthenticated.length <= this.#connectionsMax) {
      return unauthenticated.length > EXTRA_UNAUTHENTICATED_SLOTS ? unauthenticated[0] : undefined;
    }
    const keepsAddedClient =
      added.currentOwner().kind === "privileged" && largestGroup.at(-1) === added;
    return largestGroup.at(keepsAddedClient ? -2 : -1);
  }

  #groupByUser(): {
    unauthenticated: PortClient[];
    byUser: Map<string, PortClient[]>;
    largestGroup: PortClient[];
  } {
    const unauthenticated: PortClient[] = [];
    const byUser = new Map<string, PortClient[]>();
    let largestGroup: PortClient[] = [];
    for (const client of this.#clients) {
      const { kind, name } = client.currentOwner();
      const group = kind === "stranger" ? unauthenticated : (byUser.get(name) ?? []);
      group.push(client);
      if (kind === "stranger") continue;
      byUser.set(name, group);
      if (group.length > largestGroup.length) largestGroup = group;
    }
    return { unauthenticated, byUser, largestGroup };
  }
}

/**
 * Whether the memory budget can hold another connection of `owner`. A user with few connections
 * may use the budget's emergency reserve, because renewing leases and deleting keys both need a
 * connection.
 * @param isForwarding True if a follower opens the connection to forward this user's requests. All
 * of the user's clients on that follower may renew their leases through this one connection. It
 * therefore gets the reserve even if the user is a little over its share of the budget.
 */
export function hasMemoryToConnect(
  budget: MemoryBudget,
  owner: Owner,
  bytes: number,
  isForwarding = false,
): boolean {
  if (owner.kind !== "user") return true;
  const account = budget.openAccount(owner, () => undefined);
  const reserveThresholdBytes =
    budget.authenticatedPool.capacityBytes * (isForwarding ? 3 / 4 : 1 / 8);
  const mayUseReserve = account.user.usage.connections < reserveThresholdBytes;
  const shortfall = account.tryCharge("connections", bytes, mayUseReserve);
  account.close();
  return shortfall === null;
}
