import type { NodeId } from "@quorate/wire";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { Clock } from "../ports/clock.ts";

const WINDOW_MS = 1000;

/**
 * Counts the Raft messages that reach the core from each peer. Pings and lost messages are not
 * counted.
 */
export class MessageRates implements DriverObserver {
  readonly #clock: Pick<Clock, "nowMs">;
  #startMs: number;
  #current = new Map<NodeId, number>();
  #previous = new Map<NodeId, number>();

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
    this.#startMs = clock.nowMs();
  }

  /**
   * Advances the window. This runs at least once per tick, so `onMessageReceived` need not read the
   * clock.
   */
  onStep(): void {
    this.#advance();
  }

  onMessageReceived(from: NodeId): void {
    this.#current.set(from, (this.#current.get(from) ?? 0) + 1);
  }

  /** The number of messages from `peer` in the last complete second. */
  perSecond(peer: NodeId): number {
    this.#advance();
    return this.#previous.get(peer) ?? 0;
  }

  #advance(): void {
    const windows = Math.floor((this.#clock.nowMs() - this.#startMs) / WINDOW_MS);
    if (windows === 0) return;
    this.#previous = windows === 1 ? this.#current : new Map();
    this.#current = new Map();
    this.#startMs += windows * WINDOW_MS;
  }
}
