import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation, Transaction } from "@quorate/wire";
import { validateWrite } from "../../src/service/writes/write-requests.ts";
import { bytes, storeAt } from "../kv/store-under-test.ts";
import { unconditional, NO_BYTES, put, remove } from "../limits/operations.ts";

const removeFrom = (key: string): Operation =>
  remove({ key: bytes(key), rangeEnd: Uint8Array.of(0) });
const keepValue = put(bytes("m"), NO_BYTES, { ignoreValue: true });
const keepLease = put(bytes("m"), bytes("new"), { ignoreLease: true });
const either = (success: Operation, failure: Operation): Operation => ({
  kind: "txn",
  compare: [],
  success: [success],
  failure: [failure],
});

function codeOf(transaction: Transaction): string | null {
  return validateWrite({ type: "Txn", requestId: 1, session: null, transaction })?.code ?? null;
}

test("a put with ignoreValue or ignoreLease is refused if the same transaction deletes the key first", () => {
  for (const steps of [
    [removeFrom("a"), keepValue],
    [removeFrom("m"), removeFrom("x"), keepLease],
    [either(removeFrom("x"), removeFrom("a")), keepValue],
    [removeFrom("a"), either(removeFrom("x"), keepValue)],
  ]) {
    assert.equal(codeOf(unconditional(...steps)), "duplicateKey");
  }
});

test("a transaction may put a key with ignoreValue as long as no earlier step deletes that key", () => {
  for (const steps of [
    [keepValue, removeFrom("a")],
    [removeFrom("n"), keepValue],
    [either(removeFrom("a"), keepValue)],
    [removeFrom("a"), put(bytes("m"), bytes("new"))],
  ]) {
    assert.equal(codeOf(unconditional(...steps)), null);
  }
});

test("log replay: a transaction that deletes a key and then puts it with ignoreValue creates an empty value, as in release 0.2", () => {
  const store = storeAt(6);
  store.put("m", "old");
  const result = store.apply({
    kind: "txn",
    transaction: unconditional(removeFrom("a"), keepValue),
  });
  assert.equal(result.kind, "txnAnswer");
  const created = { value: NO_BYTES, createRevision: 2, modRevision: 2, version: 1 };
  assert.deepEqual(store.machine.get(bytes("m")), created);
});
