import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyRange, LogEntry, Operation, SessionOperation } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { simulate } from "../../../sim/src/campaign/simulation.ts";
import { encodeCommand, mayWriteManyKeys } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { NEWEST_LEVEL, type StoreLevel } from "../../src/kv/primitives/features.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { WORK_BUDGET_PER_TURN } from "../../src/ports/work.ts";
import {
  unconditional,
  first,
  inBatches,
  keyAt,
  nested,
  NO_BYTES,
  put,
  read,
  remove,
  times,
} from "../limits/operations.ts";
import { comparable } from "./generated/comparable.ts";
import { generateRun } from "./generated/generated-run.ts";
import { LastCommand, StoreNode } from "./generated/store-node.ts";
import { readAll, restoreInto } from "./store-under-test.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";

const EVERYTHING: KeyRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** What readers, watches, the status and a backup learn from a store. */
function visibleState(store: KvStateMachine): unknown {
  const { revision, keyCount, payloadBytes, changes } = store;
  const part = store.readRange(read(EVERYTHING));
  const kvs = "kvs" in part ? part.kvs : [];
  const backup = new KvStateMachine(new LastCommand());
  restoreInto(backup, readAll(store.view("current"), 65_536), 65_536, "storeOnly");
  restoreInto(backup, readAll(store.view(), 65_536), 65_536, "storeOnly");
  return comparable({
    numbers: [revision, keyCount, payloadBytes, store.supersededBytes, changes.end],
    nextChange: changes.placeOf(revision + 2),
    hashes: [store.viewHash(), backup.stateHash()],
    records: kvs.map((record) => [record, store.get(record.key)]),
    count: store.readRange(read(EVERYTHING, { countOnly: true })),
    leases: store.leases().map(({ id }) => store.leaseOf(id, true)),
  });
}

/** Two stores with one log. One applies each entry whole, and the other in parts. */
class StorePair {
  readonly whole = new StoreNode({ below: () => 0 }).store;
  readonly parts = new StoreNode({ below: () => 0 }).store;
  partWork: number | undefined;
  /** Whether all that is visible is compared between parts, which takes long in a large store. */
  isObserved = false;
  between = (): void => undefined;
  /** The work of each part of the last entry, and then of applying it. */
  works: number[] = [];
  clusterTimeMs = 0;
  #index = 0;

  play(entry: LogEntry): KvResult {
    const { whole, parts } = this;
    const hash = parts.stateHash();
    const { leaseCount } = parts;
    let before: unknown;
    this.works = [];
    let { work } = parts;
    while (parts.prepare(entry, this.partWork)) {
      this.works.push(parts.work - work);
      assert.equal(parts.stateHash(), hash);
      // Each lease that expires is a revision of its own.
      if (this.isObserved && parts.leaseCount === leaseCount) {
        assert.deepEqual(visibleState(parts), (before ??= visibleState(whole)));
      }
      this.between();
      work = parts.work;
    }
    const result = parts.apply(entry);
    this.works.push(parts.work - work);
    assert.deepEqual(comparable(result), comparable(whole.apply(entry)));
    assert.equal(parts.stateHash(), whole.stateHash());
    return result;
  }

