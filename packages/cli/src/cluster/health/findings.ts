/*
 * Finds what is wrong with a cluster, and describes each problem for `quorate status` and for
 * `quorate why`.
 */
import {
  describeFault,
  LOST_FILES_REMEDY,
  type NodeId,
  type NodeStatus,
  quotaRemedy,
  shrinkRemedy,
  writesRefusedWhenFull,
} from "@quorate/wire";

import {
  describeMissing,
  describeNodesAs,
  describeMissingByHealth,
  formatNodeNames,
  repairCommands,
} from "./missing-nodes.ts";
import type { ClusterReport, NodeReport } from "./report-types.ts";
import { hasCommitQuorum, lacksOnlySnapshotSpace } from "./commit-quorum.ts";
import { describeCuts, partitionSides } from "./link-cuts.ts";
import { findVolumeProblems, mountAdvice } from "./late-volumes.ts";
import { isAnyMissing, withoutRemedy } from "./lost-quorum.ts";
import {
  describeReplay,
  hasInjectedFaults,
  leaderStatus,
  type NodeHealth,
  statusOf,
} from "./node-health.ts";
import { stateMachineFailures, timerWarnings } from "./state-machine-failures.ts";
import { findStateDivergences } from "./state-splits.ts";
import { tolerableFailures, votingGroups } from "./safe-losses.ts";

/** A cluster report before its health is assessed. */
type UnassessedReport = Omit<ClusterReport, "health" | "reasons">;

/** A problem that endangers the quorum, as `quorate why` prints it. */
export interface Cause {
  /** A stable identifier for scripts. */
  readonly code: string;
  readonly text: string;
  /** What to do about it. */
  readonly remedy: string;
}

/**
 * One problem of the cluster. `quorate status` prints its `reasons`, and `quorate why` prints its
 * `cause`. A field is absent if its command does not report this problem.
 */
interface Finding {
  /** Why the cluster is not healthy: short, and without final punctuation. */
  readonly reasons?: readonly string[];
  /** How the problem endangers the quorum. */
  readonly cause?: Cause & { readonly code: keyof typeof CAUSE_RANKS };
}

/**
 * The order in which causes are listed, lowest rank first. `aimedFault` means a fault injected into
 * one node. `lateVolume` means that a node's data volume was not mounted in time.
 *
 * `quorumLost` is last because its remedy, `quorate recover`, can lose data. The operator should
 * first try to bring the missing members back.
 */
const CAUSE_RANKS = {
  mixedClusters: 0,
  filesLost: 2,
  oneWayCut: 3,
  partition: 3,
  noConnection: 4,
  replaying: 5,
  diskFull: 6,
  diskStalled: 6,
  damagedLog: 6,
  aimedFault: 7,
  refused: 8,
  lateVolume: 9,
  needsConfirmation: 9,
  replaced: 10,
  nodesDown: 11,
  startFailed: 11,
  quorumLost: 12,
  stateMachine: 13,
};

/**
 * A missing connection is reported only once both nodes have been up this long. Before that, they
 * may still be connecting.
 */
const CONNECT_GRACE_MS = 3000;

/**
 * Everything that keeps the cluster from being healthy: first the problems that make a restart
 * unsafe, then the warnings.
 */
export function unhealthyReasons(report: UnassessedReport): string[] {
  const snapshotFailures = memberNodes(report).flatMap(snapshotFailure);
  return [
    ...findRestartBlockers(report),
    ...snapshotFailures,
    ...storeQuotaWarning(report),
    ...timerWarnings(report).map(({ text }) => text),
    ...diskSpaceAdvice(report),
  ];
}

/**
 * The problems that make restarting a node unsafe. Warnings are left out, because they must not
 * block maintenance.
 */
export function findRestartBlockers(report: UnassessedReport): string[] {
  return collectFindings(report).flatMap(({ reasons = [] }) => reasons);
}

/**
 * The problems that endanger the quorum, in the order to show them. Missing nodes are listed early
 * if a majority is missing, and otherwise after the causes that are quicker to fix.
 */
