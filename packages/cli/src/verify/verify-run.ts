import { setTimeout as sleep } from "node:timers/promises";

import { type QuorateClient, RequestError } from "@quorate/client/lib";
import type { Verdict } from "@quorate/checker";

import { Availability } from "./availability.ts";
import { Dice } from "./dice.ts";
import type { FaultKind, FaultTarget } from "./faults/fault-kind.ts";
import { compareNodes, type Comparison, readBack, type ReadBack } from "./final-state.ts";
import { checkFile } from "./history-check.ts";
import { HistoryFile } from "./history-file.ts";
import { type FaultRecord, Nemesis } from "./nemesis.ts";
import { Workload, type WorkloadCounts } from "./workload.ts";
import { scaleIfSlow } from "../connection/connection-settings.ts";

export interface VerifyOptions {
  readonly target: FaultTarget;
  readonly faults: readonly FaultKind[];
  readonly durationMs: number;
  readonly clients: number;
  readonly seed: number;
  /** Total across all clients; 0 means unlimited. */
  readonly ratePerSecond: number;
  /** A run with fewer successful operations per second is inconclusive. */
  readonly okPerSecondMin: number;
  readonly historyPath: string;
  /** Ends the run early. Injected faults are healed before the run returns. */
  readonly signal: AbortSignal;
  readonly onFault: (record: FaultRecord, stage: "tried" | "healed") => void;
  readonly onPhase: (phase: VerifyPhase) => void;
}

export type VerifyPhase =
  | { readonly kind: "working"; readonly progress: () => VerifyProgress }
  | { readonly kind: "readingBack" }
  | { readonly kind: "checking" };

export interface VerifyProgress {
  readonly elapsedMs: number;
  readonly counts: WorkloadCounts;
}

/** The results of a run, and the problems that it found. */
export interface VerifyReport extends Evidence {
  readonly problems: readonly Problem[];
  readonly checkMs: number;
  /** The number of writes that were acknowledged and had an effect. */
  readonly acknowledgedWriteCount: number;
  /** The number of keys that were used. */
  readonly keyCount: number;
  /** The longest time without an acknowledged write. */
  readonly longestWriteGapMs: number;
}

const OPERATION_TIMEOUT_MS = 1_000;
const READ_BACK_TIMEOUT_MS = 30_000;
const KEY_CLEANUP_TIMEOUT_MS = 10_000;
const DELETE_CONCURRENCY = 16;

/**
 * Runs a workload while injecting faults, then heals the cluster, reads every key back, compares
 * the nodes and checks the history. Deletes the workload's keys if no problem was found.
 *
 * @throws the signal's abort reason, or any error other than a failed request. Faults are healed
 *   first.
 */
export async function verifyCluster(options: VerifyOptions): Promise<VerifyReport> {
  const { target, signal } = options;
  const history = new HistoryFile(options.historyPath, `quorate verify --seed ${options.seed}`);
  const workloadRun = await runWorkloadWithFaults(options, history);
  signal.throwIfAborted();
  options.onPhase({ kind: "readingBack" });
  const readBackResult = await readBack({
    client: target.client,
    keys: workloadRun.workload.usedKeys,
    acknowledged: workloadRun.workload.acknowledged,
    record: (operation) => history.append(operation),
    timeoutMs: scaleIfSlow(READ_BACK_TIMEOUT_MS),
    signal,
  });
  const { nodes, client } = target;
  const comparison = await compareNodes({
    client,
    nodes,
    timeoutMs: scaleIfSlow(READ_BACK_TIMEOUT_MS),
    signal,
  });
  await history.close();
  signal.throwIfAborted();
  options.onPhase({ kind: "checking" });
  const checkBeganMs = performance.now();
  const verdict = await checkFile(options.historyPath, { signal });
  const { workload, faults, workloadMs, longestGapMs } = workloadRun;
  const evidence = {
    verdict,
    readBack: readBackResult,
    comparison,
    requestedFaults: options.faults.map(({ name }) => name),
    faults,
    counts: workload.counts,
    workloadMs,
    okPerSecondMin: options.okPerSecondMin,
  };
  const problems = findProblems(evidence);
  const checkMs = performance.now() - checkBeganMs;
  if (problems.length === 0) await removeKeys(client, workload.usedKeys);
  const { writes } = workload.acknowledged;
  const keyCount = workload.usedKeys.length;
  return {
    ...evidence,
    problems,
    checkMs,
    longestWriteGapMs: longestGapMs,
    acknowledgedWriteCount: writes,
    keyCount,
  };
}

