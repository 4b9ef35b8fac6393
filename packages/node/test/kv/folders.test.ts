import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyRange } from "@quorate/wire";
import { keyAfterPrefix } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import type { FolderPage, FolderSelection } from "../../src/kv/mvcc/folders.ts";
import { bytes, copyOf, storeAt, type StoreUnderTest } from "./store-under-test.ts";

type Totals = Map<string, [keyCount: number, sizeBytes: number]>;

function under(prefix: string, depth: number, withSizes: boolean): FolderSelection {
  const rangeEnd = keyAfterPrefix(bytes(prefix)) ?? Uint8Array.of(0);
  const key = prefix === "" ? Uint8Array.of(0) : bytes(prefix);
  return { key, rangeEnd, prefixBytes: prefix.length, depth, withSizes };
}

function pagesOf(store: StoreUnderTest, selection: FolderSelection, revision = 0): FolderPage[] {
  const pages: FolderPage[] = [];
  for (let rest: KeyRange | null = selection; rest !== null; rest = pages.at(-1)?.rest ?? null) {
    const page = store.machine.readFolders({ ...selection, ...rest }, revision);
    assert.ok(!("code" in page), JSON.stringify(page));
    pages.push(page);
  }
  return pages;
}

function add(totals: Totals, name: string, keyCount: number, sizeBytes: number): void {
  const [keys, size] = totals.get(name) ?? [0, 0];
  totals.set(name, [keys + keyCount, size + sizeBytes]);
}

function totalsOf(pages: readonly FolderPage[]): Totals {
  const totals: Totals = new Map();
  for (const { name, keyCount, sizeBytes } of pages.flatMap(({ entries }) => entries)) {
    add(totals, Buffer.from(name).toString(), keyCount, sizeBytes);
  }
  return totals;
}

test("folders: counts and sizes match the keys of any revision, at any depth and prefix", () => {
  const random = new SeededRandom("folders");
  let store = storeAt(4);
  const keys = new Map<string, string>();
  let past = { revision: 0, keys };
  for (let step = 1; step <= 6000; step++) {
    const parts = Array.from({ length: 1 + random.below(7) }, () =>
      random.pick(["a", "b", "-", "0", "/", "/"]),
    );
    const key = parts.join("");
    if (random.chance(0.3)) {
      store.delete(key);
      keys.delete(key);
    } else {
      keys.set(key, "v".repeat(random.below(9)));
      store.put(key, keys.get(key) ?? "");
    }
    if (step === 4000) store = copyOf(store);
    if (step % 50 !== 0) continue;
    const now = { revision: store.machine.revision, keys: new Map(keys) };
    const read = step > 50 && random.chance(0.5) ? past : now;
    const prefix = random.pick(["", "", "a", "a/", "/", "b/a"]);
    const [depth, withSizes] = [random.below(4), random.chance(0.5)];
    const folder = new RegExp(`^.{${Math.max(1, prefix.length)}}(?:[^/]*/){${depth}}`, "u");
    const expected: Totals = new Map();
    for (const [one, value] of [...read.keys].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
      const name = (depth > 0 ? folder.exec(one)?.[0] : undefined) ?? one;
      if (one.startsWith(prefix)) add(expected, name, 1, withSizes ? (one + value).length : 0);
    }
    const pages = pagesOf(store, under(prefix, depth, withSizes), read.revision);
    assert.deepEqual([...totalsOf(pages)], [...expected], `step ${step}`);
    past = now;
  }
});

test("folders: a large folder is read in bounded pages, and counted again without visiting its keys", () => {
  const store = storeAt(4);
  for (let number = 10_000; number < 60_000; number++) store.put(`big/${number}`, "v");
  const workOf = (withSizes: boolean): { work: number; pageCount: number } => {
    const before = store.machine.work;
    const pages = pagesOf(store, under("", 1, withSizes));
    assert.deepEqual([...totalsOf(pages)], [["big/", [50_000, withSizes ? 500_000 : 0]]]);
    return { work: store.machine.work - before, pageCount: pages.length };
  };
  for (const withSizes of [true, false]) {
    const { work, pageCount } = workOf(withSizes);
    assert.ok(pageCount > 1 && work / pageCount < 35_000, `${work} in ${pageCount} pages`);
  }
  assert.ok(workOf(false).work < 1000);
});

test("folders: keys outside the range are not counted, since only the range is authorized", () => {
  const store = storeAt(4);
  for (const key of ["a/1", "a/2", "a/3"]) store.put(key, "v");
  for (const withSizes of [false, true]) {
    const selection = { ...under("", 1, withSizes), key: bytes("a/2"), rangeEnd: bytes("a/3") };
    assert.deepEqual([...totalsOf(pagesOf(store, selection))], [["a/", [1, withSizes ? 4 : 0]]]);
    const oneKey = { ...selection, rangeEnd: new Uint8Array(0) };
    assert.deepEqual([...totalsOf(pagesOf(store, oneKey))], []);
  }
});

test("folders: a compacted revision is refused", () => {
  const store = storeAt(4);
  for (const key of ["a/1", "a/2", "a/3"]) store.put(key, "v");
  store.apply({ kind: "compact", revision: store.machine.revision });
  const page = store.machine.readFolders(under("", 1, false), 1);
  assert.equal("code" in page && page.code, "compacted");
});
