import assert from "node:assert/strict";
import { test } from "node:test";
import * as etcd from "../../src/etcd/index.ts";

const bodyOf = (frame: Buffer): Buffer => frame.subarray(etcd.GRPC_PREFIX_BYTES);

test("etcd messages: a frame has gRPC's prefix, and protobuf's bytes", () => {
  const frame = etcd.PutRequest.frame({ key: Buffer.from("a"), lease: "96", prevKv: true });
  assert.equal(frame.toString("hex"), "00000000080a01611896012001");
});

test("etcd messages: a decoded message owns every field, so that it can be spread", () => {
  const decoded = etcd.RangeRequest.decode(Buffer.from("0a0161", "hex"));
  assert.deepEqual({ ...decoded }, { ...etcd.RangeRequest.zero, key: Buffer.from("a") });
});

test("etcd messages: ids keep all 64 bits, and other numbers are clamped", () => {
  for (const id of [null, "1", "ffffffff", "100000000", "7fffffffffffffff", "fffffffffffffffe"]) {
    const frame = etcd.LeaseGrantRequest.frame({ id, ttl: -1 });
    assert.deepEqual({ ...etcd.LeaseGrantRequest.decode(bodyOf(frame)) }, { id, ttl: -1 });
  }
  const largest = etcd.RangeRequest.decode(Buffer.from("18ffffffffffffffff7f", "hex"));
  assert.equal(largest.limit, Number.MAX_SAFE_INTEGER);
});

test("etcd messages: transactions nest, and decoded lists are not shared", () => {
  const put = { requestPut: { key: Buffer.from("k") } };
  const frame = etcd.TxnRequest.frame({ success: [{ requestTxn: { failure: [put] } }] });
  const nested = etcd.TxnRequest.decode(bodyOf(frame)).success[0]?.requestTxn;
  assert.deepEqual(nested?.failure[0]?.requestPut?.key, Buffer.from("k"));
  assert.deepEqual(etcd.TxnRequest.decode(new Uint8Array(0)).success, []);
});

test("etcd messages: a truncated message is refused", () => {
  assert.throws(() => etcd.PutRequest.decode(Buffer.from("0a0561", "hex")), /out of range/u);
});
