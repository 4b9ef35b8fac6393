import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation, SessionOperation, Transaction } from "@quorate/wire";
import { decodeBody, encodeFrame } from "@quorate/wire";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import {
  unconditional,
  filled,
  first,
  inBatches,
  keyAt,
  MIB,
  nested,
} from "../limits/operations.ts";
import { NO_BYTES, only, put, read, remove, times } from "../limits/operations.ts";
import { bytes, StoreUnderTest } from "./store-under-test.ts";

const LEASE = "1";
const MARK = put(bytes("mark"));

class Store extends StoreUnderTest {
  constructor(level: 2 | 3, operations: readonly Operation[] = []) {
    super();
    this.apply({ kind: "upgrade", level });
    this.apply({ kind: "leaseGrant", leaseId: LEASE, ttlMs: 60_000 });
    for (const batch of inBatches(operations)) {
      assert.equal(describeResult(this.txn(batch)), "answered");
    }
  }

  txn(transaction: Transaction, session: SessionOperation | null = null): KvResult {
    return this.apply({ kind: "txn", transaction }, { session });
  }

  newSession(): SessionOperation {
    const opened = this.apply({ kind: "openSession", ttlMs: 60_000 });
    assert.ok(opened.kind === "sessionOpened");
    return { sessionId: opened.sessionId, serial: 1, ackedBelow: 1 };
  }
}

function describeResult(result: KvResult): string {
  if (result.kind !== "refusal") return result.kind === "txnAnswer" ? "answered" : result.kind;
  return `${result.refusal.code} ${result.refusal.outcome ?? "notApplied"}`;
}

const large = (count: number, from = 0): Operation[] =>
  times(count, (at) => put(keyAt("k", from + at), filled(MIB)));
const small = (count: number, from = 0): Operation[] =>
  times(count, (at) => put(keyAt("k", from + at)));

/** Transactions that level 2 takes for small, and whose replies do not fit into a frame. */
const UNDERESTIMATED: Readonly<Record<string, () => readonly [Operation[], Operation[]]>> = {
  "previous values of puts": () => [
    large(9),
    times(9, (at) => put(keyAt("k", at), NO_BYTES, { prevKv: true })),
  ],
  "a descending read": () => [
    [...small(9), ...large(9, 9)],
    [read(first("k", 18), { limit: 9, sortOrder: "descend" })],
  ],
  "a read sorted by value": () => [
    [...small(9), ...large(9, 9)],
    [read(first("k", 18), { limit: 9, sortOrder: "descend", sortTarget: "value" })],
  ],
  "a keys-only read of long keys": () => [
    times(2100, (at) => put(keyAt("k", at, 4096))),
    [read(first("k", 2100), { keysOnly: true })],
  ],
  "reads of the transaction's own keys": () => [
    [],
    [...small(1000), ...times(1000, () => read(first("k", 1000), { keysOnly: true }))],
  ],
  "previous values plus a read": () => [
    small(8000),
    [
      read(first("k", 8000)),
      ...times(2000, (at) => put(keyAt("k", at), NO_BYTES, { prevKv: true })),
    ],
  ],
};

for (const [name, make] of Object.entries(UNDERESTIMATED)) {
  test(`a transaction writes nothing if its reply would be too large: ${name}`, () => {
    const [stored, steps] = make();
    const store = new Store(3, stored);
    const hash = store.machine.stateHash();
    assert.equal(describeResult(store.txn(nested([MARK, ...steps]))), "tooLarge notApplied");
    assert.equal(store.machine.stateHash(), hash);
  });

  test(`in store format version 2, a transaction takes effect even if its reply exceeds the size limit: ${name}`, () => {
    const [stored, steps] = make();
    const store = new Store(2, stored);
    const session = store.newSession();
    const { revision } = store.machine;
    assert.equal(describeResult(store.txn(nested([MARK, ...steps]), session)), "tooLarge unknown");
    assert.equal(describeResult(store.txn(nested([MARK, ...steps]), session)), "invalid unknown");
    assert.equal(store.machine.revision, revision + 1);
  });
}

/** Transactions within the limits that level 2 refuses. */
const OVERESTIMATED: Readonly<Record<string, () => readonly [Operation[], Operation[]]>> = {
  "small reads and a large put": () => [
    [],
    [...large(1), ...times(7, () => read(only(bytes("other"))))],
  ],
  "a filter that leaves few records": () => [
    small(8001),
    [read(first("k", 8001), { maxModRevision: 1 })],
  ],
  "deletes that overlap": () => [small(10_001), times(2, () => remove(first("k", 10_001)))],
  "an overwrite on a lease at its key limit": () => [
    times(20_000, (at) => put(keyAt("k", at), NO_BYTES, { lease: LEASE })),
    [put(keyAt("k", 0), bytes("new"), { lease: LEASE })],
  ],
};

for (const [name, make] of Object.entries(OVERESTIMATED)) {
  test(`transaction limits: a transaction with ${name} is accepted in store format version 3 and later`, () => {
    const [stored, steps] = make();
    const store = new Store(2, stored);
    assert.equal(describeResult(store.txn(unconditional(...steps))), "tooLarge notApplied");
    store.apply({ kind: "upgrade", level: 3 });
    assert.equal(describeResult(store.txn(unconditional(...steps))), "answered");
  });
}

test("transaction limits: the largest accepted reply still decodes within the wire format's limits", () => {
  const store = new Store(3, small(8000));
  const withReads = (count: number): KvResult =>
    store.txn(nested([read(first("k", 8000)), ...times(count, () => read(only(bytes("other"))))]));
  let count = 1850;
  while (withReads(count + 1).kind === "txnAnswer") count += 1;
  assert.equal(describeResult(withReads(count + 1)), "tooLarge notApplied");
  const result = withReads(count);
  assert.ok(result.kind === "txnAnswer");
  const { at, revision, answer } = result;
  const frame = encodeFrame({ type: "TxnReply", requestId: 1, ...at, revision, answer });
  assert.equal(decodeBody(frame.subarray(4)).type, "TxnReply");
});

test("a retry of an applied transaction gets an error if the values that the transaction read have been compacted", () => {
  const store = new Store(3, [put(bytes("k"), bytes("old"))]);
  const session = store.newSession();
  const transaction = unconditional(
    read(only(bytes("k"))),
    put(bytes("k"), bytes("new")),
    read(only(bytes("k"))),
  );
  const original = store.txn(transaction, session);
  store.apply({ kind: "compact", revision: original.revision - 1 });
  assert.deepEqual(store.txn(transaction, session), original);
  // What the transaction read lies before its own revision. Members free that at different times.
  store.apply({ kind: "compact", revision: original.revision });
  assert.equal(describeResult(store.txn(transaction, session)), "invalid unknown");
});
