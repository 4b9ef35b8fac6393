import { formatAddress } from "./address.ts";
import { ConnectionError } from "./connection-error.ts";
import { HandshakeQueue, type QueuedHandshake } from "./tls/handshake-queue.ts";
import type { ByteStream, NetworkStack, StackTimer } from "./network-stack.ts";

/**
 * Limits on the number of sockets that a TLS port has accepted, but that have not authenticated
 * yet.
 */
export interface UnauthenticatedLimits {
  /** The limit across all addresses. Sockets from cluster members' addresses do not count. */
  readonly totalMax: number;
  readonly perAddressMax: number;
}

export const UNAUTHENTICATED_LIMITS: UnauthenticatedLimits = { totalMax: 1024, perAddressMax: 256 };

/** A socket that has sent data is protected from eviction for this long after it was accepted. */
const EVICTION_GRACE_MS = 1000;

/** Sockets still allowed from each member's address when the port is at its socket limit. */
const RESERVED_PER_MEMBER_ADDRESS = 8;

export interface UnauthenticatedOptions {
  readonly limits: UnauthenticatedLimits;
  /**
   * The time allowed from accepting a socket to replying to its hello, the protocol's first
   * message.
   */
  readonly helloTimeoutMs: number;
  readonly stack: NetworkStack;
  isMemberHost(ip: string): boolean;
  /** Whether the port has more open sockets than it may have. */
  isOutOfSockets(): boolean;
  onRejected(error: ConnectionError): void;
}

interface PendingSocket {
  readonly socket: ByteStream;
  readonly address: string;
  readonly host: string;
  readonly isMember: boolean;
  readonly acceptedAtMs: number;
  readonly helloTimer: StackTimer;
  hasSentNothing: boolean;
  tlsHandshake: QueuedHandshake | null;
  /** Null until the socket's hello has been accepted. */
  isAuthenticated: (() => boolean) | null;
  /** Whether the socket's login is being checked. If so, the socket does not count as idle. */
  isLoggingIn?: (() => boolean) | undefined;
}

/**
 * Limits the resources that a TLS port's sockets can use before they authenticate. At a limit, an
 * idle socket is closed to make room for the new one, so an attacker cannot lock others out by
 * holding sockets open.
 */
export class UnauthenticatedSockets {
  readonly #options: UnauthenticatedOptions;
  readonly #handshakeQueue: HandshakeQueue;
  readonly #pending = new Map<ByteStream, PendingSocket>();
  /** The sockets from each host, oldest first. `#nonMembers` is in the same order. */
  readonly #byHost = new Map<string, Set<PendingSocket>>();
  readonly #nonMembers = new Set<PendingSocket>();

  constructor(options: UnauthenticatedOptions) {
    this.#options = options;
    this.#handshakeQueue = new HandshakeQueue(options.stack);
  }

