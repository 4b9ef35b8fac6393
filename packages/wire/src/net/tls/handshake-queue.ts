import type { NetworkStack } from "../network-stack.ts";

/** A TLS handshake costs the server about 3 ms, so a hundred in one turn would outlast an election timeout. */
const STARTS_PER_TURN = 2;

/** Clients can time the second halves of their handshakes to arrive together, so those are bounded too. */
const RUNNING_MAX = 48;
const RUNNING_PER_HOST_MAX = 16;

/** A TLS handshake that a socket has asked for. */
export interface QueuedHandshake {
  readonly host: string;
  /** Handshakes from a member's address go first, and are limited only per address. */
  readonly isMember: boolean;
  start(): void;
}

interface Host {
  readonly waiting: Set<QueuedHandshake>;
  readonly running: Set<QueuedHandshake>;
}

/** Starts a few TLS handshakes in each turn of the event loop. Addresses take turns. */
export class HandshakeQueue {
  readonly #stack: NetworkStack;
  /** The address that was served last comes last. */
  readonly #hosts = new Map<string, Host>();
  #strangersRunning = 0;
  #isScheduled = false;

  constructor(stack: NetworkStack) {
    this.#stack = stack;
  }

  add(handshake: QueuedHandshake): void {
    const host = this.#hosts.get(handshake.host) ?? { waiting: new Set(), running: new Set() };
    this.#hosts.set(handshake.host, host);
    host.waiting.add(handshake);
    this.#schedule();
  }

  /** The handshake has ended, or its socket has closed. Idempotent. */
  remove(handshake: QueuedHandshake): void {
    const host = this.#hosts.get(handshake.host);
    if (host === undefined) return;
    host.waiting.delete(handshake);
    if (host.running.delete(handshake) && !handshake.isMember) this.#strangersRunning -= 1;
    if (host.waiting.size + host.running.size === 0) this.#hosts.delete(handshake.host);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#hosts.size === 0) return;
    this.#isScheduled = true;
    this.#stack.soon(() => this.#startSome());
  }

  #startSome(): void {
    this.#isScheduled = false;
    for (let count = 0; count < STARTS_PER_TURN; count += 1) if (!this.#startNext()) return;
    this.#schedule();
  }

  #startNext(): boolean {
    const ready = [...this.#hosts.values()].flatMap((host) => {
      const [next] = host.waiting;
      return next === undefined || host.running.size >= RUNNING_PER_HOST_MAX ? [] : { host, next };
    });
    const stranger = this.#strangersRunning < RUNNING_MAX ? ready[0] : undefined;
    const chosen = ready.find(({ next }) => next.isMember) ?? stranger;
    if (chosen === undefined) return false;
    const { host, next } = chosen;
    host.waiting.delete(next);
    host.running.add(next);
    if (!next.isMember) this.#strangersRunning += 1;
    this.#hosts.delete(next.host);
    this.#hosts.set(next.host, host);
    next.start();
    return true;
  }
}
