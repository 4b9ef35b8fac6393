import type { LogIndex, NodeEventKind, NodeStatus } from "@quorate/wire";

import { formatDuration } from "../shell/durations.ts";
import { reportedTermAt } from "../cluster/log-tail.ts";
import { leaderStatus } from "../cluster/member-progress.ts";
import { safeLosses, votingGroups } from "../cluster/safe-losses.ts";
import { type Cause, type Evidence, obstacles, slowParts, statusesIn } from "./causes.ts";
import { countElections, electionsIn, tellsOfLeader } from "./elections.ts";

export interface Answer {
  /** Whether what was asked about is so. */
  readonly isSo: boolean;
  readonly verdict: string;
  /** In the order in which to act. */
  readonly causes: readonly Cause[];
  /** What the nodes themselves said. */
  readonly facts: readonly string[];
}

const OF_ELECTIONS: readonly NodeEventKind[] = [
  "roleChanged",
  "electionStarted",
  "voteGranted",
  "voteRefused",
  "steppedDown",
];
const FACTS_A_NODE = 3;
const RECENT_MS = 60_000;
/** So many elections within {@link RECENT_MS} are no longer a failover. */
const RESTLESS_ELECTIONS = 3;

/** What each node has decided since it last had a leader. */
function lastDecisions({ report, events }: Evidence): string[] {
  return statusesIn(report).flatMap(({ nodeId, votesGranted }) => {
    const all = events.get(nodeId) ?? [];
    const led = all.findLastIndex(tellsOfLeader);
    const decided = all.slice(led + 1).filter(({ kind }) => OF_ELECTIONS.includes(kind));
    const texts = [...new Set(decided.map(({ text }) => text).toReversed())]
      .slice(0, FACTS_A_NODE)
      .toReversed();
    const votes =
      votesGranted === null
        ? []
        : [`has ${votesGranted} of the ${report.quorum} votes that it needs`];
    return [...texts, ...votes].map((text) => `${nodeId} ${text}`);
  });
}

const ELECTING: Cause = {
  code: "electing",
  text: "nothing is in the way that the nodes know of: an election is under way",
  remedy: "quorate status --wait leader; if none comes: quorate doctor",
};

/** Events are read after the wait for a silent node, when the leader's status may be out of date. */
function leaderIn({ report, events }: Evidence): NodeStatus | null {
  const last = events
    .get(report.leader?.id ?? "")
    ?.findLast((one) => one.kind === "steppedDown" || tellsOfLeader(one));
  return last?.kind === "steppedDown" ? null : leaderStatus(report);
}

export function whyNoLeader(evidence: Evidence): Answer {
  const { report } = evidence;
  const causes = obstacles(report);
  const facts = lastDecisions(evidence);
  const leader = leaderIn(evidence);
  if (leader === null) {
    return {
      isSo: true,
      verdict: "There is no leader.",
      causes: causes.length > 0 ? causes : [ELECTING],
      facts,
    };
  }
  const { nodeId: id, currentTerm: term } = leader;
  const astray = statusesIn(report)
    .filter(({ leaderId }) => leaderId !== id)
    .map(({ nodeId }) => nodeId);
  const doomed = canWrite(leader) ? "" : " It cannot store its next write, and stops leading then.";
  const but = astray.length === 0 ? "" : ` It is not followed by ${astray.join(", ")}.`;
  return {
    isSo: false,
    verdict: `There is a leader: ${id}, of term ${term}.${but}${doomed}`,
    causes,
    facts,
  };
}

export function whyNotCommitted(evidence: Evidence, index: LogIndex): Answer {
  const { report } = evidence;
  const statuses = statusesIn(report);
  const leader = leaderIn(evidence);
  const causes = obstacles(report);
  const facts = statuses.map(
    ({ nodeId, lastLogIndex, durableIndex, commitIndex }) =>
      `${nodeId} has entries up to ${lastLogIndex}, stored up to ${durableIndex}, committed up to ${commitIndex}`,
  );
  const witness = statuses.find(({ commitIndex }) => commitIndex >= index);
  if (witness !== undefined) {
    const term = reportedTermAt(witness, index);
    const astray = statuses
      .filter((status) => term !== null && (reportedTermAt(status, index) ?? term) !== term)
      .map(({ nodeId }) => nodeId);
    if (astray.length > 0) {
      const verdict = `The entry ${index} of ${astray.join(", ")} will never be committed: another one is, of term ${term}, and will replace it.`;
      return { isSo: true, verdict, causes, facts };
    }
    const isKnown = statuses.every(({ commitIndex }) => commitIndex >= index);
    const verdict = `${isKnown ? "Entry" : "An entry"} ${index} is committed${isKnown ? "" : ", but not every node knows it, or has that one"}.`;
    return { isSo: false, verdict, causes: isKnown ? [] : causes, facts };
  }
  if (leader === null) {
    const verdict = `No node that answers knows entry ${index} to be committed, and there is no leader to commit it.`;
    return { ...whyNoLeader(evidence), verdict, facts };
  }
  if (leader.lastLogIndex < index) {
    const verdict = `The leader ${leader.nodeId} has no entry ${index}: its log ends at ${leader.lastLogIndex}. What another node has there will be replaced.`;
    return { isSo: true, verdict, causes: [], facts };
  }
  return {
    isSo: true,
    verdict: countCopies(leader, index, report.quorum),
    causes: [...causes, ...slowParts(report)],
    facts,
  };
}

