import { setTimeout as sleep } from "node:timers/promises";

import type { ClusterReport } from "../cluster/health/report-types.ts";
import type { Availability } from "./availability.ts";
import type { Dice } from "./dice.ts";
import type { FaultContext, FaultEvent, FaultKind, FaultTarget } from "./faults/fault-kind.ts";
import { Rotation } from "./faults/rotation.ts";
import { scaleIfSlow } from "../connection/connection-settings.ts";

/** One attempted fault and its outcome. Times are in ms. */
export interface FaultRecord {
  readonly kind: string;
  readonly event: FaultEvent;
  /** When the fault was injected, measured from the start of the run. */
  readonly atMs: number;
  /** How long the fault lasted; null until it is healed. */
  durationMs: number | null;
  /**
   * The time from injecting the fault until a write that began after the injection was
   * acknowledged. Null if no such write was acknowledged.
   */
  writesResumedAfterMs: number | null;
  /**
   * The time from healing the fault until all nodes followed one leader and had caught up. Null if
   * that wait timed out.
   */
  caughtUpAfterMs: number | null;
}

export interface NemesisOptions {
  readonly kinds: readonly FaultKind[];
  readonly target: FaultTarget;
  /** The seeded random source. */
  readonly random: Dice;
  /** Measures how long clients wait for an acknowledged write. */
  readonly availability: Availability;
  /**
   * Called with the stage `tried` after each attempt to inject a fault. If the fault took effect,
   * called again with the stage `healed`, after healing the fault and waiting for the nodes to
   * catch up.
   */
  readonly onRecord: (record: FaultRecord, stage: "tried" | "healed") => void;
}

/**
 * Limits on the wait for the nodes to catch up after a fault. A large backlog takes time, so the
 * wait times out only after `stallMs` without progress, or after `totalMs` in all.
 */
const CATCH_UP_LIMITS = { stallMs: 30_000, totalMs: 600_000 };

/** Some bugs appear only in quiet periods, so there is a pause between faults. */
const PAUSE_BETWEEN_FAULTS_MS = { min: 200, max: 1_200 };

/** No new fault is injected if the run has less time left than this. */
const MIN_TIME_LEFT_FOR_FAULT_MS = 200;

/** The probability of injecting a second fault during the first. */
const OVERLAP_PROBABILITY = 0.3;

function highestCommit({ nodes }: ClusterReport): number {
  return Math.max(0, ...nodes.map(({ commitIndex }) => commitIndex ?? 0));
}

/** Whether all members follow one leader and have committed up to `targetCommitIndex`. */
function isCaughtUpAt({ health, nodes }: ClusterReport, targetCommitIndex: number): boolean {
  const members = nodes.filter(({ memberRole }) => memberRole !== null);
  const haveCommitted = members.every(({ commitIndex }) => (commitIndex ?? 0) >= targetCommitIndex);
  return health === "healthy" && haveCommitted;
}

/** Injects and heals faults on a schedule determined by the seed. */
export class Nemesis {
  readonly records: FaultRecord[] = [];
  readonly #options: NemesisOptions;
  readonly #startedMs: number = performance.now();
  /** Yields the kinds of fault in random order, each once before any repeats. */
  readonly #shuffledKinds: Rotation<FaultKind>;

  constructor(options: NemesisOptions) {
    this.#options = options;
    this.#shuffledKinds = new Rotation(options.kinds);
  }

  /** Runs for `durationMs` or until `signal` aborts. All faults are healed on return. */
  async run(durationMs: number, signal: AbortSignal): Promise<void> {
    const endMs = performance.now() + durationMs;
    try {
      await this.#sleepRandom(PAUSE_BETWEEN_FAULTS_MS, endMs, signal);
      while (performance.now() < endMs - MIN_TIME_LEFT_FOR_FAULT_MS && !signal.aborted) {
        await this.#runFaultRound(durationMs, endMs, signal);
        await this.#sleepRandom(PAUSE_BETWEEN_FAULTS_MS, endMs, signal);
      }
    } finally {
      await this.heal();
    }
  }

  /** Heals every kind of fault, even if healing one of them fails. */
  async heal(): Promise<void> {
    const { kinds, target } = this.#options;
    const results = await Promise.allSettled(kinds.map((kind) => kind.heal(target)));
    const failed = results.find((result) => result.status === "rejected");
    if (failed !== undefined) throw failed.reason;
  }

