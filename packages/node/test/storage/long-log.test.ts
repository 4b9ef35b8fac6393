import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { LogEntry } from "@quorate/wire";
import { configurationOf, decodeConfiguration, encodeConfiguration } from "@quorate/wire";
import type { ReadResult, Storage } from "../../src/ports/storage.ts";
import { RAFT_DEFAULTS, RaftCore, TAIL_MAX_BYTES } from "../../src/raft/index.ts";
import { assertEntries, entriesOf, persist } from "../contracts/storage.ts";
import { bootstrapped, change, flipByte, open } from "./data-place.ts";

const VOTERS = ["n1", "n2", "n3", "n4"];

/** 12 MB in three terms, with a configuration near the start. */
const LOG: readonly LogEntry[] = Array.from({ length: 120 }, (_, at) => {
  const id = { index: at + 1, term: 1 + Math.floor(at / 50) };
  if (at === 1) {
    const data = encodeConfiguration(configurationOf({ voters: VOTERS }));
    return { ...id, kind: "configuration", data };
  }
  return { ...id, kind: "command", data: Buffer.alloc(100_000 + at, `<entry ${id.index}>`) };
});

async function stored(t: TestContext, entries: readonly LogEntry[], commitIndex = entries.length) {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const hardState = { currentTerm: 3, votedFor: null, commitIndex };
  await persist(storage, { sequence: 1, hardState, entries });
  await storage.close();
  return directory;
}

function read(storage: Storage, fromIndex: number, toIndex: number): Promise<ReadResult> {
  return new Promise((resolve) => storage.readEntries(fromIndex, toIndex, resolve));
}

/** Reads until `toIndex`, or until a read fails. */
async function readAll(storage: Storage, fromIndex: number, toIndex: number) {
  const entries: LogEntry[] = [];
  while (fromIndex + entries.length <= toIndex) {
    const result = await read(storage, fromIndex + entries.length, toIndex);
    if (result instanceof Error) return { entries, error: result };
    entries.push(...result);
  }
  return { entries, error: null };
}

test("a long log: a start keeps its tail and outline, and the rest can be read", async (t) => {
  const storage = await open(await stored(t, LOG));
  const { recovered } = storage;
  const bytes = recovered.entries.reduce((sum, { data }) => sum + data.length, 0);
  assert.ok(bytes <= TAIL_MAX_BYTES && bytes > TAIL_MAX_BYTES / 2, `${bytes} bytes in memory`);
  assertEntries(recovered.entries, LOG.slice(-recovered.entries.length));
  const codec = { encode: encodeConfiguration, decode: decodeConfiguration };
  const core = new RaftCore(
    { ...RAFT_DEFAULTS, nodeId: "n1" },
    recovered,
    { below: () => 0 },
    codec,
  );
  assert.deepEqual(core.configuration.voters, VOTERS);
  assert.deepEqual(
    LOG.map(({ index }) => [core.termAt(index), core.sizeAt(index)]),
    LOG.map(({ term, data }) => [term, data.length + 32]),
  );
  assertEntries((await readAll(storage, 1, LOG.length)).entries, LOG);
  await persist(storage, { sequence: 1, hardState: null, entries: entriesOf(121, 3, 1) });
  await storage.close();
});

test("a long log: small entries count with their objects", async (t) => {
  const storage = await open(await stored(t, entriesOf(1, 1, 60_000)));
  assert.ok(storage.recovered.entries.length < TAIL_MAX_BYTES / 256);
  await storage.close();
});

test("a long log: a start keeps every entry that may be uncommitted", async (t) => {
  const storage = await open(await stored(t, LOG, 15));
  const firstIndex = storage.recovered.entries[0]?.index ?? 0;
  assert.ok(firstIndex > 1 && firstIndex <= 16, `the tail starts at ${firstIndex}`);
  await storage.close();
});

test("a long log: after a repair, the tail is the end of what remains", async (t) => {
  const directory = await stored(t, LOG);
  change(directory, "UPDATE log SET checksum = checksum + 1 WHERE idx = 110");
  const storage = await open(directory);
  assert.equal(storage.recovered.entries.at(-1)?.index, 109);
  assert.equal(storage.recovered.outline?.totals.length, 1 + 109);
  await storage.close();
});

test("a long log: a read stops before a damaged entry, and the storage goes on", async (t) => {
  const directory = await stored(t, LOG);
  const path = join(directory, "raft.db");
  // So long a run is on an overflow page, which SQLite does not keep in its cache.
  const offset = fs.readFileSync(path).indexOf("<entry 7>".repeat(880));
  const storage = await open(directory);
  flipByte(path, offset);
  const { entries, error } = await readAll(storage, 1, 20);
  assert.equal(entries.length, 6);
  assert.match(error?.message ?? "", /did not return entry 7: .*checksum.*Check the disk/u);
  assertEntries((await readAll(storage, 8, 9)).entries, LOG.slice(7, 9));
  assert.ok((await read(storage, 121, 121)) instanceof Error);
  await persist(storage, { sequence: 1, hardState: null, entries: entriesOf(121, 3, 1) });
  await storage.close();
});

test("a long log: a storage that has failed leaves no read unanswered", async (t) => {
  const failed = Promise.withResolvers<Error>();
  const directory = await stored(t, entriesOf(1, 1, 3));
  const storage = await open(directory, { onFailure: failed.resolve });
  // SQLite refuses this row, which fails the storage as an error of the disk does.
  void storage.persistAddress("n1", null as never);
  const pending = read(storage, 1, 2);
  const failure = await failed.promise;
  const results: ReadResult[] = [];
  for (const result of [pending, read(storage, 1, 2)]) void result.then((one) => results.push(one));
  await setImmediate();
  assert.deepEqual(results, [failure, failure]);
  await storage.close();
});
