import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type Operation, markLasting, unpackRecords } from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { test as sceneTest } from "../applications/scene.ts";
import { bytes, rangeAt, readAll } from "./store-under-test.ts";

const VALUE_BYTES = 8000;
const valueOf = (seed: number, size = VALUE_BYTES) => new Uint8Array(size).fill(1 + (seed % 255));

function put(key: string, value: Uint8Array, ignoreValue = false): Operation {
  const flags = { ignoreValue, ignoreLease: false, prevKv: false };
  return { kind: "put", key: bytes(key), value, lease: null, ...flags };
}

function txn(...success: Operation[]): KvCommand {
  return { kind: "txn", transaction: { compare: [], success, failure: [] } };
}

/** A store that shares memory with its log, beside one that has no log. */
class Stores {
  readonly sharing = new KvStateMachine();
  readonly copying = new KvStateMachine();
  readonly log: Uint8Array[] = [];
  #index = 0;

  constructor() {
    this.sharing.hasLog = true;
    this.apply({ kind: "upgrade", level: NEWEST_LEVEL });
  }

  apply(command: KvCommand): void {
    const entry = { index: ++this.#index, term: 1, kind: "command" } as const;
    const data = encodeCommand(command);
    this.log.push(data);
    assert.deepEqual(
      this.sharing.apply({ ...entry, data }),
      this.copying.apply({ ...entry, data: data.slice() }),
    );
  }

  /** Overwrites the discarded entries, which shows in any value that still refers to them. */
  compactLog(count = this.log.length): void {
    this.sharing.onLogCompacted();
    while (this.sharing.sweep());
    for (const data of this.log.splice(0, count)) data.fill(0);
  }

  assertEqual(): void {
    const all = { ...rangeAt("a", 0), rangeEnd: bytes("z"), wantsPacked: true } as const;
    const [one, other] = [this.sharing, this.copying].map((store) => {
      const part = store.readRange(all);
      assert.ok(!("code" in part));
      const records = part.packed === undefined ? part : unpackRecords(part.packed);
      return [records, store.stateHash(), Buffer.from(readAll(store.view()))];
    });
    assert.deepEqual(one, other);
  }
}

test("deferred copies: a store is the same with and without them, whenever its log is compacted", async () => {
  const key = fc.constantFrom("a", "bb", "ccc", "dddd");
  const size = fc.constantFrom(10, 4095, 4096, 8001, 70_000);
  const action = fc.constantFrom("put", "txn", "touch", "delete", "forget", "begin", "end");
  await fc.assert(
    fc.property(fc.array(fc.tuple(action, key, size), { size: "large" }), (steps) => {
      const stores = new Stores();
      const read: [Uint8Array | undefined, Uint8Array | undefined][] = [];
      let coveredCount = 0;
      for (const [at, [what, name, sizeBytes]] of steps.entries()) {
        const value = valueOf(at, sizeBytes);
        if (what === "put") stores.apply({ kind: "put", key: bytes(name), value });
        if (what === "txn") stores.apply(txn(put(name, value), put(`${name}+`, valueOf(at + 1))));
        if (what === "touch") stores.apply(txn(put(name, new Uint8Array(0), true)));
        if (what === "delete") stores.apply({ kind: "delete", key: bytes(name) });
        if (what === "forget") {
          stores.apply({ kind: "maintain", compactRevision: stores.sharing.revision, check: null });
        }
        // Without an "end", this is a snapshot that failed.
        if (what === "begin") {
          stores.sharing.snapshot().release();
          coveredCount = stores.log.length;
        }
        if (what === "end") {
          stores.compactLog(coveredCount);
          coveredCount = 0;
        }
        read.push([stores.sharing, stores.copying].map((s) => s.read(bytes(name))?.value) as never);
      }
      stores.assertEqual();
      for (const [one, other] of read) assert.deepEqual(one, other);
    }),
    { numRuns: 40 },
  );
});

test("deferred copies: they are counted while the store holds them, and wait for the log's compaction", () => {
  const stores = new Stores();
  const { sharing, copying } = stores;
  stores.apply(txn(put("a", valueOf(1)), put("b", valueOf(2)), put("c", valueOf(3, 4095))));
  assert.deepEqual([sharing.uncopiedBytes, copying.uncopiedBytes], [2 * (1 + VALUE_BYTES), 0]);
  stores.apply({ kind: "delete", key: bytes("a") });
  stores.apply({ kind: "delete", key: bytes("c") });
  stores.apply({ kind: "maintain", compactRevision: sharing.revision, check: null });
  while (sharing.sweep());
  assert.equal(sharing.uncopiedBytes, 1 + VALUE_BYTES);
  sharing.snapshot().release();
  assert.deepEqual([sharing.uncopiedBytes, sharing.sweep()], [0, false]);
  sharing.onLogCompacted();
  assert.equal(sharing.sweep(), true);
});

test("deferred copies: an open backup does not hold them up, and reads the same values", () => {
  const stores = new Stores();
  stores.apply(txn(put("a", valueOf(1)), put("b", valueOf(2))));
  const [one, other] = [stores.sharing.view(), stores.copying.view()];
  stores.apply({ kind: "put", key: bytes("a"), value: valueOf(3) });
  stores.sharing.snapshot().release();
  stores.compactLog();
  assert.deepEqual(readAll(one), readAll(other));
  stores.assertEqual();
});

test("a transaction's value that fills its entry is borrowed once, also if a later put keeps it", () => {
  const store = new Stores().copying;
  const value = valueOf(1, 100_000);
  for (const [at, step] of [put("a", value), put("a", new Uint8Array(0), true)].entries()) {
    const data = markLasting(encodeCommand(txn(step)));
    store.apply({ index: 2 + at, term: 1, kind: "command", data });
    assert.equal(store.borrowedBytes, 1 + value.length);
  }
});

sceneTest("deferred copies: no member refers to its log after a snapshot", async (scene) => {
  const snapshots = {
    logBytes: 1e9,
    pieceMaxBytes: 4000,
    sendBytesPerSecond: 1e7,
    corruptionChance: 0,
  };
  const cluster = await scene.cluster({ snapshots });
  const { client } = scene.program("writer", { endpoints: cluster.endpoints });
  const keys = Array.from({ length: 60 }, (_, at) => `key-${at}`);
  await scene.until(Promise.all(keys.map((key, at) => client.put(key, valueOf(at)))));
  await scene.runFor(500);
  const nodes = cluster.servers.map((server) => server.servingNode?.assembly ?? assert.fail());
  const entries = nodes.flatMap(({ driver, store }) => {
    assert.ok(store.uncopiedBytes > keys.length * VALUE_BYTES);
    const indexes = Array.from({ length: driver.lastApplied }, (_, at) => at + 1);
    return indexes.map((index) => driver.entryAt(index)?.data ?? assert.fail());
  });
  for (const { driver } of nodes) driver.takeSnapshot();
  await scene.runFor(2000);
  for (const data of entries) data.fill(0);
  for (const { store } of nodes) {
    for (const [at, key] of keys.entries()) {
      assert.deepEqual(store.read(bytes(key))?.value, valueOf(at));
    }
  }
});
