import type { Configuration, EntryId, LogEntry, NodeId } from "@quorate/wire";
import { decodeConfiguration } from "@quorate/wire";
import { type Checkpoint, nodeIdOf, type PlacedConfiguration, whole } from "./trace-page.ts";

/** Older terms and configurations are long committed, and no longer affect any decision. */
const RETAINED_MAX = 256;

export function isAsUpToDate(one: EntryId, other: EntryId): boolean {
  return one.term === other.term ? one.index >= other.index : one.term > other.term;
}

export function majorityOf(voters: readonly NodeId[]): number {
  return Math.floor(voters.length / 2) + 1;
}

export function votersOf({ voters, votersOutgoing }: Configuration): NodeId[] {
  return [...new Set([...voters, ...votersOutgoing])].sort();
}

/** The terms and configurations in a node's log, as its trace shows them. */
export class ShadowLog {
  lastIndex: number;
  /** The first known entry of each term. */
  #starts: EntryId[];
  #configurations: PlacedConfiguration[];

  constructor({ terms, image }: Checkpoint) {
    this.lastIndex = whole(image.beforeFirst.index);
    this.#starts = [{ index: this.lastIndex, term: whole(image.beforeFirst.term) }];
    for (const { term, count } of terms) {
      this.#starts.push({ index: this.lastIndex + 1, term: whole(term) });
      this.lastIndex += whole(count);
    }
    const [base, placed] = image.configurations;
    this.#configurations = [base, ...placed];
    for (const { configuration } of this.#configurations) {
      for (const id of [...votersOf(configuration), ...configuration.learners]) nodeIdOf(id);
    }
  }

  get last(): EntryId {
    return { index: this.lastIndex, term: this.#starts.at(-1)?.term ?? 0 };
  }

  get configuration(): Configuration {
    const last = this.#configurations.at(-1);
    if (last === undefined) throw new Error("the configuration is unknown");
    return last.configuration;
  }

  /** Whether `id` votes in the configuration at `index` or in a later one. */
  votesSince(index: number, id: NodeId): boolean {
    const at = this.#configurations.findLastIndex((placed) => placed.index <= index);
    return this.#configurations
      .slice(Math.max(0, at))
      .some(({ configuration }) => votersOf(configuration).includes(id));
  }

  /** Whether `holds` is true for a majority of the voters; of each half while joint. */
  hasQuorum(holds: (id: NodeId) => boolean): boolean {
    const { voters, votersOutgoing } = this.configuration;
    const halves = votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
    return halves.every((half) => half.filter(holds).length >= majorityOf(half));
  }

  /** Compacted entries are committed, and therefore the same everywhere. */
  has(index: number, term: number): boolean {
    if (index > this.lastIndex) return false;
    return (this.#starts.findLast((start) => start.index <= index)?.term ?? term) === term;
  }

  /** Adds the entries that are new. Returns the first index that changed, or null. */
  merge(entries: readonly LogEntry[]): number | null {
    const at = entries.findIndex(({ index, term }) => !this.has(index, term));
    const first = entries[at];
    if (first === undefined) return null;
    if (first.index <= this.lastIndex) {
      this.#starts = this.#starts.filter(({ index }) => index < first.index);
      this.#configurations = this.#configurations.filter(({ index }) => index < first.index);
    }
    for (const entry of entries.slice(at)) {
      this.append(entry.index, entry.term);
      if (entry.kind === "configuration") this.configure(entry);
    }
    return first.index;
  }

  append(index: number, term: number): void {
    if (term !== this.#starts.at(-1)?.term) {
      this.#starts = [...this.#starts.slice(-RETAINED_MAX), { index, term }];
    }
    this.lastIndex = index;
  }

  configure({ index, data }: LogEntry): void {
    if (index <= (this.#configurations.at(-1)?.index ?? 0)) return;
    const placed = { index, configuration: decodeConfiguration(data) };
    this.#configurations = [...this.#configurations.slice(-RETAINED_MAX), placed];
  }

  /** A snapshot replaces the log. */
  startAfter(last: EntryId, placed: PlacedConfiguration): void {
    this.lastIndex = last.index;
    this.#starts = [last];
    this.#configurations = [placed];
  }
}
