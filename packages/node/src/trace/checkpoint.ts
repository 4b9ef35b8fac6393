import { constants, deflateSync, inflateSync } from "node:zlib";
import type { LogEntry, LogIndex, TermRun } from "@quorate/wire";
import { contentOf, entryOf } from "@quorate/wire/trace";
import type { CoreImage, RaftCore } from "../raft/index.ts";
import { assert } from "../raft/index.ts";

/** A checkpoint as it is stored in a recording. */
export interface SavedCheckpoint {
  readonly image: CoreImage;
  readonly terms: readonly TermRun[];
  /** The content of each entry as a 32-bit integer, little-endian; deflated, in base64. */
  readonly contents: string;
  readonly configurations: readonly (readonly [LogIndex, string])[];
}

/** The state of a core at one moment, from which a replay can start. It retains no log entries. */
export class Checkpoint {
  readonly #image: string;
  readonly #terms: readonly TermRun[];
  readonly #firstIndex: LogIndex;
  readonly #commitIndex: LogIndex;
  readonly #contents: Int32Array;
  readonly #configurations: (readonly [LogIndex, string])[] = [];

  /**
   * Reuses the data of the previous checkpoint, `before`, for the entries that were committed then,
   * because a log may have millions.
   */
  constructor(core: RaftCore, before: Checkpoint | null) {
    const { firstLogIndex: first, lastLogIndex, commitIndex } = core.view();
    this.#image = JSON.stringify(core.image());
    this.#terms = core.termRuns(Number.MAX_SAFE_INTEGER);
    this.#firstIndex = first;
    this.#commitIndex = commitIndex;
    this.#contents = new Int32Array(lastLogIndex + 1 - first);
    let index = first;
    if (before !== null && before.#commitIndex >= first) {
      index = before.#commitIndex + 1;
      this.#contents.set(
        before.#contents.subarray(first - before.#firstIndex, index - before.#firstIndex),
      );
      this.#configurations = before.#configurations.filter(([at]) => at >= first && at < index);
    }
    for (; index <= lastLogIndex; index += 1) {
      const entry = core.entryAt(index);
      assert(entry !== null, `entry ${index} is missing`);
      const content = contentOf(entry);
      if (typeof content === "number") this.#contents[index - first] = content;
      else this.#configurations.push([index, content]);
    }
  }

  get entryCount(): number {
    return this.#contents.length;
  }

  toJSON(): SavedCheckpoint {
    return {
      image: JSON.parse(this.#image) as CoreImage,
      terms: this.#terms,
      contents: deflateSync(this.#contents, { level: constants.Z_BEST_SPEED }).toString("base64"),
      configurations: this.#configurations,
    };
  }
}

/** The log of a checkpoint, with zero bytes in place of its commands. */
export function decodeCheckpointLog(saved: SavedCheckpoint): LogEntry[] {
  const maxOutputLength = saved.terms.reduce((bytes, { count }) => bytes + 4 * count, 1);
  const contents = inflateSync(Buffer.from(saved.contents, "base64"), { maxOutputLength });
  const configurations = new Map(saved.configurations);
  const entries: LogEntry[] = [];
  for (const { term, count } of saved.terms) {
    for (let done = 0; done < count; done += 1) {
      const index = saved.image.beforeFirst.index + 1 + entries.length;
      entries.push(
        entryOf(index, term, configurations.get(index) ?? contents.readInt32LE(4 * entries.length)),
      );
    }
  }
  return entries;
}
