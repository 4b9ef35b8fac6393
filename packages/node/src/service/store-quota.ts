import type { Operation } from "@quorate/wire";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { StoreLimits } from "../kv/store-limits.ts";
import type { Refusal } from "./refusal.ts";
import type { WriteRequest } from "./write-requests.ts";

/** Refuses what would make a full store grow. Deletes and compaction always go through, and end it. */
export class StoreQuota {
  readonly #store: Pick<KvStateMachine, "usedBytes">;
  readonly #limits: StoreLimits;

  constructor(store: Pick<KvStateMachine, "usedBytes">, limits: StoreLimits) {
    this.#store = store;
    this.#limits = limits;
  }

  /** Null: it may be done. */
  refuse(request: WriteRequest): Refusal | null {
    const { maxBytes } = this.#limits;
    if (this.#store.usedBytes < maxBytes || !grows(request)) return null;
    const message =
      `the store has its ${maxBytes} bytes (--store-max-bytes): delete keys, or compact older ` +
      "revisions; reads and deletes go on";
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
