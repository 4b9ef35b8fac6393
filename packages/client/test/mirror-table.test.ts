import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { SeededRandom } from "@quorate/wire/random";
import type { Decoder } from "../src/recipes/decoder.ts";
import { MirrorTable } from "../src/recipes/mirror-table.ts";
import { SortedView } from "../src/recipes/sorted-view.ts";
import { storedRecord } from "../src/values/stored-record.ts";

test("sorted view: equals a fresh sort after any changes, and leaves earlier lists alone", () => {
  const random = new SeededRandom("sorted view");
  const rows = new Map<string, number>();
  const view = new SortedView(rows, (row) => (row % 5 === 0 ? undefined : row));
  for (let round = 0; round < 500; round++) {
    const earlier = view.items();
    const copy = [...earlier];
    for (let count = random.below(round % 10 === 0 ? 100 : 6); count > 0; count--) {
      const id = String(random.below(200));
      if (random.below(3) === 0) rows.delete(id);
      else rows.set(id, random.below(1_000_000));
      view.recordChange(id);
    }
    const sorted = [...rows].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row);
    assert.deepEqual(
      view.items(),
      sorted.filter((row) => row % 5 !== 0),
    );
    assert.equal(view.items(), view.items());
    assert.ok(Object.isFrozen(view.items()));
    assert.deepEqual(earlier, copy);
  }
});

test("sorted view: looks only at the changed row, and forgets changes that nobody reads", () => {
  const rows = new Map(Array.from({ length: 1000 }, (_, n) => [String(n), n]));
  let lookCount = 0;
  const view = new SortedView(rows, (row) => {
    lookCount++;
    return row;
  });
  view.items();
  view.recordChange("7");
  view.items();
  assert.equal(lookCount, 1001);
  for (let n = 0; n < 1000; n++) view.recordChange(`gone/${n}`);
  view.items();
  assert.equal(lookCount, 2001);
});

test("mirror table: entries are plain frozen objects that share their getters, but no bytes", async () => {
  const table = new MirrorTable((record) => record.value, null);
  const entryOf = async (key: string) => {
    const bytes = Buffer.from(key);
    const revisions = { createRevision: 1, modRevision: 1, version: 1 };
    const stored = storedRecord({ key: bytes, value: bytes, ...revisions, lease: null });
    const row = await table.decodeRow(stored);
    assert.ok("value" in row);
    return row;
  };
  const [a, b] = [await entryOf("a"), await entryOf("b")];
  assert.deepEqual(
    Object.getOwnPropertyDescriptor(a, "value"),
    Object.getOwnPropertyDescriptor(b, "value"),
  );
  assert.deepEqual(
    Object.getOwnPropertyDescriptor(a, "record"),
    Object.getOwnPropertyDescriptor(b, "record"),
  );
  a.value.fill(0);
  a.record.value.fill(0);
  assert.deepEqual(a, { key: "a", value: Uint8Array.of(97), record: a.record });
  assert.equal(a.record.text(), "a");
  assert.ok(Object.isFrozen(a));
});

test("mirror table: an entry reads the same through a proxy, an heir or a copy of its descriptors", async () => {
  const bytes = Buffer.from("1");
  const revisions = { createRevision: 1, modRevision: 1, version: 1 };
  const stored = storedRecord({ key: bytes, value: bytes, ...revisions, lease: null });
  const decoders: Decoder<unknown>[] = [(one) => one, (one) => one.value, (one) => one.json()];
  for (const decode of decoders) {
    const entry = await new MirrorTable(decode, null).decodeRow(stored);
    assert.ok("value" in entry);
    const views = [
      new Proxy(entry, {}),
      Object.create(entry),
      Object.defineProperties({}, Object.getOwnPropertyDescriptors(entry)),
    ] as (typeof entry)[];
    for (const { key, value, record } of views) assert.deepEqual({ key, value, record }, entry);
    assert.deepEqual(Reflect.ownKeys({ ...entry }), ["key", "value", "record"]);
    assert.match(inspect(new Proxy(entry, {})), /record/u);
  }
});
