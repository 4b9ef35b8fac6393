import type { KeyRange, LeaseId, Operation } from "@quorate/wire";
import { bytesOf, byteStringOf, endOfPrefix } from "./byte-strings.ts";
import { endOf, isOneKey } from "../mvcc/key-range.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import type { KvState } from "../state/kv-state.ts";

/** A longer search counts as a find. */
const SEARCHED_CHANGES_MAX = 10_000;

/** The keys under a state machine's `keyPrefixes`. */
export class ModuleKeys {
  readonly #ranges: readonly KeyRange[];

  constructor(prefixes: readonly (string | Uint8Array)[]) {
    this.#ranges = prefixes
      .map((prefix) => byteStringOf(prefix))
      .map((prefix) => ({ key: bytesOf(prefix), rangeEnd: bytesOf(endOfPrefix(prefix)) }));
  }

  has(key: Uint8Array): boolean {
    return this.#ranges.some(
      (range) => compareBytes(key, range.key) >= 0 && compareBytes(key, range.rangeEnd) < 0,
    );
  }

  mayBeWrittenBy(operation: Operation): boolean {
    if (operation.kind === "txn") {
      const writes = (step: Operation): boolean => this.mayBeWrittenBy(step);
      return operation.success.some(writes) || operation.failure.some(writes);
    }
    if (operation.kind !== "deleteRange") {
      return operation.kind === "put" && this.has(operation.key);
    }
    if (isOneKey(operation)) return this.has(operation.key);
    const end = endOf(operation);
    return this.#ranges.some(
      ({ key, rangeEnd }) =>
        compareBytes(operation.key, rangeEnd) < 0 && (end === null || compareBytes(key, end) < 0),
    );
  }

  areOnLease({ leases, versions }: StoreParts, id: LeaseId): boolean {
    for (const slot of leases.keySlotsOf(id)) {
      versions.work += 2;
      if (this.has(versions.keyOf(versions.newestVersionOf(slot)))) return true;
    }
    return false;
  }

  mayHaveChangedAfter({ versions }: StoreParts, revision: number): boolean {
    const { changes, compactRevision } = versions;
    if (this.#ranges.length === 0) return false;
    const start = changes.placeOf(revision + 1);
    if (revision < compactRevision || changes.end - start > SEARCHED_CHANGES_MAX) return true;
    for (let at = start; at < changes.end; at++) {
      if (this.has(versions.keyOf(changes.versionAt(at)))) return true;
    }
    return false;
  }
}

export type StoreParts = Pick<KvState, "leases" | "versions">;
