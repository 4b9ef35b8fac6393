import type { LogIndex, NodeEvent, NodeEventKind, NodeId, NodeStatus } from "@quorate/wire";
import {
  countsStateMachine,
  kindOfEvent,
  describeStateSize,
  isSlow,
  pacedMs,
  quotaRemedy,
} from "@quorate/wire";

import { formatDuration } from "../shell/durations.ts";
import { inCausalOrder } from "../cluster/events/causal-order.ts";
import { causalLinks } from "../cluster/events/event-causes.ts";
import { isCutOffLeader, leaderStatus, reportedTermAt } from "../cluster/health/node-health.ts";
import { tolerableFailures, votingGroups } from "../cluster/health/safe-losses.ts";
import { type Cause, findQuorumRisks, statusesIn } from "../cluster/health/findings.ts";
import { timerWarnings } from "../cluster/health/state-machine-failures.ts";
import { countElections, electionsIn, announcesLeader } from "./elections.ts";
import type { ClusterReport } from "../cluster/health/report-types.ts";
import { describeHealth } from "../cluster/reports/cluster-wording.ts";

/** A median disk sync time or a network round trip above this is reported as slow. */
const SLOW_LATENCY_MS = 10;
/** A p99 latency of syncs or writes above this is reported as slow. */
const SLOW_P99_MS = 50;
/**
 * The p99 is ignored until there are this many samples. With fewer samples, the p99 is just the
 * worst one, such as a slow sync during startup.
 */
const P99_SAMPLES_MIN = 100;
/** A write waits for a few syncs at most, so a disk does not explain one that takes longer than this many. */
const SYNCS_PER_WRITE_MAX = 8;

/** The input to the diagnosis of `quorate why`: the nodes' current statuses and recent events. */
export interface Evidence {
  /** A sentence for each configured host that is not a member. */
  readonly nonMemberHostNotes?: readonly string[];
  readonly report: ClusterReport;
  readonly events: ReadonlyMap<NodeId, readonly NodeEvent[]>;
}

export interface Answer {
  /** True if the problem that the user asked about, such as having no leader, really exists. */
  readonly problemExists: boolean;
  readonly verdict: string;
  /** The causes of the problem, in the order in which they should be fixed. */
  readonly causes: readonly Cause[];
  /** Supporting details reported by the nodes. */
  readonly facts: readonly string[];
}

const ELECTION_EVENTS: readonly NodeEventKind[] = [
  "roleChanged",
  "electionStarted",
  "voteGranted",
  "voteRefused",
  "steppedDown",
];
const FACTS_PER_NODE = 3;
const RECENT_WINDOW_MS = 60_000;
/** This many elections within {@link RECENT_WINDOW_MS} indicate instability rather than a failover. */
const UNSTABLE_ELECTION_COUNT = 3;

/** Each node's election events since it last knew of a leader, in causal order. */
function describeElectionEvents({ report, events }: Evidence): string[] {
  const statuses = statusesIn(report);
  const eventFacts = statuses.flatMap(({ nodeId: node, clusterId }) => {
    const nodeEvents = events.get(node) ?? [];
    const lastLeaderEventIndex = nodeEvents.findLastIndex(announcesLeader);
    const electionEvents = nodeEvents
      .slice(lastLeaderEventIndex + 1)
      .filter(({ kind }) => ELECTION_EVENTS.includes(kind));
    let atMs = -Infinity;
    return electionEvents
      .filter((event) => electionEvents.findLast(({ text }) => text === event.text) === event)
      .slice(-FACTS_PER_NODE)
      .map((event) => {
        atMs = Math.max(atMs, event.wallMs);
        const origin = { node, clusterId, ...causalLinks(node, event) };
        return { atMs, origin, text: `${node} ${event.text}` };
      });
  });
  const voteCountFacts = statuses.flatMap(({ nodeId, role, votesGranted }) =>
    votesGranted === null
      ? []
      : `${nodeId} has ${votesGranted} of the ${report.quorum} ${role === "preCandidate" ? "pre-votes" : "votes"} that it needs`,
  );
  const ordered = inCausalOrder(eventFacts.toSorted((a, b) => a.atMs - b.atMs));
  return [...ordered.map(({ text }) => text), ...voteCountFacts];
}

