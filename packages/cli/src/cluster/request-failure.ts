import type { RequestError } from "@quorate/wire/client";
import { ConnectionError } from "@quorate/wire/net";

import type { ClusterReport } from "./cluster-report.ts";
import { reportCluster } from "./cluster-report.ts";
import { describeMissing, repairCommands } from "./cluster-wording.ts";
import type { Target } from "../shell/context.ts";
import { formatDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";
import type { ExitReason } from "../shell/exit-codes.ts";
import { observeCluster } from "./observe.ts";
import { firstSteps } from "./unreachable.ts";

/** A request to the cluster that failed, and what it was. */
interface FailedRequest {
  readonly error: RequestError;
  readonly target: Target;
  /** From the sending to the failure. */
  readonly tookMs: number;
  readonly isWrite: boolean;
}

const DIAGNOSIS_TIMEOUT_MS = 300;

/** Codes of refusals that another attempt or another node would only repeat. */
const REFUSED_FOR_GOOD: ReadonlySet<string> = new Set([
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
]);

/** Codes of requests about something that is not there. */
const NOT_FOUND: ReadonlySet<string> = new Set(["keyNotFound", "leaseNotFound"]);

/** Refusals of what was asked for, whatever state the cluster is in. */
const ABOUT_THE_REQUEST: ReadonlySet<string> = new Set([
  ...NOT_FOUND,
  "tooLarge",
  "invalid",
  "compacted",
  "futureRevision",
  "leaseExists",
  "leaseTtlTooLarge",
  "tooManyOperations",
  "duplicateKey",
]);

/** Codes of conditions that the sender set and that do not hold. */
const CONDITIONS: ReadonlySet<string> = new Set(["conditionFailed", "conflict"]);

/** What to do about a refusal, by its code. */
const REMEDIES: Readonly<Record<string, readonly string[]>> = {
  conditionFailed: ["quorate get <key> -o json"],
  conflict: ["quorate member list"],
  changeInProgress: ["quorate member list", "quorate status"],
  notReady: ["quorate status --wait leader"],
  quorumAtRisk: ["quorate status", "repeat with --force"],
  tooStale: ["quorate get <key>   (linearizable)"],
  storageFull: ["quorate status", "df -h"],
  leaseNotFound: ["quorate lease list"],
  notUpgraded: ["quorate status   (each node has its version)"],
  faultsNotAllowed: ["start the nodes with --allow-faults", "quorate up (a local cluster)"],
};

function remediesOf({ code, message }: RequestError): readonly string[] {
  // The store's quota has the code of a full disk, and another cure.
  if (message.includes("--store-max-bytes")) return ["quorate del <prefix> --prefix"];
  return REMEDIES[code] ?? [];
}

/** The exit code of a failed request, as a row of the table. */
export function exitReasonOf(error: RequestError, isWrite: boolean): ExitReason {
  // A process that accepts connections and stays silent is there, but paused or stuck.
  if (error.code === "unreachable") return hasSilentNode(error) ? "notApplied" : "unreachable";
  if (CONDITIONS.has(error.code)) return "conditionFalse";
  if (NOT_FOUND.has(error.code)) return "notFound";
  const isNewHistory = error.code === "historyChanged" && error.outcome === "notApplied";
  if (isNewHistory || REFUSED_FOR_GOOD.has(error.code)) return "failed";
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

/** Facts for the `why:` of an unreachable cluster: one sentence an endpoint. */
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
      return up < quorum
        ? `no leader: ${up} of ${size} nodes answer, ${quorum} are needed to commit (${waited})`
        : `no leader accepted the request (${waited}): ${failed.error.message}`;
    default:
      return failed.error.message;
  }
}

/**
 * Explains a failed request: which nodes are missing, and how to get them back. Asks the nodes
 * once more for that, because an explanation must come from what is, not from what was planned.
 */
export async function explainFailure(failed: FailedRequest): Promise<CommandError> {
  const { error, target } = failed;
  const reason = exitReasonOf(error, failed.isWrite);
  const report = reportCluster(await observeCluster(target, DIAGNOSIS_TIMEOUT_MS));
  const missing = describeMissing(report.nodes);
  const isUnreachable = reason === "unreachable";
  const isTold = target.cluster === null || hasForeignNode(error);
  const attempts = error.code === "unreachable" && isTold ? attemptFacts(error) : [];
  const facts = [
    // Both say of each endpoint what became of it.
    ...(missing === null || attempts.length > 0 ? [] : [missing]),
    ...attempts,
    ...(isUnreachable ? [`endpoints: ${target.rule}`] : []),
    ...(reason === "outcomeUnknown"
      ? ["the write may still be applied: read before repeating"]
      : []),
  ];
  const repairs = [
    ...remediesOf(error),
    ...repairCommands(report.nodes),
    ...(isUnreachable ? firstSteps(target) : []),
  ];
  const waits = reason === "notApplied" ? ["quorate status --wait healthy"] : ["quorate status"];
  return new CommandError(reason, whatHappened(reason, failed, report), {
    why: facts,
    try: ABOUT_THE_REQUEST.has(error.code) ? (REMEDIES[error.code] ?? []) : [...repairs, ...waits],
    cause: error,
  });
}
