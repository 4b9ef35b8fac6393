import type { Compare, CompareResult } from "@quorate/wire";
import { leaseIdOf, leaseNumber } from "../primitives/lease-id.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import type { VersionStore } from "./version-store.ts";
import { NO_SLOT } from "./version-table.ts";

/**
 * Whether a key satisfies a transaction's compare. `version` is the handle of the key's record in
 * `store`, not etcd's version counter. It is {@link NO_SLOT} if the key does not exist, and any
 * compare on the value then fails.
 */
export function satisfies(compare: Compare, store: VersionStore, version: number): boolean {
  const fields = version === NO_SLOT ? null : store.fieldsOf(version);
  const { target, result, operand } = compare;
  switch (target) {
    case "version":
      return matchesOperator(result, (fields?.version ?? 0) - operand);
    case "create":
      return matchesOperator(result, (fields?.createRevision ?? 0) - operand);
    case "mod":
      return matchesOperator(result, (fields?.modRevision ?? 0) - operand);
    case "value":
      return (
        version !== NO_SLOT && matchesOperator(result, compareBytes(store.viewOf(version), operand))
      );
    case "lease": {
      const lease = fields === null ? null : leaseIdOf(fields);
      if (lease === operand) return matchesOperator(result, 0);
      store.work += 8;
      return matchesOperator(result, Number(leaseNumber(lease) - leaseNumber(operand)));
    }
  }
}

function matchesOperator(result: CompareResult, difference: number): boolean {
  switch (result) {
    case "equal":
      return difference === 0;
    case "notEqual":
      return difference !== 0;
    case "greater":
      return difference > 0;
    case "less":
      return difference < 0;
  }
}
