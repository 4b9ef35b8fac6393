import type { SeededRandom } from "@quorate/wire/random";
import { Coverage } from "@quorate/node/internal/sim/checkers/coverage";
import { PromiseLoop } from "./promise-loop.ts";
import { SimScheduler } from "./sim-scheduler.ts";
import { Trace } from "./trace.ts";
import { SimStreams } from "../network/sim-streams.ts";
import { CALM_STREAMS } from "../network/stream-faults.ts";

const CHECK_INTERVAL_MS = 20;

/** Simulated time and a network, shared by several clusters and the programs that use them. */
export class Stage {
  readonly scheduler: SimScheduler = new SimScheduler();
  readonly coverage: Coverage = new Coverage();
  readonly promises: PromiseLoop = new PromiseLoop();
  readonly trace: Trace;
  readonly streams: SimStreams;
  readonly random: SeededRandom;

  constructor(random: SeededRandom, onEvent: ((line: string) => void) | null = null) {
    this.random = random;
    this.trace = new Trace(this.scheduler, onEvent);
    this.streams = new SimStreams(this.scheduler, random.fork("streams"), this, CALM_STREAMS);
  }

  get nowMs(): number {
    return this.scheduler.nowUs / 1000;
  }

  after(delayMs: number, fn: () => void): void {
    this.scheduler.schedule(Math.ceil(delayMs * 1000), fn);
  }

  async runFor(durationMs: number): Promise<void> {
    const turn = { isOver: false };
    this.after(durationMs, () => {
      turn.isOver = true;
    });
    await this.promises.repeat(() => {
      this.scheduler.runNext();
      return !turn.isOver;
    });
  }

  /** Returns whether `isDone` held within `limitMs`. */
  async runUntil(isDone: () => boolean, limitMs: number): Promise<boolean> {
    const endMs = this.nowMs + limitMs;
    while (!isDone()) {
      if (this.nowMs >= endMs) return false;
      await this.runFor(CHECK_INTERVAL_MS);
    }
    return true;
  }

  /** Blocks traffic between `host` and `others` until the returned function is called. */
  cut(host: string, others: readonly string[]): () => void {
    this.trace.record("cut", host, others.join(" "));
    const ways = others.flatMap((other) => [[host, other] as const, [other, host] as const]);
    for (const [from, to] of ways) this.streams.block(from, to);
    return () => {
      this.trace.record("join", host, 0);
      for (const [from, to] of ways) this.streams.unblock(from, to);
    };
  }
}
