import { incrementOperation } from "@quorate/wire";
import { type ByteSource, keyArgument } from "../arguments/byte-argument.ts";
import { INCREMENT_RULES, TXN_INCREMENT_RULES } from "../arguments/foreign-options.ts";
import {
  PassedOptions,
  type RequestLimits,
  UNCONDITIONAL_WRITE_OPTIONS,
} from "../arguments/options-argument.ts";
import type { OrDefault } from "../arguments/or-default.ts";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { storedRecord } from "../values/stored-record.ts";
import { leaseArgument, type LeaseReference } from "./lease-argument.ts";
import { withLease } from "./operations.ts";
import { Step } from "./step.ts";
import { transactionBytes } from "./transaction.ts";
import { type TtlLeases, ttlOption } from "./ttl-leases.ts";

/** Options of an increment that also apply inside a transaction. */
export interface IncrementChoices {
  /** The whole number to add, which may be negative. Default: 1. */
  readonly by?: number;
  /** The lease for a key that the increment creates. An existing key keeps its lease, or none. */
  readonly lease?: LeaseReference | null;
}

export interface IncrementOptions extends IncrementChoices, RequestOptions {
  /** The time to live of a key that is missing or has none. Later increments do not extend it. */
  readonly ttlMs?: number;
}

export interface IncrementAnswer {
  readonly kind: "increment";
  /** The sum, which the key now holds. */
  readonly value: number;
  /** Whether the key was missing. */
  readonly created: boolean;
}

const STEP_OPTIONS = ["by", "lease"];
const CALL_OPTIONS = [...UNCONDITIONAL_WRITE_OPTIONS, ...STEP_OPTIONS, "ttlMs"];

/** Adds to a key's decimal value. If that is no integer, the whole transaction fails. */
export function increment(
  key: ByteSource,
  options?: OrDefault<IncrementChoices>,
): Step<IncrementAnswer> {
  return incrementStep(key, new PassedOptions(options, STEP_OPTIONS, TXN_INCREMENT_RULES));
}

function incrementStep(key: ByteSource, passed: PassedOptions): Step<IncrementAnswer> {
  const by = passed.integer("by", Number.MIN_SAFE_INTEGER) ?? 1;
  const lease = passed.get("lease");
  const leaseId = lease === null ? null : leaseArgument("lease", lease);
  return new Step(incrementOperation(keyArgument(key), by, leaseId), (answer) => {
    if (answer.kind !== "put") return null;
    const before = answer.prevKv === null ? 0 : Number(storedRecord(answer.prevKv).text());
    return { kind: "increment", value: before + by, created: answer.prevKv === null };
  });
}

export interface IncrementResult extends IncrementAnswer {
  readonly revision: number;
  /** Whether the key had a lease, which it has kept. */
  readonly hadLease: boolean;
}

/** Sends an increment as a transaction of its own. */
export function sendIncrement(
  calls: ClientCalls,
  ttlLeases: TtlLeases,
  key: ByteSource,
  options?: OrDefault<IncrementOptions>,
): Promise<IncrementResult> {
  const passed = new PassedOptions(options, CALL_OPTIONS, INCREMENT_RULES);
  const step = incrementStep(key, passed);
  const ttlMs = ttlOption(passed);
  const limits = calls.limitsOf(passed);
  if (ttlMs === null) return send(calls, step, limits);
  return ttlLeases.writeWithLeases(
    [ttlMs],
    limits,
    (leaseOf, remainingLimits) => send(calls, withLease(step, leaseOf(ttlMs)), remainingLimits),
    ({ hadLease }) => !hadLease,
  );
}

function send(
  calls: ClientCalls,
  { operation, read }: Step<IncrementAnswer>,
  limits: RequestLimits,
): Promise<IncrementResult> {
  const transaction = { compare: [], success: [operation], failure: [] };
  return calls.write(transactionBytes(transaction), limits, (session) =>
    callRequest("Txn", {
      operationName: "increment",
      fields: () => ({ session: session(), transaction }),
      extractResult: ({ revision, answer }) => {
        calls.noteRevision(revision);
        const [response] = answer.responses;
        if (response?.kind !== "put") return null;
        const hadLease = (response.prevKv?.lease ?? null) !== null;
        return { ...(read(response) as IncrementAnswer), revision, hadLease };
      },
    }),
  );
}
