import assert from "node:assert/strict";
import test from "node:test";
import type { GuardedWrite, Transaction } from "../../src/index.ts";
import {
  decodeBody,
  encodeFrame,
  expandGuardedWrite,
  FRAME_PREFIX_BYTES,
  GUARDED_GROWTH_MAX_BYTES,
  toGuardedWrite,
} from "../../src/index.ts";
import { CODECS } from "../../src/protocol/codec/index.ts";

const NO_BYTES = new Uint8Array(0);
/** Counts and puts "k" if its modRevision is 7, and otherwise reads it. */
const PUT: GuardedWrite = {
  flags: 256 + 64 + 3,
  operand: 7,
  lease: "a",
  key: Uint8Array.of(0x6b),
  value: Uint8Array.of(0x76),
};

function expand(changes: Partial<GuardedWrite> = {}): Transaction {
  return expandGuardedWrite({ ...PUT, ...changes }) ?? assert.fail("it is malformed");
}

function request(transaction: Transaction) {
  return { type: "Txn", requestId: 1, session: null, transaction } as const;
}

function assertSameAsSteps(transaction: Transaction): void {
  const body = encodeFrame(request(transaction)).subarray(FRAME_PREFIX_BYTES);
  assert.deepEqual(encodeFrame(decodeBody(body)), encodeFrame(request(transaction)));
}

test("conditional write: the compact encoding is sent", () => {
  const txn = request(expand());
  const body = Buffer.from(encodeFrame(txn)).toString("hex", FRAME_PREFIX_BYTES);
  assert.equal(body, "945101c095cd014307a161c4016bc40176");
});

test("conditional write: every valid combination of flags survives a round trip through the compact encoding", () => {
  let validCount = 0;
  for (let flags = 0; flags < 1024; flags++) {
    const write = { ...PUT, flags, operand: 0, lease: null, value: NO_BYTES };
    const transaction = expandGuardedWrite(write);
    if (transaction === null) continue;
    validCount += 1;
    assert.deepEqual(toGuardedWrite(transaction), write);
    assertSameAsSteps(transaction);
  }
  // Conditions, kinds of write, and three independent flags.
  assert.equal(validCount, 13 * 3 * 8);
});

test("conditional write: encoding preserves every field of every compare and operation in the transaction", () => {
  const words: Record<string, string> = {
    target: "create",
    result: "less",
    lease: "b",
    sortOrder: "descend",
    sortTarget: "mod",
  };
  const changed = (name: string, value: unknown): unknown => {
    if (value instanceof Uint8Array) return Uint8Array.of(1);
    if (typeof value === "number") return value + 1;
    return typeof value === "boolean" ? !value : (words[name] ?? value);
  };
  for (const transaction of [expand(), expand({ flags: 16 + 3, lease: null, value: NO_BYTES })]) {
    for (const step of [...transaction.compare, ...transaction.success, ...transaction.failure]) {
      for (const [name, value] of Object.entries(step)) {
        Object.assign(step, { [name]: changed(name, value) });
        assertSameAsSteps(transaction);
        Object.assign(step, { [name]: value });
      }
    }
  }
});

test("conditional write: the compact wire encoding is not used for a key over 256 bytes or a value over 64 KiB", () => {
  const [key, value] = [new Uint8Array(256), new Uint8Array(65_536)];
  const largest = expand({ key, value, operand: Number.MAX_SAFE_INTEGER, lease: "f".repeat(16) });
  assert.notEqual(toGuardedWrite(largest), null);
  assert.ok(
    encodeFrame(request(largest)).length <= key.length + value.length + GUARDED_GROWTH_MAX_BYTES,
  );
  for (const larger of [{ key: new Uint8Array(257) }, { value: new Uint8Array(65_537) }]) {
    const transaction = expand({ flags: 0, operand: 0 });
    Object.assign(transaction.success[0] ?? {}, larger);
    assert.equal(toGuardedWrite(transaction), null);
  }
});

test("conditional write: a transaction with a malformed condition does not use the compact encoding", () => {
  for (const fault of [
    { operand: -1 },
    { operand: "1" },
    { key: "k" },
    { rangeEnd: undefined },
    { result: "=" },
    { target: null },
  ]) {
    const transaction = expand();
    Object.assign(transaction.compare[0] ?? {}, fault);
    assert.equal(toGuardedWrite(transaction), null);
  }
});

test("conditional write: the decoder of the compact encoding rejects unknown flags, unused fields and excessive sizes", () => {
  for (const fault of [
    { flags: 2 ** 32 + 3 },
    { flags: 0 },
    { flags: 16 + 3, lease: null },
    { flags: 16 + 3, value: NO_BYTES },
    { operand: -1 },
    { lease: "0" },
    { key: new Uint8Array(257) },
    { value: new Uint8Array(65_537) },
    { value: undefined },
  ]) {
    const fields = [CODECS.Txn.code, 1, null, Object.values({ ...PUT, ...fault })];
    assert.throws(() => CODECS.Txn.fromFields(fields), { code: "badField" });
  }
});
