import type { ClusterMoment } from "../dash-state/moments.ts";
import { ClusterTraces } from "./cluster-traces.ts";
import type { Episode, EpisodeSource } from "./episode.ts";
import { EpisodeStore } from "./episode-store.ts";

/**
 * How often to look in the traces for a new write to replay. The recorder reads every node's trace
 * at the same interval.
 */
const WRITE_SCAN_INTERVAL_MS = 250;
/**
 * How long to wait after a change of leader, so that the recorder has read the election from every
 * node's trace.
 */
const ELECTION_SCAN_DELAY_MS = 2000;

/**
 * Finds the elections and writes in a recorded dashboard session, so that they can be replayed.
 * Each election or write becomes an episode: a list of steps built from the nodes' Raft traces.
 * Pass this object to `readRecording`, which feeds it the lines of the recording.
 */
export class RecordedEpisodes implements EpisodeSource {
  readonly #traces = new ClusterTraces();
  readonly #store = new EpisodeStore();
  #latestState: ClusterMoment | null = null;
  #nextElectionScanAtMs = Infinity;
  #nextWriteScanAtMs = 0;
  #lastWriteEvents: readonly unknown[] = [];
  #hasNewLines = false;

  /** The recording's elections so far, oldest first; at most the last hundred. */
  get elections(): readonly Episode[] {
    this.#buildPendingEpisodes();
    return this.#store.elections;
  }

  /** Adds a `trace` line of the recording, which holds part of a node's Raft trace. */
  addTraceLine(text: string): void {
    this.#traces.addLine(text);
    this.#hasNewLines = true;
  }

  /**
   * Notes the cluster's state at one moment of the recording. Call it after applying each `input`
   * line, which is a recorded update to the dashboard.
   */
  addClusterState(state: ClusterMoment): void {
    if (
      state.cluster.timeline.leaderPeriods !== this.#latestState?.cluster.timeline.leaderPeriods
    ) {
      this.#nextElectionScanAtMs = Math.min(
        this.#nextElectionScanAtMs,
        state.atMs + ELECTION_SCAN_DELAY_MS,
      );
    }
    this.#latestState = state;
    this.#store.observeCluster(state.cluster, state.atMs);
    this.#traces.estimateSkew(state.atMs);
    if (state.atMs >= this.#nextElectionScanAtMs) {
      const { leaderPeriods } = state.cluster.timeline;
      const isLeaderStable =
        (leaderPeriods.at(-1)?.atMs ?? 0) + ELECTION_SCAN_DELAY_MS <= state.atMs;
      this.#nextElectionScanAtMs = isLeaderStable ? Infinity : state.atMs + ELECTION_SCAN_DELAY_MS;
      this.#store.addElections(this.#traces, leaderPeriods, state.atMs);
    }
    if (state.atMs >= this.#nextWriteScanAtMs) this.#scanForNewWrite(state.atMs);
  }

  find(kind: Episode["kind"], atMs: number): Promise<Episode | string> {
    this.#buildPendingEpisodes();
    return Promise.resolve(this.#store.latest(kind, atMs) ?? this.#explainNoEpisode(kind));
  }

  #explainNoEpisode(kind: Episode["kind"]): string {
    if (this.#traces.records.length === 0) return "This recording contains no traces.";
    return this.#store.latest(kind, Infinity) === null
      ? `The traces in this recording show no ${kind}.`
      : `The traces show no ${kind} up to this moment, but there is one later in the recording.`;
  }

  #buildPendingEpisodes(): void {
    if (this.#latestState === null || !this.#hasNewLines) return;
    this.#hasNewLines = false;
    const { atMs, cluster } = this.#latestState;
    this.#store.addElections(this.#traces, cluster.timeline.leaderPeriods, atMs);
    this.#scanForNewWrite(atMs);
  }

  #scanForNewWrite(atMs: number): void {
    this.#nextWriteScanAtMs = atMs + WRITE_SCAN_INTERVAL_MS;
    const lastWriteEvents = this.#traces.records.map(({ writeEvents }) => writeEvents.at(-1));
    if (lastWriteEvents.every((event, at) => event === this.#lastWriteEvents[at])) return;
    this.#lastWriteEvents = lastWriteEvents;
    this.#store.addWrite(this.#traces, atMs);
  }
}
