import type { Compare, CompareResult, LeaseId } from "@quorate/wire";
import { type ByteSource, valueArgument } from "../arguments/byte-argument.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { requireWholeNumber } from "../arguments/options-argument.ts";
import { type Keys, parseKeysArgument } from "../values/keys.ts";
import { leaseArgument, type LeaseReference } from "./lease-argument.ts";

/** The properties of a key that can be compared, and the type of each operand. */
export interface CompareOperands {
  /** Number of puts since the key was created, or 0 if it does not exist. */
  readonly version: number;
  /** The revision that created the key, or 0 if it does not exist. */
  readonly create: number;
  /** The revision that last modified the key, or 0 if it does not exist. */
  readonly mod: number;
  /** The key's value. A comparison with it is always false if the key does not exist. */
  readonly value: ByteSource;
  /** Null means no lease. */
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
 * Builds a condition for a transaction. For example, `compare("config", "version", "=", 0)` is true
 * if the key does not exist. For a range, the condition must hold for every key in it.
 *
 * @throws RequestError `invalid` or `tooLarge`.
 */
export function compare<Target extends keyof CompareOperands>(
  keys: Keys,
  target: Target,
  operator: CompareOperator,
  operand: CompareOperands[Target],
): Compare {
  const { key, rangeEnd } = parseKeysArgument(keys);
  if (typeof operator !== "string" || !Object.hasOwn(RESULTS, operator)) {
    throw invalidArgument("operator", operator, Object.keys(RESULTS).join(" or "));
  }
  const result = RESULTS[operator];
  const targetName: keyof CompareOperands = target;
  switch (targetName) {
    case "version":
    case "create":
    case "mod": {
      const number = requireWholeNumber("operand", operand, 0, Number.MAX_SAFE_INTEGER);
      return { key, rangeEnd, result, target: targetName, operand: number };
    }
    case "value":
      return { key, rangeEnd, result, target: targetName, operand: valueArgument(operand) };
    case "lease": {
      const lease: LeaseId | null = operand === null ? null : leaseArgument("operand", operand);
      return { key, rangeEnd, result, target: targetName, operand: lease };
    }
    default:
      throw invalidArgument("target", target, '"version", "create", "mod", "value" or "lease"');
  }
}
