import { FROM_ELECTION, FROM_LATEST } from "@quorate/wire/trace";
import type { NodeId, TracePage } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { visibleText } from "@quorate/wire/text";
import type { ClusterState } from "../../dash-state/cluster-state.ts";
import { hasClient } from "./episode-scene.ts";
import type { LeaderPeriod } from "../../dash-state/timeline.ts";
import type { Episode, EpisodeSource } from "../../playback/episode.ts";
import { EpisodeStore } from "../../playback/episode-store.ts";
import { isTransition, type NodeRecord, type Traces } from "../../playback/trace-event.ts";
import { buildWriteEpisode } from "../../playback/write-episode.ts";
import { pickRecentWrite } from "../../playback/write-events.ts";
import { printable, truncate } from "../text/format.ts";
import type { LinkState, NodeLink } from "../../dash-state/node-link.ts";
import { ClusterTraces } from "../../playback/cluster-traces.ts";

/** The longest text of a command in a step's sentence. */
const COMMAND_MAX_COLUMNS = 60;

/** Time for a new leader's first entry to be committed and acknowledged by every follower. */
const ELECTION_SETTLE_MS = 200;
/**
 * The minimum pause between two captures. A capture downloads every node's trace, which is the
 * node's record of its recent Raft events. After a slow capture, the pause is ten times that
 * capture's duration.
 */
const CAPTURE_PAUSE_MIN_MS = 1000;
/** Reads a node's entire trace: `pagesMax` is more than the number of pages that a node retains. */
const WHOLE_TRACE: TraceRange = { start: null, pagesMax: 48 };
const LATEST_PAGES: TraceRange = { start: FROM_LATEST, pagesMax: 12 };

export interface LiveEpisodesOptions extends TraceAccess {
  readonly cluster: () => ClusterState;
  /**
   * Updates `cluster` with the states of the local node processes. Those states show why a node is
   * down.
   */
  readonly refreshProcessStates?: () => Promise<void>;
}

/** One download of all nodes' traces, made to find an election in them. */
interface Capture {
  /**
   * The latest period of the cluster's timeline when the capture started. Its `id` is the leader
   * during that period, or null if there was no leader.
   */
  readonly leaderPeriod: LeaderPeriod | undefined;
  readonly atMs: number;
  /** The addresses of the nodes that were connected when the capture started. */
  readonly connectedAddresses: readonly string[];
  readonly traces: Promise<Traces>;
}

/**
 * Finds episodes to replay in the traces of a running cluster. An episode is the sequence of steps
 * in one election or one write. Traces are read only after an election and on request, because
 * reading them continuously under load would cost more than the rest of the dashboard.
 */
export class LiveEpisodes implements EpisodeSource {
  readonly #options: LiveEpisodesOptions;
  #store = new EpisodeStore();
  #clusterGeneration = 0;
  #lastCapture: Capture | null = null;
  #nextCaptureAtMs = 0;

  constructor(options: LiveEpisodesOptions) {
    this.#options = options;
  }

  /**
   * Call whenever the cluster's state changes. After each election, reads the traces promptly,
   * because the election's events are lost if a node that took part stops.
   */
  onClusterChange(): void {
    this.#resetIfClusterReplaced();
    this.#store.observeCluster(this.#options.cluster(), this.#options.nowMs());
    const { leaderPeriods } = this.#options.cluster().timeline;
    const leaderPeriod = leaderPeriods.at(-1);
    if (leaderPeriods.length < 2 || leaderPeriod === undefined || leaderPeriod.id === null) return;
    const isDue =
      this.#options.nowMs() >=
      Math.max(leaderPeriod.atMs + ELECTION_SETTLE_MS, this.#nextCaptureAtMs);
    // An error is ignored here. It is reported if the user asks to replay this election.
    if (isDue && !this.#isCaptured(leaderPeriod)) {
      this.#captureElection(leaderPeriod).catch(() => undefined);
    }
  }

  /**
   * Returns the election or write to replay for the time `atMs`, or a message that explains why
   * there is none.
   */
  async find(kind: Episode["kind"], atMs: number): Promise<Episode | string> {
    const { refreshProcessStates, cluster, nowMs } = this.#options;
    // Refresh the process states now rather than at the next poll. An episode uses them to say why
    // a node was down, and is not updated once it is shown.
    if (refreshProcessStates !== undefined) await refreshProcessStates();
    this.#resetIfClusterReplaced();
    this.#store.outages.observeCluster(cluster(), nowMs());
    return await (kind === "election" ? this.#findElection(atMs) : this.#findWrite(atMs));
  }

  #resetIfClusterReplaced(): void {
    const { generation } = this.#options.cluster();
    if (generation === this.#clusterGeneration) return;
    this.#clusterGeneration = generation;
    this.#store = new EpisodeStore();
    this.#lastCapture = null;
  }

  #connectedAddresses(): string[] {
    const links = [...this.#options.cluster().links.values()];
    return links.filter(({ linkState }) => linkState === "live").map(({ address }) => address);
  }

  async #findElection(atMs: number): Promise<Episode | string> {
    const { leaderPeriods } = this.#options.cluster().timeline;
    const leaderPeriod = leaderPeriods.at(-1);
    const term = leaderPeriods.findLast((period) => period.atMs <= atMs)?.term ?? 0;
    const findStoredElection = (): Episode | null => this.#store.electionAt(atMs, term);
    const isCached = this.#isCaptured(leaderPeriod) && findStoredElection() !== null;
    const cached = isCached ? await this.#lastCapture?.traces : undefined;
    const traces =
      cached === undefined || endsBeforeCommit(cached, leaderPeriod)
        ? await this.#captureElection(leaderPeriod)
        : cached;
    const episodeDescription = term === 0 ? "an election" : `the election of term ${term}`;
    return findStoredElection() ?? this.#explainMissing(traces, episodeDescription);
  }

  /**
   * Whether the last capture covers this election, so that the traces need not be read again. A
   * capture is not enough if another node has connected since. Nor is it enough if it began less
   * than `ELECTION_SETTLE_MS` after the leader won. While the election has no winner, a capture is
   * reused only until `#nextCaptureAtMs`.
   */
  #isCaptured(leaderPeriod: LeaderPeriod | undefined): boolean {
    const capture = this.#lastCapture;
    if (capture === null || leaderPeriod === undefined || capture.leaderPeriod !== leaderPeriod) {
      return false;
    }
    if (
      this.#connectedAddresses().some((address) => !capture.connectedAddresses.includes(address))
    ) {
      return false;
    }
    return leaderPeriod.id === null
      ? this.#options.nowMs() < this.#nextCaptureAtMs
      : capture.atMs >= leaderPeriod.atMs + ELECTION_SETTLE_MS;
  }

