import type { Moment } from "../dash-state/moments.ts";
import { ClusterTraces } from "./cluster-traces.ts";
import type { Episode, EpisodeSource } from "./episode.ts";
import { EpisodeShelf } from "./episode-shelf.ts";

/** The recorder reads every node's trace four times a second. */
const WRITE_INTERVAL_MS = 250;
/** By then the recorder has read every node's part of an election. */
const SETTLING_MS = 2000;

/** The episodes of a recording, collected while it is read. Pass it to `readRecording`. */
export class RecordedEpisodes implements EpisodeSource {
  readonly #traces = new ClusterTraces();
  readonly #shelf = new EpisodeShelf();
  #last: Moment | null = null;
  #electionsDueMs = Infinity;
  #writeDueMs = 0;
  #lastWrites: readonly unknown[] = [];
  #hasNewLines = false;

  /** The recording's elections so far, oldest first; at most the last hundred. */
  get elections(): readonly Episode[] {
    this.#catchUp();
    return this.#shelf.elections;
  }

  /** Reads a `trace` line. */
  takeTrace(text: string): void {
    this.#traces.take(text);
    this.#hasNewLines = true;
  }

  /** Notes the cluster's state after an `input` line. */
  takeMoment(now: Moment): void {
    if (now.cluster.timeline.reigns !== this.#last?.cluster.timeline.reigns) {
      this.#electionsDueMs = Math.min(this.#electionsDueMs, now.atMs + SETTLING_MS);
    }
    this.#last = now;
    this.#shelf.note(now.cluster, now.atMs);
    this.#traces.readBy(now.atMs);
    if (now.atMs >= this.#electionsDueMs) {
      const { reigns } = now.cluster.timeline;
      const isSettled = (reigns.at(-1)?.atMs ?? 0) + SETTLING_MS <= now.atMs;
      this.#electionsDueMs = isSettled ? Infinity : now.atMs + SETTLING_MS;
      this.#shelf.addElections(this.#traces, reigns, now.atMs);
    }
    if (now.atMs >= this.#writeDueMs) this.#addWrite(now.atMs);
  }

  find(kind: Episode["kind"], atMs: number): Promise<Episode | string> {
    this.#catchUp();
    return Promise.resolve(this.#shelf.latest(kind, atMs) ?? this.#whyNone(kind));
  }

  #whyNone(kind: Episode["kind"]): string {
    if (this.#traces.records.length === 0) return "This recording contains no traces.";
    return this.#shelf.latest(kind, Infinity) === null
      ? `The traces in this recording show no ${kind}.`
      : `The traces show no ${kind} up to this moment, but there is one later in the recording.`;
  }

  #catchUp(): void {
    if (this.#last === null || !this.#hasNewLines) return;
    this.#hasNewLines = false;
    const { atMs, cluster } = this.#last;
    this.#shelf.addElections(this.#traces, cluster.timeline.reigns, atMs);
    this.#addWrite(atMs);
  }

  #addWrite(atMs: number): void {
    this.#writeDueMs = atMs + WRITE_INTERVAL_MS;
    const last = this.#traces.records.map(({ writes }) => writes.at(-1));
    if (last.every((event, at) => event === this.#lastWrites[at])) return;
    this.#lastWrites = last;
    this.#shelf.addWrite(this.#traces, atMs);
  }
}