export function findQuorumRisks(report: UnassessedReport): Cause[] {
  const replyingIds = statusesIn(report).map(({ nodeId }) => nodeId);
  const isMajorityMissing = tolerableFailures(votingGroups(report.members), replyingIds) < 0;
  const ranks = isMajorityMissing ? { ...CAUSE_RANKS, nodesDown: 1, startFailed: 1 } : CAUSE_RANKS;
  const causes = collectFindings(report).flatMap(({ cause }) => cause ?? []);
  return causes.toSorted((a, b) => ranks[a.code] - ranks[b.code]);
}

export function statusesIn({ nodes }: UnassessedReport): NodeStatus[] {
  return nodes.flatMap((node) => statusOf(node) ?? []).filter(({ retired }) => !retired);
}

/** All findings, in the order in which `quorate status` lists them. */
function collectFindings(report: UnassessedReport): Finding[] {
  const members = memberNodes(report);
  // A non-member's problems do not make the cluster unhealthy, so its `reasons` are dropped. The
  // exception is a former member that is still running, and could serve outdated data to clients.
  // `runningFormerMembers` reports that case.
  const perNode = (find: (node: NodeReport) => Finding | Finding[]): Finding[] =>
    report.nodes.flatMap((node) =>
      [find(node)]
        .flat()
        .map((finding) => (members.includes(node) ? finding : { ...finding, reasons: [] })),
    );
  return [
    wrongCluster(report),
    ...runningFormerMembers(report),
    ...missingNodes(members, report),
    ...findVolumeProblems(report).map((cause) => ({ reasons: [cause.text], cause })),
    ...perNode(findNodeProblem),
    ...stuckDisks(report),
    ...statusesIn(report).map(replayFinding),
    { reasons: [...nodesNotFollowingLeader(members, report), ...wrongAddresses(members, report)] },
    ...brokenLinks(report),
    ...cutLinks(report),
    degradedLinks(members),
    ...perNode(injectedFaults),
    { reasons: stateMismatches(members, report) },
    lostQuorum(report),
    ...stateMachineFailures(members).map((cause) => ({
      reasons: [`${cause.text}; ${cause.remedy}`],
      cause,
    })),
  ];
}

function memberNodes({ members, nodes }: UnassessedReport): readonly NodeReport[] {
  const ids = new Set(members.map(({ id }) => id));
  return members.length === 0 ? nodes : nodes.filter(({ id }) => ids.has(id));
}

function wrongCluster({ mixedClustersWarning: text }: UnassessedReport): Finding {
  if (text === undefined) return {};
  const remedy = "correct the endpoints, or the member's address that leads to the other cluster";
  return { reasons: [text], cause: { code: "mixedClusters", text, remedy } };
}

function runningFormerMembers({ nodes }: UnassessedReport): Finding[] {
  const former = nodes.filter(({ supersededProcessState }) => supersededProcessState === "running");
  if (former.length === 0) return [];
  const state = "still running with data from before a restore or recovery";
  return [
    { reasons: [`${describeNodesAs(former, state)}, and whatever clients write there is lost`] },
    ...former.map(({ id, note }): Finding => {
      const text = `${id} is still running, and may serve clients that cannot reach this cluster`;
      return { cause: { code: "replaced", text, remedy: note } };
    }),
  ];
}

