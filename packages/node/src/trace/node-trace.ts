import type { InstallSnapshot, NodeId, TracePage } from "@quorate/wire";
import {
  type Cells,
  END,
  FROM_ELECTION,
  FROM_LATEST,
  isEffect,
  type Row,
  rowsOf,
  TRACE_VERSION,
  writeMessage,
} from "@quorate/wire/trace";
import type { RaftCore } from "../raft/index.ts";
import { assert } from "../raft/index.ts";
import { Checkpoint, type SavedCheckpoint } from "./checkpoint.ts";
import { TracedCore, type TraceSink } from "./traced-core.ts";

/**
 * A trace records the Raft core's inputs and outputs as rows, each an array of values. The trace is
 * read in pages of consecutive rows. This type is one page, which a recording file stores as one
 * line of JSON.
 */
export interface TraceLine {
  readonly kind: "trace";
  readonly version: number;
  readonly nodeId: NodeId;
  /**
   * The Raft core's state before the first row. Absent if the rows continue from this node's
   * previous line.
   */
  readonly checkpoint?: SavedCheckpoint;
  readonly rows: readonly Row[];
}

/**
 * A contiguous part of the trace. It starts with a checkpoint of the Raft core's state, so it can
 * be replayed on its own. Its rows are concatenated into one flat array, with `END` after each row.
 * Each element of that array is called a cell.
 */
interface Segment {
  /** The number of cells in all earlier segments. */
  readonly start: number;
  readonly checkpoint: Checkpoint;
  readonly cells: Cells;
}

export interface NodeTraceOptions {
  readonly nodeId: NodeId;
  readonly bootId: string;
  readonly wallMs: () => number;
  /** Cells per segment. Default: 1 MB worth. */
  readonly segmentCells?: number;
  /**
   * The most log entries that a checkpoint may have if it is sent to a client. Default:
   * {@link SENDABLE_CHECKPOINT_ENTRIES_MAX}.
   */
  readonly sentEntriesMax?: number;
}

const SEGMENTS_MAX = 4;
const SEGMENT_CELLS = 128 * 1024;
/** A page of this size takes one or two milliseconds to build. */
const PAGE_CELLS = 16 * 1024;
/**
 * A checkpoint is sent to a client only if its Raft log has at most this many entries. A larger
 * checkpoint may not fit in a network frame, and compressing it would delay heartbeats.
 */
const SENDABLE_CHECKPOINT_ENTRIES_MAX = 1_000_000;
const TICKS_BETWEEN_TIMESTAMPS = 10;
/** How much of the trace is kept before and after the last election, as a fraction of a segment. */
const ELECTION_MARGIN_FRACTION = 1 / 8;

/**
 * Records the Raft core's most recent inputs and outputs in memory, as a ring of segments. A new
 * segment evicts the oldest. However, the one or two segments that cover the last election are kept
 * until the next election.
 */
export class NodeTrace implements TraceSink {
  cells: Cells = [];
  readonly #options: NodeTraceOptions;
  readonly #segmentCells: number;
  readonly #segments: Segment[] = [];
  /** Evicted segments that hold the last election. */
  #pinnedElectionSegments: Segment[] = [];
  #electionPosition = 0;
  #ticks = 0;
  #lastWallMs: number | null = null;

  constructor(options: NodeTraceOptions) {
    this.#options = options;
    this.#segmentCells = options.segmentCells ?? SEGMENT_CELLS;
  }

  /** Creates the core that this trace records. Call it once. */
  createCore(...args: ConstructorParameters<typeof RaftCore>): RaftCore {
    const core = new TracedCore(this, ...args);
    core.recordState();
    this.#beginSegment(core);
    this.beforeInput();
    return core;
  }

