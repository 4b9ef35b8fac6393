import { constants, deflateSync, inflateSync } from "node:zlib";
import type { LogEntry, LogIndex, TermRun } from "@quorate/wire";
import { contentOf, entryOf } from "@quorate/wire/trace";
import type { CoreImage, OutlineImage, RaftCore } from "../raft/index.ts";
import { ENTRY_OVERHEAD_BYTES } from "../raft/index.ts";

/** A {@link Checkpoint} as it is stored in a recorded Raft trace. */
export interface SavedCheckpoint {
  /** The Raft core's entire state, except its log entries. */
  readonly image: CoreImage;
  /** The terms of the entries, run-length encoded. */
  readonly terms: readonly TermRun[];
  /**
   * The kind and data length of each entry, as one little-endian 32-bit integer: `length` for a
   * command, and `-1 - length` for a no-op (see `contentOf`). The array is deflated and
   * base64-encoded.
   */
  readonly contents: string;
  /** The index and the encoded content of each configuration entry. */
  readonly configurations: readonly (readonly [LogIndex, string])[];
}

/**
 * The state of a Raft core at one moment, from which a recorded trace can be replayed. A checkpoint
 * keeps configuration entries in full. For all other log entries, it keeps only the term, kind and
 * length.
 */
export class Checkpoint {
  readonly #coreStateJson: string;
  readonly #termRuns: readonly TermRun[];
  readonly #firstIndex: LogIndex;
  readonly #outline: OutlineImage;

  /** Captures the state of `core`. It shares the log's outline, which may have millions of entries. */
  constructor(core: RaftCore) {
    this.#coreStateJson = JSON.stringify(core.image());
    this.#termRuns = core.termRuns(Number.MAX_SAFE_INTEGER);
    this.#firstIndex = core.view().firstLogIndex;
    this.#outline = core.outline();
  }

  get entryCount(): number {
    return this.#outline.totals.length - 1;
  }

  toJSON(): SavedCheckpoint {
    const { totals, nonCommands } = this.#outline;
    const contents = new Int32Array(this.entryCount);
    for (let at = 0; at < contents.length; at += 1) {
      contents[at] = (totals[at + 1] ?? 0) - (totals[at] ?? 0) - ENTRY_OVERHEAD_BYTES;
    }
    const configurations: (readonly [LogIndex, string])[] = [];
    for (const entry of nonCommands) {
      const content = contentOf(entry);
      contents[entry.index - this.#firstIndex] = typeof content === "number" ? content : 0;
      if (typeof content === "string") configurations.push([entry.index, content]);
    }
    return {
      image: JSON.parse(this.#coreStateJson) as CoreImage,
      terms: this.#termRuns,
      contents: deflateSync(contents, { level: constants.Z_BEST_SPEED }).toString("base64"),
      configurations,
    };
  }
}

/** Rebuilds the log of a checkpoint. Commands were not recorded, so their data is filled with zeros. */
export function decodeCheckpointLog(saved: SavedCheckpoint): LogEntry[] {
  const maxOutputLength = saved.terms.reduce((bytes, { count }) => bytes + 4 * count, 1);
  const contents = inflateSync(Buffer.from(saved.contents, "base64"), { maxOutputLength });
  const configurations = new Map(saved.configurations);
  const entries: LogEntry[] = [];
  for (const { term, count } of saved.terms) {
    for (let offsetInRun = 0; offsetInRun < count; offsetInRun += 1) {
      const index = saved.image.beforeFirst.index + 1 + entries.length;
      entries.push(
        entryOf(index, term, configurations.get(index) ?? contents.readInt32LE(4 * entries.length)),
      );
    }
  }
  return entries;
}
