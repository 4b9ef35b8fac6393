import type { RequestError } from "@quorate/client/lib";
import { ConnectionError } from "@quorate/wire/net";

import type { ClusterReport } from "../cluster/health/report-types.ts";
import {
  describeMissing,
  isRecovering,
  isUninitialized,
  repairCommands,
} from "../cluster/reports/cluster-wording.ts";
import { formatDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";
import type { ExitReason } from "../shell/exit-codes.ts";
import { explainDenial } from "../connection/denial.ts";
import { observeCluster } from "../cluster/observation/observe.ts";
import type { Target } from "../cluster/target.ts";
import { firstSteps } from "./unreachable.ts";

interface FailedRequest {
  readonly error: RequestError;
  readonly target: Target;
  /** Time from sending the request to its failure. */
  readonly tookMs: number;
  readonly isWrite: boolean;
}

const DIAGNOSIS_TIMEOUT_MS = 300;

/** Rejections that a retry, on this node or another, would only repeat. */
const PERMANENT_REJECTIONS: ReadonlySet<string> = new Set([
  "tooLarge",
  "invalid",
  "transferFailed",
  "changeInProgress",
  "notReady",
  "quorumAtRisk",
  "storageFull",
  "notMember",
  "faultsNotAllowed",
  "compacted",
  "futureRevision",
  "leaseExists",
  "leaseTtlTooLarge",
  "tooManyOperations",
  "duplicateKey",
  "notUpgraded",
  "mixedClusters",
]);

const NOT_FOUND: ReadonlySet<string> = new Set(["keyNotFound", "leaseNotFound"]);

/** Rejections caused by the request itself, not by the cluster's health. */
const CAUSED_BY_REQUEST: ReadonlySet<string> = new Set([
  ...NOT_FOUND,
  "mixedClusters",
  "tooLarge",
  "invalid",
  "compacted",
  "futureRevision",
  "leaseExists",
  "leaseTtlTooLarge",
  "tooManyOperations",
  "duplicateKey",
]);

/** A condition that the client set was false. */
const CONDITIONS: ReadonlySet<string> = new Set(["conditionFailed", "conflict"]);

/** Suggested next steps, by the error's reason or else its code. */
const REMEDIES: Readonly<Record<string, readonly string[]>> = {
  conditionFailed: ["quorate get <key> -o json"],
  conflict: ["quorate member list"],
  transferFailed: ["quorate member list"],
  changeInProgress: ["quorate member list", "quorate status"],
  notReady: ["quorate status --wait leader"],
  quorumAtRisk: ["quorate status", "retry with --force"],
  overloaded: ["retry later, or with a longer --timeout"],
  tooStale: ["quorate get <key>   (linearizable)"],
  storageFull: ["quorate status", "df -h"],
  mixedClusters: ["quorate --endpoints <address> status   (for each address)"],
  storeQuota: ["quorate del <prefix> --prefix"],
  tooManyLeases: ["quorate lease list", "quorate lease revoke <id>"],
  leaseNotFound: ["quorate lease list"],
  notUpgraded: ["quorate status   (shows mixed versions and an unfinished upgrade)"],
  faultsNotAllowed: ["start the nodes with --allow-faults", "quorate up (a local cluster)"],
};

function remediesOf({ code, reason }: RequestError): readonly string[] {
  return REMEDIES[reason ?? code] ?? REMEDIES[code] ?? [];
}

/** Whether the state of the other nodes has nothing to do with the failure. */
function isCausedByRequest({ code, outcome, reason }: RequestError): boolean {
  if (outcome === "unknown") return false;
  if (reason === "invalidTarget" || reason === "tooManyLeases") return true;
  return CAUSED_BY_REQUEST.has(code) || CONDITIONS.has(code);
}

/** Maps a failed request to its exit reason. */
export function exitReasonOf(error: RequestError, isWrite: boolean): ExitReason {
  // A process that accepts connections but does not reply is running, though paused or stuck.
  if (error.code === "unreachable") return hasSilentNode(error) ? "notApplied" : "unreachable";
  if (CONDITIONS.has(error.code)) return "conditionFalse";
  if (NOT_FOUND.has(error.code)) return "notFound";
  const isNewLineage = error.code === "historyChanged" && error.outcome === "notApplied";
  if (isNewLineage || PERMANENT_REJECTIONS.has(error.code)) return "failed";
  return isWrite && error.outcome === "unknown" ? "outcomeUnknown" : "notApplied";
}

function hasSilentNode(error: RequestError): boolean {
  return error.attempts.some(
    ({ error: cause }) => cause instanceof ConnectionError && cause.accepted,
  );
}

function hasForeignNode(error: RequestError): boolean {
  return error.attempts.some(
    ({ error: cause }) => cause instanceof ConnectionError && cause.kind === "helloRefused",
  );
}

/** The `why:` lines for an unreachable cluster, one per endpoint. */
function attemptFacts(error: RequestError): string[] {
  const facts = new Map<string, string>();
  for (const attempt of error.attempts) {
    const { endpoint, error: cause } = attempt;
    const text = cause instanceof ConnectionError ? cause.message : `${endpoint}: ${cause.message}`;
    facts.set(endpoint, text);
  }
  return [...facts.values()];
}

function whatHappened(reason: ExitReason, failed: FailedRequest, report: ClusterReport): string {
  const waited = `waited ${formatDuration(failed.tookMs)}`;
  const { up, size, quorum } = report;
  switch (reason) {
    case "unreachable":
      return `no node can be reached at ${failed.target.endpoints.join(", ")}`;
    case "outcomeUnknown":
      return `the outcome is unknown: the request was sent and not confirmed (${waited})`;
    case "notApplied":
      // A stale read needs no leader, so the node's own message explains it best.
      if (failed.error.code === "behind") return failed.error.message;
      // Any node can be overloaded, for example with backups.
      if (failed.error.code === "overloaded") return `${failed.error.message} (${waited})`;
      if (isRecovering(report.nodes)) return `a recovery has not finished (${waited})`;
      if (report.health === "waiting") return `the nodes have no data yet (${waited})`;
      if (report.health === "unreachable") return `no node has replied (${waited})`;
      return up < quorum
        ? `no leader: ${up} of ${size} nodes answer, ${quorum} ${quorum === 1 ? "is" : "are"} needed to commit (${waited})`
        : `no leader accepted the request (${waited}): ${failed.error.message}`;
    default:
      return failed.error.message;
  }
}

/**
 * Explains a failed request: which nodes are missing, and how to bring them back. Queries the nodes
 * again, so that the explanation reflects their current state.
 */
export async function explainFailure(failed: FailedRequest): Promise<CommandError> {
  const { error, target } = failed;
  const denied = explainDenial(error, target);
  if (denied !== null) return denied;
  const reason = exitReasonOf(error, failed.isWrite);
  if (isCausedByRequest(error)) {
    return new CommandError(reason, error.message, { try: remediesOf(error), cause: error });
  }
  const report = await observeCluster(target, DIAGNOSIS_TIMEOUT_MS);
  const missing = describeMissing(report.nodes);
  const isUnreachable = reason === "unreachable";
  const showsAttempts = target.cluster === null || hasForeignNode(error);
  const attempts = error.code === "unreachable" && showsAttempts ? attemptFacts(error) : [];
  const facts = [
    // `missing` and `attempts` both describe each endpoint, so only one of them is shown.
    ...(missing === null || attempts.length > 0 ? [] : [missing]),
    ...attempts,
    ...(isUnreachable ? [`endpoints: ${target.rule}`] : []),
    ...(reason === "outcomeUnknown"
      ? ["the write may still be applied: read the current state before you retry"]
      : []),
  ];
  const repairs = [
    ...remediesOf(error),
    ...repairCommands(report.nodes),
    ...(isUninitialized(report) ? ["quorate init"] : []),
    ...(isUnreachable ? firstSteps(target) : []),
  ];
  const waits = reason === "notApplied" ? ["quorate status --wait healthy"] : ["quorate status"];
  return new CommandError(reason, whatHappened(reason, failed, report), {
    why: facts,
    try: [...repairs, ...waits],
    cause: error,
  });
}
