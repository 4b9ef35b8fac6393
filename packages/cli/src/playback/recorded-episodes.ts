import type { ClusterMoment } from "../dash-state/moments.ts";
import { ClusterTraces } from "./cluster-traces.ts";
import type { Episode, EpisodeSource } from "./episode.ts";
import { EpisodeStore } from "./episode-store.ts";

/**
 * How often to look in the traces for a new write to replay. The recorder reads every node's trace
 * at the same interval.
 */
const WRITE_INTERVAL_MS = 250;
/**
 * How long to wait after a change of leader, so that the recorder has read the election from every
 * node's trace.
 */
const SETTLING_MS = 2000;

/**
 * Collects episodes while a recording is read. An episode is an election or a write, as a list of
 * steps to replay. Pass this object to `readRecording`.
 */
export class RecordedEpisodes implements EpisodeSource {
  readonly #traces = new ClusterTraces();
  readonly #store = new EpisodeStore();
  #latestState: ClusterMoment | null = null;
  #electionsDueMs = Infinity;
  #writeDueMs = 0;
  #lastWrites: readonly unknown[] = [];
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
   * Notes the cluster's state after an `input` line of the recording, which holds an update for the
   * dashboard.
   */
  addClusterState(now: ClusterMoment): void {
    if (now.cluster.timeline.leaderPeriods !== this.#latestState?.cluster.timeline.leaderPeriods) {
      this.#electionsDueMs = Math.min(this.#electionsDueMs, now.atMs + SETTLING_MS);
    }
    this.#latestState = now;
    this.#store.note(now.cluster, now.atMs);
    this.#traces.estimateSkew(now.atMs);
    if (now.atMs >= this.#electionsDueMs) {
      const { leaderPeriods } = now.cluster.timeline;
      const isSettled = (leaderPeriods.at(-1)?.atMs ?? 0) + SETTLING_MS <= now.atMs;
      this.#electionsDueMs = isSettled ? Infinity : now.atMs + SETTLING_MS;
      this.#store.addElections(this.#traces, leaderPeriods, now.atMs);
    }
    if (now.atMs >= this.#writeDueMs) this.#addWrite(now.atMs);
  }

  find(kind: Episode["kind"], atMs: number): Promise<Episode | string> {
    this.#buildPendingEpisodes();
    return Promise.resolve(this.#store.latest(kind, atMs) ?? this.#whyNone(kind));
  }

  #whyNone(kind: Episode["kind"]): string {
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
    this.#addWrite(atMs);
  }

  #addWrite(atMs: number): void {
    this.#writeDueMs = atMs + WRITE_INTERVAL_MS;
    const last = this.#traces.records.map(({ writeEvents }) => writeEvents.at(-1));
    if (last.every((event, at) => event === this.#lastWrites[at])) return;
    this.#lastWrites = last;
    this.#store.addWrite(this.#traces, atMs);
  }
}
