import type { RequestError } from "@quorate/client/lib";
import type { ErrorReason } from "@quorate/wire";
import { ConnectionError } from "@quorate/wire/net";

import type { ClusterReport } from "../cluster/health/report-types.ts";
import { isUninitialized } from "../cluster/reports/cluster-wording.ts";
import { describeMissing, isRecovering, repairCommands } from "../cluster/health/missing-nodes.ts";
import { formatDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";
import type { ExitReason } from "../shell/exit-codes.ts";
import { explainDenial } from "../connection/denial.ts";
import { observeCluster } from "../cluster/observation/observe.ts";
import type { Target } from "../cluster/target.ts";
import { describeRefusals, newUserSuggestions, otherNodesError } from "./unreachable.ts";

interface FailedRequest {
  readonly error: RequestError;
  readonly target: Target;
  /** Time from sending the request to its failure. */
  readonly tookMs: number;
  readonly isWrite: boolean;
}

const DIAGNOSIS_TIMEOUT_MS = 300;

interface FailureHandling {
  /**
   * The name of the CLI's exit code for this error. Null if that also depends on whether the
   * request may have taken effect, in which case {@link exitReasonOf} decides.
   */
  readonly exitReason: ExitReason | null;
  /** Whether the request itself is the cause, and not the cluster's health. */
  readonly isCausedByRequest: boolean;
  /** Suggested next steps. */
  readonly remedies?: readonly string[];
}

const DEPENDS_ON_OUTCOME: FailureHandling = { exitReason: null, isCausedByRequest: false };
const REJECTED: FailureHandling = { exitReason: "failed", isCausedByRequest: false };
const BAD_REQUEST: FailureHandling = { exitReason: "failed", isCausedByRequest: true };
const NOT_FOUND: FailureHandling = { exitReason: "notFound", isCausedByRequest: true };
const CONDITION_FALSE: FailureHandling = { exitReason: "conditionFalse", isCausedByRequest: true };

const HANDLING_BY_CODE: Readonly<Record<RequestError["code"], FailureHandling>> = {
  notLeader: DEPENDS_ON_OUTCOME,
  noLeader: DEPENDS_ON_OUTCOME,
  leadershipLost: DEPENDS_ON_OUTCOME,
  proposalDropped: DEPENDS_ON_OUTCOME,
  transferring: DEPENDS_ON_OUTCOME,
  overloaded: { ...DEPENDS_ON_OUTCOME, remedies: ["retry later, or with a longer --timeout"] },
  tooLarge: BAD_REQUEST,
  invalid: BAD_REQUEST,
  stopping: DEPENDS_ON_OUTCOME,
  transferFailed: { ...REJECTED, remedies: ["quorate member list"] },
  conditionFailed: { ...CONDITION_FALSE, remedies: ["quorate get KEY -o json"] },
  sessionExpired: DEPENDS_ON_OUTCOME,
  behind: DEPENDS_ON_OUTCOME,
  tooStale: { ...DEPENDS_ON_OUTCOME, remedies: ["quorate get KEY   (linearizable)"] },
  changeInProgress: { ...REJECTED, remedies: ["quorate member list", "quorate status"] },
  notReady: { ...REJECTED, remedies: ["quorate status --wait leader"] },
  conflict: { ...CONDITION_FALSE, remedies: ["quorate member list"] },
  quorumAtRisk: { ...REJECTED, remedies: ["quorate status", "retry with --force"] },
  storageFull: { ...REJECTED, remedies: ["quorate status", "df -h"] },
  notMember: REJECTED,
  faultsNotAllowed: {
    ...REJECTED,
    remedies: ["start the nodes with --allow-faults", "quorate up   (a local cluster)"],
  },
  compacted: BAD_REQUEST,
  futureRevision: BAD_REQUEST,
  keyNotFound: NOT_FOUND,
  leaseNotFound: { ...NOT_FOUND, remedies: ["quorate lease list"] },
  leaseExists: BAD_REQUEST,
  leaseTtlTooLarge: BAD_REQUEST,
  tooManyOperations: BAD_REQUEST,
  duplicateKey: BAD_REQUEST,
  notUpgraded: {
    ...REJECTED,
    remedies: ["quorate status   (shows mixed versions and an unfinished upgrade)"],
  },
  unauthenticated: DEPENDS_ON_OUTCOME,
  permissionDenied: DEPENDS_ON_OUTCOME,
  userNotFound: DEPENDS_ON_OUTCOME,
  userExists: DEPENDS_ON_OUTCOME,
  roleNotFound: DEPENDS_ON_OUTCOME,
  roleExists: DEPENDS_ON_OUTCOME,
  unreachable: DEPENDS_ON_OUTCOME,
  timeout: DEPENDS_ON_OUTCOME,
  connectionLost: DEPENDS_ON_OUTCOME,
  canceled: DEPENDS_ON_OUTCOME,
  closed: DEPENDS_ON_OUTCOME,
  tooManyOutstanding: DEPENDS_ON_OUTCOME,
  historyChanged: DEPENDS_ON_OUTCOME,
  mixedClusters: {
    ...BAD_REQUEST,
    remedies: ["quorate --endpoints ADDRESS status   (for each address)"],
  },
  invalidValue: DEPENDS_ON_OUTCOME,
  untrustedNode: DEPENDS_ON_OUTCOME,
};

/** Suggested next steps for specific error reasons. They replace those of the error's code. */
const REMEDIES_BY_REASON: { readonly [Reason in ErrorReason]?: readonly string[] } = {
  storeQuota: ["quorate why read-only", "quorate del PREFIX --prefix   (if keys fill the store)"],
  tooManyLeases: ["quorate lease list", "quorate lease revoke ID"],
};

function remediesOf({ code, reason }: RequestError): readonly string[] {
  return (
    (reason === undefined ? undefined : REMEDIES_BY_REASON[reason]) ??
    HANDLING_BY_CODE[code].remedies ??
    []
  );
}

/** Whether the request itself caused the failure, so that the cluster's health need not be examined. */
function isCausedByRequest({ code, outcome, reason }: RequestError): boolean {
  if (outcome === "unknown") return false;
  if (reason === "invalidTarget" || reason === "tooManyLeases") return true;
  return HANDLING_BY_CODE[code].isCausedByRequest;
}

/** Returns the name of the CLI's exit code for a failed request. */
export function exitReasonOf(error: RequestError, isWrite: boolean): ExitReason {
  const { exitReason } = HANDLING_BY_CODE[error.code];
  if (exitReason !== null) return exitReason;
  // The outcome is unknown even if no node can be reached any more: one may have received the write
  // before it went down.
  if (isWrite && error.outcome === "unknown") return "outcomeUnknown";
  // The client also reports `unreachable` if a node accepted the connection but never replied. That
  // node is running, though paused or stuck, so the CLI reports `notApplied` instead.
  if (error.code === "unreachable") return hasSilentNode(error) ? "notApplied" : "unreachable";
  return error.code === "historyChanged" && error.outcome === "notApplied"
    ? "failed"
    : "notApplied";
}

function hasSilentNode(error: RequestError): boolean {
  return error.attempts.some(
    ({ error: cause }) => cause instanceof ConnectionError && cause.accepted,
  );
}

function wasHandshakeRefused(error: RequestError): boolean {
  return error.attempts.some(
    ({ error: cause }) => cause instanceof ConnectionError && cause.kind === "helloRefused",
  );
}

/**
 * Describes the last failed attempt at each endpoint, one line each. The CLI prints these lines
 * below the error message.
 */
function describeAttempts(error: RequestError): string[] {
  const lineByEndpoint = new Map<string, string>();
  for (const attempt of error.attempts) {
    const { endpoint, error: cause } = attempt;
    const text = cause instanceof ConnectionError ? cause.message : `${endpoint}: ${cause.message}`;
    lineByEndpoint.set(endpoint, text);
  }
  return [...lineByEndpoint.values()];
}

function failureMessage(
  reason: ExitReason,
  failedRequest: FailedRequest,
  report: ClusterReport,
): string {
  const waited = `waited ${formatDuration(failedRequest.tookMs)}`;
  const { upVoterCount, voterCount, quorum } = report;
  switch (reason) {
    case "unreachable":
      return `no node can be reached at ${failedRequest.target.endpoints.join(", ")}`;
    case "outcomeUnknown":
      return `the outcome is unknown: the request was sent and not confirmed (${waited})`;
    case "notApplied":
      // `behind` means that the node has not applied the requested revision yet. Keep that message
      // instead of blaming a missing leader, because a stale read needs no leader.
      if (failedRequest.error.code === "behind") return failedRequest.error.message;
      // Keep the node's own message here too. The messages below blame a missing leader, but any
      // node can be overloaded, for example a follower that serves backups.
      if (failedRequest.error.code === "overloaded") {
        return `${failedRequest.error.message} (${waited})`;
      }
      if (failedRequest.error.code === "proposalDropped") {
        return `not written: a later leader overwrote the entry (${waited})`;
      }
      if (isRecovering(report.nodes)) return `a recovery has not finished (${waited})`;
      if (report.health === "waiting") return `the nodes have no data yet (${waited})`;
      if (report.health === "unreachable") return `no node has replied (${waited})`;
      if (
        failedRequest.error.code === "timeout" &&
        report.leader !== null &&
        upVoterCount < quorum
      ) {
        return `no majority: ${report.leader.id} leads, but ${upVoterCount} of ${voterCount} nodes answer, and ${quorum} are needed (${waited})`;
      }
      return upVoterCount < quorum
        ? `no leader: ${upVoterCount} of ${voterCount} nodes answer, ${quorum} ${quorum === 1 ? "is" : "are"} needed to commit (${waited})`
        : `no leader accepted the request (${waited}): ${failedRequest.error.message}`;
    default:
      return failedRequest.error.message;
  }
}

/** The error to report if the target is a stopped local cluster, and other nodes use its ports. */
export async function findOtherNodes(target: Target): Promise<CommandError | null> {
  if (target.cluster === null) return null;
  return otherNodesError(target, await observeCluster(target, DIAGNOSIS_TIMEOUT_MS));
}

/**
 * Explains a failed request: which nodes are missing, and how to bring them back. Queries the nodes
 * again, so that the explanation reflects their current state.
 */
export async function explainFailure(failedRequest: FailedRequest): Promise<CommandError> {
  const { error, target } = failedRequest;
  const denialError = explainDenial(error, target);
  if (denialError !== null) return findOtherNodes(target).then((other) => other ?? denialError);
  const reason = exitReasonOf(error, failedRequest.isWrite);
  if (isCausedByRequest(error)) {
    return new CommandError(reason, error.message, { try: remediesOf(error), cause: error });
  }
  const report = await observeCluster(target, DIAGNOSIS_TIMEOUT_MS);
  const missingNodesLine = describeMissing(report.nodes);
  const isUnreachable = reason === "unreachable";
  const otherNodes = isUnreachable ? otherNodesError(target, report) : null;
  if (otherNodes !== null) return otherNodes;
  const showsAttempts = target.cluster === null || wasHandshakeRefused(error);
  const attemptLines = error.code === "unreachable" && showsAttempts ? describeAttempts(error) : [];
  const whyLines = [
    // `missingNodesLine` and `attemptLines` would describe the same nodes, so only one of them is
    // shown.
    ...(missingNodesLine === null || attemptLines.length > 0 ? [] : [missingNodesLine]),
    ...(isUnreachable ? describeUnreachable(target, report, attemptLines) : attemptLines),
    ...(reason === "outcomeUnknown"
      ? ["the write may still be applied: read the current state before you retry"]
      : []),
  ];
  const repairs = [
    ...remediesOf(error),
    ...repairCommands(report.nodes),
    ...(isUninitialized(report) ? ["quorate init"] : []),
    ...(isUnreachable ? newUserSuggestions(target) : []),
  ];
  const status = reason === "notApplied" ? "quorate status --wait healthy" : "quorate status";
  return new CommandError(reason, failureMessage(reason, failedRequest, report), {
    why: whyLines,
    try: withCommand(repairs, status),
    cause: error,
  });
}

function describeUnreachable(
  target: Target,
  report: ClusterReport,
  attemptLines: readonly string[],
): string[] {
  const lines = attemptLines.length === 0 ? describeRefusals(target, report) : attemptLines;
  return [...lines, `endpoints: ${target.endpointsSource}`];
}

/** Appends `command`, unless it is already suggested with a note. */
function withCommand(remedies: readonly string[], command: string): readonly string[] {
  const isSuggested = remedies.some((remedy) => remedy.startsWith(`${command}   (`));
  return isSuggested ? remedies : [...remedies, command];
}