  entryOf(command: KvCommand, session: SessionOperation | null = null): LogEntry {
    const data = encodeCommand(command, { clusterTimeMs: this.clusterTimeMs, session });
    return { index: ++this.#index, term: 1, kind: "command", data };
  }

  apply(command: KvCommand, session: SessionOperation | null = null): KvResult {
    return this.play(this.entryOf(command, session));
  }

  load(operations: readonly Operation[], size?: number): void {
    for (const transaction of inBatches(operations, size)) this.apply({ kind: "txn", transaction });
  }
}

function upgraded(): StorePair {
  const twins = new StorePair();
  twins.apply({ kind: "upgrade", level: NEWEST_LEVEL });
  return twins;
}

test("applying each log entry in small increments gives the same results and state hashes as applying the entry all at once", () => {
  let pauses = 0;
  for (let seed = 1; seed <= (IS_LONG ? 300 : 10); seed++) {
    const random = new SeededRandom(`split ${seed}`);
    const level = random.pick<StoreLevel>([2, 3, NEWEST_LEVEL, NEWEST_LEVEL]);
    const twins = new StorePair();
    twins.partWork = 1;
    twins.isObserved = seed % 3 === 0;
    twins.between = () => {
      pauses += 1;
      twins.parts.sweep();
    };
    for (const step of generateRun(random, { requests: 300, level }).steps) {
      // Leaves compacted history for the sweep between the parts.
      twins.parts.holdChanges(random.pick([0, 0, Infinity]));
      if ("entry" in step) twins.play(step.entry);
    }
  }
  assert.ok(pauses > 1000, `${pauses} pauses`);
});

test("incremental apply: large reads of a past revision run in small steps", () => {
  const twins = upgraded();
  const range = first("k", 30_000);
  twins.load([put(keyAt("k", 7))]);
  twins.apply({ kind: "openSession", ttlMs: 60_000, sessionId: 2 ** 52 + 1 });
  const session = { sessionId: 2 ** 52 + 1, serial: 1, ackedBelow: 1 };
  const current: KvCommand = { kind: "txn", transaction: nested(times(30, () => read(range))) };
  const original = twins.apply(current, session);
  assert.equal(original.kind, "txnAnswer");
  twins.load(times(30_000, (at) => put(keyAt("k", at))));
  const past = nested(times(30, () => read(range, { revision: 1 })));
  for (const [command, of] of [
    [{ kind: "txn", transaction: past }, null],
    [current, session],
  ] as const) {
    const estimate = twins.parts.workEstimate().ofTransaction(command.transaction, of);
    const result = twins.apply(command, of);
    if (of !== null) assert.deepEqual(result, original);
    const { works } = twins;
    assert.ok(works.length > 15 && Math.max(...works) < 0.27 * WORK_BUDGET_PER_TURN, works.join());
    assert.ok(works.reduce((sum, work) => sum + work) <= estimate);
  }
});

test("incremental apply: a range sorted by value comes out in the right order even if compaction runs during the sort", () => {
  const twins = upgraded();
  const random = new SeededRandom("sort");
  const ranks = times(200, () => random.below(20));
  const valueOf = (at: number): Uint8Array => new Uint8Array(20_000).fill(ranks[at] ?? 0, 19_000);
  const garbage = (at: number): Operation => put(keyAt("g", at), new Uint8Array(30_000).fill(255));
  twins.load(
    ranks.flatMap((_, at) => [put(keyAt("k", at), valueOf(at)), garbage(at)]),
    40,
  );
  twins.parts.holdChanges(0);
  twins.load([remove(first("g", 200))]);
  twins.load([put(keyAt("z", 0))]);
  twins.apply({ kind: "compact", revision: twins.parts.revision });
  twins.partWork = 1;
  let pauses = 0;
  twins.between = () => {
    // The scan of the first range has ended by then.
    if (++pauses < 500) return;
    twins.parts.holdChanges(pauses - 100);
    twins.parts.sweep();
  };
  for (const [sortOrder, limit] of [
    ["ascend", 0],
    ["descend", 70],
    ["ascend", 1],
  ] as const) {
    const sorted = read(first("k", 200), { sortTarget: "value", sortOrder, limit, keysOnly: true });
    const result = twins.apply({ kind: "txn", transaction: unconditional(sorted) });
    const [answer] = result.kind === "txnAnswer" ? result.answer.responses : [];
    assert.ok(answer?.kind === "range");
    const direction = sortOrder === "ascend" ? 1 : -1;
    const order = [...ranks.keys()].sort((a, b) => direction * ((ranks[a] ?? 0) - (ranks[b] ?? 0)));
    const expected = order.slice(0, limit > 0 ? limit : undefined).map((at) => keyAt("k", at));
    assert.deepEqual(comparable(answer.kvs.map(({ key }) => key)), comparable(expected));
    assert.ok(Math.max(...twins.works) < WORK_BUDGET_PER_TURN / 2);
  }
  assert.ok(!twins.parts.isSweepBehind);
});

test("when loading a snapshot interrupts a transaction, the store can apply that transaction again from the start", () => {
  const twins = upgraded();
  const { parts } = twins;
  twins.load(times(100, (at) => put(keyAt("k", at))));
  const transaction = unconditional(
    put(keyAt("k", 1)),
    remove(first("j", 1)),
    read(first("k", 100)),
  );
  const entry = twins.entryOf({ kind: "txn", transaction });
  for (let count = 0; count < 20; count++) assert.ok(parts.prepare(entry, 1));
  assert.ok(!parts.isMidEntry);
  restoreInto(parts, readAll(parts.snapshot()), 65_536, "storeOnly");
  assert.equal(twins.play(entry).revision, 2);
});

const REMOVALS: Readonly<Record<string, KvCommand>> = {
  delete: {
    kind: "txn",
    transaction: unconditional(put(keyAt("a", 0)), remove(first("k", 20_000))),
  },
  revocation: { kind: "leaseRevoke", leaseId: "1" },
  expiry: { kind: "maintain", compactRevision: 0, check: null },
};

/** A store whose keys belong to one lease, which has expired. */
function leased(count: number, keyBytes?: number): StorePair {
  const twins = upgraded();
  twins.apply({ kind: "leaseGrant", leaseId: "1", ttlMs: 5000 });
  const keyOf = (at: number): Uint8Array => keyAt("k", (at * 7919) % count, keyBytes);
  twins.load(
    times(count, (at) => put(keyOf(at), NO_BYTES, { lease: "1" })),
    500,
  );
  twins.clusterTimeMs = 5000;
  return twins;
}

for (const [name, command] of Object.entries(REMOVALS)) {
  test(`incremental apply: the store splits the ${name} of 6,000 leased keys into small steps`, () => {
    const twins = leased(6000, 1024);
    twins.apply(command);
    assert.ok(twins.parts.keyCount <= 1);
    assert.ok(Math.max(...twins.works) < WORK_BUDGET_PER_TURN / 2, twins.works.join());
  });

  test(`incremental apply: a partly applied ${name} is invisible to readers, and a snapshot restore discards it`, () => {
    const twins = leased(600);
    const { parts, whole } = twins;
    const entry = twins.entryOf(command);
    const snapshot = readAll(whole.view());
    const { work } = parts;
    while (parts.work < work + 20_000) assert.ok(parts.prepare(entry, 1000));
    restoreInto(parts, snapshot, 65_536, "storeOnly");
    restoreInto(whole, snapshot, 65_536, "storeOnly");
    twins.partWork = 4000;
    twins.isObserved = true;
    twins.play(entry);
    assert.ok(twins.works.length > 5);
    assert.deepEqual(visibleState(parts), visibleState(whole));
  });
}

test("incremental apply: a command writes nothing if its session or serial number is rejected", () => {
  const twins = leased(10);
  twins.partWork = 1;
  const sessionId = 2 ** 52 + 1;
  twins.apply({ kind: "openSession", ttlMs: 60_000, sessionId });
  const kindOf = (command: KvCommand, serial: number, ackedBelow: number): string =>
    twins.apply(command, { sessionId, serial, ackedBelow }).kind;
  const write: KvCommand = { kind: "txn", transaction: unconditional(put(keyAt("a", 0))) };
  const revocation: KvCommand = { kind: "leaseRevoke", leaseId: "1" };
  const full = 5 + LIMITS.sessionWrites.value;
  for (let serial = 5; serial < full; serial++) assert.equal(kindOf(write, serial, 5), "txnAnswer");
  assert.equal(kindOf(revocation, full, 5), "sessionFull");
  assert.equal(kindOf(write, full, 7), "txnAnswer");
  assert.ok(twins.works.length > 3, "acknowledging makes room for staged writes too");
  assert.equal(kindOf(revocation, 4, 1), "serialDropped");
  assert.equal(kindOf(revocation, full, 7), "invalid");
  twins.clusterTimeMs += 60_001;
  assert.equal(kindOf(revocation, full + 2, full + 2), "sessionExpired");
});

test("incremental apply: a simulated cluster stays correct when nodes pause as often as possible while applying an entry", async () => {
  let pauses = 0;
  class PausingMachine extends KvStateMachine {
    #parts = 0;

    override get work(): number {
      return super.work + WORK_BUDGET_PER_TURN * this.#parts;
    }

    override prepare(entry: LogEntry): boolean {
      if (!super.prepare(entry, 1)) return false;
      this.#parts += 1;
      if (mayWriteManyKeys(entry.data)) pauses += 1;
      return true;
    }
  }
  const parts = { createStateMachine: () => new PausingMachine() };
  for (let seed = 1; seed <= (IS_LONG ? 40 : 2); seed++) {
    const overrides = { sizes: { "store-users": 3 } };
    const { failure } = await simulate(seed, { parts, overrides });
    assert.equal(failure, null, `seed ${seed}`);
  }
  assert.ok(pauses > 100, `${pauses} pauses`);
});
