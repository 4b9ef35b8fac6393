import type { SimScheduler } from "../machine/sim-scheduler.ts";

/** One direction of a machine's link to the network. */
export interface LinkLimit {
  readonly bytesPerMs: number;
  readonly delayUs: number;
}

/** An absent direction is unlimited. */
export interface HostLimits {
  readonly up?: LinkLimit;
  readonly down?: LinkLimit;
}

/** Packet headers, per segment. */
const OVERHEAD_BYTES = 52;

/**
 * Simulates limited bandwidth. All connections of a machine share one unbounded queue in each
 * direction, so a heartbeat waits behind whatever was sent before it on any connection.
 */
export class SimLinks {
  readonly #scheduler: SimScheduler;
  readonly #limits = new Map<string, HostLimits>();
  /** When the queue of each host and direction will be empty. */
  readonly #freeAtUs = new Map<string, number>();
  readonly #sentBytes = new Map<string, number>();

  constructor(scheduler: SimScheduler) {
    this.#scheduler = scheduler;
  }

  get areLimited(): boolean {
    return this.#limits.size > 0;
  }

  limit(host: string, limits: HostLimits): void {
    this.#limits.set(host, limits);
  }

  /** Payload that `host` has sent so far. */
  sentBytes(host: string): number {
    return this.#sentBytes.get(host) ?? 0;
  }

  /**
   * Calls `arrive` once a segment has crossed the sender's uplink and the receiver's downlink. That
   * is immediate if neither is limited.
   */
  transmit(from: string, to: string, bytes: number, arrive: () => void): void {
    this.#sentBytes.set(from, this.sentBytes(from) + bytes);
    this.#sendOverLink(from, "up", bytes, () => this.#sendOverLink(to, "down", bytes, arrive));
  }

  #sendOverLink(host: string, direction: keyof HostLimits, bytes: number, then: () => void): void {
    const limit = this.#limits.get(host)?.[direction];
    if (limit === undefined) {
      then();
      return;
    }
    const { nowUs } = this.#scheduler;
    const queue = `${host} ${direction}`;
    const startUs = Math.max(nowUs, this.#freeAtUs.get(queue) ?? 0);
    const endUs = startUs + Math.ceil(((bytes + OVERHEAD_BYTES) * 1000) / limit.bytesPerMs);
    this.#freeAtUs.set(queue, endUs);
    this.#scheduler.schedule(endUs + limit.delayUs - nowUs, then);
  }
}
