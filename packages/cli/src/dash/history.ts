import type { ClusterState } from "./store.ts";

/** All that the dashboard knew at one time. States share whatever did not change. */
export interface Moment {
  readonly atMs: number;
  readonly cluster: ClusterState;
}

/** Logs that only grow make a moment this often. */
const GROWTH_INTERVAL_MS = 1000;

/** The moments that one can step to: each event, each change of a role, and growing logs. */
export class History {
  readonly #moments: Moment[] = [];
  readonly #capacity: number;

  /** Beyond `capacity` moments the oldest go. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Their times rise strictly. */
  get moments(): readonly Moment[] {
    return this.#moments;
  }

  get isFull(): boolean {
    return this.#moments.length >= this.#capacity;
  }

  /** Keeps `now` if something has happened since the last moment. */
  offer(now: Moment): void {
    const last = this.#moments.at(-1);
    const { report, undecided } = now.cluster;
    if (last === undefined ? report.members.length > 0 && undecided === 0 : isNews(last, now)) {
      this.keep(now);
    }
  }

  keep(now: Moment): void {
    if (now.atMs === this.#moments.at(-1)?.atMs) this.#moments.pop();
    else if (this.isFull) this.#moments.shift();
    this.#moments.push(now);
  }

  /** The place of the last moment up to `atMs`; -1: there is none. */
  placeOf(atMs: number): number {
    return this.#moments.findLastIndex((moment) => moment.atMs <= atMs);
  }

  /** So many moments later or earlier, as far as there are any. */
  step(from: Moment, steps: number): Moment {
    const place = this.placeOf(from.atMs);
    const isBetween = steps < 0 && this.#moments[place]?.atMs !== from.atMs;
    const wanted = place + steps + (isBetween ? 1 : 0);
    const found = this.#moments[Math.max(0, Math.min(wanted, this.#moments.length - 1))] ?? from;
    return steps > 0 && found.atMs < from.atMs ? from : found;
  }

  /** The next or the last moment at which a leader came or went; null: there is none. */
  election({ atMs }: Moment, direction: 1 | -1): Moment | null {
    const changes = this.#moments.filter(
      ({ cluster }, at) =>
        at > 0 && cluster.timeline.reigns !== this.#moments[at - 1]?.cluster.timeline.reigns,
    );
    return (
      (direction > 0
        ? changes.find((one) => one.atMs > atMs)
        : changes.findLast((one) => one.atMs < atMs)) ?? null
    );
  }
}

function isNews({ cluster: before, atMs: beforeMs }: Moment, { cluster, atMs }: Moment): boolean {
  const { stints, reigns } = cluster.timeline;
  if (cluster.feed.at(-1)?.number !== before.feed.at(-1)?.number) return true;
  if (stints !== before.timeline.stints || reigns !== before.timeline.reigns) return true;
  return atMs - beforeMs >= GROWTH_INTERVAL_MS && logEnds(cluster) !== logEnds(before);
}

function logEnds({ report }: ClusterState): string {
  return report.nodes
    .map(({ lastLogIndex, commitIndex }) => `${lastLogIndex} ${commitIndex}`)
    .join();
}
