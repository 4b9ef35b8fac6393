import type { LinkCut } from "../cluster/health/link-cuts.ts";
import type { ClusterState } from "../dash-state/cluster-state.ts";
import type { LeaderPeriod } from "../dash-state/timeline.ts";
import { type Election, electionEpisode, findElections } from "./election-episode.ts";
import type { Unavailability, Episode } from "./episode.ts";
import type { Traces } from "./trace-event.ts";
import { buildWriteEpisode } from "./write-episode.ts";
import { pickRecentWrite } from "./write-events.ts";
import type { NodeId } from "@quorate/wire";
import type { NodeHealth } from "../cluster/health/node-health.ts";
import type { NodeLink } from "../dash-state/node-link.ts";

/**
 * Limits on what is stored, to bound memory use. Each election or write is stored as an episode,
 * which is a list of steps to replay. An episode takes up to 100 KB, and usually a tenth of that.
 */
const ELECTIONS_MAX = 100;
const WRITES_MAX = 400;

const OUTAGES_MAX = 300;
/**
 * An outage that starts up to this long after an election is still shown with that election. A kill
 * is recorded only once the process is gone, which may be after the election that it caused.
 */
const LATE_OUTAGE_TOLERANCE_MS = 500;
/** How long a killed process may take to exit. Meanwhile it can accept a connection and drop it. */
const EXIT_MAX_MS = 5000;

const CONDITION_BY_HEALTH: Partial<Readonly<Record<NodeHealth, Unavailability["condition"]>>> = {
  down: "down",
  "lost data": "down",
  paused: "paused",
  silent: "no reply",
  unreachable: "unreachable",
};

/**
 * Maps the symptom of an outage to its likely cause. The dashboard sees the symptom first, and
 * learns the cause from the local processes later. The outage is then relabelled, instead of being
 * counted twice.
 */
const CAUSE_BY_SYMPTOM: Partial<
  Readonly<Record<Unavailability["condition"], Unavailability["condition"]>>
> = {
  down: "killed",
  "no reply": "paused",
};

const UNKNOWN_STATUS = { currentTerm: null, lastLogIndex: null, commitIndex: null };

interface StoredElection {
  readonly election: Election;
  readonly episode: Episode;
}

/**
 * Keeps the episodes that the dashboard can replay. They stay available after the trace events that
 * they were built from have been discarded.
 */
export class EpisodeStore {
  readonly outages: Outages = new Outages();
  #elections: StoredElection[] = [];
  #writes: Episode[] = [];
  /**
   * Elections up to this term are old enough that their episodes are no longer rebuilt as traces
   * arrive.
   */
  #finalizedTerm = 0;
  /**
   * For each recent term, the network links that were reported as cut when its leader was first
   * seen.
   */
  #cutsByTerm: { readonly term: number; readonly cuts: readonly LinkCut[] }[] = [];

  /** Oldest first. */
  get elections(): readonly Episode[] {
    return this.#elections.map(({ episode }) => this.outages.withUnavailableNodes(episode));
  }