function missingNodes(
  candidateNodes: readonly NodeReport[],
  { members, upVoterCount, voterCount, quorum }: UnassessedReport,
): Finding[] {
  const nodes = candidateNodes.filter((node) => statusOf(node) === null);
  if (nodes.length === 0) return [];
  const commands = repairCommands(nodes);
  // A node that is replaying its log may be too busy to reply, if it runs an embedded application
  // with slow commands.
  const replayHint = nodes.some(({ health }) => health === "silent")
    ? "if a silent node's log says that it is replaying entries, wait; otherwise "
    : "";
  const [, oldVoters] = votingGroups(members);
  const oldVotersHint =
    oldVoters === undefined
      ? ""
      : `. A membership change is in progress, so a majority of ${oldVoters.join(" ")} is also needed`;
  const text = `${describeMissing(nodes)}: ${upVoterCount} of ${voterCount} voters are reachable, and a majority is ${quorum}${oldVotersHint}`;
  const remedy =
    commands.length > 0
      ? commands.join(" && ")
      : `${replayHint}restart each missing node with its data, or restore the network path to it; ` +
        "if one does not start, run this on its machine: quorate data verify DIR";
  const currentMembers = nodes.filter(
    ({ supersededProcessState }) => supersededProcessState !== "running",
  );
  const failedToStart = nodes.filter(
    (node) => node.health === "down" && node.failedStartDataDirectory !== undefined,
  );
  return [
    {
      reasons: describeMissingByHealth(currentMembers, true),
      cause: { code: "nodesDown", text, remedy },
    },
    ...failedToStart.map(({ id, note }): Finding => ({
      cause: { code: "startFailed", text: `${id} did not start`, remedy: note },
    })),
  ];
}

/** Finds what is wrong, if anything, with a node that has answered the status request. */
function findNodeProblem(node: NodeReport): Finding {
  const { id, health, term, note } = node;
  const { storageLoss, storageShortage } = statusOf(node) ?? {};
  switch (health) {
    case "refused": {
      const reasons = [`${id} is refused by its peers: ${note}`];
      const text = `the other nodes reject connections from ${id}`;
      return { reasons, cause: { code: "refused", text, remedy: note } };
    }
    case "lost files": {
      const reasons = [`${id} has lost its files: ${storageLoss}; ${LOST_FILES_REMEDY}`];
      const text = `${id} has lost its files, and no longer votes or stores entries: ${storageLoss}`;
      return { reasons, cause: { code: "filesLost", text, remedy: LOST_FILES_REMEDY } };
    }
    case "damaged log": {
      const text = `${id} cannot vote: its log was damaged, and no running voter has the entries that it lost`;
      const remedy = "start any missing member; if none has those entries: quorate recover";
      return { reasons: [text], cause: { code: "damagedLog", text, remedy } };
    }
    case "disk full":
      return { reasons: [`${id} cannot write: ${storageShortage ?? "its disk is full"}`] };
    case "disk stalled":
      return { reasons: [`${id}'s disk is stalled`] };
    case "lagging":
      return { reasons: [`${id} is not keeping up with the leader`] };
    case "stale leader":
      return { reasons: [`${id} is a stale leader from term ${term}`] };
    default:
      return {};
  }
}

/**
 * Reports full or stalled disks, grouping nodes with the same problem into one cause. It reads the
 * statuses rather than `health`, so it also covers a node whose health is `refused`.
 */
function stuckDisks(report: UnassessedReport): Finding[] {
  const stuck = statusesIn(report).filter(
    ({ storageState, storageLoss = null }) => storageState !== "ok" && storageLoss === null,
  );
  const byProblem = Map.groupBy(
    stuck,
    ({ storageShortage }) => storageShortage ?? "the disk is stalled",
  );
  return [...byProblem].map(([problem, nodes]) => {
    const isFull = nodes[0]?.storageState === "full";
    const isInjected = nodes.some(({ aimedFaults = [] }) =>
      aimedFaults.some(({ kind }) => kind === "disk"),
    );
    const dataDirectories = nodes.map(({ dataDirectory }) => dataDirectory).join(", ");
    const reports = report.nodes.filter(({ id }) => nodes.some(({ nodeId }) => nodeId === id));
    const diskAdvice = isFull
      ? `free disk space for ${dataDirectories}${shrinkAdvice(reports, report)}`
      : `check the disk of ${dataDirectories}`;
    const text = `${nodes.map(({ nodeId }) => nodeId).join(", ")} cannot write: ${problem}. A vote or an entry counts only once it is stored`;
    const remedy = isInjected ? "quorate heal" : `${diskAdvice}; the nodes resume automatically`;
    return { cause: { code: isFull ? "diskFull" : "diskStalled", text, remedy } };
  });
}