  #captureElection(leaderPeriod: LeaderPeriod | undefined): Promise<Traces> {
    const { nowMs, cluster } = this.#options;
    const atMs = nowMs();
    const term =
      leaderPeriod === undefined || leaderPeriod.id === null ? Infinity : leaderPeriod.term;
    const hasWantedEvents = (record: NodeRecord): boolean => hasSeenElectionResult(record, term);
    this.#nextCaptureAtMs = Infinity;
    const store = this.#store;
    const traces = this.#fetch({ ...WHOLE_TRACE, start: FROM_ELECTION, hasWantedEvents })
      .then((fetched) => {
        store.addElections(fetched, cluster().timeline.leaderPeriods, atMs);
        return fetched;
      })
      .finally(() => {
        this.#nextCaptureAtMs = nowMs() + Math.max(CAPTURE_PAUSE_MIN_MS, 10 * (nowMs() - atMs));
      });
    this.#lastCapture = {
      leaderPeriod,
      atMs,
      connectedAddresses: this.#connectedAddresses(),
      traces,
    };
    return traces;
  }

  async #findWrite(atMs: number): Promise<Episode | string> {
    const isPast = atMs < this.#options.nowMs() - CAPTURE_PAUSE_MIN_MS;
    const episodeIn = (traces: Traces): Episode | null => {
      const write = pickRecentWrite(traces.records, isPast ? atMs : Infinity);
      if (write === null) return null;
      const entry = this.#options.cluster().entries.get(write.index);
      const text =
        entry?.term === write.term
          ? truncate(printable(entry.text), COMMAND_MAX_COLUMNS)
          : undefined;
      const episode = {
        ...buildWriteEpisode(traces, write, text),
        atMs: Math.min(write.atMs, atMs),
      };
      return this.#store.outages.withUnavailableNodes(episode);
    };
    const latestTraces = await this.#fetch(LATEST_PAGES);
    const recentEpisode = episodeIn(latestTraces);
    const hasAllReadableTraces =
      recentEpisode?.gaps.every(({ nodeId }) => latestTraces.problems.has(nodeId)) === true;
    if (hasAllReadableTraces && hasClient(recentEpisode)) return recentEpisode;
    const fullTraces = await this.#fetch(WHOLE_TRACE);
    const fullTraceEpisode = episodeIn(fullTraces);
    const isFullTraceBetter = incompleteness(fullTraceEpisode) < incompleteness(recentEpisode);
    const episodeDescription = isPast ? "a write from before this moment" : "a write";
    return (
      (isFullTraceBetter ? fullTraceEpisode : recentEpisode) ??
      this.#explainMissing(fullTraces, episodeDescription)
    );
  }

  #fetch(range: TraceRange): Promise<Traces> {
    return fetchTraces(this.#options, this.#options.cluster().links.values(), range);
  }

  #explainMissing({ records, problems }: Traces, episodeDescription: string): string {
    if (records.length > 0) {
      return `The nodes' traces do not show ${episodeDescription}: they hold only the recent past.`;
    }
    const [firstProblem] = problems;
    const example = firstProblem === undefined ? "" : ` (${firstProblem[0]}: ${firstProblem[1]})`;
    return `No node's trace can be read${example}.`;
  }
}

/**
 * Scores how incomplete a write's episode is; lower is better. The score is the number of missing
 * traces. If the episode does not show the client's request, the number of nodes is added as a
 * penalty.
 */
function incompleteness(write: Episode | null): number {
  if (write === null) return Infinity;
  return write.gaps.length + (hasClient(write) ? 0 : write.nodes.length);
}

