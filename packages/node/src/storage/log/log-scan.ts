import { decodeKeptEntries, markLasting, visitRecords } from "@quorate/wire";
import type { LogIndex } from "@quorate/wire";

import type { RecoveredState } from "../../raft/index.ts";
import { ENTRY_OBJECT_BYTES, LogOutline, TAIL_MAX_BYTES } from "../../raft/index.ts";
import type { DirectoryContents, ScannedLog } from "../contracts/thread-messages.ts";

interface Chunk {
  readonly records: Uint8Array;
  readonly lastIndex: LogIndex;
  /** The memory that its entries will take once they are decoded. */
  readonly memoryBytes: number;
}

/**
 * Collects the outline and the tail of a log while it is verified at startup. It runs in the
 * storage thread, so that chunks never queue up for a main thread that is loading a snapshot.
 */
export class LogScan {
  readonly #commitIndex: LogIndex;
  readonly #chunks: Chunk[] = [];
  #outline: LogOutline | null = null;
  #memoryBytes = 0;
  #isWhole = true;

  /** Entries after `commitIndex` stay in the tail, whatever their size. */
  constructor(commitIndex: LogIndex) {
    this.#commitIndex = commitIndex;
  }

  /** Takes ownership of `records`, the next chunk of the log. */
  add(records: Uint8Array): void {
    let memoryBytes = records.length;
    let lastIndex = 0;
    visitRecords(records, (entry) => {
      // A gap means damage. The log is then repaired, and scanned again.
      if (this.#outline?.lastIndex !== entry.index - 1) {
        this.#outline = new LogOutline({ index: entry.index - 1, term: 0 });
      }
      this.#outline.append(entry);
      memoryBytes += ENTRY_OBJECT_BYTES;
      lastIndex = entry.index;
    });
    for (let [oldest] = this.#chunks; oldest !== undefined; [oldest] = this.#chunks) {
      const fits = this.#memoryBytes + memoryBytes <= TAIL_MAX_BYTES;
      if (fits || oldest.lastIndex > this.#commitIndex) break;
      this.#chunks.shift();
      this.#memoryBytes -= oldest.memoryBytes;
      this.#isWhole = false;
      // Free it now: this thread may not collect its garbage for a long time.
      (oldest.records.buffer as ArrayBuffer).transfer(0);
    }
    this.#chunks.push({ records, lastIndex, memoryBytes });
    this.#memoryBytes += memoryBytes;
  }

  result(): ScannedLog {
    return {
      tail: this.#chunks.map(({ records }) => records),
      outline: this.#isWhole ? null : (this.#outline?.image() ?? null),
    };
  }
}

/** The state from which a core starts. */
export function recoveredStateOf(
  { hardState, snapshot, beforeFirst, voteFloor }: DirectoryContents,
  { tail, outline }: ScannedLog,
): RecoveredState {
  // The storage thread has just verified the checksums.
  const entries = tail.flatMap((records) => decodeKeptEntries(markLasting(records), true));
  const recovered = { hardState, entries, snapshot, beforeFirst, voteFloor };
  return outline === null ? recovered : { ...recovered, outline };
}
