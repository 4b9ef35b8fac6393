import { incrementOperation } from "@quorate/wire";
import { type ByteSource, keyArgument } from "../arguments/byte-argument.ts";
import { INCREMENT_RULES } from "../arguments/foreign-options.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import type { OrDefault } from "../arguments/or-default.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { storedRecord } from "../values/stored-record.ts";
import type { LeaseReference } from "./lease-argument.ts";
import { Step } from "./step.ts";
import { leaseOption } from "./ttl-options.ts";

/** Options of an increment that also apply inside a transaction. */
export interface IncrementChoices {
  /** The whole number to add, which may be negative. Default: 1. */
  readonly by?: number;
  /** The lease for a key that the increment creates. An existing key keeps its lease, or none. */
  readonly lease?: LeaseReference | null;
  /** The time to live of a key that is missing or has none. Later increments do not extend it. */
  readonly ttlMs?: number;
}

export interface IncrementOptions extends IncrementChoices, RequestOptions {}

export interface IncrementAnswer {
  readonly kind: "increment";
  /** The sum, which the key now holds. */
  readonly value: number;
  /** Whether the key was missing. */
  readonly created: boolean;
}

export const INCREMENT_STEP_OPTIONS: readonly string[] = ["by", "lease", "ttlMs"];

/** Adds to a key's decimal value. If that is no integer, the whole transaction fails. */
export function increment(
  key: ByteSource,
  options?: OrDefault<IncrementChoices>,
): Step<IncrementAnswer> {
  return incrementStep(key, new PassedOptions(options, INCREMENT_STEP_OPTIONS, INCREMENT_RULES));
}

export function incrementStep(key: ByteSource, passed: PassedOptions): Step<IncrementAnswer> {
  const by = passed.integer("by", Number.MIN_SAFE_INTEGER) ?? 1;
  return new Step(incrementOperation(keyArgument(key), by, leaseOption(passed)), (answer) => {
    if (answer.kind !== "put") return null;
    const before = answer.prevKv === null ? 0 : Number(storedRecord(answer.prevKv).text());
    return { kind: "increment", value: before + by, created: answer.prevKv === null };
  });
}

export interface IncrementResult extends IncrementAnswer {
  readonly revision: number;
}