function replayFinding(status: NodeStatus): Finding {
  const replay = describeReplay(status);
  if (replay === null) return {};
  const text = `${status.nodeId} is ${replay}, and connects to its peers only afterwards`;
  const remedy = "wait; a restart would begin the replay again";
  return { cause: { code: "replaying", text, remedy } };
}

const HEALTH_STATES_REPORTED_ELSEWHERE: ReadonlySet<NodeHealth> = new Set([
  "refused",
  "lost files",
  "damaged log",
  "stale leader",
  "minority",
]);

function describeMissingLeader(followedLeaders: readonly NodeReport[]): string {
  if (followedLeaders.some(({ role }) => role === "leader")) return "a leader that is cut off";
  return followedLeaders.some(({ health }) => health === "unreachable" || health === "silent")
    ? "a leader that does not reply"
    : "a leader that is gone";
}

/**
 * Reports nodes that reply but do not follow the leader. If an injected fault has cut their link to
 * the leader, `cutLinks` reports that fault separately.
 */
function nodesNotFollowingLeader(
  nodes: readonly NodeReport[],
  { leader }: UnassessedReport,
): string[] {
  const unreported = nodes.filter(
    (node) =>
      statusOf(node) !== null &&
      node.role !== "leader" &&
      !HEALTH_STATES_REPORTED_ELSEWHERE.has(node.health),
  );
  // A campaigning node counts as leaderless, even if its `leaderId` still names the old leader.
  const isLeaderless = ({ role, leaderId }: NodeReport): boolean =>
    role !== "follower" || leaderId === null;
  const staleFollowers = unreported.filter(
    (node) => !isLeaderless(node) && (node.leaderId !== leader?.id || node.term !== leader.term),
  );
  const leaderless = unreported.filter(isLeaderless);
  const followVerb = staleFollowers.length === 1 ? "follows" : "follow";
  const followedLeaders = nodes.filter(({ id }) =>
    staleFollowers.some(({ leaderId }) => leaderId === id),
  );
  const leaderText =
    leader === null ? describeMissingLeader(followedLeaders) : `a leader other than ${leader.id}`;
  return [
    ...(leaderless.length === 0
      ? []
      : [`${formatNodeNames(leaderless)} ${leaderless.length === 1 ? "has" : "have"} no leader`]),
    ...(staleFollowers.length === 0
      ? []
      : [`${formatNodeNames(staleFollowers)} ${followVerb} ${leaderText}`]),
  ];
}

/**
 * Reports missing members whose address may be wrong: some node answers there, but it refuses the
 * leader's connection.
 */
function wrongAddresses(
  nodes: readonly NodeReport[],
  { leader, mixedClustersWarning }: UnassessedReport,
): string[] {
  const peers = leaderStatus({ leader })?.peers ?? [];
  return peers.flatMap(({ id, refusal }) => {
    const isMissing = nodes.some((node) => node.id === id && statusOf(node) === null);
    if (refusal === null || !isMissing) return [];
    const why = mixedClustersWarning === undefined ? refusal : withoutRemedy(refusal);
    return [`${leader?.id} cannot reach ${id}: ${why}`];
  });
}

function isCut({ cuts }: UnassessedReport, from: NodeId, to: NodeId): boolean {
  return cuts.some((cut) => cut.from === from && cut.to === to);
}

/**
 * Reports missing connections between running nodes. Only connections between working voters affect
 * health.
 */
function brokenLinks(report: UnassessedReport): Finding[] {
  const fullyStarted = statusesIn(report)
    .filter(({ uptimeMs, exclusion = null }) => uptimeMs > CONNECT_GRACE_MS && exclusion === null)
    .filter((status) => describeReplay(status) === null);
  const causes = fullyStarted.map(({ nodeId, peers }): Finding => {
    const disconnected = peers
      .filter(({ connected, refusal }) => !connected && refusal === null)
      .map(({ id }) => id)
      .filter((id) => fullyStarted.some((other) => other.nodeId === id))
      .filter((id) => !isCut(report, id, nodeId) && !isCut(report, nodeId, id));
    const text = `${nodeId} has no connection to ${disconnected.join(", ")}, which this command can reach`;
    const remedy = "check firewalls, and the addresses in quorate member list";
    return disconnected.length === 0 ? {} : { cause: { code: "noConnection", text, remedy } };
  });
  const reasons = report.brokenLinks.map(({ from, to }) => `${from} has no connection to ${to}`);
  return [{ reasons }, ...causes];
}

