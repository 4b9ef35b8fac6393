import type { Operation } from "@quorate/wire";
import type { WriteRequest } from "./write-requests.ts";

const LEASE_BYTES = 32;

/** About how much a write may add to the state. 0 for deletes, compactions and sessions. */
export function addedBytes(request: WriteRequest): number {
  switch (request.type) {
    case "Put":
      return request.key.length + request.value.length;
    case "Txn":
      return putBytes(request.transaction.success) + putBytes(request.transaction.failure);
    case "Apply":
      return request.command.length;
    case "LeaseGrant":
      return LEASE_BYTES;
    default:
      return 0;
  }
}

function putBytes(operations: readonly Operation[]): number {
  let bytes = 0;
  for (const one of operations) {
    if (one.kind === "put") bytes += one.key.length + one.value.length;
    else if (one.kind === "txn") bytes += putBytes(one.success) + putBytes(one.failure);
  }
  return bytes;
}
