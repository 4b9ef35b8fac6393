import type { Configuration, LogEntry, LogIndex, NodeId } from "@quorate/wire";
import { decodeConfiguration } from "@quorate/wire";

/** A configuration and the index of its entry; 0 for the bootstrap configuration. */
export interface IndexedConfiguration {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/**
 * Tracks the membership configurations in one node's log, for the invariant checker. It decodes
 * them from the entries itself, instead of relying on the node's own view.
 */
export class ConfigurationMirror {
  #configurations: IndexedConfiguration[] = [];

  /** Rereads the log from `firstChangedIndex` to its end. Returns the configurations found there. */
  update(
    firstChangedIndex: LogIndex,
    lastIndex: LogIndex,
    entryAt: (index: LogIndex) => LogEntry | null,
  ): readonly IndexedConfiguration[] {
    this.#configurations = this.#configurations.filter(({ index }) => index < firstChangedIndex);
    const added: IndexedConfiguration[] = [];
    for (let index = firstChangedIndex; index <= lastIndex; index++) {
      const entry = entryAt(index);
      if (entry?.kind !== "configuration") continue;
      added.push({ index, configuration: decodeConfiguration(entry.data) });
    }
    this.#configurations.push(...added);
    return added;
  }

  /** The last configuration with an index above `baseIndex`, or null. */
  lastAfter(baseIndex: LogIndex): IndexedConfiguration | null {
    const last = this.#configurations.at(-1);
    return last === undefined || last.index <= baseIndex ? null : last;
  }

  /**
   * The last configuration with an index above `baseIndex` and below `index`, or null if this log
   * has none.
   */
  lastBetween(baseIndex: LogIndex, index: LogIndex): IndexedConfiguration | null {
    const last = this.#configurations.findLast((indexed) => indexed.index < index) ?? null;
    return last === null || last.index <= baseIndex ? null : last;
  }

  /**
   * Returns the index of the configuration entry that added `id` to `staging`, the list of learners
   * that will be promoted once they catch up. The search runs backwards from the last configuration
   * below `index`, which must have `id` in that list. Returns null if `id` was already listed in
   * `base`, the configuration at the start of this log.
   */
  stagedAtIndex(id: NodeId, index: LogIndex, base: IndexedConfiguration): LogIndex | null {
    let earliestStagedIndex: LogIndex | null = null;
    for (const indexed of [base, ...this.allAfter(base.index)].toReversed()) {
      if (indexed.index >= index) continue;
      if (!indexed.configuration.staging.includes(id)) return earliestStagedIndex;
      earliestStagedIndex = indexed.index;
    }
    return null;
  }

  /** The configurations above `index`. */
  allAfter(index: LogIndex): readonly IndexedConfiguration[] {
    return this.#configurations.filter((indexed) => indexed.index > index);
  }
}