/**
 * Reports links that injected faults have cut. The reason reads `Partitioned: {n1} | {n2 n3}` if
 * the cuts split the cluster, and otherwise `Cut links: n1-n3`.
 */
function cutLinks(report: UnassessedReport): Finding[] {
  const { cuts, nodes, members, votersOnLargestSide, quorum } = report;
  if (cuts.length === 0) return [];
  const describeCutsAmong = (
    among: readonly { id: NodeId }[],
    labelIfPartitioned: string,
    labelIfNotPartitioned: string,
  ): string => {
    const ids = among.map(({ id }) => id);
    return `${partitionSides(ids, cuts).length > 1 ? labelIfPartitioned : labelIfNotPartitioned}: ${describeCuts(ids, cuts)}`;
  };
  const remedy = "quorate heal";
  const membersOrReplying = nodes.filter(
    ({ id, role }) => role !== null || members.some((one) => one.id === id),
  );
  const findings: Finding[] = [
    { reasons: [describeCutsAmong(membersOrReplying, "Partitioned", "Cut links")] },
  ];
  const oneWay = cuts.filter(({ from, to }) => !isCut(report, to, from));
  for (const [from, links] of Map.groupBy(oneWay, (cut) => cut.from)) {
    const text = `a one-way partition: messages from ${from} do not reach ${links.map(({ to }) => to).join(", ")}; elections and replication need both directions`;
    findings.push({ cause: { code: "oneWayCut", text, remedy } });
  }
  if (oneWay.length === cuts.length) return findings;
  const cutSummary = describeCutsAmong(members, "the network is partitioned", "links are cut");
  const votersPhrase =
    votersOnLargestSide > 1 ? `${votersOnLargestSide} voters can` : "no two voters are known to";
  const text = `${cutSummary}; ${votersPhrase} reach each other, and a majority is ${quorum}`;
  return [...findings, { cause: { code: "partition", text, remedy } }];
}

function degradedLinks(nodes: readonly NodeReport[]): Finding {
  const affectedNodes = nodes.filter((node) => {
    const { faults = [], aimedFaults = [] } = statusOf(node) ?? {};
    // Skip a node that was itself the target of an injected link fault (listed in `aimedFaults`),
    // because `injectedFaults` already reports that fault. The same fault can also appear in
    // `faults`, which lists every rule that drops or delays messages on the node's links.
    return (
      faults.some(({ dropRate }) => dropRate < 1) &&
      !aimedFaults.some(({ kind }) => kind === "link")
    );
  });
  if (affectedNodes.length === 0) return {};
  return {
    reasons: [
      `injected faults drop or delay messages on the links of ${formatNodeNames(affectedNodes)}`,
    ],
  };
}

/**
 * Reports a node's injected faults, which its status lists as `aimedFaults`. A fault gets no
 * `cause` if it has led to a partition, or to a full or stalled disk. That effect is already
 * reported as a cause.
 */
function injectedFaults(node: NodeReport): Finding[] {
  const { aimedFaults = [], storageState } = statusOf(node) ?? {};
  return aimedFaults.map((fault) => {
    const faultText = `${node.id} ${describeFault(fault)}`;
    const reasons = [`${faultText}, on purpose`];
    const isEffectReported =
      fault.kind === "disk" ? storageState !== "ok" : fault.kind === "link" && fault.dropRate === 1;
    if (isEffectReported || node.health === "retired") return { reasons };
    const text = `${faultText} (injected fault)`;
    return { reasons, cause: { code: "aimedFault", text, remedy: "quorate heal" } };
  });
}