interface WorkloadRun {
  readonly workload: Workload;
  readonly faults: readonly FaultRecord[];
  readonly workloadMs: number;
  readonly longestGapMs: number;
}

async function runWorkloadWithFaults(
  options: VerifyOptions,
  history: HistoryFile,
): Promise<WorkloadRun> {
  const { target, durationMs, seed } = options;
  const beganMs = performance.now();
  const writeAvailability = new Availability(beganMs);
  const workload = new Workload({
    endpoints: target.nodes.map(({ address }) => address),
    clients: options.clients,
    seed,
    keyPrefix: `verify-${Date.now().toString(36)}/`,
    ratePerSecond: options.ratePerSecond,
    timeoutMs: scaleIfSlow(OPERATION_TIMEOUT_MS),
    record: (operation) => history.append(operation),
    room: () => history.room(),
    onAcknowledged: (callMs, returnMs) => writeAvailability.acknowledged(callMs, returnMs),
  });
  const faultInjector = new Nemesis({
    kinds: options.faults,
    target,
    random: new Dice(`faults/${seed}`),
    availability: writeAvailability,
    onRecord: options.onFault,
  });
  workload.start();
  const progress = (): VerifyProgress => ({
    elapsedMs: performance.now() - beganMs,
    counts: workload.counts,
  });
  options.onPhase({ kind: "working", progress });
  const signal = AbortSignal.any([options.signal, workload.signal]);
  let longestGapMs = 0;
  try {
    if (options.faults.length > 0) await faultInjector.run(durationMs, signal);
    else await waitFor(durationMs, signal);
  } finally {
    longestGapMs = writeAvailability.longestGapMs(performance.now());
    await workload.stop();
  }
  const workloadMs = performance.now() - beganMs;
  return { workload, faults: faultInjector.records, workloadMs, longestGapMs };
}