  /**
   * Records cut links and node outages, which the nodes' traces do not contain. Call it whenever
   * the cluster's state changes.
   */
  observeCluster(cluster: ClusterState, nowMs: number): void {
    this.outages.observeCluster(cluster, nowMs);
    const { leader, cuts } = cluster.report;
    const term = leader?.term ?? 0;
    if (term <= (this.#cutsByTerm.at(-1)?.term ?? 0)) return;
    // Record no cut links for the first leader that is seen, because it may have been elected long
    // before the links were cut.
    const termCuts = { term, cuts: this.#cutsByTerm.length === 0 ? [] : cuts };
    this.#cutsByTerm = [...this.#cutsByTerm.slice(-ELECTIONS_MAX), termCuts];
  }

  /**
   * Builds and stores an episode for each new election in `traces`.
   * @param leaders - the successive leaders that the dashboard saw. They determine when each
   * election began and when it was won.
   */
  addElections(traces: Traces, leaders: readonly LeaderPeriod[], nowMs: number): void {
    const elections = findElections(traces).filter(({ term }) => term > this.#finalizedTerm);
    this.#elections = this.#elections.filter(({ election }) => election.winner !== null);
    for (const found of elections) {
      const election = {
        ...found,
        previousLeaderTerm: Math.max(found.previousLeaderTerm, this.#finalizedTerm),
      };
      // Skip a campaign without a winner if the cluster has a leader: that is just one node
      // campaigning on its own.
      if (election.winner === null && (leaders.at(-1)?.id ?? null) !== null) continue;
      const cuts = this.#cutsByTerm.find(({ term }) => term === election.term)?.cuts;
      const episode = electionEpisode(traces, election, cuts);
      if (episode === null) continue;
      const atMs = electionStartMs(election, leaders, Math.min(episode.atMs, nowMs));
      // The election was won before the dashboard first saw the new leader. If the traces give a
      // later time, use the dashboard's time.
      const leaderSeenAtMs = leaders.find(({ term }) => term === election.term)?.atMs ?? nowMs;
      const wonAtMs = Math.max(atMs, Math.min(episode.atMs, leaderSeenAtMs));
      const winFields = election.winner === null ? {} : { wonAtMs };
      this.#store({ election, episode: { ...episode, atMs, ...winFields } });
    }
    this.#finalizedTerm = elections.at(-5)?.term ?? this.#finalizedTerm;
  }

  addWrite(traces: Traces, nowMs: number): void {
    const write = pickRecentWrite(traces.records, Infinity);
    if (write === null) return;
    const episode = buildWriteEpisode(traces, write);
    if (episode.steps.length === 0) return;
    const last = this.#writes.at(-1);
    const titleWithoutOutcome = episode.title.split(",")[0];
    const earlierVersion =
      last?.title.split(",")[0] === titleWithoutOutcome ? this.#writes.pop() : undefined;
    this.#writes.push({ ...episode, atMs: earlierVersion?.atMs ?? Math.min(episode.atMs, nowMs) });
    if (this.#writes.length > WRITES_MAX) {
      // Drop every second write instead of the oldest, so that every part of a long recording keeps
      // some.
      this.#writes = this.#writes.filter((_, at) => at % 2 === 0);
    }
  }

  latest(kind: Episode["kind"], atMs: number): Episode | null {
    const episodes =
      kind === "election" ? this.#elections.map(({ episode }) => episode) : this.#writes;
    const found = episodes.findLast((episode) => episode.atMs <= atMs);
    return found === undefined ? null : this.outages.withUnavailableNodes(found);
  }

  /**
   * The episode of the latest election that was for `term`, or that began at or before `atMs`. Null
   * if there is no such election, or if its term is lower than `term`.
   */
  electionAt(atMs: number, term: number): Episode | null {
    const found = this.#elections.findLast(
      ({ election, episode }) => episode.atMs <= atMs || election.term === term,
    );
    if (found === undefined || found.election.term < term) return null;
    return this.outages.withUnavailableNodes(found.episode);
  }

  #store(entry: StoredElection): void {
    const { term } = entry.election;
    const earlierVersion = this.#elections.find(({ election }) => election.term === term);
    // An election's episode is rebuilt as traces arrive. Keep the earlier version if it is more
    // complete: nodes may since have been killed, or have overwritten part of their traces.
    if ((earlierVersion?.episode.steps.length ?? 0) > entry.episode.steps.length + 2) return;
    if ((earlierVersion?.episode.gaps.length ?? Infinity) < entry.episode.gaps.length) return;
    this.#elections = [...this.#elections.filter((one) => one !== earlierVersion), entry]
      .sort((one, other) => one.election.term - other.election.term)
      .slice(-ELECTIONS_MAX);
  }
}

/**
 * When the election began, which is when the dashboard saw the previous leader disappear. If the
 * dashboard did not see that, falls back on `tracedMs`, the time according to the nodes' traces.
 */
function electionStartMs(
  { term }: Election,
  leaders: readonly LeaderPeriod[],
  tracedMs: number,
): number {
  const previousLeaderIndex = leaders.findLastIndex(
    (leader) => leader.id !== null && leader.term < term,
  );
  const nextPeriod = leaders[previousLeaderIndex + 1];
  if (nextPeriod === undefined) return tracedMs;
  return previousLeaderIndex < 0 ? Math.min(tracedMs, nextPeriod.atMs) : nextPeriod.atMs;
}

interface Outage {
  readonly id: NodeId;
  readonly fromMs: number;
  toMs: number;
  unavailability: Unavailability;
}

/** When nodes were unavailable, and what they had last reported. Their traces cannot show that. */
export class Outages {
  #outages: Outage[] = [];

  /** Call whenever the cluster's state changes. */
  observeCluster({ report, links, localNodes }: ClusterState, nowMs: number): void {
    for (const { id, address, health } of report.nodes) {
      const link = links.get(address);
      if (link === undefined || (link.linkState === "connecting" && health !== "down")) continue;
      const killedAtMs = localNodes.find((node) => node.id === id)?.killedAtMs;
      const condition =
        health === "down" && killedAtMs !== undefined ? "killed" : CONDITION_BY_HEALTH[health];
      this.#observeNode(id, condition, link, { nowMs, killedAtMs });
    }
  }

  #observeNode(
    id: NodeId,
    condition: Unavailability["condition"] | undefined,
    { status, lostAtMs }: NodeLink,
    { nowMs, killedAtMs = nowMs }: { nowMs: number; killedAtMs: number | undefined },
  ): void {
    if (condition === "killed") {
      this.#attributeToKill(id, Math.max(lostAtMs ?? Infinity, killedAtMs - EXIT_MAX_MS));
    }
    const ongoingOutage = this.#outages.findLast((one) => one.id === id && one.toMs === Infinity);
    if (ongoingOutage !== undefined) {
      const previousCondition = ongoingOutage.unavailability.condition;
      if (
        condition !== undefined &&
        (condition === previousCondition || condition === CAUSE_BY_SYMPTOM[previousCondition])
      ) {
        ongoingOutage.unavailability = { ...ongoingOutage.unavailability, condition };
        return;
      }
      ongoingOutage.toMs = nowMs;
    }
    if (condition === undefined) return;
    const { currentTerm: term, lastLogIndex: lastIndex, commitIndex } = status ?? UNKNOWN_STATUS;
    const unavailability = { condition, term, lastIndex, commitIndex };
    const fromMs = ongoingOutage === undefined ? (lostAtMs ?? killedAtMs) : nowMs;
    this.#outages = [
      ...this.#outages.slice(-OUTAGES_MAX),
      { id, fromMs, toMs: Infinity, unavailability },
    ];
  }

  #attributeToKill(id: NodeId, sinceMs: number): void {
    for (const outage of this.#outages) {
      const { condition } = outage.unavailability;
      const isUnexplained = condition === "down" || condition === "unreachable";
      if (outage.id !== id || outage.fromMs < sinceMs || !isUnexplained) continue;
      outage.unavailability = { ...outage.unavailability, condition: "killed" };
    }
  }