  /**
   * Injects one fault, and sometimes another while the first is still active. Then heals them, and
   * waits for the nodes to catch up.
   */
  async #runFaultRound(durationMs: number, endMs: number, signal: AbortSignal): Promise<void> {
    const { random, kinds } = this.#options;
    const maxFaultDurationMs = Math.max(300, durationMs / scaleIfSlow(3 * kinds.length));
    const firstKind = this.#shuffledKinds.next(random);
    const records = [await this.#inject(firstKind, signal)];
    if (kinds.length > 1 && random.chance(OVERLAP_PROBABILITY) && performance.now() < endMs) {
      await this.#keepFaultActive(firstKind, maxFaultDurationMs / 2, endMs, signal);
      const secondKind = this.#shuffledKinds.next(random);
      if (secondKind === firstKind) this.#shuffledKinds.putBack(secondKind);
      else records.push(await this.#inject(secondKind, signal));
    }
    await this.#keepFaultActive(firstKind, maxFaultDurationMs, endMs, signal);
    await this.heal();
    if (!signal.aborted) await this.#awaitCatchUp(records, signal);
  }

  async #inject(kind: FaultKind, signal: AbortSignal): Promise<FaultRecord> {
    const { target, random, availability, onRecord } = this.#options;
    const context: FaultContext = { target, random, signal };
    const beganMs = performance.now();
    // Start timing before the injection, because writes may resume before the fault is confirmed.
    const nextWrite = availability.nextFrom(beganMs);
    const event = await kind.inject(context).catch((error: unknown) => {
      nextWrite.cancel();
      throw error;
    });
    const record: FaultRecord = {
      kind: kind.name,
      event,
      atMs: beganMs - this.#startedMs,
      durationMs: null,
      writesResumedAfterMs: null,
      caughtUpAfterMs: null,
    };
    if (event.kind === "missed") {
      nextWrite.cancel();
      this.#shuffledKinds.putBack(kind);
    } else {
      void nextWrite.served.then((tookMs) => {
        record.writesResumedAfterMs = tookMs;
      });
    }
    this.records.push(record);
    onRecord(record, "tried");
    return record;
  }

  async #awaitCatchUp(records: readonly FaultRecord[], signal: AbortSignal): Promise<void> {
    const healedMs = performance.now();
    for (const record of records) record.durationMs = healedMs - this.#startedMs - record.atMs;
    const { monitor } = this.#options.target;
    // Clients keep writing, so the commit index keeps rising. A node therefore counts as caught up
    // once it reaches the index that was committed when the fault was healed.
    const targetCommitIndex = highestCommit(monitor.report());
    const isCaughtUp = await monitor
      .untilOrStalled(
        (report) => (isCaughtUpAt(report, targetCommitIndex) ? true : null),
        { ...CATCH_UP_LIMITS, stallMs: scaleIfSlow(CATCH_UP_LIMITS.stallMs) },
        signal,
      )
      .then(({ result }) => result, ignoreAbort(signal));
    if (signal.aborted) return;
    for (const record of records) {
      record.caughtUpAfterMs = isCaughtUp === null ? null : performance.now() - healedMs;
      if (record.event.kind === "happened") this.#options.onRecord(record, "healed");
    }
  }

  /** Leaves the fault in place for a random time. */
  async #keepFaultActive(
    { durationRangeMs }: FaultKind,
    maxFaultDurationMs: number,
    endMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const max = Math.max(durationRangeMs.min, Math.min(durationRangeMs.max, maxFaultDurationMs));
    await this.#sleepRandom({ min: Math.min(durationRangeMs.min, max), max }, endMs, signal);
  }

  /** Sleeps for a random time in the range, but not past the end of the run. */
  async #sleepRandom(
    { min, max }: { readonly min: number; readonly max: number },
    endMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const wantedMs = scaleIfSlow(this.#options.random.between(min, max));
    const waitMs = Math.min(wantedMs, endMs - performance.now());
    if (waitMs <= 0 || signal.aborted) return;
    await sleep(waitMs, undefined, { signal }).catch(ignoreAbort(signal));
  }
}

/** Returns a rejection handler that ignores the error if `signal` has aborted. */
function ignoreAbort(signal: AbortSignal): (error: unknown) => null {
  return (error) => {
    if (!signal.aborted) throw error;
    return null;
  };
}