  /**
   * Starts tracking a newly accepted socket. If that exceeds a limit, closes this socket or an
   * older one.
   */
  add(socket: ByteStream): void {
    const { stack, helloTimeoutMs } = this.#options;
    const host = (socket.remoteAddress ?? "?").replace(/^::ffff:(?=\d+\.)/u, "");
    const pending: PendingSocket = {
      socket,
      address: formatAddress({ host, port: socket.remotePort ?? 0 }),
      host,
      isMember: this.#options.isMemberHost(host),
      acceptedAtMs: stack.nowMs(),
      helloTimer: stack.after(helloTimeoutMs, () =>
        this.#close(pending, "timeout", `connected, but no handshake within ${helloTimeoutMs} ms`),
      ),
      hasSentNothing: true,
      tlsHandshake: null,
      isAuthenticated: null,
    };
    const sameHost = (this.#byHost.get(host) ?? new Set()).add(pending);
    this.#pending.set(socket, pending);
    this.#byHost.set(host, sameHost);
    if (!pending.isMember) this.#nonMembers.add(pending);
    socket.once("close", () => this.#remove(pending));
    this.#enforceLimits(pending, sameHost);
  }

  /** Calls `start` when it is the socket's turn for a TLS handshake. */
  queueTls(socket: ByteStream, start: () => void): void {
    const pending = this.#pending.get(socket);
    if (pending === undefined) return;
    const { host, isMember } = pending;
    pending.hasSentNothing = false;
    pending.tlsHandshake = { host, isMember, start: () => void (socket.destroyed || start()) };
    this.#handshakeQueue.add(pending.tlsHandshake);
  }

  /**
   * Call just before reading the socket's hello. Cancels this class's hello timer, so the caller
   * must enforce the rest of the timeout. Returns the milliseconds since the socket was accepted.
   */
  awaitHello(socket: ByteStream): number {
    const pending = this.#pending.get(socket);
    if (pending === undefined) return 0;
    pending.hasSentNothing = false;
    pending.helloTimer.cancel();
    if (pending.tlsHandshake !== null) this.#handshakeQueue.remove(pending.tlsHandshake);
    return this.#options.stack.nowMs() - pending.acceptedAtMs;
  }

  /**
   * Call when the socket's hello was accepted. The socket counts against the limits until
   * `isAuthenticated` returns true. It does not count as idle while `isLoggingIn` returns true.
   */
  established(
    socket: ByteStream,
    isAuthenticated: () => boolean,
    isLoggingIn?: () => boolean,
  ): void {
    const pending = this.#pending.get(socket);
    if (pending === undefined) return;
    pending.isAuthenticated = isAuthenticated;
    pending.isLoggingIn = isLoggingIn;
    if (isAuthenticated()) this.#remove(pending);
  }

  #enforceLimits(newest: PendingSocket, sameHost: Set<PendingSocket>): void {
    const { totalMax, perAddressMax } = this.#options.limits;
    const isFull = this.#options.isOutOfSockets();
    const addressMax = isFull && newest.isMember ? RESERVED_PER_MEMBER_ADDRESS : perAddressMax;
    const nonMembersMax = isFull ? 0 : totalMax;
    let victim: PendingSocket | undefined;
    if (this.#exceedsAfterPruning(sameHost, addressMax)) {
      victim = this.#findIdle(sameHost);
    } else if (this.#exceedsAfterPruning(this.#nonMembers, nonMembersMax)) {
      const [oldest] = this.#nonMembers;
      victim = this.#findIdle(this.#nonMembers) ?? oldest;
      // If no older socket is idle, the new socket would be closed, and slow logins from a few
      // hosts could lock out everyone else. So evict the oldest socket instead, if its grace period
      // is over.
      if (victim === newest && oldest !== undefined && this.#isPastGracePeriod(oldest)) {
        victim = oldest;
      }
    }
    if (victim !== undefined) {
      this.#close(victim, "overflow", "too many unauthenticated connections");
    }
  }

  /**
   * Whether `group` has more than `max` sockets, after removing those that have since
   * authenticated.
   */
  #exceedsAfterPruning(group: Set<PendingSocket>, max: number): boolean {
    if (group.size <= max) return false;
    for (const pending of group) if (pending.isAuthenticated?.() === true) this.#remove(pending);
    return group.size > max;
  }

  /**
   * Returns the oldest idle socket, for eviction. The socket that was just accepted counts as idle,
   * because it has sent nothing yet. So it is chosen if all others are making progress.
   */
  #findIdle(group: Set<PendingSocket>): PendingSocket | undefined {
    return [...group].find(
      (pending) =>
        pending.hasSentNothing ||
        (this.#isPastGracePeriod(pending) && pending.isLoggingIn?.() !== true),
    );
  }

  #isPastGracePeriod({ acceptedAtMs }: PendingSocket): boolean {
    return acceptedAtMs < this.#options.stack.nowMs() - EVICTION_GRACE_MS;
  }

  #close(pending: PendingSocket, kind: "timeout" | "overflow", message: string): void {
    this.#remove(pending);
    pending.socket.destroy();
    this.#options.onRejected(new ConnectionError(kind, pending.address, { message }));
  }

  #remove(pending: PendingSocket): void {
    if (!this.#pending.delete(pending.socket)) return;
    pending.helloTimer.cancel();
    if (pending.tlsHandshake !== null) this.#handshakeQueue.remove(pending.tlsHandshake);
    this.#nonMembers.delete(pending);
    const sameHost = this.#byHost.get(pending.host);
    sameHost?.delete(pending);
    if (sameHost?.size === 0) this.#byHost.delete(pending.host);
  }
}
