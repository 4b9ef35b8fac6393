import {
  type KeyRecord,
  PackedRecordCursor,
  type RangeReply,
  type RangeRequest,
  type RangeSelection,
} from "@quorate/wire";
import type { ClientCalls } from "../connection/client-calls.ts";
import { CancellableIterator } from "../runtime/loop-stream.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { historyChangedError } from "../runtime/request-error.ts";
import type { ReadMode } from "./range-options.ts";
import { type StoredRecord, storedRecord } from "../values/stored-record.ts";
import { callRequest } from "../connection/call-request.ts";
import { rethrowToCaller } from "../runtime/caller-stack.ts";

/**
 * Streams any number of records in key order, all read at the same revision. At most two replies
 * are held in memory at a time.
 */
export interface RecordStream extends AsyncIterableIterator<StoredRecord>, AsyncDisposable {
  /**
   * The revision of the read, or 0 before the first record. To see every later change, start a
   * watch at `revision + 1`.
   */
  readonly revision: number;
  next(): Promise<IteratorResult<StoredRecord, undefined>>;
  /** Stops reading. Leaving a `for await` loop early calls this, as does `await using`. */
  return(): Promise<IteratorResult<StoredRecord, undefined>>;
}

export interface RangeReaderOptions {
  readonly selection: RangeSelection;
  readonly readMode: ReadMode;
  /** Applied to each request. */
  readonly limits: RequestLimits;
}

/**
 * A {@link RecordStream} that prefetches the next page while the program consumes the current one.
 * The read fails if the cluster is rebuilt or restored meanwhile, because later pages would come
 * from a different history.
 */
export class RangeReader extends CancellableIterator<StoredRecord> implements RecordStream {
  revision = 0;
  readonly #calls: ClientCalls;
  readonly #options: RangeReaderOptions;
  #page: PageCursor | null = null;
  /** Calls of {@link next} that wait for the generator. Later calls must not overtake them. */
  #waitingCount = 0;

  constructor(calls: ClientCalls, options: RangeReaderOptions) {
    super(options.limits.signal);
    this.#calls = calls;
    this.#options = options;
  }

  /** Bypasses the generator within a page, because resuming it costs more than the record does. */
  override next(): Promise<IteratorResult<StoredRecord, undefined>> {
    const record = this.takeFromPage();
    if (record !== undefined) return Promise.resolve({ done: false, value: storedRecord(record) });
    this.#waitingCount += 1;
    return super.next().finally(() => {
      this.#waitingCount -= 1;
    });
  }

  override return(): Promise<IteratorResult<StoredRecord, undefined>> {
    // The calls that are waiting keep their records, because the generator has the page too.
    this.#page = null;
    return super.return();
  }

  /**
   * Takes the next record if it has arrived. It is no copy, and keeps its whole page in memory.
   * After undefined, call {@link next}.
   */
  takeFromPage(): KeyRecord | undefined {
    return this.#waitingCount === 0 ? this.#page?.take() : undefined;
  }

  protected override async *read(signal: AbortSignal): AsyncGenerator<StoredRecord, undefined> {
    let { selection } = this.#options;
    let nextPage: Promise<RangeReply> | null = this.#requestPage(selection, signal);
    /** `lineage.endReason` is set once the client learns that the cluster was rebuilt or restored. */
    const { lineage } = this.#calls.context.nodes;
    while (nextPage !== null) {
      const page: RangeReply = await nextPage.catch(rethrowToCaller);
      if (lineage.endReason !== null) {
        throw this.#calls.takeUnreportedHistoryError() ?? historyChangedError(lineage.endReason);
      }
      this.revision = selection.revision === 0 ? page.revision : selection.revision;
      const records = cursorOf(page);
      this.#page = signal.aborted ? null : records;
      const nextSelection: RangeSelection | null = this.#nextSelection(
        selection,
        page.rest,
        records.count,
      );
      nextPage = nextSelection === null ? null : this.#requestPage(nextSelection, signal);
      selection = nextSelection ?? selection;
      for (let record = records.take(); record !== undefined; record = records.take()) {
        yield storedRecord(record);
      }
    }
  }

  #nextSelection(
    selection: RangeSelection,
    rest: RangeReply["rest"],
    count: number,
  ): RangeSelection | null {
    const { limit } = selection;
    if (rest === null || (limit > 0 && count >= limit)) return null;
    const remainingLimit = limit === 0 ? 0 : limit - count;
    return { ...selection, ...rest, revision: this.revision, limit: remainingLimit };
  }

  #requestPage(selection: RangeSelection, signal: AbortSignal): Promise<RangeReply> {
    const { readMode, limits } = this.#options;
    const page = readPage(this.#calls, selection, readMode, {
      firstPageRevision: this.revision === 0 ? null : this.revision,
      limits: { ...limits, signal },
    });
    // Avoid an unhandled rejection: this promise is awaited only after the program has consumed the
    // previous page.
    page.catch(() => undefined);
    return page;
  }
}

type PageCursor = Pick<PackedRecordCursor, "count" | "take">;

function cursorOf({ packed, kvs }: RangeReply): PageCursor {
  if (packed !== undefined) return new PackedRecordCursor(packed);
  const records = kvs.values();
  return { count: kvs.length, take: () => records.next().value };
}

/**
 * Reads as much of a range as fits in one reply. `firstPageRevision` is the revision at which the
 * first page was read, or null when requesting that page. All nodes hold the same data at a given
 * revision, so later pages are stale reads, which do not involve the leader.
 */
export function readPage(
  calls: ClientCalls,
  selection: RangeSelection & Pick<RangeRequest, "countsRest">,
  { consistency, maxStalenessMs, pinnedTo }: ReadMode,
  {
    firstPageRevision,
    limits,
  }: { readonly firstPageRevision: number | null; readonly limits: RequestLimits },
): Promise<RangeReply> {
  const freshness =
    firstPageRevision === null
      ? { consistency, maxStalenessMs }
      : ({ consistency: "stale", maxStalenessMs: null } as const);
  const request = callRequest("Range", {
    operationName: "range",
    fields: () => ({
      ...selection,
      ...freshness,
      wantsPacked: true as const,
      minRevision: firstPageRevision ?? calls.highestSeenRevision,
    }),
    extractResult: (reply) => {
      calls.noteRevision(reply.revision);
      return reply;
    },
  });
  /** The kind of node that can serve the read. `withLeader` means a node that knows the leader. */
  const nodeRequirement = consistency === "stale" ? "any" : "withLeader";
  const sizeBytes = selection.key.byteLength + selection.rangeEnd.byteLength;
  return calls.call(sizeBytes, limits, { ...request, nodeRequirement, pinnedTo });
}