/**
 * Whether the traces show the leader's win but not yet its first commit. On slow disks or links,
 * that commit takes longer than {@link ELECTION_SETTLE_MS}.
 */
function endsBeforeCommit({ records }: Traces, leaderPeriod: LeaderPeriod | undefined): boolean {
  const leaderEvents =
    records.find(({ nodeId }) => nodeId === leaderPeriod?.id)?.electionEvents ?? [];
  const hasTransition = (transition: "won" | "committed"): boolean =>
    leaderEvents.some(
      (event) => event.term === leaderPeriod?.term && isTransition(event, transition),
    );
  return hasTransition("won") && !hasTransition("committed");
}

function hasSeenElectionResult({ electionEvents }: NodeRecord, term: number): boolean {
  return electionEvents.some(
    (event) =>
      event.term >= term &&
      (isTransition(event, "committed") ||
        (event.fact.kind === "send" && event.fact.message.type === "AppendEntriesReply")),
  );
}

type Cursor = Pick<TracePage, "bootId" | "position">;

/**
 * The timeout for one page of a trace. It is long because, on a busy machine, a reply also waits
 * while this process parses the other nodes' pages.
 */
const PAGE_TIMEOUT_MS = 10_000;

interface TraceAccess {
  readonly readPage: (
    address: string,
    after: Cursor | null,
    timeoutMs: number,
  ) => Promise<TracePage>;
  readonly nowMs: () => number;
}

/** Which part of each node's trace to read. */
interface TraceRange {
  readonly start: Cursor | null;
  /**
   * The most pages to read. Without a limit, reading might never end: a busy node writes its trace
   * about as fast as it can be read.
   */
  readonly pagesMax: number;
  /**
   * Returns true once the wanted events have been read. One more page is then read, for the events
   * that follow them.
   */
  readonly hasWantedEvents?: (record: NodeRecord) => boolean;
}

/**
 * Why a node's trace is missing. The texts are in the past tense, because they are still shown when
 * the node is reachable again.
 */
const MISSING_TRACE_REASONS: Readonly<Record<Exclude<LinkState, "live">, string>> = {
  connecting: "the dashboard had no connection to the node",
  silent: "the node did not respond",
  refused: "the node was down when the traces were read",
  unreachable: "the node could not be reached",
  turnedAway: "the node rejected the dashboard's connection",
};

const NO_DIRECT_LINK_REASON = "the node cannot be reached directly from here";

/** Reads the traces of all nodes at once, one page per node at a time. */
async function fetchTraces(
  access: TraceAccess,
  links: Iterable<NodeLink>,
  range: TraceRange,
): Promise<ClusterTraces> {
  const traces = new ClusterTraces();
  const linkByNode = new Map<NodeId, NodeLink>();
  for (const link of links) {
    const existing = link.nodeId === null ? undefined : linkByNode.get(link.nodeId);
    if (link.nodeId === null || (existing !== undefined && whyUnreadable(existing) === null)) {
      continue;
    }
    linkByNode.set(link.nodeId, link);
  }
  await Promise.all(
    Array.from(linkByNode, async ([id, link]) => {
      const problem =
        whyUnreadable(link) ??
        (await fetchTrace(traces, access, { id, address: link.address }, range));
      if (problem !== null) traces.problems.set(id, problem);
    }),
  );
  return traces;
}

function whyUnreadable({ linkState, via }: NodeLink): string | null {
  if (linkState !== "live") return MISSING_TRACE_REASONS[linkState];
  return via === undefined ? null : NO_DIRECT_LINK_REASON;
}

/** Returns why the trace could not be read to its end, or null. */
async function fetchTrace(
  traces: ClusterTraces,
  { readPage, nowMs }: TraceAccess,
  { id, address }: { readonly id: NodeId; readonly address: string },
  { start, pagesMax, hasWantedEvents }: TraceRange,
): Promise<string | null> {
  let cursor = start;
  let hasReadWantedEvents = false;
  for (let pages = 0; pages < pagesMax; pages += 1) {
    let page: TracePage;
    try {
      page = await readPage(address, cursor, PAGE_TIMEOUT_MS);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      return describeFailure(error);
    }
    if (hasReadWantedEvents && page.isFresh) break;
    // The page came from a different node, as can happen behind a load balancer.
    if (!traces.addLine(Buffer.from(page.line).toString(), id)) return NO_DIRECT_LINK_REASON;
    if (!page.hasMore) traces.estimateSkew(nowMs(), id);
    if (!page.hasMore || hasReadWantedEvents) break;
    const record = traces.records.find(({ nodeId }) => nodeId === id);
    hasReadWantedEvents = record !== undefined && hasWantedEvents?.(record) === true;
    cursor = page;
  }
  return null;
}

function describeFailure({ code, message, attempts }: RequestError): string {
  if (code === "timeout") return MISSING_TRACE_REASONS.silent;
  if (code === "unreachable") return MISSING_TRACE_REASONS.unreachable;
  return visibleText(attempts.at(-1)?.error.message ?? message).replace(/\.$/u, "");
}
