import assert from "node:assert/strict";
import { test } from "node:test";
import { type Operation, markLasting } from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { bytes } from "./store-under-test.ts";

const VALUE_BYTES = 8000;
const valueOf = (seed: number, size = VALUE_BYTES) => new Uint8Array(size).fill(1 + (seed % 255));

function put(key: string, value: Uint8Array, ignoreValue = false): Operation {
  const flags = { ignoreValue, ignoreLease: false, prevKv: false };
  return { kind: "put", key: bytes(key), value, lease: null, ...flags };
}

function txn(...success: Operation[]): KvCommand {
  return { kind: "txn", transaction: { compare: [], success, failure: [] } };
}

function newStore(): KvStateMachine {
  const store = new KvStateMachine();
  const data = encodeCommand({ kind: "upgrade", level: NEWEST_LEVEL });
  store.apply({ index: 1, term: 1, kind: "command", data });
  return store;
}

test("values that share an entry do not keep it in memory, whatever their size", () => {
  for (const size of [10, 4095, 4096, 8001, 70_000]) {
    const store = newStore();
    const data = markLasting(
      encodeCommand(txn(put("a", valueOf(1, size)), put("b", valueOf(2, size)))),
    );
    store.apply({ index: 2, term: 1, kind: "command", data });
    data.fill(0);
    assert.deepEqual(store.read(bytes("a"))?.value, valueOf(1, size));
    assert.equal(store.bulkyBytes, size < 4096 ? 0 : 2 * (1 + size));
    store.snapshot().release();
    assert.equal(store.bulkyBytes, 0);
  }
});

test("a transaction's value that fills its entry is borrowed once, also if a later put keeps it", () => {
  const store = newStore();
  const value = valueOf(1, 100_000);
  for (const [at, step] of [put("a", value), put("a", new Uint8Array(0), true)].entries()) {
    const data = markLasting(encodeCommand(txn(step)));
    store.apply({ index: 2 + at, term: 1, kind: "command", data });
    assert.equal(store.borrowedBytes, 1 + value.length);
  }
});
