import { formatAddress } from "./address.ts";
import { ConnectionError } from "./connection-error.ts";
import { HandshakeQueue, type QueuedHandshake } from "./tls/handshake-queue.ts";
import type { ByteStream, NetworkStack, StackTimer } from "./network-stack.ts";

/** Limits on the sockets of a TLS port whose other side has not proved who it is. */
export interface UnauthenticatedLimits {
  /** Sockets from members' addresses do not count. */
  readonly totalMax: number;
  readonly perAddressMax: number;
}

export const UNAUTHENTICATED_LIMITS: UnauthenticatedLimits = { totalMax: 1024, perAddressMax: 256 };

/** A socket that has sent something is not closed for a newer one during this time. */
const GRACE_MS = 1000;

/** Per member's address, while the port has no sockets to spare. */
const RESERVED_PER_ADDRESS = 8;

export interface UnauthenticatedOptions {
  readonly limits: UnauthenticatedLimits;
  /** From accepting a socket to replying to its hello. */
  readonly helloTimeoutMs: number;
  readonly stack: NetworkStack;
  isMemberHost(ip: string): boolean;
  /** Whether the port has more open sockets than it may have. */
  isOutOfSockets(): boolean;
  onRejected(error: ConnectionError): void;
}

interface Arrival {
  readonly socket: ByteStream;
  readonly address: string;
  readonly host: string;
  readonly isMember: boolean;
  readonly sinceMs: number;
  readonly deadline: StackTimer;
  isSilent: boolean;
  tls: QueuedHandshake | null;
  /** Set once its hello was accepted. */
  isAuthenticated: (() => boolean) | null;
  isServed?: (() => boolean) | undefined;
}

/**
 * Bounds what the sockets of a TLS port cost until they authenticate. At a limit, an idle socket is
 * closed in favor of the new one, so holding sockets open locks nobody out.
 */
export class UnauthenticatedSockets {
  readonly #options: UnauthenticatedOptions;
  readonly #queue: HandshakeQueue;
  readonly #arrivals = new Map<ByteStream, Arrival>();
  /** These sets are ordered by age. */
  readonly #byHost = new Map<string, Set<Arrival>>();
  readonly #strangers = new Set<Arrival>();

  constructor(options: UnauthenticatedOptions) {
    this.#options = options;
    this.#queue = new HandshakeQueue(options.stack);
  }

  /** Takes an accepted socket, and may close it or another one. */
  add(socket: ByteStream): void {
    const { stack, helloTimeoutMs } = this.#options;
    const host = (socket.remoteAddress ?? "?").replace(/^::ffff:(?=\d+\.)/u, "");
    const arrival: Arrival = {
      socket,
      address: formatAddress({ host, port: socket.remotePort ?? 0 }),
      host,
      isMember: this.#options.isMemberHost(host),
      sinceMs: stack.nowMs(),
      deadline: stack.after(helloTimeoutMs, () =>
        this.#close(arrival, "timeout", `connected, but no hello within ${helloTimeoutMs} ms`),
      ),
      isSilent: true,
      tls: null,
      isAuthenticated: null,
    };
    const neighbors = (this.#byHost.get(host) ?? new Set()).add(arrival);
    this.#arrivals.set(socket, arrival);
    this.#byHost.set(host, neighbors);
    if (!arrival.isMember) this.#strangers.add(arrival);
    socket.once("close", () => this.#remove(arrival));
    this.#makeRoom(arrival, neighbors);
  }

  /** Calls `start` when it is the socket's turn for a TLS handshake. */
  queueTls(socket: ByteStream, start: () => void): void {
    const arrival = this.#arrivals.get(socket);
    if (arrival === undefined) return;
    const { host, isMember } = arrival;
    arrival.isSilent = false;
    arrival.tls = { host, isMember, start: () => void (socket.destroyed || start()) };
    this.#queue.add(arrival.tls);
  }

  /** The socket is ready for its hello. Returns the time since it was accepted, in ms: the caller now enforces the deadline. */
  awaitHello(socket: ByteStream): number {
    const arrival = this.#arrivals.get(socket);
    if (arrival === undefined) return 0;
    arrival.isSilent = false;
    arrival.deadline.cancel();
    if (arrival.tls !== null) this.#queue.remove(arrival.tls);
    return this.#options.stack.nowMs() - arrival.sinceMs;
  }

  /**
   * The socket's hello was accepted. It counts until `isAuthenticated` returns true. While `isServed`,
   * its login is being checked, and it is not idle.
   */
  established(socket: ByteStream, isAuthenticated: () => boolean, isServed?: () => boolean): void {
    const arrival = this.#arrivals.get(socket);
    if (arrival === undefined) return;
    arrival.isAuthenticated = isAuthenticated;
    arrival.isServed = isServed;
    if (isAuthenticated()) this.#remove(arrival);
  }

  #makeRoom(newest: Arrival, neighbors: Set<Arrival>): void {
    const { totalMax, perAddressMax } = this.#options.limits;
    const isFull = this.#options.isOutOfSockets();
    const addressMax = isFull && newest.isMember ? RESERVED_PER_ADDRESS : perAddressMax;
    const strangersMax = isFull ? 0 : totalMax;
    let victim: Arrival | undefined;
    if (this.#exceeds(neighbors, addressMax)) {
      victim = this.#idlest(neighbors);
    } else if (this.#exceeds(this.#strangers, strangersMax)) {
      const [oldest] = this.#strangers;
      victim = this.#idlest(this.#strangers) ?? oldest;
      // Endless logins from a few hosts must not lock out all others, so here the oldest gives way.
      if (victim === newest && oldest !== undefined && this.#isStale(oldest)) victim = oldest;
    }
    if (victim !== undefined) {
      this.#close(victim, "overflow", "too many unauthenticated connections");
    }
  }

  #exceeds(group: Set<Arrival>, max: number): boolean {
    if (group.size <= max) return false;
    for (const arrival of group) if (arrival.isAuthenticated?.() === true) this.#remove(arrival);
    return group.size > max;
  }

  /** The newest socket has sent nothing yet, so it is chosen if all others are making progress. */
  #idlest(group: Set<Arrival>): Arrival | undefined {
    return [...group].find(
      (one) => one.isSilent || (this.#isStale(one) && one.isServed?.() !== true),
    );
  }

  #isStale({ sinceMs }: Arrival): boolean {
    return sinceMs < this.#options.stack.nowMs() - GRACE_MS;
  }

  #close(arrival: Arrival, kind: "timeout" | "overflow", message: string): void {
    this.#remove(arrival);
    arrival.socket.destroy();
    this.#options.onRejected(new ConnectionError(kind, arrival.address, { message }));
  }

  #remove(arrival: Arrival): void {
    if (!this.#arrivals.delete(arrival.socket)) return;
    arrival.deadline.cancel();
    if (arrival.tls !== null) this.#queue.remove(arrival.tls);
    this.#strangers.delete(arrival);
    const neighbors = this.#byHost.get(arrival.host);
    neighbors?.delete(arrival);
    if (neighbors?.size === 0) this.#byHost.delete(arrival.host);
  }
}
