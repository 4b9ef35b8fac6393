import type { Hello, NodeId } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { ConnectionError } from "@quorate/wire/net";

/** A peer lists this capability in its Hello (handshake message) if the connection is for snapshots. */
export const SNAPSHOT_CONNECTION_CAPABILITY = "bulk";

/**
 * The connections that peers have opened to this node. Each peer has at most one for messages and
 * one for snapshots.
 */
export class InboundConnections {
  readonly #connections = new Map<string, Connection>();
  /**
   * For each inbound connection, how many rounds of dialing its peer have failed since the
   * connection opened. In one round, this node tries each of the peer's addresses once.
   */
  readonly #failedDialRounds = new WeakMap<Connection, number>();

  /**
   * Adds a connection. Closes the peer's older connection of the same kind, and all connections
   * from any other process with that peer's id.
   */
  add(connection: Connection): void {
    const { from, bootId } = connection.remoteHello;
    for (const other of this.connectionsFrom(from)) {
      if (other.remoteHello.bootId === bootId) continue;
      this.#connections.delete(keyOf(other));
      destroyWithReason(other, `${from} connected from another process`);
    }
    const key = keyOf(connection);
    const older = this.#connections.get(key);
    this.#connections.set(key, connection);
    if (older === undefined) return;
    destroyWithReason(older, `${connection.remoteHello.from} opened a newer connection`);
  }

  isCurrent(connection: Connection): boolean {
    return this.#connections.get(keyOf(connection)) === connection;
  }

  remove(connection: Connection): void {
    if (this.isCurrent(connection)) this.#connections.delete(keyOf(connection));
  }

  get connections(): Iterable<Connection> {
    return this.#connections.values();
  }

  /** The Hello of an inbound connection from `id`, or null. */
  helloOf(id: NodeId): Hello | null {
    return this.connectionsFrom(id)[0]?.remoteHello ?? null;
  }

  has(id: NodeId): boolean {
    return this.connectionsFrom(id).length > 0;
  }

  /**
   * Records that this node could not reach the peer `id` at any of its addresses. Returns true on
   * the second such failure while the same inbound connection from the peer stays open. That
   * connection shows that the peer is up, so the addresses are probably wrong. One failure proves
   * nothing, because the dialing may have begun before a partition healed.
   */
  noteDialRoundFailed(id: NodeId): boolean {
    const failedRoundCounts = this.connectionsFrom(id).map((connection) => {
      const count = (this.#failedDialRounds.get(connection) ?? 0) + 1;
      this.#failedDialRounds.set(connection, count);
      return count;
    });
    return failedRoundCounts.includes(2);
  }

  /**
   * Records that this node reached the peer `id`, which proves that the address is right.
   * {@link noteDialRoundFailed} then ignores failures until the peer opens a new inbound
   * connection.
   */
  noteDialSucceeded(id: NodeId): void {
    for (const connection of this.connectionsFrom(id)) {
      this.#failedDialRounds.set(connection, Infinity);
    }
  }

  /** Closes the connections from `id`. */
  closeFrom(id: NodeId, why: string): void {
    for (const connection of this.connectionsFrom(id)) destroyWithReason(connection, why);
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
  }

  /** The connections from `id`. */
  connectionsFrom(id: NodeId): Connection[] {
    return [...this.#connections.values()].filter(({ remoteHello }) => remoteHello.from === id);
  }
}

function destroyWithReason(connection: Connection, message: string): void {
  connection.destroy(new ConnectionError("closed", connection.remoteAddress, { message }));
}

function keyOf({ remoteHello }: Connection): string {
  const carriesSnapshots = remoteHello.capabilities.includes(SNAPSHOT_CONNECTION_CAPABILITY);
  return carriesSnapshots
    ? `${remoteHello.from} ${SNAPSHOT_CONNECTION_CAPABILITY}`
    : remoteHello.from;
}
