import type { Compare, CompareResult } from "@quorate/wire";
import { leaseIdOf, leaseNumber } from "../primitives/lease-id.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import type { VersionStore } from "./version-store.ts";
import { NONE } from "./version-table.ts";

/** `version` is {@link NONE} for a key that does not exist, which fails any condition on its value. */
export function satisfies(compare: Compare, store: VersionStore, version: number): boolean {
  const fields = version === NONE ? null : store.fieldsOf(version);
  const { target, result, operand } = compare;
  switch (target) {
    case "version":
      return isResult(result, (fields?.version ?? 0) - operand);
    case "create":
      return isResult(result, (fields?.createRevision ?? 0) - operand);
    case "mod":
      return isResult(result, (fields?.modRevision ?? 0) - operand);
    case "value":
      return version !== NONE && isResult(result, compareBytes(store.viewOf(version), operand));
    case "lease": {
      const lease = fields === null ? null : leaseIdOf(fields);
      if (lease === operand) return isResult(result, 0);
      store.work += 8;
      return isResult(result, Number(leaseNumber(lease) - leaseNumber(operand)));
    }
  }
}

function isResult(result: CompareResult, difference: number): boolean {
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