const ELECTION_IN_PROGRESS_CAUSE: Cause = {
  code: "electing",
  text: "the nodes report no problem: an election is in progress",
  remedy: "quorate status --wait leader || quorate doctor",
};

/**
 * The leader's status, or null if there is no leader or its events show that it has stepped down.
 * The events can be newer than the status, because they are fetched only after every status request
 * has finished or timed out.
 */
function leaderIn({ report, events }: Evidence): NodeStatus | null {
  const lastLeadershipEvent = events
    .get(report.leader?.id ?? "")
    ?.findLast((event) => event.kind === "steppedDown" || announcesLeader(event));
  return lastLeadershipEvent?.kind === "steppedDown" ? null : leaderStatus(report);
}

function describeIsolatedLeader({ nodeId, currentTerm }: NodeStatus): string {
  return `${nodeId} still leads term ${currentTerm}, but hears from no majority, so it cannot commit`;
}

export function whyNoLeader(evidence: Evidence): Answer {
  const { report } = evidence;
  const causes = findQuorumRisks(report);
  const facts = describeElectionEvents(evidence);
  const leader = leaderIn(evidence);
  if (leader === null) {
    return {
      problemExists: true,
      verdict: "There is no leader.",
      causes: causes.length > 0 ? causes : [ELECTION_IN_PROGRESS_CAUSE],
      facts,
    };
  }
  if (isCutOffLeader(leader)) {
    return { problemExists: true, verdict: `${describeIsolatedLeader(leader)}.`, causes, facts };
  }
  const { nodeId: id, currentTerm: term } = leader;
  const nonFollowers = statusesIn(report)
    .filter(({ leaderId }) => leaderId !== id)
    .map(({ nodeId }) => nodeId);
  const diskWarning = canWrite(leader)
    ? ""
    : " It cannot write to its disk, and will step down at the next write.";
  const followerNote =
    nonFollowers.length === 0 ? "" : ` Not following it: ${nonFollowers.join(", ")}.`;
  return {
    problemExists: false,
    verdict: `There is a leader: ${id}, in term ${term}.${followerNote}${diskWarning}`,
    causes,
    facts,
  };
}

export function whyNotCommitted(evidence: Evidence, index: LogIndex): Answer {
  const { report } = evidence;
  const statuses = statusesIn(report);
  const leader = leaderIn(evidence);
  const causes = findQuorumRisks(report);
  const facts = statuses.map(
    ({ nodeId, lastLogIndex, durableIndex, commitIndex }) =>
      `${nodeId} has entries up to ${lastLogIndex}, stored up to ${durableIndex}, committed up to ${commitIndex}`,
  );
  const nodeThatCommitted = statuses.find(({ commitIndex }) => commitIndex >= index);
  if (nodeThatCommitted !== undefined) {
    const term = reportedTermAt(nodeThatCommitted, index);
    const divergent = statuses
      .filter((status) => term !== null && (reportedTermAt(status, index) ?? term) !== term)
      .map(({ nodeId }) => nodeId);
    if (divergent.length > 0) {
      const verdict = `Entry ${index} on ${divergent.join(", ")} will never be committed: a different entry, from term ${term}, is committed at that index and will replace it.`;
      return { problemExists: true, verdict, causes, facts };
    }
    const isCommittedOnAll = statuses.every(({ commitIndex }) => commitIndex >= index);
    const verdict = `${isCommittedOnAll ? "Entry" : "An entry"} ${index} is committed${isCommittedOnAll ? "" : ", but some nodes do not know that yet, or have a different one"}.`;
    return { problemExists: false, verdict, causes: isCommittedOnAll ? [] : causes, facts };
  }
  if (leader === null) {
    const verdict = `No reachable node has committed entry ${index}, and there is no leader to commit it.`;
    return { ...whyNoLeader(evidence), verdict, facts };
  }
  if (leader.lastLogIndex < index) {
    const verdict = `The leader ${leader.nodeId} has no entry ${index}: its log ends at ${leader.lastLogIndex}. Any entry that another node has at that index will be replaced.`;
    return { problemExists: true, verdict, causes: [], facts };
  }
  return {
    problemExists: true,
    verdict: explainMissingQuorum(leader, index, report.quorum),
    causes: [...causes, ...findSlowCauses(report)],
    facts,
  };
}

