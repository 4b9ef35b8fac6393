import { LIMITS } from "@quorate/wire";
import type { Clock, Timer } from "../../../ports/clock.ts";

/**
 * A connection that does not log in by a deadline is closed. This long before the deadline, the
 * client is told to move to a new connection, so that closing the old one fails no call.
 */
const RECONNECT_NOTICE_MS = 5000;
/** A connection younger than this is not evicted in favor of a newer one. */
const EVICTION_GRACE_MS = 1000;
/**
 * The longest that a connection may stay unauthenticated while the node is still working on its
 * login. The normal deadline is extended in that case, because a busy node is not the client's
 * fault.
 */
const LOGIN_IN_PROGRESS_MAX_MS = 60_000;

export interface UnauthenticatedConnection {
  /** The name of the client's host. */
  readonly hostName: string;
  /**
   * What the connection's calls are doing:
   * - `idle`: there are none.
   * - `open`: all of them are waiting for the client.
   * - `served`: the node is working on a call, such as a login.
   */
  readonly activity: "idle" | "open" | "served";
  /**
   * Whether memory for this connection has been reserved in the node's memory budget. The listener
   * separately limits the number of connections that have no reservation yet.
   */
  readonly isAdmitted: boolean;
  /** Reserves memory for the connection. Returns false if the memory budget is full. */
  tryAdmit(): boolean;
  /** Closes the connection now, and tells the client which calls are safe to retry. */
  evict(): void;
  /** Tells the client to start no more calls on this connection. */
  requestReconnect(): void;
  disconnect(): void;
}

/**
 * Tracks the unauthenticated connections, and closes each one that does not log in before its
 * deadline.
 */
export class LoginDeadlines {
  readonly #clock: Clock;
  /** Ordered by age. */
  readonly #awaitingLogin = new Map<
    UnauthenticatedConnection,
    { readonly sinceMs: number; timer: Timer }
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(connection: UnauthenticatedConnection): void {
    if (this.#awaitingLogin.has(connection)) return;
    const clock = this.#clock;
    const expire = (): void => {
      const shouldExtendDeadline =
        connection.activity === "served" &&
        clock.nowMs() < entry.sinceMs + LOGIN_IN_PROGRESS_MAX_MS;
      if (shouldExtendDeadline) entry.timer = clock.after(RECONNECT_NOTICE_MS, expire);
      else connection.disconnect();
    };
    const sendReconnectNotice = (): void => {
      entry.timer = clock.after(RECONNECT_NOTICE_MS, expire);
      connection.requestReconnect();
    };
    const entry = {
      sinceMs: clock.nowMs(),
      timer: clock.after(LIMITS.loginMs.value - RECONNECT_NOTICE_MS, sendReconnectNotice),
    };
    this.#awaitingLogin.set(connection, entry);
  }

  remove(connection: UnauthenticatedConnection): void {
    this.#awaitingLogin.get(connection)?.timer.cancel();
    this.#awaitingLogin.delete(connection);
  }

  /**
   * Reserves memory for `connection`, and evicts other unauthenticated connections to make room if
   * necessary. Call this only once the client has started to use the connection. An evicted client
   * reconnects at once, so if merely connecting could evict others, idle clients would evict each
   * other endlessly.
   */
  admitOrEvictOthers(connection: UnauthenticatedConnection): boolean {
    while (!connection.tryAdmit()) if (!this.#evictIdlest(connection.hostName)) return false;
    return true;
  }

  /**
   * Evicts the oldest `idle` connection, or else the oldest `open` one. If the host `hostName` has
   * connections with reserved memory, only those are candidates, because that host may have reached
   * its own memory limit. Returns false if all candidates are too new, or are being served.
   */
  #evictIdlest(hostName: string): boolean {
    const graceCutoffMs = this.#clock.nowMs() - EVICTION_GRACE_MS;
    const admitted = [...this.#awaitingLogin].filter(([connection]) => connection.isAdmitted);
    const sameHost = admitted.filter(([connection]) => connection.hostName === hostName);
    const evictable = (sameHost.length > 0 ? sameHost : admitted).flatMap(
      ([connection, { sinceMs }]) => (sinceMs <= graceCutoffMs ? [connection] : []),
    );
    const victim =
      evictable.find((connection) => connection.activity === "idle") ??
      evictable.find((connection) => connection.activity === "open");
    victim?.evict();
    return victim !== undefined;
  }
}