  /** `episode`, with the nodes that were unavailable at its end. */
  withUnavailableNodes(episode: Episode): Episode {
    const atMs = episode.wonAtMs ?? episode.atMs;
    const unavailableNodes = new Map<NodeId, Unavailability>();
    for (const { id, fromMs, toMs, unavailability } of this.#outages.toReversed()) {
      const isFailedLeader = episode.steps.some(
        ({ presumedDeadLeaders }) => presumedDeadLeaders?.includes(id) === true,
      );
      // A node that took part in the episode is normally not shown as unavailable. Taking part
      // requires both a message from the node and a trace of its state. For example, a leader that
      // shuts down still sends a few messages, but loses its trace on exit, so it is shown as
      // unavailable.
      const tookPart =
        episode.steps.some(({ message }) => message?.from === id) &&
        episode.steps.some(({ states }) => states.has(id));
      // An outage normally counts only if it lasted until the episode's end. The old leader's
      // outage caused the election, so it counts even if that node came back during the election.
      const overlaps =
        fromMs <= atMs + LATE_OUTAGE_TOLERANCE_MS && toMs >= (isFailedLeader ? episode.atMs : atMs);
      if (overlaps && (isFailedLeader || !tookPart)) unavailableNodes.set(id, unavailability);
    }
    // A user who killed a node needs no warning that its trace is missing.
    const killOutages = this.#outages.filter(
      ({ unavailability, toMs }) => unavailability.condition === "killed" && toMs >= episode.atMs,
    );
    const gaps = episode.gaps.filter(({ nodeId }) => killOutages.every(({ id }) => id !== nodeId));
    return { ...episode, unavailableNodes, gaps };
  }
}
