import type { KeyRange, Operation, RangeSelection, Transaction } from "@quorate/wire";
import { KEY_MAX_BYTES, LIMITS, VALUE_MAX_BYTES } from "@quorate/wire";
import type { KvState } from "./state/kv-state.ts";
import { isOneKey, visitRange } from "./mvcc/key-range.ts";
import { checkRevision } from "./mvcc/revision-check.ts";

/** The heap overhead of one record in a reply, besides its key and value. */
export const RECORD_BYTES = 384;

/**
 * The most keys that one estimate scans. Estimating must cost far less than serving the request. A
 * range with more keys is assumed to cover the whole store.
 */
const SCANNED_MAX = 256;

const REPLY_MAX_BYTES: number =
  LIMITS.longReturnedRecords.value * RECORD_BYTES + LIMITS.returnedBytes.value;

const NO_RANGE_END = new Uint8Array(0);
const DEFAULT_READ_OPTIONS = { revision: 0, limit: 0, keysOnly: false } as const;

/** Estimates the memory that the records of one reply would take, if it were built now. */
export class ReplySize {
  readonly #state: KvState;
  #keysLeftToScan: number = SCANNED_MAX;

  constructor(state: KvState) {
    this.#state = state;
  }

  /**
   * The reply size of the transaction's larger branch. Ignores data that the transaction itself, or
   * an earlier pending write, will add.
   */
  ofTransaction({ success, failure }: Transaction): number {
    return Math.min(REPLY_MAX_BYTES, Math.max(this.#ofBranch(success), this.#ofBranch(failure)));
  }

  ofKey(key: Uint8Array): number {
    return this.#ofKeys({ key, rangeEnd: NO_RANGE_END }, DEFAULT_READ_OPTIONS);
  }

  ofRange(selection: RangeSelection): number {
    if (selection.countOnly || checkRevision(this.#state, selection.revision) !== null) return 0;
    const { sortOrder, sortTarget, minModRevision, maxModRevision, limit } = selection;
    const filterBoundsSum =
      minModRevision + maxModRevision + selection.minCreateRevision + selection.maxCreateRevision;
    const stopsAtLimit = sortOrder !== "descend" && sortTarget === "key" && filterBoundsSum === 0;
    const bytes = this.#ofKeys(selection, stopsAtLimit ? selection : { ...selection, limit: 0 });
    const recordMaxBytes =
      RECORD_BYTES + KEY_MAX_BYTES + (selection.keysOnly ? 0 : VALUE_MAX_BYTES);
    return limit > 0 ? Math.min(bytes, limit * recordMaxBytes) : bytes;
  }

  #ofBranch(operations: readonly Operation[]): number {
    let bytes = 0;
    for (const step of operations) {
      if (step.kind === "txn") bytes += this.ofTransaction(step);
      else if (step.kind === "range") bytes += this.ofRange(step);
      else if (step.prevKv) {
        bytes +=
          step.kind === "put" ? this.ofKey(step.key) : this.#ofKeys(step, DEFAULT_READ_OPTIONS);
      }
    }
    return bytes;
  }

  #ofKeys(range: KeyRange, read: Pick<RangeSelection, keyof typeof DEFAULT_READ_OPTIONS>): number {
    const { versions } = this.#state;
    const moment = {
      revision: read.revision > 0 ? read.revision : this.#state.revision,
      sub: Infinity,
    };
    let [bytes, count] = [0, 0];
    visitRange(versions, range, moment, (version) => {
      bytes +=
        RECORD_BYTES + (read.keysOnly ? versions.keyOf(version).length : versions.bytesOf(version));
      count += 1;
      if (!isOneKey(range)) this.#keysLeftToScan -= 1;
      return count !== read.limit && this.#keysLeftToScan >= 0;
    });
    return this.#keysLeftToScan < 0 && !isOneKey(range) ? this.#worstCaseBytes() : bytes;
  }

  #worstCaseBytes(): number {
    const { keyCount, payloadBytes, oldVersionBytes } = this.#state.versions;
    return Math.min(REPLY_MAX_BYTES, keyCount * RECORD_BYTES + payloadBytes + oldVersionBytes);
  }
}