/**
 * Reports members whose state hashes differ. Replacing a member deletes its data, so that is
 * advised only if a majority of all members agree on a different state.
 */
function stateMismatches(nodes: readonly NodeReport[], report: UnassessedReport): string[] {
  const reasons = findStateDivergences(nodes).map((groupsByStateHash) => {
    const majority = groupsByStateHash.find((side) => side.length > nodes.length / 2);
    if (majority === undefined) {
      const names = groupsByStateHash.map(formatNodeNames).join(" versus ");
      return `the states differ (${names}), and no majority shows which is right`;
    }
    const divergedNodes = groupsByStateHash.filter((side) => side !== majority).flat();
    const mismatchText = `the state of ${formatNodeNames(divergedNodes)} differs from the majority's`;
    if (report.isQuorumLost || report.mixedClustersWarning !== undefined) return mismatchText;
    const hashVersionHint = divergedNodes.some(
      (node) => typeof statusOf(node)?.applicationHash === "string",
    )
      ? ". If a new version of the application hashes differently, change its hashVersion. Otherwise"
      : "";
    return `${mismatchText}${hashVersionHint}: quorate member replace ${divergedNodes[0]?.id}`;
  });
  return [...new Set(reasons)];
}

function lostQuorum({ isQuorumLost, nodes }: UnassessedReport): Finding {
  if (!isQuorumLost || !isAnyMissing(nodes) || repairCommands(nodes).includes("quorate recover")) {
    return {};
  }
  const text =
    "if the missing members are gone for good, the others can never elect a leader or replace them";
  const advice = mountAdvice(nodes)?.toLowerCase();
  const mountHint = advice === undefined ? "" : `${advice}. Then `;
  const remedy = `${mountHint}see what a recovery would keep, which changes nothing: quorate recover`;
  return { cause: { code: "quorumLost", text, remedy } };
}

function snapshotFailure(node: NodeReport): string[] {
  const failure = statusOf(node)?.snapshotFailure ?? null;
  if (failure === null) return [];
  const runbook = "docs/guides/runbooks.md#quoratesnapshotcheckfailed";
  return [`${node.id} keeps its log, because ${failure}: see ${runbook}`];
}

function diskSpaceAdvice(report: UnassessedReport): string[] {
  const fullDiskNodes = report.nodes.filter(
    (node) => node.health === "disk full" && !hasInjectedFaults(node),
  );
  return fullDiskNodes.length === 0
    ? []
    : [`Free disk space${shrinkAdvice(fullDiskNodes, report)}`];
}

/**
 * The advice to delete keys or compact, or "" if that cannot help. Deleting and compacting need a
 * quorum to commit. They only make the next snapshot smaller, so they do not help a node that
 * cannot even append to its log.
 */
function shrinkAdvice(fullDiskNodes: readonly NodeReport[], report: UnassessedReport): string {
  const leader = leaderStatus(report);
  if (leader === null || !hasCommitQuorum(report) || !fullDiskNodes.some(lacksOnlySnapshotSpace)) {
    return "";
  }
  const { revision, compactRevision = 0, historyBytes } = leader;
  return `, or ${shrinkRemedy(revision, compactRevision < revision && historyBytes !== 0)}`;
}

/** The fraction of its quota at which the store counts as nearly full. */
export const STORE_WARNING_FRACTION = 0.8;

function storeQuotaWarning({ leader }: UnassessedReport): string[] {
  const status = leaderStatus({ leader });
  if (status === null) return [];
  const { storeBytes = 0, storeMaxBytes = 0 } = status;
  if (storeMaxBytes === 0 || storeBytes < STORE_WARNING_FRACTION * storeMaxBytes) return [];
  const percent = Math.floor((100 * storeBytes) / storeMaxBytes);
  const effect = storeBytes < storeMaxBytes ? "will be rejected at 100 %" : "are rejected";
  return [
    `the store is ${percent} % full; ${writesRefusedWhenFull(status)} ${effect}: ${quotaRemedy(status)}, or raise the memory limit, and --store-max-bytes if it is set`,
  ];
}
