import type {
  AimFaultRequest,
  ClientReply,
  MeasureRequest,
  ReadLogRequest,
  ReadTraceRequest,
} from "@quorate/wire";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { AimedFaults } from "../faults/aimed-faults.ts";
import type { Clock } from "../ports/clock.ts";
import { describeEntry } from "../reports/entry-text.ts";
import { LatencyWindow } from "../reports/latency-window.ts";
import type { NodeTrace } from "../trace/node-trace.ts";
import type { Refusal } from "./refusal.ts";

export interface LabRequestsOptions {
  readonly driver: () => Pick<RaftDriver<unknown>, "view" | "entryAt">;
  readonly clock: Clock;
  readonly wallMs: () => number;
  /** Null if the node does not record a trace. */
  readonly trace: NodeTrace | null;
  /** Null if fault injection is disabled. */
  readonly faults: AimedFaults | null;
}

type Result = ClientReply | Refusal;

const ENTRIES_MAX = 100;
/** Limits how much of the log is decoded for one reply, because decoding delays heartbeats. */
const DECODED_MAX_BYTES = 4 * 1024 * 1024;
const MEASURE_MAX_MS = 10_000;
const MEASUREMENTS_MAX = 8;
const PROBE_MS = 10;

/** Serves the requests that inspect this node or inject a fault into it. */
export class LabRequests implements DriverObserver {
  readonly #options: LabRequestsOptions;
  /** Sync latencies: one window for each measurement in progress. */
  readonly #syncs = new Set<LatencyWindow>();

  constructor(options: LabRequestsOptions) {
    this.#options = options;
  }

  onStep(): void {}

  onPersisted(_batch: unknown, durationMs: number): void {
    for (const syncs of this.#syncs) syncs.add(durationMs);
  }

  aimFault({ requestId, fault, ttlMs }: AimFaultRequest): Result {
    const { faults } = this.#options;
    if (faults === null) return { code: "faultsNotAllowed" };
    const message = faults.aim(fault, ttlMs);
    return message === null ? { type: "AimFaultReply", requestId } : { code: "invalid", message };
  }

  readLog({ requestId, lastIndex, count }: ReadLogRequest): Result {
    const driver = this.#options.driver();
    const last = Math.min(lastIndex ?? Infinity, driver.view().lastLogIndex);
    const entries = [];
    let bytes = 0;
    while (entries.length < Math.min(count, ENTRIES_MAX) && bytes < DECODED_MAX_BYTES) {
      const entry = driver.entryAt(last - entries.length);
      if (entry === null) break;
      bytes += entry.data.length;
      entries.push(describeEntry(entry));
    }
    return { type: "ReadLogReply", requestId, entries: entries.reverse() };
  }

  readTrace({ requestId, bootId, position }: ReadTraceRequest): Result {
    const { trace } = this.#options;
    if (trace === null) return { code: "invalid", message: "this node does not record a trace" };
    const message = trace.whyNotSent(bootId, position);
    if (message !== null) return { code: "invalid", message };
    return { type: "ReadTraceReply", requestId, ...trace.page(bootId, position) };
  }

  measure({ requestId, durationMs }: MeasureRequest, done: (result: Result) => void): void {
    if (durationMs > MEASURE_MAX_MS || this.#syncs.size >= MEASUREMENTS_MAX) {
      const message = `a node runs at most ${MEASUREMENTS_MAX} measurements at a time, each for at most ${MEASURE_MAX_MS} ms`;
      done({ code: "invalid", message });
      return;
    }
    const { clock, wallMs } = this.#options;
    const syncs = new LatencyWindow();
    const endMs = clock.nowMs() + durationMs;
    this.#syncs.add(syncs);
    const probe = (loopDelayMaxMs: number | null): void => {
      const nowMs = clock.nowMs();
      if (nowMs < endMs) {
        clock.after(PROBE_MS, () =>
          probe(Math.max(loopDelayMaxMs ?? 0, clock.nowMs() - nowMs - PROBE_MS)),
        );
        return;
      }
      this.#syncs.delete(syncs);
      const [syncP50Ms = null, syncMaxMs = null] = syncs.percentiles([50, 100], nowMs);
      done({
        type: "MeasureReply",
        requestId,
        wallMs: wallMs(),
        loopDelayMaxMs,
        syncP50Ms,
        syncMaxMs,
      });
    };
    probe(null);
  }
}
