import assert from "node:assert/strict";
import { test } from "node:test";
import type { MethodName } from "@quorate/wire/etcd";
import type { Fields } from "./unusual-protobuf.ts";
import { REFUSALS, explainDifferences } from "./tolerances.ts";

function namesOf(name: MethodName, message: Fields, theirs: string, ours: string): string[] | null {
  const result = explainDifferences({ name, message }, theirs, ours);
  return "names" in result ? result.names : null;
}

test("etcd comparison: Quorate may differ from etcd by refusing a long key only in a put or a single-key permission grant", () => {
  const key = Buffer.alloc(4097, "k");
  const open = { key, rangeEnd: Buffer.of(0) };
  const limits = REFUSALS.find(({ differs }) => differs === "limits");
  for (const [name, message, isExcused] of [
    ["Put", { key }, true],
    ["Txn", { success: [{ requestPut: { key } }] }, true],
    ["RoleGrantPermission", { perm: { key } }, true],
    ["RoleGrantPermission", { perm: open }, false],
    ["Txn", { compare: [{ key }], success: [{ requestRange: open }] }, false],
    ["Range", open, false],
    ["DeleteRange", { key }, false],
  ] as const) {
    assert.equal(limits?.when({ name, message }), isExcused, name);
  }
});

test("etcd comparison: sorted results may differ from etcd's only among items that compare equal", () => {
  /** Each record is a letter for its key, and a digit for its version. */
  const range = (records: string, more = false): string => {
    const kvs = records.split(" ").map(([key, version]) => ({ key, version }));
    return JSON.stringify({ kvs, ...(more && { more }), count: "13" });
  };
  const byVersion = { sortTarget: 1 };
  const inTxn = { failure: [{ requestRange: {} }, { requestRange: byVersion }] };
  const txn = (reply: string): string =>
    `{"responses":[{"response_range":{}},{"response_range":${reply}}]}`;
  for (const [theirs, ours, names] of [
    [range("a1 b1 c2"), range("b1 a1 c2"), ["sortTies"]],
    [range("a1 b2", true), range("a1 c2", true), ["sortTies"]],
    [range("a1 b2"), range("b2 a1"), null],
    [range("a1 b2"), range("a1 c2"), null],
    [range("a1", true), range("b2", true), null],
  ] as const) {
    assert.deepEqual(namesOf("Range", byVersion, theirs, ours), names, ours);
    assert.deepEqual(namesOf("Txn", inTxn, txn(theirs), txn(ours)), names, ours);
  }
});

test("etcd comparison: Quorate may batch watch events differently, but must not split a revision", () => {
  const response = (revision: number, ...revisions: number[]): string => {
    const events = revisions.map((one) => ({ kv: { mod_revision: `${one}` } }));
    return `${JSON.stringify({ header: { revision: `${revision}` }, events })}\n`;
  };
  const namesFor = (ours: string): unknown => namesOf("Watch", {}, response(6, 5, 5, 6), ours);
  assert.deepEqual(namesFor(response(5, 5, 5) + response(7, 6)), ["eventBatches"]);
  assert.equal(namesFor(response(5, 5) + response(6, 5, 6)), null);
  assert.equal(namesFor(response(5, 5, 5, 6)), null);
});

test("etcd comparison: only etcd may omit a put, and only one that the watch's start revision also deletes", () => {
  const put = (key: string): Fields => ({ kv: { key, create_revision: "2", mod_revision: "5" } });
  const deleted = { type: "DELETE", kv: { key: "a", mod_revision: "5" } };
  const response = (events: Fields[]): string =>
    `${JSON.stringify({ header: { revision: "5" }, events })}\n`;
  const namesFor = (startRevision: number, theirs: Fields[], ours: Fields[]): string[] | null =>
    namesOf("Watch", { createRequest: { startRevision } }, response(theirs), response(ours));
  assert.equal(namesFor(5, [deleted], [put("a"), deleted])?.includes("compactedPut"), true);
  assert.equal(namesFor(5, [deleted], [deleted, put("a")]), null);
  assert.equal(namesFor(4, [deleted], [put("a"), deleted]), null);
  assert.equal(namesFor(5, [deleted], [put("b"), deleted]), null);
  assert.equal(namesFor(5, [put("a"), deleted], [deleted]), null);
});
