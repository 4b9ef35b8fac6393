import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistoryCursor, Principal, RecordedChange } from "@quorate/wire";
import { ENTRY_DATA_MAX_BYTES, LIMITS } from "@quorate/wire";
import { Authors, AUTHOR_TABLE_CAPACITY } from "../../src/kv/state/authors.ts";
import { decodeCommand, encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { wallClockOf } from "../../src/kv/commands/time-codec.ts";
import type { ChangeSelection } from "../../src/kv/mvcc/change-lister.ts";
import { STAMP_TIME_MAX_MS } from "../../src/kv/primitives/stamp.ts";
import { WORK_BUDGET_PER_TURN } from "../../src/ports/work.ts";
import { bytes, copyOf, storeAt, type StoreUnderTest } from "./store-under-test.ts";

const NOON = Date.UTC(2026, 0, 1, 12);
const NO_BYTES = new Uint8Array(0);
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const WHOLE = {
  ...ALL,
  fromRevision: 0,
  toRevision: 0,
  limit: 0,
  isOldestFirst: false,
  cursor: null,
};

const userIn = ({ machine }: StoreUnderTest, name: string): Principal => ({
  kind: "user",
  name,
  credential: { kind: "password", version: machine.access.passwordOf(name)?.version ?? 0 },
});
const put = (key: string) => ({ kind: "put", key: bytes(key), value: bytes("v") }) as const;
const only = (key: string) => ({ key: bytes(key), rangeEnd: NO_BYTES });

function txn(keys: readonly string[], lease: string | null = null): KvCommand {
  const choices = { lease, ignoreValue: false, ignoreLease: false, prevKv: false };
  const success = keys.map((key) => ({ ...put(key), ...choices }));
  return { kind: "txn", transaction: { compare: [], success, failure: [] } };
}

/** Applies a command `second` seconds after noon, in the smallest parts. */
function applyAt(
  store: StoreUnderTest,
  second: number,
  command: KvCommand,
  principal: Principal | null = null,
): void {
  const times = { clusterTimeMs: Math.max(0, second) * 1000, proposedAtMs: NOON + second * 1000 };
  const data = encodeCommand(command, { ...times, session: null, principal });
  const entry = { index: ++store.index, term: 1, kind: "command", data } as const;
  while (store.machine.prepare(entry, 1));
  store.machine.apply(entry);
}

function timedStore(): StoreUnderTest {
  const store = storeAt(7);
  applyAt(store, 0, { kind: "upgrade", level: 8 });
  return store;
}

function partOf({ machine }: StoreUnderTest, selection: Partial<ChangeSelection>) {
  const part = machine.history.list({ ...WHOLE, ...selection });
  assert.ok(!("code" in part));
  return part;
}

function lineOf({ kv, timeMs, user: name }: RecordedChange): string {
  const second = timeMs === null ? null : (timeMs - NOON) / 1000;
  return `${kv.version === 0 ? "-" : "+"}${Buffer.from(kv.key).toString()} ${second} ${name}`;
}

function linesOf(store: StoreUnderTest, selection: Partial<ChangeSelection> = {}): string[] {
  return partOf(store, { isOldestFirst: true, ...selection }).changes.map(lineOf);
}

test("key history: the timestamp and author of every kind of change survive snapshots and compaction", () => {
  const store = storeAt(7);
  store.put("old", "v");
  applyAt(store, 0, { kind: "upgrade", level: 8 });
  const changes = ["ann", "bob"].map(
    (name) => ({ kind: "addUser", user: name, password: "h" }) as const,
  );
  applyAt(store, 0, { kind: "changeAccess", changes });
  const [ann, bob] = [userIn(store, "ann"), userIn(store, "bob")];
  const listed = [ann, null, bob].map((principal, number) => ({
    ...put(`l${number}`),
    clusterTimeMs: 0,
    session: null,
    principal,
  }));
  applyAt(store, 1, { kind: "changes", changes: listed });
  for (const leaseId of ["a", "b"]) applyAt(store, 2, { kind: "leaseGrant", leaseId, ttlMs: 5000 });
  applyAt(store, 3, txn(["a1", "a2"], "a"), ann);
  applyAt(store, 4, txn(["b1"], "b"), { kind: "admin" });
  applyAt(store, 5, { kind: "leaseRevoke", leaseId: "a" }, bob);
  applyAt(store, 9, { kind: "maintain", compactRevision: 0, check: null });
  applyAt(store, 10, { kind: "changeAccess", changes: [{ kind: "deleteUser", user: "ann" }] });
  const kept = ["+l0 1 ann", "+l1 1 null", "+l2 1 bob"];
  const leased = [
    "+a1 3 ann",
    "+a2 3 ann",
    "+b1 4 (admin)",
    "-a1 5 bob",
    "-a2 5 bob",
    "-b1 9 null",
  ];
  for (const one of [store, copyOf(store)]) {
    assert.deepEqual(linesOf(one), ["+old null null", ...kept, ...leased]);
    applyAt(one, 11, put("new"), bob);
    applyAt(one, 12, { kind: "compact", revision: one.machine.revision });
    assert.deepEqual(linesOf(copyOf(one)), [...kept, "+old null null", "+new 11 bob"]);
    assert.deepEqual(linesOf(one, only("l0")), ["+l0 1 ann"]);
  }
});

test("key history: store format version 8 adds each change's timestamp and author to the state hash", () => {
  const hashOf = (level: number, proposedAtMs: number, principal: Principal | null): string => {
    const { machine } = storeAt(level);
    const data = encodeCommand(put("a"), {
      clusterTimeMs: 1,
      session: null,
      principal,
      proposedAtMs,
    });
    machine.apply({ index: 2, term: 1, kind: "command", data });
    return machine.stateHash();
  };
  const hashesAt = (level: number): Set<string> =>
    new Set(
      [NOON, NOON + 1, NOON + 1024].flatMap((timeMs) => [
        hashOf(level, timeMs, null),
        hashOf(level, timeMs, { kind: "admin" }),
      ]),
    );
  assert.deepEqual([hashesAt(7).size, hashesAt(8).size], [1, 6]);
});

test("key history: a command's timestamp is clamped if out of range, and omitted if the log entry has no room for it", () => {
  const timeOf = (proposedAtMs: number, command: KvCommand = put("a")): number | null => {
    const data = encodeCommand(command, { clusterTimeMs: 1, session: null, proposedAtMs });
    assert.ok(data.length <= ENTRY_DATA_MAX_BYTES);
    assert.equal(decodeCommand(data).kind, command.kind);
    return wallClockOf(data);
  };
  assert.deepEqual(
    [-5, NOON + 0.5, 2 ** 50].map((ms) => timeOf(ms)),
    [1, NOON, STAMP_TIME_MAX_MS],
  );
  const command = new Uint8Array(ENTRY_DATA_MAX_BYTES - 11);
  assert.equal(timeOf(NOON, { kind: "application", command }), null);
});

test("revisionAt: returns the revision at a given time, or an error that says how far back history goes", () => {
  const store = storeAt(7);
  store.put("old", "v");
  const found = (second: number): number | string => {
    const result = copyOf(store).machine.history.revisionAt(NOON + second * 1000);
    return typeof result === "number" ? result : `${result.code}: ${result.message}`;
  };
  assert.match(String(found(0)), /^invalid: .*finish the upgrade/u);
  applyAt(store, 0, { kind: "upgrade", level: 8 });
  for (const second of [10, 20, 20, 30]) applyAt(store, second, put("a"));
  assert.deepEqual([0, 9, 10, 19, 20, 30, 99].map(found), [1, 1, 2, 2, 4, 5, 5]);
  assert.match(
    String(found(-1)),
    /^compacted: .* back to 2026-01-01T12:00:00.000Z \(revision 1\)/u,
  );
  assert.equal(store.machine.history.oldestTimeMs, null);
  applyAt(store, 31, { kind: "compact", revision: 2 });
  assert.equal(store.machine.history.oldestTimeMs, NOON + 10_000);
  assert.deepEqual([found(10), String(found(9)).slice(0, 9)], [2, "compacted"]);
  // A leader that has not applied the upgrade yet records no time.
  store.put("a", "v");
  applyAt(store, 50, put("a"));
  assert.match(String(found(40)), /revision 6 has no time/u);
});

test("when looking up a revision by time fails, the error says whether the revisions were compacted or have no timestamps", () => {
  const store = storeAt(7);
  for (const value of ["1", "2", "3"]) store.put("old", value);
  applyAt(store, 0, { kind: "upgrade", level: 8 });
  const refusal = (): string => JSON.stringify(store.machine.history.revisionAt(NOON - 1));
  applyAt(store, 1, { kind: "compact", revision: 2 });
  assert.match(refusal(), /invalid.*times only since .*revision 3.*from 2 on/u);
  applyAt(store, 2, { kind: "compact", revision: 3 });
  assert.match(refusal(), /compacted/u);
});

test("history: reading one page of changes stays within the work budget, even in a store with 20,000 changes", () => {
  const store = timedStore();
  applyAt(store, 1, put("a"));
  for (let count = 0; count < 20_000; count++) store.put("hot", "v");
  applyAt(store, 2, put("a"));
  const walk = (selection: Partial<ChangeSelection>) => {
    const [works, revisions] = [[] as number[], [] as number[]];
    let cursor: HistoryCursor | null = null;
    do {
      const { work } = store.machine;
      const part = partOf(store, { ...selection, cursor });
      works.push(store.machine.work - work);
      revisions.push(...part.changes.map(({ kv }) => kv.modRevision));
      cursor = part.rest;
    } while (cursor !== null);
    assert.ok(Math.max(...works) < WORK_BUDGET_PER_TURN);
    return { works, revisions: selection.isOldestFirst === true ? revisions : revisions.reverse() };
  };
  for (const isOldestFirst of [true, false]) {
    const one = walk({ ...only("a"), isOldestFirst });
    assert.ok(one.works.length === 1 && (one.works[0] ?? 0) < 200);
    const prefix = walk({ key: bytes("a"), rangeEnd: bytes("b"), isOldestFirst });
    assert.ok(prefix.works.length > 1);
    assert.deepEqual(
      [one.revisions, prefix.revisions],
      [
        [1, 20_002],
        [1, 20_002],
      ],
    );
    const { revisions } = walk({ ...only("hot"), isOldestFirst });
    assert.ok(
      revisions.length === 20_000 && revisions.every((found, place) => found === place + 2),
    );
  }
});

test("key history: after a compaction, fetching the next page works in newest-first order, but fails in oldest-first order", () => {
  const store = timedStore();
  for (const [second, key] of ["c", "b", "b", "a", "d", "e"].entries()) {
    applyAt(store, second, put(key));
  }
  const backwards = partOf(store, { limit: 3 });
  const forwards = partOf(store, { limit: 1, isOldestFirst: true });
  applyAt(store, 9, { kind: "compact", revision: 6 });
  while (store.machine.sweep());
  assert.deepEqual(linesOf(store, { cursor: backwards.rest, isOldestFirst: false }), [
    "+b 2 null",
    "+c 0 null",
  ]);
  const rest = store.machine.history.list({ ...WHOLE, isOldestFirst: true, cursor: forwards.rest });
  assert.equal("code" in rest && rest.code, "compacted");
});

test("history: an arbitrary cursor returns no keys outside the requested range", () => {
  const store = timedStore();
  for (const key of ["a", "m", "z", "zz"]) applyAt(store, 1, put(key));
  applyAt(store, 2, { kind: "compact", revision: 4 });
  for (const range of [only("m"), { key: bytes("m"), rangeEnd: bytes("n") }]) {
    for (const key of [null, NO_BYTES, bytes("a"), bytes("z")]) {
      for (const isOldestFirst of [true, false]) {
        const lines = linesOf(store, {
          ...range,
          isOldestFirst,
          cursor: { revision: 9, sub: 9, key },
        });
        assert.ok(lines.every((line) => line.startsWith("+m ")));
      }
    }
  }
});

test("key history: when the table of author names is full, the names of deleted users are evicted", () => {
  assert.ok(AUTHOR_TABLE_CAPACITY > LIMITS.users.value);
  const authors = new Authors();
  const numberOf = (name: string) =>
    authors.numberOf({ name }, { hasUser: (one) => one === "ann" });
  const [ann, first] = [numberOf("ann"), numberOf("gone")];
  for (let count = 0; count < 2 * AUTHOR_TABLE_CAPACITY; count++) numberOf(`job-${count}`);
  assert.equal(authors.list().length, AUTHOR_TABLE_CAPACITY);
  assert.deepEqual([authors.nameOf(ann), authors.nameOf(first)], ["ann", null]);
  assert.notEqual(numberOf("gone"), first);
});