  /** Called when the core has no pending output. Only then can a new segment begin. */
  onOutputDrained(core: RaftCore): void {
    if (this.cells.length >= this.#segmentCells) this.#beginSegment(core);
  }

  beforeTick(): void {
    if (this.#ticks % TICKS_BETWEEN_TIMESTAMPS === 0) this.#writeTime(this.#options.wallMs());
    this.#ticks += 1;
  }

  /**
   * An idle node sleeps through its ticks, and records them when it wakes up. This method is called
   * after that, to record the current time.
   */
  afterQuietTicks(): void {
    this.#writeTime(this.#options.wallMs());
    this.#ticks = 0;
  }

  beforeInput(): void {
    const wallMs = this.#options.wallMs();
    if (wallMs !== this.#lastWallMs) this.#writeTime(wallMs);
  }

  /**
   * Records that a snapshot chunk was sent. The driver sends chunks, so they do not appear among
   * the core's outputs. The message is recorded as extra cells of a `time` row, instead of in a row
   * of its own. A reader ignores extra cells, but rejects an unknown kind of row.
   */
  chunkSent(to: NodeId, message: InstallSnapshot): void {
    this.cells.push("time", this.#options.wallMs(), to);
    writeMessage(this.cells, message);
  }

  /** Marks the current position as that of the last election. */
  onElection(): void {
    this.#electionPosition = this.#endPosition;
    this.#pinnedElectionSegments = [];
  }

  /**
   * Explains why the result of {@link readPage} for these arguments is too large to send to a client.
   * Null if it can be sent.
   */
  explainIfPageTooLarge(bootId: string | null, position: number): string | null {
    const { sentEntriesMax = SENDABLE_CHECKPOINT_ENTRIES_MAX } = this.#options;
    const canResume = bootId === this.#options.bootId && this.#segmentAt(position) !== undefined;
    const checkpointEntryCount = this.#firstSegment(bootId)?.checkpoint.entryCount ?? 0;
    return canResume || checkpointEntryCount <= sentEntriesMax
      ? null
      : `its trace begins with a log of ${checkpointEntryCount} entries, but at most ${sentEntriesMax} can be sent; try again after its next snapshot`;
  }

  /**
   * Reads the next page of the trace. `bootId` and `position` are the cursor that the previous page
   * returned. If the cursor is from another process or its data was evicted, reading starts at the
   * oldest page. The special cursors {@link FROM_ELECTION} and {@link FROM_LATEST} start near the
   * last election and near the end.
   */
  readPage(bootId: string | null, position: number): TracePage {
    const resumedSegment = bootId === this.#options.bootId ? this.#segmentAt(position) : undefined;
    const segment = resumedSegment ?? this.#firstSegment(bootId);
    assert(segment !== undefined, "the trace was read before its core was created");
    const { start, checkpoint, cells } = segment;
    const from = resumedSegment === undefined ? 0 : position - start;
    let to = Math.min(from + PAGE_CELLS, cells.length);
    while (!beginsInput(cells, to)) to += 1;
    const line: TraceLine = {
      kind: "trace",
      version: TRACE_VERSION,
      nodeId: this.#options.nodeId,
      ...(resumedSegment === undefined ? { checkpoint: checkpoint.toJSON() } : {}),
      rows: rowsOf(cells.slice(from, to)),
    };
    return {
      bootId: this.#options.bootId,
      position: start + to,
      isFresh: resumedSegment === undefined,
      hasMore: cells !== this.cells || to < cells.length,
      line: Buffer.from(`${JSON.stringify(line)}\n`),
    };
  }

  /** The whole trace, as lines of a recording. */
  encodeAllPages(): Uint8Array {
    let page = this.readPage(null, 0);
    const lines = [page.line];
    while (page.hasMore) {
      page = this.readPage(page.bootId, page.position);
      lines.push(page.line);
    }
    return Buffer.concat(lines);
  }

  get #endPosition(): number {
    return (this.#segments.at(-1)?.start ?? 0) + this.cells.length;
  }

  #writeTime(wallMs: number): void {
    this.#lastWallMs = wallMs;
    this.cells.push("time", wallMs, END);
  }

  #firstSegment(bootId: string | null): Segment | undefined {
    if (bootId === FROM_ELECTION.bootId) {
      return (
        this.#pinnedElectionSegments[0] ??
        this.#segments.find((segment) => this.#holdsElection(segment))
      );
    }
    const from = bootId === FROM_LATEST.bootId ? this.#endPosition - PAGE_CELLS : 0;
    return this.#segments.findLast(({ start }) => start <= from) ?? this.#segments[0];
  }

  #holdsElection({ start, cells }: Segment): boolean {
    const margin = ELECTION_MARGIN_FRACTION * this.#segmentCells;
    const position = this.#electionPosition;
    return start <= position + margin && position - margin <= start + cells.length;
  }

  /**
   * The segment that contains `position`, if it is still in memory. A position on the boundary of
   * two segments belongs to the later one, even if that segment has been evicted.
   */
  #segmentAt(position: number): Segment | undefined {
    return [...this.#pinnedElectionSegments, ...this.#segments].findLast(
      ({ start, cells }) =>
        start <= position &&
        position < start + cells.length + (cells === this.cells ? 1 : 0) &&
        beginsInput(cells, position - start),
    );
  }

  #beginSegment(core: RaftCore): void {
    const last = this.#segments.at(-1);
    const start = last === undefined ? 0 : last.start + last.cells.length;
    const checkpoint = new Checkpoint(core);
    this.cells = [];
    this.#segments.push({ start, checkpoint, cells: this.cells });
    const evicted = this.#segments.length > SEGMENTS_MAX ? this.#segments.shift() : undefined;
    if (evicted !== undefined && this.#holdsElection(evicted)) {
      this.#pinnedElectionSegments.push(evicted);
    }
  }
}

/**
 * Whether the cell at index `at` starts a row for an input to the core. Pages end only before such
 * rows, so that an input and the outputs that it caused stay on one page.
 */
function beginsInput(cells: Cells, at: number): boolean {
  return cells[at - 1] === END && !isEffect(cells[at]);
}
