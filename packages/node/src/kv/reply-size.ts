import type { KeyRange, Operation, RangeSelection, Transaction } from "@quorate/wire";
import { KEY_MAX_BYTES, LIMITS, VALUE_MAX_BYTES } from "@quorate/wire";
import type { KvState } from "./state/kv-state.ts";
import { isOneKey, visitRange } from "./mvcc/key-range.ts";
import { checkRevision } from "./mvcc/revision-check.ts";

/** The heap overhead of one record in a reply, besides its key and value. */
export const REPLY_RECORD_OVERHEAD_BYTES = 384;

/**
 * The most keys that one estimate scans. Estimating must cost far less than serving the request. A
 * range with more keys is assumed to cover the whole store.
 */
const SCANNED_KEYS_MAX = 256;

const REPLY_MAX_BYTES: number =
  LIMITS.longReturnedRecords.value * REPLY_RECORD_OVERHEAD_BYTES + LIMITS.returnedBytes.value;

const NO_RANGE_END = new Uint8Array(0);
const DEFAULT_READ_OPTIONS = { revision: 0, limit: 0, keysOnly: false } as const;

/** Estimates the memory that the records of one reply would take, if it were built now. */
export class ReplySizeEstimator {
  readonly #state: KvState;
  #keysLeftToScan: number = SCANNED_KEYS_MAX;

  constructor(state: KvState) {
    this.#state = state;
  }

  /**
   * The reply size of the transaction's larger branch. Ignores data that the transaction itself, or
   * an earlier pending write, will add.
   */
  ofTransaction({ success, failure }: Transaction): number {
    return Math.min(
      REPLY_MAX_BYTES,
      Math.max(this.#estimateBranch(success), this.#estimateBranch(failure)),
    );
  }

  ofKey(key: Uint8Array): number {
    return this.#estimateByScanning({ key, rangeEnd: NO_RANGE_END }, DEFAULT_READ_OPTIONS);
  }

  ofRange(selection: RangeSelection): number {
    if (selection.countOnly || checkRevision(this.#state, selection.revision) !== null) return 0;
    const { sortOrder, sortTarget, minModRevision, maxModRevision, limit } = selection;
    const revisionFiltersSum =
      minModRevision + maxModRevision + selection.minCreateRevision + selection.maxCreateRevision;
    const canStopScanAtLimit =
      sortOrder !== "descend" && sortTarget === "key" && revisionFiltersSum === 0;
    const bytes = this.#estimateByScanning(
      selection,
      canStopScanAtLimit ? selection : { ...selection, limit: 0 },
    );
    const recordMaxBytes =
      REPLY_RECORD_OVERHEAD_BYTES + KEY_MAX_BYTES + (selection.keysOnly ? 0 : VALUE_MAX_BYTES);
    return limit > 0 ? Math.min(bytes, limit * recordMaxBytes) : bytes;
  }

  #estimateBranch(operations: readonly Operation[]): number {
    let bytes = 0;
    for (const operation of operations) {
      if (operation.kind === "txn") bytes += this.ofTransaction(operation);
      else if (operation.kind === "range") bytes += this.ofRange(operation);
      else if (operation.prevKv) {
        bytes +=
          operation.kind === "put"
            ? this.ofKey(operation.key)
            : this.#estimateByScanning(operation, DEFAULT_READ_OPTIONS);
      }
    }
    return bytes;
  }

  #estimateByScanning(
    range: KeyRange,
    readOptions: Pick<RangeSelection, keyof typeof DEFAULT_READ_OPTIONS>,
  ): number {
    const { versions } = this.#state;
    if (versions.isDiscarded) return 0;
    const readRevision = {
      revision: readOptions.revision > 0 ? readOptions.revision : this.#state.revision,
      sub: Infinity,
    };
    let [bytes, count] = [0, 0];
    visitRange(versions, range, readRevision, (version) => {
      bytes +=
        REPLY_RECORD_OVERHEAD_BYTES +
        (readOptions.keysOnly ? versions.keyOf(version).length : versions.bytesOf(version));
      count += 1;
      if (!isOneKey(range)) this.#keysLeftToScan -= 1;
      return count !== readOptions.limit && this.#keysLeftToScan >= 0;
    });
    return this.#keysLeftToScan < 0 && !isOneKey(range) ? this.#worstCaseBytes() : bytes;
  }

  #worstCaseBytes(): number {
    const { keyCount, payloadBytes, oldVersionBytes } = this.#state.versions;
    return Math.min(
      REPLY_MAX_BYTES,
      keyCount * REPLY_RECORD_OVERHEAD_BYTES + payloadBytes + oldVersionBytes,
    );
  }
}
