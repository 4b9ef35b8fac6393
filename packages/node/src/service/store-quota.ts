import type { Operation } from "@quorate/wire";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { StoreLimits } from "../kv/store-limits.ts";
import { chargedBytes } from "../kv/store-limits.ts";
import type { Refusal } from "./refusal.ts";
import type { WriteRequest } from "./write-requests.ts";

/** Rejects writes that would grow a full store. Deletes and compaction are always allowed. */
export class StoreQuota {
  readonly #store: Pick<KvStateMachine, "usedBytes" | "keyCount">;
  readonly #limits: StoreLimits;

  constructor(store: Pick<KvStateMachine, "usedBytes" | "keyCount">, limits: StoreLimits) {
    this.#store = store;
    this.#limits = limits;
  }

  /** Returns null if the write is allowed. */
  refuse(request: WriteRequest): Refusal | null {
    const { maxBytes, keyMinBytes } = this.#limits;
    if (chargedBytes(this.#store, this.#limits) < maxBytes || !grows(request)) return null;
    const isByKeys = this.#store.usedBytes < maxBytes;
    const remedy = isByKeys
      ? `each key counts as ${keyMinBytes} bytes under the node's memory limit, so delete keys`
      : "delete keys, or compact old revisions";
    const message =
      `the store has reached its limit of ${maxBytes} bytes (--store-max-bytes): ${remedy}; ` +
      "reads and deletes still work";
    return { code: "storageFull", message };
  }
}

function grows(request: WriteRequest): boolean {
  switch (request.type) {
    case "Put":
    case "LeaseGrant":
      return true;
    case "Txn":
      return [...request.transaction.success, ...request.transaction.failure].some(hasPut);
    default:
      return false;
  }
}

function hasPut(operation: Operation): boolean {
  if (operation.kind !== "txn") return operation.kind === "put";
  return [...operation.success, ...operation.failure].some(hasPut);
}
