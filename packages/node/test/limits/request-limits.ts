/*
 * The limits on each part of a request. The numbers are the released values, deliberately not read
 * from the table.
 */
import type { LinkFault, Operation, RequestErrorCode, Transaction } from "@quorate/wire";
import { encodeTransaction } from "@quorate/wire";
import { bytes } from "../kv/store-under-test.ts";
import type { LimitsNode, Request } from "./limits-node.ts";
import { unconditional, filled, first, isAbsent, keyAt, MIB, NO_BYTES } from "./operations.ts";
import { only, put, read, remove, times } from "./operations.ts";

export type SendMethod = "raw frames" | "the library";

export interface Limit {
  readonly name: string;
  readonly value: number;
  /** 1: an upper limit. -1: a lower one. */
  readonly direction?: 1 | -1;
  readonly refusal: RequestErrorCode;
  /** Prepares the store, and returns a request in which the limited quantity is `amount`. */
  request(amount: number, node: LimitsNode, way: SendMethod): Request | Promise<Request>;
}

const txn = (transaction: Transaction): Request => ({ type: "Txn", session: null, transaction });
const NOW = { consistency: "linearizable", maxStalenessMs: null, minRevision: 0 } as const;
const ABSENT = bytes("absent");

export function watchOf(key: Uint8Array): Extract<Request, { type: "Watch" }> {
  const filters = { prevKv: true, noPut: false, noDelete: false };
  return { type: "Watch", ...only(key), ...filters, startRevision: 0, minRevision: 0 };
}

/** Every place where a request has a key; beside it, the largest value where there is one. */
const WITH_KEY: Readonly<Record<string, (key: Uint8Array) => Request>> = {
  Get: (key) => ({ type: "Get", key, ...NOW }),
  Put: (key) => ({ type: "Put", key, value: NO_BYTES }),
  "Put of the largest value": (key) => ({ type: "Put", key, value: filled(1.5 * MIB) }),
  Delete: (key) => ({ type: "Delete", key }),
  Range: (key) => ({ type: "Range", ...read(only(key)), ...NOW }),
  Watch: watchOf,
  "a condition": (key) => txn({ ...unconditional(), compare: [isAbsent(key)] }),
  "a transaction's put": (key) => txn(unconditional(put(key, filled(1.5 * MIB)))),
  "a transaction's read": (key) => txn(unconditional(read(only(key)))),
  "a transaction's delete": (key) => txn(unconditional(remove(only(key), true))),
  "a nested branch that is not taken": (key) =>
    txn({ ...unconditional(), failure: [{ kind: "txn", ...unconditional(put(key)) }] }),
};

const WITH_VALUE: Readonly<Record<string, (value: Uint8Array) => Request>> = {
  Put: (value) => ({ type: "Put", key: bytes("v"), value }),
  "Put with the longest key": (value) => ({ type: "Put", key: filled(4096), value }),
  "a transaction's put": (value) => txn(unconditional(put(filled(4096), value))),
};

const SIZE_LIMITS: readonly Limit[] = [
  ...Object.entries(WITH_KEY).flatMap(([where, make]): Limit[] => {
    const request = (length: number): Request => make(filled(length));
    return [
      { name: `longest key in ${where}`, value: 4096, refusal: "tooLarge", request },
      { name: `shortest key in ${where}`, value: 1, direction: -1, refusal: "invalid", request },
    ];
  }),
  ...Object.entries(WITH_VALUE).map(([where, make]): Limit => {
    const request = (length: number): Request => make(filled(length));
    return { name: `largest value in ${where}`, value: 1.5 * MIB, refusal: "tooLarge", request };
  }),
];

/** The limited quantities of a transaction. */
export const TRANSACTION_MAX = {
  conditions: 128,
  operations: 128,
  requestBytes: 1600 * 1024,
  scannedKeys: 100_000,
  records: 8000,
  recordBytes: 6 * MIB,
};
export type Amounts = typeof TRANSACTION_MAX;

/** Keys that {@link transactionOf} only reads. */
export function readOnlyKeys(): Operation[][] {
  return [
    times(100_001, (at) => put(keyAt("n", at))),
    ...times(5, (at) => [put(keyAt("b", at), filled(MIB))]),
  ];
}

