import type { Compare, CompareResult, LeaseId } from "../../protocol/store.ts";
import { type ByteSource, valueArgument } from "../byte-argument.ts";
import { invalidArgument } from "../invalid-argument.ts";
import { wholeNumber } from "../options-argument.ts";
import { type Keys, keysArgument } from "./keys.ts";
import { leaseArgument, type LeaseReference } from "./lease-argument.ts";

/** What a key is compared by, and with what. */
export interface CompareOperands {
  /** How often it was put since it was created; 0: there is no such key. */
  readonly version: number;
  /** The revision that created it; 0: there is no such key. */
  readonly create: number;
  /** The revision that changed it last; 0: there is no such key. */
  readonly mod: number;
  /** Never holds for a key that does not exist. */
  readonly value: ByteSource;
  /** Null: it has none. */
  readonly lease: LeaseReference | null;
}

export type CompareOperator = "=" | "!=" | ">" | "<";

const RESULTS: Readonly<Record<CompareOperator, CompareResult>> = {
  "=": "equal",
  "!=": "notEqual",
  ">": "greater",
  "<": "less",
};

/**
 * A condition of a transaction: `compare("config", "version", "=", 0)` holds where there is no such key.
 * Of several keys it has to hold for each.
 *
 * @throws RequestError `invalid`, or `tooLarge`.
 */
export function compare<Target extends keyof CompareOperands>(
  keys: Keys,
  target: Target,
  operator: CompareOperator,
  operand: CompareOperands[Target],
): Compare {
  const range = keysArgument(keys);
  if (typeof operator !== "string" || !Object.hasOwn(RESULTS, operator)) {
    throw invalidArgument("operator", operator, Object.keys(RESULTS).join(" or "));
  }
  const condition = { ...range, result: RESULTS[operator] };
  const known: keyof CompareOperands = target;
  switch (known) {
    case "version":
    case "create":
    case "mod": {
      const number = wholeNumber("operand", operand, 0, Number.MAX_SAFE_INTEGER);
      return { ...condition, target: known, operand: number };
    }
    case "value":
      return { ...condition, target: known, operand: valueArgument(operand) };
    case "lease": {
      const lease: LeaseId | null = operand === null ? null : leaseArgument("operand", operand);
      return { ...condition, target: known, operand: lease };
    }
    default:
      throw invalidArgument("target", target, '"version", "create", "mod", "value" or "lease"');
  }
}