function explainMissingQuorum(leader: NodeStatus, index: LogIndex, quorum: number): string {
  const { nodeId, members, peers, durableIndex } = leader;
  const lastStoredIndexOf = (id: string): LogIndex =>
    id === nodeId ? durableIndex : (peers.find((peer) => peer.id === id)?.matchIndex ?? 0);
  const votersWithEntry = members
    .filter(({ id, voter }) => voter && lastStoredIndexOf(id) >= index)
    .map(({ id }) => id);
  const holdersText = `The leader ${nodeId} knows that entry ${index} is stored by ${votersWithEntry.length === 0 ? "no voter" : votersWithEntry.join(", ")}`;
  const groups = votingGroups(members);
  if (tolerableFailures(groups, votersWithEntry) >= 0) {
    return `${holdersText}, but it is from an earlier term: it commits only with an entry of the current term (Raft §5.4.2).`;
  }
  return groups.length > 1
    ? `${holdersText}, but a membership change is in progress: it needs a majority of both the old and the new voters (Raft §6).`
    : `${holdersText}: ${votersWithEntry.length} of the ${quorum} voters needed.`;
}

/**
 * Whether the node can write to its disk. Besides `storageState`, this checks `aimedFaults`, the
 * faults injected into the node. An injected disk fault does not change `storageState` until the
 * next write.
 */
function canWrite({ storageState, aimedFaults = [] }: NodeStatus): boolean {
  return (
    storageState === "ok" &&
    !aimedFaults.some((fault) => fault.kind === "disk" && fault.trouble !== "slow")
  );
}

export function whyReadOnly(evidence: Evidence): Answer {
  const { report } = evidence;
  const leader = leaderIn(evidence);
  if (leader === null) {
    return {
      ...whyNoLeader(evidence),
      verdict: "Only stale reads are served: there is no leader.",
    };
  }
  const { nodeId, storeBytes = 0, storeMaxBytes = 0 } = leader;
  const causes = findQuorumRisks(report);
  const facts = [
    isCutOffLeader(leader)
      ? describeIsolatedLeader(leader)
      : `${nodeId} is the leader, and its store uses ${storeBytes} of at most ${storeMaxBytes} bytes`,
  ];
  const stateSize = describeStateSize(leader);
  if (stateSize !== null) facts.push(`the state machine's state takes ${stateSize}`);
  if (storeMaxBytes > 0 && storeBytes >= storeMaxBytes) {
    if (countsStateMachine(leader)) {
      facts.push(
        "commands that grow the state are rejected too, unless they are declared with allowWhenFull",
      );
    }
    const storeFullCause = {
      code: "storeFull",
      text: `${countsStateMachine(leader) ? "the store, with its state machine, has" : "the keys and values have"} reached the quota`,
      remedy: `${quotaRemedy(leader)}, or raise the memory limit of every node, and --store-max-bytes if it is set`,
    };
    return {
      problemExists: true,
      verdict: "Puts are rejected: the store is full.",
      causes: [storeFullCause, ...causes],
      facts,
    };
  }
  const writableNodes = statusesIn(report)
    .filter((node) => canWrite(node) && node.leaderId === nodeId)
    .map((node) => node.nodeId);
  const isReadOnly =
    report.health === "noQuorum" ||
    !canWrite(leader) ||
    tolerableFailures(votingGroups(report.members), writableNodes) < 0;
  return {
    problemExists: isReadOnly,
    verdict: isReadOnly
      ? "Writes block or are rejected: too few nodes can store them."
      : `The cluster is not read-only: ${nodeId} accepts writes.`,
    causes,
    facts,
  };
}

