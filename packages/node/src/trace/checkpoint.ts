import { constants, deflateSync, inflateSync } from "node:zlib";
import type { LogEntry, LogIndex, TermRun } from "@quorate/wire";
import { contentOf, entryOf } from "@quorate/wire/trace";
import type { CoreImage, RaftCore } from "../raft/index.ts";
import { assert } from "../raft/index.ts";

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
  readonly #commitIndex: LogIndex;
  readonly #packedKindsAndLengths: Int32Array;
  readonly #configurations: (readonly [LogIndex, string])[] = [];

  /**
   * Captures the state of `core`. Entries that were already committed at the `previous` checkpoint
   * never change, so their details are copied from that checkpoint. Reading them from the log again
   * would be slow: it may have millions of entries.
   */
  constructor(core: RaftCore, previous: Checkpoint | null) {
    const { firstLogIndex: firstIndex, lastLogIndex, commitIndex } = core.view();
    this.#coreStateJson = JSON.stringify(core.image());
    this.#termRuns = core.termRuns(Number.MAX_SAFE_INTEGER);
    this.#firstIndex = firstIndex;
    this.#commitIndex = commitIndex;
    this.#packedKindsAndLengths = new Int32Array(lastLogIndex + 1 - firstIndex);
    let index = firstIndex;
    if (previous !== null && previous.#commitIndex >= firstIndex) {
      index = previous.#commitIndex + 1;
      this.#packedKindsAndLengths.set(
        previous.#packedKindsAndLengths.subarray(
          firstIndex - previous.#firstIndex,
          index - previous.#firstIndex,
        ),
      );
      this.#configurations = previous.#configurations.filter(
        ([entryIndex]) => entryIndex >= firstIndex && entryIndex < index,
      );
    }
    for (; index <= lastLogIndex; index += 1) {
      const entry = core.entryAt(index);
      assert(entry !== null, `entry ${index} is missing`);
      const content = contentOf(entry);
      if (typeof content === "number") this.#packedKindsAndLengths[index - firstIndex] = content;
      else this.#configurations.push([index, content]);
    }
  }

  get entryCount(): number {
    return this.#packedKindsAndLengths.length;
  }

  toJSON(): SavedCheckpoint {
    return {
      image: JSON.parse(this.#coreStateJson) as CoreImage,
      terms: this.#termRuns,
      contents: deflateSync(this.#packedKindsAndLengths, {
        level: constants.Z_BEST_SPEED,
      }).toString("base64"),
      configurations: this.#configurations,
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
