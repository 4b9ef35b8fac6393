import assert from "node:assert/strict";
import { test } from "node:test";
import * as etcd from "../../src/etcd/index.ts";

const bodyOf = (frame: Buffer): Buffer => frame.subarray(etcd.GRPC_PREFIX_BYTES);

test("etcd messages: a frame consists of the gRPC length prefix followed by the protobuf encoding", () => {
  const frame = etcd.PutRequest.frame({ key: Buffer.from("a"), lease: "96", prevKv: true });
  assert.equal(frame.toString("hex"), "00000000080a01611896012001");
});

test("etcd messages: copying a decoded message with object spread preserves every field", () => {
  const decoded = etcd.RangeRequest.decode(Buffer.from("0a0161", "hex"));
  assert.deepEqual({ ...decoded }, { ...etcd.RangeRequest.zero, key: Buffer.from("a") });
});

test("etcd messages: lease ids are decoded with all 64 bits, but other integers are capped at Number.MAX_SAFE_INTEGER", () => {
  for (const id of [null, "1", "ffffffff", "100000000", "7fffffffffffffff", "fffffffffffffffe"]) {
    const frame = etcd.LeaseGrantRequest.frame({ id, ttl: -1 });
    assert.deepEqual({ ...etcd.LeaseGrantRequest.decode(bodyOf(frame)) }, { id, ttl: -1 });
  }
  const largest = etcd.RangeRequest.decode(Buffer.from("18ffffffffffffffff7f", "hex"));
  assert.equal(largest.limit, Number.MAX_SAFE_INTEGER);
});

test("etcd messages: transactions can be nested, and decoded messages do not share arrays", () => {
  const put = { requestPut: { key: Buffer.from("k") } };
  const frame = etcd.TxnRequest.frame({ success: [{ requestTxn: { failure: [put] } }] });
  const nested = etcd.TxnRequest.decode(bodyOf(frame)).success[0]?.requestTxn;
  assert.deepEqual(nested?.failure[0]?.requestPut?.key, Buffer.from("k"));
  assert.deepEqual(etcd.TxnRequest.decode(new Uint8Array(0)).success, []);
});

test("etcd messages: a truncated message is refused", () => {
  assert.throws(() => etcd.PutRequest.decode(Buffer.from("0a0561", "hex")), /unexpected EOF/u);
});

test("etcd messages: zero values are omitted, but an empty nested message is encoded", () => {
  const kv = { ...etcd.KeyValue.zero, key: Buffer.from("a") };
  const reply = { ...etcd.WatchResponse.zero, header: {}, events: [{ type: 0, kv }] };
  assert.equal(bodyOf(etcd.WatchResponse.frame(reply)).toString("hex"), "0a005a0512030a0161");
});

const decode = <T>(type: etcd.Message<T>, hex: string): T =>
  type.decode(Buffer.from(hex.replaceAll(" ", ""), "hex"));

test("etcd messages: a known field with the wrong wire type is refused with etcd's error text", () => {
  const message = "proto: wrong wireType = 0 for field Value";
  assert.throws(() => decode(etcd.PutRequest, "0a0161 1001"), { message });
  assert.throws(() => decode(etcd.TxnRequest, "1204 1202 2200"), /= 2 for field PrevKv$/u);
  assert.throws(() => decode(etcd.PutRequest, "0000"), /PutRequest: illegal tag 0/u);
});

test("etcd messages: the last value of a oneof replaces all earlier values", () => {
  const get = { ...etcd.RangeRequest.zero, key: Buffer.from("b") };
  const step = { ...etcd.RequestOp.zero, requestRange: get };
  assert.deepEqual(decode(etcd.RequestOp, "12030a0161 0a030a0162"), step);
  assert.deepEqual(decode(etcd.RequestOp, "0a021805 0a030a0162"), step);
  assert.deepEqual(decode(etcd.Compare, "2005 3000"), etcd.Compare.zero);
  assert.equal(decode(etcd.WatchRequest, "0a00 1a00").createRequest, null);
});

test("etcd messages: when a field occurs twice, scalars are replaced, messages merged and lists concatenated", () => {
  assert.deepEqual(decode(etcd.PutRequest, "120161 2001 1200 2000"), etcd.PutRequest.zero);
  const { leader } = decode(etcd.ResignRequest, "0a021807 0a022009");
  assert.deepEqual([leader?.rev, leader?.lease], [7, "9"]);
  assert.deepEqual(decode(etcd.WatchCreateRequest, "2801 2a020007 2801").filters, [1, 0, 7, 1]);
});

test("etcd messages: varints may be padded, and unknown fields and groups are skipped", () => {
  const padded = "8a808080808080808000 81808080808080808000 61 1883808000";
  const unknown = "7801 7a0100 7d00000000 790000000000000000 7b 7b 0801 7c 7c";
  const expected = { ...etcd.RangeRequest.zero, key: Buffer.from("a"), limit: 3 };
  assert.deepEqual(decode(etcd.RangeRequest, padded + unknown), expected);
  assert.equal(decode(etcd.RangeRequest, "28 8280808010").sortOrder, 2);
  assert.throws(() => decode(etcd.RangeRequest, `18${"80".repeat(10)}00`), /integer overflow/u);
});
