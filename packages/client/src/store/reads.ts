import type { ClientReply } from "@quorate/wire";
import type { ByteSource } from "../arguments/byte-argument.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { GetOptions, GetResult, RequestOptions } from "../connection/client-options.ts";
import { GET_RULES, LIST_RULES, RANGE_RULES } from "../arguments/foreign-options.ts";
import { PassedOptions, REQUEST_OPTIONS } from "../arguments/options-argument.ts";
import { type Keys, parseKeysArgument, parseSingleKeyArgument } from "../values/keys.ts";
import { type HistoryOptions, type HistoryStream, readHistory, revisionAt } from "./history.ts";
import { list, type ListResult } from "./list.ts";
import {
  LIST_OPTIONS,
  type ListOptions,
  RANGE_OPTIONS,
  type RangeOptions,
  parseReadMode,
  parseRangeSelection,
} from "./range-options.ts";
import { RangeReader } from "./range-reader.ts";
import { storedValue, type StoredValue } from "../values/stored-record.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/** The result of reading one key. */
export interface ValueResult extends GetResult {
  readonly found: StoredValue | null;
}

/**
 * The client's read requests. A stale read may go to any node. Other reads go to a node that knows
 * the leader (`need: "withLeader"`).
 */
export class Reads {
  readonly #calls: ClientCalls;

  constructor(calls: ClientCalls) {
    this.#calls = calls;
  }

  get(key: ByteSource, options?: OrDefault<GetOptions>): Promise<ValueResult> {
    const keyBytes = parseSingleKeyArgument(key, "list");
    const passedOptions = new PassedOptions(options, REQUEST_OPTIONS, GET_RULES);
    const { consistency, maxStalenessMs, pinnedTo } = parseReadMode(
      passedOptions,
      this.#calls.context.nodes,
    );
    // Other requests use the `callRequest` helper, which copies a message field by field. `get` is
    // a hot path, so it builds its message directly.
    return this.#calls.call(keyBytes.byteLength, this.#calls.limitsOf(passedOptions), {
      operationName: "get",
      build: (requestId) => ({
        type: "Get",
        requestId,
        key: keyBytes,
        consistency,
        maxStalenessMs,
        minRevision: this.#calls.highestSeenRevision,
      }),
      extractResult: this.#handleGetReply,
      effect: "read",
      nodeRequirement: consistency === "stale" ? "any" : "withLeader",
      pinnedTo,
    });
  }

  readonly #handleGetReply = (reply: ClientReply): ValueResult | null => {
    if (reply.type !== "GetReply") return null;
    const { found, revision, appliedIndex, ageMs } = reply;
    this.#calls.noteRevision(revision);
    return { found: found === null ? null : storedValue(found), revision, appliedIndex, ageMs };
  };

  list(keys: Keys, options: OrDefault<ListOptions>): Promise<ListResult> {
    const range = parseKeysArgument(keys, options);
    const passedOptions = new PassedOptions(options, LIST_OPTIONS, LIST_RULES);
    const selection = parseRangeSelection(range, passedOptions);
    return list(
      this.#calls,
      selection,
      parseReadMode(passedOptions, this.#calls.context.nodes),
      this.#calls.limitsOf(passedOptions),
    );
  }

  range(keys: Keys, options: OrDefault<RangeOptions>): RangeReader {
    const range = parseKeysArgument(keys, options);
    const passedOptions = new PassedOptions(options, RANGE_OPTIONS, RANGE_RULES);
    const selection = parseRangeSelection(range, passedOptions);
    const readMode = parseReadMode(passedOptions, this.#calls.context.nodes);
    const limits = this.#calls.limitsOf(passedOptions);
    return new RangeReader(this.#calls, { selection, readMode, limits });
  }

  history(keys: Keys, options: OrDefault<HistoryOptions>): HistoryStream {
    return readHistory(this.#calls, keys, options);
  }

  revisionAt(time: Date, options: OrDefault<RequestOptions>): Promise<number> {
    return revisionAt(this.#calls, time, options);
  }
}