export function whySlow(evidence: Evidence, nowMs: number): Answer {
  const { report, events } = evidence;
  const leader = leaderIn(evidence);
  if (leader === null) {
    return { ...whyNoLeader(evidence), verdict: "Requests are blocked: there is no leader." };
  }
  const recentEvents = [...events].flatMap(([id, nodeEvents]) =>
    nodeEvents
      .filter(({ wallMs }) => nowMs - wallMs < RECENT_WINDOW_MS)
      .map((event) => ({ id, ...event })),
  );
  const elections = countElections(
    electionsIn([...events.values()].flat(), nowMs),
    RECENT_WINDOW_MS,
  );
  const frequentElectionsCause = {
    code: "elections",
    text: `there were ${elections} elections in the last minute, and each one blocks writes`,
    remedy: "quorate doctor",
  };
  const snapshotCauses = leader.peers
    .filter(({ replication, connected }) => connected && replication === "snapshot")
    .map(({ id }) => ({
      code: "snapshot",
      text: `${id} is receiving a snapshot, and cannot acknowledge entries until it finishes`,
      remedy: "wait, and follow its progress: quorate member list",
    }));
  const causes = [
    ...findQuorumRisks(report),
    ...(elections >= UNSTABLE_ELECTION_COUNT ? [frequentElectionsCause] : []),
    ...findSlowCauses(report),
    ...snapshotCauses,
  ];
  const { commitP50Ms, commitP99Ms, nodeId } = leader;
  const latencyText =
    commitP50Ms === null
      ? `${nodeId} has not committed a client's write yet.`
      : `At ${nodeId} a write takes ${formatDuration(commitP50Ms)} (p99 ${formatDuration(commitP99Ms ?? 0)}).`;
  const noCauseText = isSlow(leader)
    ? `The cluster runs with --slow, so each message takes ${leader.messageDelayMs} ms.`
    : "No disk or link is slow; quorate doctor also checks for CPU stalls.";
  return {
    problemExists: causes.length > 0,
    verdict: causes.length > 0 ? latencyText : `${latencyText} ${noCauseText}`,
    causes,
    facts: recentEvents
      .filter((event) => kindOfEvent(event) === "persistSlow")
      .toSorted((a, b) => a.wallMs - b.wallMs)
      .slice(-FACTS_PER_NODE)
      .map(({ id, text }) => `${id} ${text}`),
  };
}

type SlowCause = Cause & { readonly tookMs: number };

/**
 * Slow handlers, disks and links, slowest first. Each cause's text includes the latency that exceeded its
 * threshold.
 */
function findSlowCauses(report: ClusterReport): Cause[] {
  const leader = leaderStatus(report);
  const areWritesStalled =
    !isSlow(leader ?? {}) &&
    (leader?.commitP99Ms ?? 0) > SLOW_P99_MS &&
    (leader?.writesApplied ?? 0) >= P99_SAMPLES_MIN;
  // Consider only voters that the leader can reach, because a commit does not wait for other nodes.
  const voters = votingGroups(report.members)
    .flat()
    .filter((id) => report.leader?.peersWithCutLink.includes(id) !== true);
  const slowCommand = leader?.stateMachineActivity?.slowCalls?.find(
    ({ kind }) => kind === "command",
  );
  const atLeast = (ms: number | null = null): number =>
    Math.max(ms ?? 0, slowCommand?.longestMs ?? 0);
  const writes = {
    medianMs: atLeast(leader?.commitP50Ms),
    p99Ms: atLeast(leader?.commitP99Ms),
    areStalled: areWritesStalled,
  };
  return statusesIn(report)
    .filter(({ nodeId }) => voters.includes(nodeId))
    .flatMap((status) => [...slowDisk(status, writes), ...slowLinks(status, voters)])
    .concat(statusesIn(report).flatMap(slowHandlers))
    .toSorted((a, b) => b.tookMs - a.tookMs);
}

function slowHandlers({ nodeId, stateMachineActivity }: NodeStatus): SlowCause[] {
  return (stateMachineActivity?.slowCalls ?? []).map(({ kind, name, longestMs }) => ({
    tookMs: longestMs,
    code: "slowHandler",
    text: `the handler of the ${kind} ${name} took up to ${formatDuration(longestMs)} at ${nodeId} in the last minute, and each later ${kind} waits for it`,
    remedy: "make that handler faster, or split its work into several calls",
  }));
}

/** The latency of writes at the leader, or the time of a slow command that they wait for. */
interface WriteTimes {
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly areStalled: boolean;
}

