/* What the native front end charges to the memory budget, in bytes. The overheads were measured. */
import type { ClientRequest, Operation, Transaction, WatchRequest } from "@quorate/wire";
import { copyRange } from "../../kv/mvcc/key-range.ts";
import type { UnaryRequest } from "../../service/request-router.ts";

/** A decoded request, its callbacks and its place in a queue. */
const REQUEST_BYTES = 1024;
/** The same for a read, with the timer of its wait for a revision. */
const READ_BYTES = 1792;
/** A decoded compare or operation of a transaction. */
const STEP_BYTES = 512;
const WATCH_BYTES = 2560;
export const SUBSCRIPTION_BYTES: number = 8 * 1024;

/**
 * The memory of a request until its reply. A read keeps copies of its keys and not its frame, so
 * its size does not depend on `bodyBytes`.
 */
export function pendingBytes(request: ClientRequest, bodyBytes = 0): number {
  if (request.type === "Get") return READ_BYTES + request.key.length;
  if (request.type === "Range") return READ_BYTES + request.key.length + request.rangeEnd.length;
  if (request.type === "History") {
    const { key, rangeEnd, cursor } = request;
    return READ_BYTES + key.length + rangeEnd.length + (cursor?.key?.length ?? 0);
  }
  if (request.type === "LeaseTimeToLive") return REQUEST_BYTES + (request.keysAfter?.length ?? 0);
  if (request.type === "Txn") {
    return REQUEST_BYTES + bodyBytes + STEP_BYTES * countSteps(request.transaction);
  }
  const keepsBody = request.type === "Put" || KEEP_THEIR_BODY.has(request.type);
  return REQUEST_BYTES + (keepsBody ? bodyBytes : 0);
}

const KEEP_THEIR_BODY: ReadonlySet<ClientRequest["type"]> = new Set([
  "Delete",
  "Apply",
  "ChangeAccess",
  "ChangeMembers",
]);

/** Copies the keys of a read, which may wait, so that it does not retain a whole read buffer. */
export function withOwnKeys(request: UnaryRequest): UnaryRequest {
  if (request.type === "Get") return { ...request, key: new Uint8Array(request.key) };
  if (request.type === "Range") return { ...request, ...copyRange(request) };
  if (request.type === "History") {
    const { cursor } = request;
    const own =
      cursor === null || cursor.key === null
        ? cursor
        : { ...cursor, key: new Uint8Array(cursor.key) };
    return { ...request, ...copyRange(request), cursor: own };
  }
  if (request.type !== "LeaseTimeToLive" || request.keysAfter === undefined) return request;
  return { ...request, keysAfter: new Uint8Array(request.keysAfter) };
}

/** The watcher and the hub's index each have a copy of the range. */
export function watchBytes({ key, rangeEnd }: WatchRequest): number {
  return WATCH_BYTES + 3 * (key.length + rangeEnd.length);
}

function countSteps({ compare, success, failure }: Transaction): number {
  return compare.length + countOperations(success) + countOperations(failure);
}

function countOperations(operations: readonly Operation[]): number {
  let count = operations.length;
  for (const one of operations) if (one.kind === "txn") count += countSteps(one);
  return count;
}
