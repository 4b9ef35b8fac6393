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

/** A page of a trace, as a line of a recording. */
export interface TraceLine {
  readonly kind: "trace";
  readonly version: number;
  readonly nodeId: NodeId;
  /** If absent, the rows continue this node's previous line. */
  readonly checkpoint?: SavedCheckpoint;
  readonly rows: readonly Row[];
}

interface Segment {
  /** Number of cells (the values that make up trace rows) in all earlier segments. */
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
  /** Default: {@link SENT_ENTRIES_MAX}. */
  readonly sentEntriesMax?: number;
}

const SEGMENTS_MAX = 4;
const SEGMENT_CELLS = 128 * 1024;
/** A page of this size takes one or two milliseconds to build. */
const PAGE_CELLS = 16 * 1024;
/**
 * The longest log whose checkpoint is sent to a client. A larger checkpoint may not fit in a frame,
 * and compressing it would delay heartbeats.
 */
const SENT_ENTRIES_MAX = 1_000_000;
const TICKS_BETWEEN_TIMESTAMPS = 10;
/** How much of the trace is kept before and after the last election, as a fraction of a segment. */
const ELECTION_MARGIN_FRACTION = 1 / 8;

/**
 * An in-memory ring of a core's most recent inputs and outputs. A new segment evicts the oldest,
 * except that the one or two segments with the last election stay until the next election.
 */
export class NodeTrace implements TraceSink {
  cells: Cells = [];
  readonly #options: NodeTraceOptions;
  readonly #segmentCells: number;
  readonly #segments: Segment[] = [];
  /** Evicted segments that hold the last election. */
  #pinned: Segment[] = [];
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

  atRest(core: RaftCore): void {
    if (this.cells.length >= this.#segmentCells) this.#beginSegment(core);
  }

  beforeTick(): void {
    if (this.#ticks % TICKS_BETWEEN_TIMESTAMPS === 0) this.#writeTime(this.#options.wallMs());
    this.#ticks += 1;
  }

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
   * the core's outputs. The chunk is appended to a `time` row, because the trace readers of
   * released versions ignore extra cells but reject a new kind of row.
   */
  chunkSent(to: NodeId, message: InstallSnapshot): void {
    this.cells.push("time", this.#options.wallMs(), to);
    writeMessage(this.cells, message);
  }

  electionSeen(): void {
    this.#electionPosition = this.#end;
    this.#pinned = [];
  }

  /** Why {@link page} is too large to send to a client, or null if it can be sent. */
  whyNotSent(bootId: string | null, position: number): string | null {
    const { sentEntriesMax = SENT_ENTRIES_MAX } = this.#options;
    const canResume = bootId === this.#options.bootId && this.#segmentAt(position) !== undefined;
    const entries = this.#firstSegment(bootId)?.checkpoint.entryCount ?? 0;
    return canResume || entries <= sentEntriesMax
      ? null
      : `its trace begins with a log of ${entries} entries, but at most ${sentEntriesMax} can be sent; try again after its next snapshot`;
  }

  /**
   * The page after `position` of the process `bootId`, or the oldest page if that position is
   * unknown. `bootId` may also be that of {@link FROM_ELECTION} or {@link FROM_LATEST}.
   */
  page(bootId: string | null, position: number): TracePage {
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
  whole(): Uint8Array {
    let page = this.page(null, 0);
    const lines = [page.line];
    while (page.hasMore) {
      page = this.page(page.bootId, page.position);
      lines.push(page.line);
    }
    return Buffer.concat(lines);
  }

  get #end(): number {
    return (this.#segments.at(-1)?.start ?? 0) + this.cells.length;
  }

  #writeTime(wallMs: number): void {
    this.#lastWallMs = wallMs;
    this.cells.push("time", wallMs, END);
  }

  #firstSegment(bootId: string | null): Segment | undefined {
    if (bootId === FROM_ELECTION.bootId) {
      return this.#pinned[0] ?? this.#segments.find((segment) => this.#holdsElection(segment));
    }
    const from = bootId === FROM_LATEST.bootId ? this.#end - PAGE_CELLS : 0;
    return this.#segments.findLast(({ start }) => start <= from) ?? this.#segments[0];
  }

  #holdsElection({ start, cells }: Segment): boolean {
    const margin = ELECTION_MARGIN_FRACTION * this.#segmentCells;
    const position = this.#electionPosition;
    return start <= position + margin && position - margin <= start + cells.length;
  }

  /**
   * The segment that contains `position`, if it is still in memory. The end of a closed segment
   * counts as the start of the next, which may have been evicted.
   */
  #segmentAt(position: number): Segment | undefined {
    return [...this.#pinned, ...this.#segments].findLast(
      ({ start, cells }) =>
        start <= position &&
        position < start + cells.length + (cells === this.cells ? 1 : 0) &&
        beginsInput(cells, position - start),
    );
  }

  #beginSegment(core: RaftCore): void {
    const last = this.#segments.at(-1);
    const start = last === undefined ? 0 : last.start + last.cells.length;
    const checkpoint = new Checkpoint(core, last?.checkpoint ?? null);
    this.cells = [];
    this.#segments.push({ start, checkpoint, cells: this.cells });
    const evicted = this.#segments.length > SEGMENTS_MAX ? this.#segments.shift() : undefined;
    if (evicted !== undefined && this.#holdsElection(evicted)) this.#pinned.push(evicted);
  }
}

/**
 * Whether an input row begins at `at`. Pages end only there, so that an input is never separated
 * from its effects.
 */
function beginsInput(cells: Cells, at: number): boolean {
  return cells[at - 1] === END && !isEffect(cells[at]);
}
