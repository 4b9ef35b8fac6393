import { isDate } from "node:util/types";
import type { HistoryCursor, HistoryReply, HistoryRequest, RecordedChange } from "@quorate/wire";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import {
  CANCELLATION_OPTION_NAMES,
  PassedOptions,
  type RequestLimits,
} from "../arguments/options-argument.ts";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { CancellableIterator } from "../runtime/loop-stream.ts";
import { historyChangedError } from "../runtime/request-error.ts";
import { type Keys, parseKeysArgument } from "../values/keys.ts";
import { type StoredRecord, storedRecord } from "../values/stored-record.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/** Selects changes and their order. `timeoutMs` applies to each request. */
export interface HistoryOptions extends RequestOptions {
  /** The oldest revision to list. Default: all that are kept. */
  readonly fromRevision?: number;
  /** The newest revision to list. Default: the store's revision when reading starts. */
  readonly toRevision?: number;
  /** Maximum number of changes. Default 0: no limit. */
  readonly limit?: number;
  /**
   * Default: `newest` first. With `oldest`, the stream fails with `compacted` if changes that it
   * has not reached yet are compacted.
   */
  readonly order?: "newest" | "oldest";
}

/** One put or delete of a key. A delete has an empty value. */
export interface HistoryChange extends StoredRecord {
  readonly type: "put" | "delete";
  /** Set for a delete that happened because the key's TTL or lease ran out. */
  readonly reason?: "expired";
  readonly revision: number;
  /** When the change was made, by the leader's clock. Null for a change from before version 0.3. */
  readonly time: Date | null;
  /**
   * Who made the change: a user's name, `(admin)` for the admin's certificate, or `(timer)`. Null if
   * no user did, as when a key expires.
   */
  readonly user: string | null;
}

/**
 * A stream of past changes, fetched page by page. `revision` and `compactRevision` are 0 until the
 * first page arrives.
 */
export interface HistoryStream extends AsyncIterableIterator<HistoryChange>, AsyncDisposable {
  /** The store's revision when the first page was read. */
  readonly revision: number;
  /**
   * The history before this revision has been compacted: of those changes, only the values that
   * were still current at this revision are listed, in key order. 0 if nothing is compacted.
   */
  readonly compactRevision: number;
  next(): Promise<IteratorResult<HistoryChange, undefined>>;
  /** Stops reading. Leaving a `for await` loop early calls this, as does `await using`. */
  return(): Promise<IteratorResult<HistoryChange, undefined>>;
}

type HistoryQuery = Omit<HistoryRequest, "type" | "requestId">;

const HISTORY_OPTION_NAMES = [
  ...CANCELLATION_OPTION_NAMES,
  "fromRevision",
  "toRevision",
  "limit",
  "order",
];

/** @throws RequestError `invalid`. */
export function readHistory(
  calls: ClientCalls,
  keys: Keys,
  options: OrDefault<HistoryOptions>,
): HistoryStream {
  const range = parseKeysArgument(keys, options);
  const passedOptions = new PassedOptions(options, HISTORY_OPTION_NAMES);
  const selection = {
    ...range,
    fromRevision: passedOptions.integer("fromRevision", 0) ?? 0,
    toRevision: passedOptions.integer("toRevision", 0) ?? 0,
    limit: passedOptions.integer("limit", 0) ?? 0,
    isOldestFirst: passedOptions.oneOf("order", ["newest", "oldest"]) === "oldest",
    cursor: null,
  };
  return new HistoryReader(calls, selection, calls.limitsOf(passedOptions));
}

/** Returns the store's revision at `time`. Any node that knows the leader can answer. */
export function revisionAt(
  calls: ClientCalls,
  time: Date,
  options: OrDefault<RequestOptions>,
): Promise<number> {
  if (!isDate(time) || Number.isNaN(time.getTime())) {
    throw invalidArgument("time", time, "a valid Date");
  }
  const request = callRequest("RevisionAt", {
    operationName: "revisionAt",
    fields: () => ({ timeMs: Math.max(0, time.getTime()) }),
    extractResult: ({ revision }) => ({ revision }),
  });
  const limits = calls.limitsOf(new PassedOptions(options, CANCELLATION_OPTION_NAMES));
  return calls
    .call(0, limits, { ...request, nodeRequirement: "withLeader" })
    .then(({ revision }) => revision);
}

class HistoryReader extends CancellableIterator<HistoryChange> implements HistoryStream {
  revision = 0;
  compactRevision = 0;
  readonly #calls: ClientCalls;
  readonly #selection: HistoryQuery;
  readonly #limits: RequestLimits;

  constructor(calls: ClientCalls, selection: HistoryQuery, limits: RequestLimits) {
    super(limits.signal);
    this.#calls = calls;
    this.#selection = selection;
    this.#limits = limits;
  }

  protected override async *read(signal: AbortSignal): AsyncGenerator<HistoryChange, undefined> {
    const { lineage } = this.#calls.context.nodes;
    let selection: HistoryQuery | null = this.#selection;
    while (selection !== null) {
      const page: HistoryReply = await this.#requestPage(selection, signal);
      if (lineage.endReason !== null) {
        throw this.#calls.takeUnreportedHistoryError() ?? historyChangedError(lineage.endReason);
      }
      if (selection.cursor === null) this.revision = page.revision;
      this.compactRevision = page.compactRevision;
      for (const change of page.changes) yield historyChange(change);
      selection = this.#nextSelection(selection, page.changes.length, page.rest);
    }
  }

  #nextSelection(
    selection: HistoryQuery,
    receivedCount: number,
    cursor: HistoryCursor | null,
  ): HistoryQuery | null {
    const { limit, toRevision } = selection;
    if (cursor === null || (limit > 0 && receivedCount >= limit)) return null;
    return {
      ...selection,
      cursor,
      limit: limit === 0 ? 0 : limit - receivedCount,
      toRevision: toRevision === 0 ? this.revision : Math.min(toRevision, this.revision),
    };
  }

  #requestPage(selection: HistoryQuery, signal: AbortSignal): Promise<HistoryReply> {
    const request = callRequest("History", {
      operationName: "history",
      fields: () => selection,
      extractResult: (reply) => {
        this.#calls.noteRevision(reply.revision);
        return reply;
      },
    });
    const sizeBytes = selection.key.byteLength + selection.rangeEnd.byteLength;
    return this.#calls.call(
      sizeBytes,
      { ...this.#limits, signal },
      { ...request, nodeRequirement: "withLeader" },
    );
  }
}

function historyChange({ kv, timeMs, user, reason }: RecordedChange): HistoryChange {
  return Object.assign(storedRecord(kv), {
    type: kv.version === 0 ? ("delete" as const) : ("put" as const),
    revision: kv.modRevision,
    time: timeMs === null ? null : new Date(timeMs),
    user,
    ...(reason !== undefined && { reason }),
  });
}
