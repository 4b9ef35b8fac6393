import type { NodeStatus } from "@quorate/wire";

import type { ClusterReport, NodeReport } from "../health/report-types.ts";
import { isRedacted, type NodeHealth, relayEndpoint } from "../health/node-health.ts";
import { describeHealth } from "./cluster-wording.ts";
import { reportStateMachine } from "./state-machine-lines.ts";
import { repairCommands } from "../health/missing-nodes.ts";
import { mountAdvice } from "../health/late-volumes.ts";
import { isAnyMissing } from "../health/lost-quorum.ts";
import type { Hints } from "../../shell/hints.ts";
import type { StartProgress } from "../../local-cluster/processes/start-progress.ts";
import type { Painter, Tone } from "../../output/colors.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import type { Printer } from "../../output/printer.ts";
import type { Table, TableColumn } from "../../output/table.ts";

const COLUMNS: readonly TableColumn[] = [
  { heading: "NODE" },
  { heading: "HEALTH" },
  { heading: "ROLE" },
  { heading: "TERM", align: "right" },
  { heading: "COMMIT", align: "right" },
  { heading: "LAST", align: "right" },
  { heading: "BEHIND", align: "right" },
  { heading: "SNAPSHOT", align: "right", ifNarrow: "omitted" },
  { heading: "LEADER" },
  { heading: "NOTE", ifNarrow: "belowRow" },
];

export const HEALTH_TONES: Readonly<Record<NodeHealth, Tone>> = {
  ok: "good",
  lagging: "warning",
  "no leader": "warning",
  "stale leader": "warning",
  minority: "warning",
  starting: "warning",
  waiting: "warning",
  down: "bad",
  paused: "warning",
  silent: "bad",
  unreachable: "bad",
  retired: "dim",
  "lost data": "bad",
  replaced: "bad",
  refused: "bad",
  "disk stalled": "bad",
  "disk full": "bad",
  "lost files": "bad",
  "damaged log": "bad",
  "app failing": "bad",
};

const numberCell = (value: number | null): string => (value === null ? "-" : String(value));

/**
 * The text of the ROLE column. A voter shows its Raft role. Any other member shows its kind of
 * membership, such as "learner", since its Raft role would just be "follower".
 */
function roleCell({ role, memberRole }: NodeReport): string {
  if (memberRole === null || memberRole === "voter") return role ?? "-";
  return memberRole;
}

function statusRow(node: NodeReport, { paint, hints }: Printer): string[] {
  const isStatusRedacted = node.answer.kind === "answered" && isRedacted(node.answer.status);
  return [
    node.id,
    paint(HEALTH_TONES[node.health], node.health),
    node.role === "leader" ? paint("strong", "leader") : roleCell(node),
    numberCell(node.term),
    numberCell(node.commitIndex),
    numberCell(isStatusRedacted ? null : node.lastLogIndex),
    numberCell(node.commitLag),
    numberCell(isStatusRedacted ? null : node.snapshotIndex),
    node.leaderId ?? "-",
    hints.rewrite(node.note),
  ];
}

/** One row per node. */
export function statusTable(report: ClusterReport, printer: Printer): Table {
  return { columns: COLUMNS, rows: report.nodes.map((node) => statusRow(node, printer)) };
}

const HEALTH_SYMBOL_TONES = { "✓": "good", "!": "warning", "✗": "bad" } as const;

/** The health of the cluster, with the commands that repair it. */
export function healthLine(report: ClusterReport, paint: Painter, hints: Hints): string {
  const { sign, text } = describeHealth(report);
  const repairs = repairCommands(report.nodes);
  const repairHint = repairs.length === 0 ? "" : `   Repair: ${hints.rewrite(repairs.join("; "))}`;
  const advice = mountAdvice(report.nodes);
  const mountHint = advice === null ? "" : `${advice}. `;
  const condition = isAnyMissing(report.nodes)
    ? "If the missing members are gone for good"
    : "To go on without the lost entries";
  const recoverHint =
    report.isQuorumLost && !repairs.includes("quorate recover")
      ? hints.rewrite(`\n  ${mountHint}${condition}: quorate recover`)
      : "";
  return `${paint(HEALTH_SYMBOL_TONES[sign], sign)} ${text}${repairHint}${recoverHint}`;
}

