import { statfs } from "node:fs/promises";
import type { Clock, Timer } from "../ports/clock.ts";
import type { EventMetrics } from "./event-metrics.ts";
import type { Phase } from "./monitored-node.ts";

const INTERVAL_MS = 100;
/** Peers are pinged once a second. */
const SLOW_EVERY = 10;

export interface SamplerOptions {
  readonly events: EventMetrics;
  readonly phase: () => Phase;
  readonly dataDirectory: string;
  readonly clock: Clock;
}

/** Measures what raises no event: the event loop's delay, round trips and free disk space. */
export class Sampler {
  /** Null until it is known. A scrape does not wait for it, because the disk may be what hangs. */
  diskFreeBytes: number | null = null;
  readonly #options: SamplerOptions;
  #timer: Timer | null = null;
  #count = 0;
  #isAskingDisk = false;

  constructor(options: SamplerOptions) {
    this.#options = options;
  }

  start(): void {
    const { clock, events, phase } = this.#options;
    const dueMs = clock.nowMs() + INTERVAL_MS;
    this.#timer = clock.after(INTERVAL_MS, () => {
      events.onLoopDelay(Math.max(0, clock.nowMs() - dueMs));
      this.start();
      if (this.#count++ % SLOW_EVERY !== 0) return;
      const now = phase();
      events.onRoundTrips("node" in now ? now.node.roundTripsMs() : new Map());
      if (!this.#isAskingDisk) void this.#askDisk();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  async #askDisk(): Promise<void> {
    this.#isAskingDisk = true;
    // The directory does not exist until the node has created it.
    const stats = await statfs(this.#options.dataDirectory).catch(() => null);
    this.diskFreeBytes = stats === null ? null : stats.bavail * stats.bsize;
    this.#isAskingDisk = false;
  }
}