function slowDisk(status: NodeStatus, writes: WriteTimes): SlowCause[] {
  const { nodeId, persistP50Ms, persistP99Ms, dataDirectory, aimedFaults = [] } = status;
  const [medianMs, p99Ms] = [persistP50Ms ?? 0, persistP99Ms ?? 0];
  const [medianText, p99Text] = [medianMs, p99Ms].map(formatDuration);
  const isInjected = aimedFaults.some(({ kind }) => kind === "disk");
  const code = "slowDisk";
  const remedy = isInjected
    ? "quorate heal"
    : `if it is still slow, move ${dataDirectory} to a faster or dedicated disk; to measure it now: quorate doctor`;
  const explains = (syncMs: number, writeMs: number): boolean =>
    isInjected || syncMs * SYNCS_PER_WRITE_MAX >= writeMs;
  if (medianMs > pacedMs(SLOW_LATENCY_MS, isSlow(status)) && explains(medianMs, writes.medianMs)) {
    const text = `the disk of ${nodeId} took ${medianText} per recent sync (p99 ${p99Text})`;
    return [{ tookMs: medianMs, code, text, remedy }];
  }
  if (p99Ms <= SLOW_P99_MS || !(writes.areStalled || isInjected)) return [];
  if (!explains(p99Ms, writes.p99Ms)) return [];
  const text = `the disk of ${nodeId} took ${p99Text} or more for the slowest 1 % of recent syncs`;
  return [{ tookMs: p99Ms, code, text, remedy }];
}

function slowLinks(status: NodeStatus, voters: readonly NodeId[]): SlowCause[] {
  const { nodeId, role, peers } = status;
  const slowMs = pacedMs(SLOW_LATENCY_MS, isSlow(status));
  return (role === "leader" ? peers : []).flatMap(({ id, roundTripMs, connected }) =>
    connected && voters.includes(id) && roundTripMs !== null && roundTripMs > slowMs
      ? {
          tookMs: roundTripMs,
          code: "slowLine",
          text: `a round trip from ${nodeId} to ${id} takes ${formatDuration(roundTripMs)}`,
          remedy: "find out whether the network is slow or a CPU is busy: quorate doctor",
        }
      : [],
  );
}

/**
 * Checks for a missing leader, then for blocked writes, then for slowness, and explains the first
 * problem found.
 */
export function diagnose(evidence: Evidence, nowMs: number): Answer {
  const blocked = [whyNoLeader(evidence), whyReadOnly(evidence)].find(
    ({ problemExists }) => problemExists,
  );
  if (blocked !== undefined) return blocked;
  const { health, reasons, leader, term, upVoterCount, voterCount } = evidence.report;
  const slownessAnswer = whySlow(evidence, nowMs);
  if (health === "healthy") {
    const state = `${leader?.id} leads term ${term}, and ${upVoterCount} of ${voterCount} voters are up`;
    const nonMemberCauses = (evidence.nonMemberHostNotes ?? []).map((text): Cause => ({
      code: "degraded",
      text,
      remedy: "quorate status --wait healthy",
    }));
    const opening =
      nonMemberCauses.length > 0
        ? "The cluster works, but not on all its hosts"
        : headline(slownessAnswer);
    const verdict = `${opening}: ${state}. ${slownessAnswer.verdict}`;
    return { ...slownessAnswer, verdict, causes: [...nonMemberCauses, ...slownessAnswer.causes] };
  }
  // Some problems, such as a lagging follower, are found by none of the three checks, so fall back
  // to the health report's reasons.
  const timerCauses = timerWarnings(evidence.report);
  const fallbackCauses = reasons
    .filter((reason) => !timerCauses.some(({ text }) => text === reason))
    .map((text): Cause => ({ code: "degraded", text, remedy: "quorate status" }));
  const causes = slownessAnswer.causes.length > 0 ? slownessAnswer.causes : fallbackCauses;
  return {
    problemExists: true,
    verdict: `The cluster is ${describeHealth(evidence.report).text}`,
    causes: [...causes, ...timerCauses],
    facts: slownessAnswer.facts,
  };
}

function headline({ problemExists, causes }: Answer): string {
  if (!problemExists) return "Nothing is wrong";
  // Past elections do not slow down current writes.
  return causes.every(({ code }) => code === "elections")
    ? "The cluster works now, after several recent elections"
    : "The cluster works, but slowly";
}