function countCopies(leader: NodeStatus, index: LogIndex, quorum: number): string {
  const { nodeId, members, peers, durableIndex } = leader;
  const storedAt = (id: string): LogIndex =>
    id === nodeId ? durableIndex : (peers.find((peer) => peer.id === id)?.matchIndex ?? 0);
  const holders = members
    .filter(({ id, voter }) => voter && storedAt(id) >= index)
    .map(({ id }) => id);
  const counted = `The leader ${nodeId} knows entry ${index} to be stored by ${holders.length === 0 ? "nobody" : holders.join(", ")}`;
  const groups = votingGroups(members);
  if (safeLosses(groups, holders) >= 0) {
    return `${counted}, but it is of an earlier term: it waits for an entry of this one (Raft §5.4.2).`;
  }
  return groups.length > 1
    ? `${counted}, but the members change: it takes a majority of the old and of the new (Raft §6).`
    : `${counted}: ${holders.length} of the ${quorum} voters that it takes.`;
}

/** A disk that was made full or failing shows it only at the next write. */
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
      verdict: "Only stale reads are answered: there is no leader.",
    };
  }
  const { nodeId, storeBytes = 0, storeMaxBytes = 0 } = leader;
  const causes = obstacles(report);
  const facts = [
    `${nodeId} leads, and its store has ${storeBytes} of at most ${storeMaxBytes} bytes`,
  ];
  if (storeMaxBytes > 0 && storeBytes >= storeMaxBytes) {
    const full = {
      code: "storeFull",
      text: "keys, values and their history have reached --store-max-bytes",
      remedy: `delete keys, then quorate compact with the newest revision; or raise the limit on every node`,
    };
    return {
      isSo: true,
      verdict: "Puts are refused: the store is full.",
      causes: [full, ...causes],
      facts,
    };
  }
  const writers = statusesIn(report)
    .filter((node) => canWrite(node) && node.leaderId === nodeId)
    .map((node) => node.nodeId);
  const isSo = !canWrite(leader) || safeLosses(votingGroups(report.members), writers) < 0;
  return {
    isSo,
    verdict: isSo
      ? "Writes wait or are refused: too few nodes can store them."
      : `It is not read-only: ${nodeId} takes writes.`,
    causes,
    facts,
  };
}

export function whySlow(evidence: Evidence, nowMs: number): Answer {
  const { report, events } = evidence;
  const leader = leaderIn(evidence);
  if (leader === null) {
    return { ...whyNoLeader(evidence), verdict: "Requests wait: there is no leader." };
  }
  const recent = [...events].flatMap(([id, all]) =>
    all.filter(({ wallMs }) => nowMs - wallMs < RECENT_MS).map((event) => ({ id, ...event })),
  );
  const elections = countElections(electionsIn([...events.values()].flat(), nowMs), RECENT_MS);
  const restless = {
    code: "elections",
    text: `there were ${elections} elections in the last minute, and writes wait during each`,
    remedy: "quorate doctor",
  };
  const sent = leader.peers
    .filter(({ replication, connected }) => connected && replication === "snapshot")
    .map(({ id }) => ({
      code: "snapshot",
      text: `${id} is sent a snapshot, and helps with no commit meanwhile`,
      remedy: "wait; quorate member list shows how far it is",
    }));
  const causes = [
    ...obstacles(report),
    ...(elections >= RESTLESS_ELECTIONS ? [restless] : []),
    ...slowParts(report),
    ...sent,
  ];
  const { commitP50Ms, commitP99Ms, nodeId } = leader;
  const took =
    commitP50Ms === null
      ? `${nodeId} has taken no write yet.`
      : `At ${nodeId} a write takes ${formatDuration(commitP50Ms)} (p99 ${formatDuration(commitP99Ms ?? 0)}).`;
  return {
    isSo: causes.length > 0,
    verdict:
      causes.length > 0
        ? took
        : `${took} No disk or line is slow; quorate doctor also measures the processors.`,
    causes,
    facts: recent
      .filter(({ kind }) => kind === "persistSlow")
      .slice(-FACTS_A_NODE)
      .map(({ id, text }) => `${id} ${text}`),
  };
}
