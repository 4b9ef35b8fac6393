import { FairQueue } from "../fair-queue.ts";
import type { NetworkStack } from "../network-stack.ts";

/**
 * The most TLS handshakes to start in one event loop turn. Each costs the server about 3 ms, so a
 * hundred in one turn would outlast an election timeout.
 */
const STARTS_PER_TURN = 2;

/**
 * The limit on handshakes in progress with hosts that are not cluster members. `STARTS_PER_TURN`
 * alone is not enough: clients could start many handshakes over time, and then finish them all in
 * the same turn.
 */
const NON_MEMBER_RUNNING_MAX = 48;
const RUNNING_PER_HOST_MAX = 16;

/** A TLS handshake that a socket has asked for. */
export interface QueuedHandshake {
  readonly host: string;
  /**
   * Whether `host` is a cluster member's address. Such handshakes start first, and
   * `NON_MEMBER_RUNNING_MAX` does not apply to them.
   */
  readonly isMember: boolean;
  start(): void;
}

interface HostHandshakes {
  readonly waiting: Set<QueuedHandshake>;
  readonly running: Set<QueuedHandshake>;
}

/** Starts a few TLS handshakes in each turn of the event loop, serving remote addresses round-robin. */
export class HandshakeQueue {
  readonly #hosts = new Map<string, HostHandshakes>();
  /**
   * The round-robin order of addresses. An address stays in it while it has a waiting or running
   * handshake.
   */
  readonly #roundRobin: FairQueue<HostHandshakes>;
  #nonMembersRunning = 0;

  constructor(stack: NetworkStack) {
    this.#roundRobin = new FairQueue(stack, () => this.#startBatch());
  }

  add(handshake: QueuedHandshake): void {
    const host = this.#hosts.get(handshake.host) ?? { waiting: new Set(), running: new Set() };
    this.#hosts.set(handshake.host, host);
    host.waiting.add(handshake);
    this.#roundRobin.add(host);
    this.#roundRobin.schedule();
  }

  /** Removes a handshake that has ended, or whose socket has closed. Idempotent. */
  remove(handshake: QueuedHandshake): void {
    const host = this.#hosts.get(handshake.host);
    if (host === undefined) return;
    host.waiting.delete(handshake);
    if (host.running.delete(handshake) && !handshake.isMember) this.#nonMembersRunning -= 1;
    if (host.waiting.size + host.running.size === 0) {
      this.#hosts.delete(handshake.host);
      this.#roundRobin.remove(host);
    }
    if (this.#roundRobin.size > 0) this.#roundRobin.schedule();
  }

  #startBatch(): void {
    for (let count = 0; count < STARTS_PER_TURN; count += 1) {
      if (!this.#startNext(true) && !this.#startNext(false)) return;
    }
    if (this.#roundRobin.size > 0) this.#roundRobin.schedule();
  }

  #startNext(isMember: boolean): boolean {
    if (!isMember && this.#nonMembersRunning >= NON_MEMBER_RUNNING_MAX) return false;
    const [host] = this.#roundRobin.take(
      ({ waiting: [first], running }) =>
        first?.isMember === isMember && running.size < RUNNING_PER_HOST_MAX,
    );
    const [next] = host?.waiting ?? [];
    if (host === undefined || next === undefined) return false;
    host.waiting.delete(next);
    host.running.add(next);
    if (!isMember) this.#nonMembersRunning += 1;
    this.#roundRobin.add(host);
    next.start();
    return true;
  }
}