/** Prepares the store, and returns a transaction that has exactly the given amounts. */
export async function transactionOf(
  amounts: Partial<Amounts>,
  node: LimitsNode,
  way: SendMethod,
): Promise<Request> {
  const { conditions = 0, operations = 0, recordBytes } = amounts;
  // Deleted keys do not count as scanned.
  const deletedKeys = amounts.scannedKeys === undefined ? 0 : 1000;
  const largeRecords = recordBytes === undefined ? 0 : 6;
  const { records = largeRecords, scannedKeys = records } = amounts;
  const steps: Operation[] = [
    remove(first("d", deletedKeys)),
    read(first("n", records - largeRecords)),
    read(first("n", scannedKeys - records), { countOnly: true }),
  ];
  const { count } = await node.client.list(keysFrom("d"), { countOnly: true });
  if (count < deletedKeys) await node.load(times(deletedKeys, (at) => put(keyAt("d", at))));
  if (recordBytes !== undefined) {
    await node.load([put(keyAt("b", 5), filled(recordBytes - 5 * MIB - 8 * records))]);
    steps.push(read(first("b", 6)));
  }
  while (steps.length < operations - 1) steps.push(read(only(ABSENT)));
  const withPadding = (length: number): Transaction => ({
    compare: times(conditions, () => isAbsent(ABSENT)),
    success: [...steps, put(bytes("taken"), filled(length === 0 ? 0 : MIB))],
    failure: [put(bytes("not taken"), filled(length))],
  });
  if (amounts.requestBytes === undefined) return txn(withPadding(0));
  // The limit is that of a log entry, which has a header, and the library's session.
  const envelopeBytes = way === "raw frames" ? 11 : 35;
  const baseBytes = envelopeBytes + encodeTransaction(withPadding(100_000)).length - 100_000;
  return txn(withPadding(amounts.requestBytes - baseBytes));
}

const keysFrom = (prefix: string): { readonly prefix: string } => ({ prefix: `${prefix}/` });

export function refusalOf(name: keyof Amounts): RequestErrorCode {
  return name === "conditions" || name === "operations" ? "tooManyOperations" : "tooLarge";
}

function nestedToDepth(depth: number): Transaction {
  return unconditional(
    depth === 1 ? put(bytes("deep")) : { kind: "txn", ...nestedToDepth(depth - 1) },
  );
}

const TRANSACTION_LIMITS: readonly Limit[] = [
  ...(Object.keys(TRANSACTION_MAX) as (keyof Amounts)[]).map((name): Limit => ({
    name: `${name} of a transaction`,
    value: TRANSACTION_MAX[name],
    refusal: refusalOf(name),
    request: (amount, node, way) => transactionOf({ [name]: amount }, node, way),
  })),
  {
    name: "operations of the failure branch",
    value: 128,
    refusal: "tooManyOperations",
    request: (amount) =>
      txn({ ...unconditional(), failure: times(amount, () => read(only(ABSENT))) }),
  },
  {
    name: "nesting of transactions",
    value: 128,
    refusal: "tooManyOperations",
    request: (depth) => txn(nestedToDepth(depth)),
  },
];

const slowLink = (peer: string, delayMs = 1): LinkFault => ({
  peer,
  direction: "to",
  dropRate: 0,
  delayMs,
});

const OTHER_LIMITS: readonly Limit[] = [
  {
    name: "time to live of a lease",
    value: 9e12,
    refusal: "leaseTtlTooLarge",
    request: (ttlMs, node) => node.grant(ttlMs),
  },
  {
    name: "keys of a lease",
    value: 20_000,
    refusal: "tooLarge",
    async request(amount, node) {
      const lease = await node.newLease();
      const puts = times(amount, (at) => put(keyAt("l", at), NO_BYTES, { lease }));
      await node.load(puts.slice(0, -100));
      return txn(unconditional(...puts.slice(-100)));
    },
  },
  {
    name: "command for an application",
    value: 1.5 * MIB,
    refusal: "tooLarge",
    // The library takes as much as a value; the protocol, as much as a log entry has room for.
    request: (amount, _node, way) => ({
      type: "Apply",
      command: new Uint8Array(way === "raw frames" ? amount + 64 * 1024 - 11 : amount),
    }),
  },
  {
    name: "rules of SetFaults",
    value: 256,
    refusal: "invalid",
    request: (count) => ({
      type: "SetFaults",
      rules: times(count, (at) => slowLink(`p${at}`)),
      ttlMs: 1,
    }),
  },
  {
    name: "delay of SetFaults",
    value: 60_000,
    refusal: "invalid",
    request: (delayMs) => ({ type: "SetFaults", rules: [slowLink("p", delayMs)], ttlMs: 1 }),
  },
  {
    name: "time of SetFaults",
    value: 86_400_000,
    refusal: "invalid",
    request: (ttlMs) => ({ type: "SetFaults", rules: [slowLink("p")], ttlMs }),
  },
  {
    name: "time of AimFault",
    value: 86_400_000,
    refusal: "invalid",
    request: (ttlMs) => ({
      type: "AimFault",
      fault: { kind: "link", ...slowLink("p"), jitterMs: 0 },
      ttlMs,
    }),
  },
];

export const LIMITS: readonly Limit[] = [...SIZE_LIMITS, ...TRANSACTION_LIMITS, ...OTHER_LIMITS];