async function waitFor(durationMs: number, signal: AbortSignal): Promise<void> {
  await sleep(durationMs, undefined, { signal }).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

/** Deletes the workload's keys, on a best-effort basis. */
async function removeKeys(client: QuorateClient, keys: readonly string[]): Promise<void> {
  const deadline = performance.now() + scaleIfSlow(KEY_CLEANUP_TIMEOUT_MS);
  const remainingKeys = [...keys];
  const deleteRemainingKeys = async (): Promise<void> => {
    for (let key = remainingKeys.pop(); key !== undefined; key = remainingKeys.pop()) {
      if (performance.now() > deadline) return;
      await client.delete(key).catch((error: unknown) => {
        if (!(error instanceof RequestError)) throw error;
      });
    }
  };
  await Promise.all(Array.from({ length: DELETE_CONCURRENCY }, deleteRemainingKeys));
}

/** Everything that a run observed. */
export interface Evidence {
  readonly verdict: Verdict;
  readonly readBack: ReadBack;
  readonly comparison: Comparison;
  /** The names of the requested fault kinds. */
  readonly requestedFaults: readonly string[];
  readonly faults: readonly FaultRecord[];
  readonly counts: WorkloadCounts;
  /** How long the workload ran. */
  readonly workloadMs: number;
  /** A run with fewer successful operations per second is inconclusive. */
  readonly okPerSecondMin: number;
}

/**
 * Why a run can fail:
 * - `notLinearizable`: the checker found a violation.
 * - `undecided`: the checker gave up (verdict `unknown`), or the history was unusable (verdict
 * `void`).
 * - `lost`: an acknowledged write is gone.
 * - `diverged`: two nodes have different states at the same applied index.
 * - `notServing`: reads failed after the faults were healed.
 * - `notLevel`: nodes did not catch up after the faults were healed.
 * - `faultMissing`: a requested fault never took effect.
 * - `tooFew`: too few operations succeeded.
 */
type ProblemCode =
  | "notLinearizable"
  | "undecided"
  | "lost"
  | "diverged"
  | "notServing"
  | "notLevel"
  | "faultMissing"
  | "tooFew";

/** A reason why a run failed. */
interface Problem {
  readonly code: ProblemCode;
  readonly text: string;
}

const LOST_WRITES_SHOWN_MAX = 5;

/** Lists all problems with the cluster or with the run itself. The run passes if there are none. */
export function findProblems(evidence: Evidence): Problem[] {
  return [
    ...findHistoryProblems(evidence.verdict),
    ...findStateProblems(evidence),
    ...findFaultProblems(evidence),
    ...findThroughputProblems(evidence),
  ];
}

function findHistoryProblems(verdict: Verdict): Problem[] {
  switch (verdict.kind) {
    case "linearizable":
      return [];
    case "violation":
      return [{ code: "notLinearizable", text: verdict.explanation }];
    case "unknown":
    case "void":
      return [{ code: "undecided", text: verdict.explanation }];
  }
}

function findStateProblems({ readBack: readBackResult, comparison }: Evidence): Problem[] {
  const problems = readBackResult.losses
    .slice(0, LOST_WRITES_SHOWN_MAX)
    .map(({ key, explanation }): Problem => ({ code: "lost", text: `${key}: ${explanation}` }));
  const omittedCount = readBackResult.losses.length - LOST_WRITES_SHOWN_MAX;
  if (omittedCount > 0) {
    problems.push({ code: "lost", text: `and likewise for ${omittedCount} more keys` });
  }
  const { unread } = readBackResult;
  if (unread.length > 0) {
    problems.push({
      code: "notServing",
      text: `${unread.length} keys could not be read at the end`,
    });
  }
  if (comparison.kind === "diverged") {
    problems.push({ code: "diverged", text: comparison.explanation });
  } else if (comparison.kind === "unsettled") {
    problems.push({
      code: "notLevel",
      text: `the nodes had not all caught up at the end: ${comparison.explanation}`,
    });
  }
  return problems;
}

function findFaultProblems({ requestedFaults, faults }: Evidence): Problem[] {
  const missingFaultProblems = requestedFaults.flatMap((kind): Problem[] => {
    const tried = faults.filter((record) => record.kind === kind);
    if (tried.some(({ event }) => event.kind === "happened")) return [];
    const why = tried.map(({ event }) => (event.kind === "missed" ? event.why : "")).at(-1);
    const text = `${kind} never happened: ${why ?? "the run ended first"}`;
    return [{ code: "faultMissing", text }];
  });
  const noRecoveryProblems = faults.flatMap(({ event, durationMs, caughtUpAfterMs }): Problem[] =>
    event.kind === "happened" && durationMs !== null && caughtUpAfterMs === null
      ? [
          {
            code: "notLevel",
            text: `the cluster did not recover after this fault was healed: ${event.text}`,
          },
        ]
      : [],
  );
  return [...missingFaultProblems, ...noRecoveryProblems];
}

function findThroughputProblems({ counts, workloadMs, okPerSecondMin }: Evidence): Problem[] {
  const perSecond = (counts.ok * 1_000) / workloadMs;
  if (perSecond >= okPerSecondMin) return [];
  const text = `${perSecond.toFixed(1)} operations per second are too few for a meaningful check`;
  return [{ code: "tooFew", text: `${text}: at least ${okPerSecondMin} are needed` }];
}
