import { bytesOf, latin1 } from "./byte-strings.ts";
import { WORK_BUDGET_PER_TURN } from "../../ports/work.ts";
import { joinRecords } from "../encoding/records.ts";
import { rangeBeyond, visitRangeUntilWorkLimit } from "../mvcc/key-range.ts";
import type { VersionStore } from "../mvcc/version-store.ts";
import { NO_SLOT } from "../mvcc/version-table.ts";
import { leaseIdOf } from "../primitives/lease-id.ts";
import type { StoreParts } from "./module-keys.ts";

/** One trip of a handler costs Raft's thread about a millisecond at most. */
const TRIP_MAX_WORK = WORK_BUDGET_PER_TURN / 10;
const TRIP_MAX_BYTES = 256 * 1024;
const WORK_PER_KEY = 20;

/** One key, or a range, as byte strings. A negative limit reads from the range's end. */
export type KeyRead = string | readonly [from: string, to: string, limit: number];

export interface KeyAnswer {
  /** For at least the first read: how many of the records are its. */
  readonly counts: number[];
  /** By read: the bound at which its range goes on. */
  readonly rests: (string | null)[];
  /** By read of one key: the time until it ends, if it has an expiry time or a lease. */
  readonly remainingMs: (number | null)[];
  /** Joined: a key's value, or a range's keys and values in turn. */
  readonly records: Uint8Array;
}

interface ReadPoint {
  /** It must still be readable. */
  readonly revision: number;
  /** Called only for a version with an expiry time or a lease. */
  readonly remainingMsOf: (version: number) => number;
}

/** The two clocks by which keys end. */
export interface KeyClocks {
  readonly wallMs: number;
  readonly clusterTimeMs: number;
}

/** The time until the version's expiry time or the end of its lease. 0 if that lease is gone. */
export function timeToLiveOf(
  { versions, leases }: StoreParts,
  version: number,
  now: KeyClocks,
): number {
  const expiresAtMs = versions.expiryOf(version);
  if (expiresAtMs < Infinity) return Math.max(0, expiresAtMs - now.wallMs);
  const lease = leases.find(leaseIdOf(versions.fieldsOf(version)) ?? "");
  return Math.max(0, (lease?.endsAtMs ?? 0) - now.clusterTimeMs);
}

/** Answers as many reads as one trip may. */
export function answerReads(
  versions: VersionStore,
  reads: readonly KeyRead[],
  { revision, remainingMsOf }: ReadPoint,
): KeyAnswer {
  const answer: Omit<KeyAnswer, "records"> = { counts: [], rests: [], remainingMs: [] };
  const records: Uint8Array[] = [];
  const moment = { revision, sub: Infinity };
  const workLimit = versions.work + TRIP_MAX_WORK;
  let sizeBytes = 0;
  const isSpent = (): boolean => sizeBytes >= TRIP_MAX_BYTES || versions.work >= workLimit;
  const add = (version: number, hasKey = true): void => {
    if (version === NO_SLOT) return;
    if (hasKey) records.push(versions.keyOf(version));
    records.push(versions.viewOf(version));
    sizeBytes += versions.bytesOf(version);
    versions.work += WORK_PER_KEY;
  };
  /** Returns the bound at which the range goes on. */
  const scan = ([from, to, limit]: Exclude<KeyRead, string>): Uint8Array | undefined => {
    if (from >= to) return undefined;
    const range = { key: bytesOf(from), rangeEnd: bytesOf(to) };
    const fullLength = records.length + 2 * Math.abs(limit);
    const isDescending = limit < 0;
    let lastKey: Uint8Array | undefined;
    // This scan skips whole leaves of deleted keys, which a queue or a stack leaves where it is read.
    const unscanned = visitRangeUntilWorkLimit(
      versions,
      { range, moment, workLimit, isDescending },
      (version) => {
        add(version);
        if (records.length >= fullLength || isSpent()) lastKey = versions.keyOf(version);
        return lastKey === undefined;
      },
    );
    const rest = lastKey === undefined ? unscanned : rangeBeyond(range, lastKey, isDescending);
    return isDescending ? rest?.rangeEnd : rest?.key;
  };
  for (const read of reads) {
    const lengthBefore = records.length;
    if (typeof read === "string") {
      const version = versions.findAt(bytesOf(read), moment);
      add(version, false);
      if (version !== NO_SLOT && versions.hasLease(version)) {
        answer.remainingMs[answer.counts.length] = remainingMsOf(version);
      }
    } else {
      const rest = scan(read);
      if (rest !== undefined) answer.rests[answer.counts.length] = latin1(rest);
    }
    answer.counts.push(records.length - lengthBefore);
    if (isSpent()) break;
  }
  return { ...answer, records: joinRecords(records) };
}
