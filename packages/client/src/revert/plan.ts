import type { KeyRecord, LeaseId } from "@quorate/wire";
import type { RequestOptions } from "../connection/client-options.ts";
import type { LockParts } from "../locks/holder.ts";
import { storedKey } from "../namespace/prefixed-calls.ts";
import { RequestError } from "../runtime/request-error.ts";
import type { RecordStream } from "../store/range-reader.ts";
import { type Keys, latin1Of } from "../values/keys.ts";
import type { PlannedStep, PlanStore } from "./plan-store.ts";
import type { SkipReason } from "./revert-types.ts";

/** With a nested transaction for each, a part stays within the limit of 128 operations. */
const PART_KEYS_MAX = 100;
/** Larger parts would delay other clients. A larger key is a part of its own. */
const PART_MAX_BYTES: number = 256 * 1024;

const NO_VALUE: Uint8Array = new Uint8Array(0);

/** Groups steps into parts that each fit in one transaction. */
export async function* partsOf(
  steps: Iterable<PlannedStep> | AsyncIterable<PlannedStep>,
): AsyncGenerator<PlannedStep[]> {
  let part: PlannedStep[] = [];
  let partBytes = 0;
  for await (const step of steps) {
    const sizeBytes = step.key.length + step.value.length;
    const isFull = part.length === PART_KEYS_MAX || partBytes + sizeBytes > PART_MAX_BYTES;
    if (isFull && part.length > 0) {
      yield part;
      [part, partBytes] = [[], 0];
    }
    part.push(step);
    partBytes += sizeBytes;
  }
  if (part.length > 0) yield part;
}

/**
 * Adds to `plan` a step for each key that differs between `toRevision` and now. Resolves with the
 * revision that it took as now.
 */
export async function makePlan(
  { calls, reads, leases }: LockParts,
  { keys, toRevision }: { readonly keys: Keys; readonly toRevision: number },
  plan: PlanStore,
  limits: RequestOptions,
): Promise<number> {
  const earlier = reads.range(keys, { ...limits, revision: toRevision });
  const current = reads.range(keys, limits);
  const isLock = (record: KeyRecord | undefined): boolean =>
    record !== undefined && isNamedAfter(storedKey(calls, record.key), record.lease);
  try {
    for await (const part of partsOf(differences(earlier, current, isLock))) {
      const ended = new Set<LeaseId | null>();
      const lookUp = async (lease: LeaseId): Promise<void> => {
        if (((await leases.timeToLive(lease, limits)).ttlMs ?? 0) <= 0) ended.add(lease);
      };
      await Promise.all([...new Set(part.flatMap(({ lease }) => lease ?? []))].map(lookUp));
      for (const step of part) {
        plan.add(ended.has(step.lease) ? skipOf(step.key, "leaseEnded") : step);
      }
    }
  } finally {
    await Promise.all([earlier.return(), current.return()]);
  }
  if (toRevision <= current.revision) return current.revision;
  const message = `revision ${toRevision} is in the future: the store is at ${current.revision}`;
  throw new RequestError("futureRevision", "notApplied", { message });
}

/** Merges two states, which are both in key order. */
async function* differences(
  earlier: RecordStream,
  current: RecordStream,
  isLock: (record: KeyRecord | undefined) => boolean,
): AsyncGenerator<PlannedStep> {
  let nextOld = (await earlier.next()).value;
  let nextNow = (await current.next()).value;
  for (;;) {
    const key = firstOf(nextOld, nextNow)?.key;
    if (key === undefined) return;
    const [old, now] = [nextOld, nextNow].map((next) =>
      next !== undefined && Buffer.compare(next.key, key) === 0 ? next : undefined,
    );
    if (old !== undefined) nextOld = (await earlier.next()).value;
    if (now !== undefined) nextNow = (await current.next()).value;
    if (old !== undefined && now !== undefined && isSame(old, now)) continue;
    yield isLock(old) || isLock(now) ? skipOf(key, "lock") : stepOf(key, old, now);
  }
}

function stepOf(key: Uint8Array, old?: KeyRecord, now?: KeyRecord): PlannedStep {
  const { value = NO_VALUE, lease = null } = old ?? {};
  // Any leased key may be a lock, and its holder would not notice that it has lost it.
  if (now !== undefined && now.lease !== null && now.lease !== lease) return skipOf(key, "leased");
  const action = old === undefined ? "delete" : now === undefined ? "create" : "change";
  return { action, key, reason: null, value, lease, modRevision: now?.modRevision ?? 0 };
}

function isSame(a: KeyRecord, b: KeyRecord): boolean {
  return a.lease === b.lease && Buffer.compare(a.value, b.value) === 0;
}

function firstOf(a: KeyRecord | undefined, b: KeyRecord | undefined): KeyRecord | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return Buffer.compare(a.key, b.key) <= 0 ? a : b;
}

/** A contender's key is `name/LEASE-ID`, in hex or decimal. An id with its top bit set may be negative. */
function isNamedAfter(key: Uint8Array, lease: LeaseId | null): boolean {
  if (lease === null) return false;
  const unsigned = BigInt(`0x${lease}`);
  return [unsigned, BigInt.asIntN(64, unsigned)].some((id) =>
    [16, 10].some((radix) => latin1Of(key).endsWith(`/${id.toString(radix)}`)),
  );
}

function skipOf(key: Uint8Array, reason: SkipReason): PlannedStep {
  return { action: "skip", key, reason, value: NO_VALUE, lease: null, modRevision: 0 };
}