function nodeFields(node: NodeReport): JsonValue {
  return {
    id: node.id,
    address: node.address,
    health: node.health,
    role: node.role,
    term: jsonCount(node.term),
    commitIndex: jsonCount(node.commitIndex),
    lastLogIndex: jsonCount(node.lastLogIndex),
    behind: jsonCount(node.commitLag),
    memberRole: node.memberRole,
    snapshotIndex: jsonCount(node.snapshotIndex),
    leader: node.leaderId,
    note: node.note,
    via: relayEndpoint(node),
    process: node.localState,
    status: node.answer.kind === "answered" ? statusFields(node) : null,
    starting: startProgressFields(node.startProgress ?? null),
    waitingFor: node.waiting?.reason ?? null,
  };
}

/**
 * A node's startup progress, for JSON output. Null if the node has finished starting, is down, or
 * has reported no progress.
 */
export function startProgressFields(starting: StartProgress | null): JsonValue {
  return starting === null ? null : { percent: starting.percent, doing: starting.doing };
}

function dataFormatFields({
  format = null,
  newestFormat = null,
}: NodeStatus): Record<string, JsonValue> {
  return { format, newestFormat };
}

function storageFields({
  storageState,
  storageShortage = null,
  storageLoss = null,
}: NodeStatus): Record<string, JsonValue> {
  return { storageState, storageShortage, storageLoss };
}

function statusFields(node: NodeReport): JsonValue {
  if (node.answer.kind !== "answered") return null;
  const { status } = node.answer;
  return {
    pid: status.pid,
    bootId: status.bootId,
    version: status.softwareVersion,
    ...dataFormatFields(status),
    uptimeMs: Math.round(status.uptimeMs),
    votedFor: status.votedFor,
    lastApplied: jsonCount(status.lastApplied),
    durableIndex: jsonCount(status.durableIndex),
    firstLogIndex: jsonCount(status.firstLogIndex),
    configurationIndex: jsonCount(status.configurationIndex),
    snapshotBytes: jsonCount(status.snapshotBytes),
    ...storageFields(status),
    retired: status.retired,
    origin: status.origin ?? null,
    replaces: status.replaces ?? [],
    sessions: status.sessions,
    stateHash: status.stateHash,
    applicationHash: status.applicationHash ?? null,
    snapshotFailure: status.snapshotFailure ?? null,
    differsFrom: status.differsFrom ?? null,
    ...quotaFields(status),
    compactRevision: jsonCount(status.compactRevision ?? 0),
    leases: status.leases ?? 0,
    watches: status.watches ?? 0,
    lastBackupAtMs: status.lastBackupAtMs ?? null,
    faultsAllowed: status.faultsAllowed,
    faults: status.faults.map((fault) => ({ ...fault })),
    aimedFaults: (status.aimedFaults ?? []).map((fault) => ({ ...fault })),
    revision: jsonCount(status.revision),
    keyCount: jsonCount(status.keyCount),
  };
}

function quotaFields(status: NodeStatus): Record<string, JsonValue> {
  return {
    storeBytes: jsonCount(status.storeBytes ?? 0),
    storeMaxBytes: jsonCount(status.storeMaxBytes ?? 0),
    diskBytes: jsonCount(status.diskBytes ?? null),
    stateMachineBytes: jsonCount(status.stateMachineBytes ?? null),
    stateMachineMaxBytes: jsonCount(status.stateMachineMaxBytes ?? null),
    stateMachineActivity: activityFields(status),
  };
}

function activityFields({ stateMachineActivity: activity }: NodeStatus): JsonValue {
  if (activity === undefined) return null;
  return {
    handlerFailures: jsonCount(activity.handlerFailures),
    timerFailures: jsonCount(activity.timerFailures),
    timers: jsonCount(activity.timers),
    postponedTimers: jsonCount(activity.postponedTimers),
    overdueMs: activity.overdueMs,
    failure: activity.failure ?? null,
    timerRefusals: jsonCount(activity.timerRefusals ?? null),
    moduleHash: activity.moduleHash ?? null,
    missingCommands: activity.missingCommands ?? [],
  };
}

/** The fields of a report in JSON: ids, terms and indexes are strings. */
export function reportFields(report: ClusterReport): Record<string, JsonValue> {
  const stateMachine = reportStateMachine(report);
  return {
    clusterId: report.clusterId,
    health: report.health,
    reasons: report.reasons,
    leader: report.leader?.id ?? null,
    term: jsonCount(report.highestTerm),
    size: report.voterCount,
    up: report.upVoterCount,
    quorum: report.quorum,
    lossesSafe: report.failureTolerance,
    cuts: report.cuts.map(({ from, to }) => ({ from, to })),
    members: report.nodes.map(nodeFields),
    ...(stateMachine === null ? {} : { stateMachine }),
  };
}
