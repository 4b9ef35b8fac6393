import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/node/testing";
import type { Operation } from "@quorate/wire";
import { FilterType } from "@quorate/wire/etcd";
import { SPANS_MAX } from "../../src/kv/mvcc/compacted-deletes.ts";
import { isInRange } from "../../src/kv/mvcc/key-range.ts";
import { TURN_WORK } from "../../src/ports/work.ts";
import { bytes, readAll, restoreInto } from "../kv/store-under-test.ts";
import { doing, inBatches, put, remove, times } from "../limits/operations.ts";
import { ADMIN, rangeOf } from "../security/secured-store.ts";
import { WatchedStore } from "./watched-store.ts";

class CompactedStore extends WatchedStore {
  constructor(level = 7) {
    super();
    this.do({ kind: "upgrade", level });
  }

  delete(range: string): void {
    this.txn([remove(rangeOf(range))]);
  }

  /** As the leader does by itself. */
  compact(compactRevision = this.machine.revision): void {
    this.do({ kind: "maintain", compactRevision, check: null });
  }

  /** Writes elsewhere, and compacts everything. */
  age(): void {
    for (let at = 0; at < 3; at++) this.put("~busy");
    this.compact();
  }

  restart(): void {
    restoreInto(this.machine, readAll(this.machine.snapshot(), 200));
    this.hub.restored();
  }

  /** The events of a new watch, as `REVISION put KEY`, and `compacted` if it is cancelled. */
  resume(range: string, startRevision: number, filters: number[] = []): string[] {
    const client = this.open();
    client.create(range, { startRevision, filters });
    const responses = client.read();
    client.stream.close();
    return responses.flatMap(({ compactRevision, events }) =>
      compactRevision > 0
        ? ["compacted"]
        : events.map(({ type, kv }) => {
            const key = Buffer.from(kv?.key ?? []).toString();
            return `${kv?.modRevision} ${type === 0 ? "put" : "delete"} ${key}`;
          }),
    );
  }
}

test("Watch: an idle watch resumes below an automatic compaction, but not below a client's", () => {
  const store = new CompactedStore();
  store.put("config");
  store.age();
  store.restart();
  const client = store.open();
  client.create("config", { startRevision: 3 });
  assert.deepEqual(client.lines(), ["0@5 created"]);
  store.put("config");
  assert.deepEqual(client.lines(), ["0@6 put config=v"]);
  // Go's client resumes a watch that has had no event from the revision at which it was created.
  assert.deepEqual(store.resume("config", 2), ["2 put config", "6 put config"]);
  assert.deepEqual(store.resume("config", 1), ["compacted"]);

  store.apply(ADMIN, { kind: "compact", revision: 4 });
  store.restart();
  assert.deepEqual(store.resume("config", 3), ["compacted"]);
  assert.deepEqual(store.resume("config", 4), ["6 put config"]);
});

test("Watch: a snapshot from before store level 7 proves nothing about compacted revisions", () => {
  const store = new CompactedStore(6);
  store.age();
  assert.deepEqual(store.resume("a", 2), []);
  store.restart();
  assert.deepEqual(store.resume("a", 2), ["compacted"]);
});

test("Watch: many deletes are summarized in bounded memory, at no cost to other prefixes", () => {
  const store = new CompactedStore();
  const locks = times(3 * SPANS_MAX, (at) => `l/${(at * 7919) % 100_003}`);
  const services = ["services/eu/a/1", "services/eu/c/1"];
  store.put("l/5-kept");
  for (const key of services) store.put(key);
  store.delete("services/..services0");
  const start = store.machine.revision + 1;
  for (const key of services) store.put(key);
  store.delete("services/..services0");
  for (const { success } of inBatches(locks.map((key) => put(bytes(key))))) store.txn(success);
  for (const { success } of inBatches(locks.map((key) => remove(rangeOf(key))))) store.txn(success);
  store.age();
  for (const isSwept of [false, true]) {
    if (isSwept) while (store.machine.sweep());
    else assert.ok(readAll(store.machine.snapshot()).length < 30 * SPANS_MAX);
    if (isSwept) store.restart();
    assert.deepEqual(store.resume("services/eu/b/..services/eu/b0", start), []);
    assert.deepEqual(store.resume("l/5-kept", start), []);
    for (const key of [...services, ...locks.filter((_, at) => at % 97 === 0)]) {
      assert.deepEqual(store.resume(key, start), ["compacted"], key);
    }
  }
});

test("Watch: a large idle range is checked in steps, and a change during the check is not lost", () => {
  const store = new CompactedStore();
  const puts = times(30_000, (at) => put(bytes(`k/${String(at).padStart(5, "0")}`)));
  for (const { success } of inBatches(puts)) store.txn(success);
  const start = store.machine.revision + 1;
  store.age();
  while (store.machine.sweep());
  assert.deepEqual(store.resume("k/..k0", start), []);

  const watcher = store.hub.open(
    {
      ...rangeOf("k/..k0"),
      prevKv: false,
      noPut: false,
      noDelete: false,
      minRevision: 0,
      type: "Watch",
      requestId: 1,
      startRevision: start,
    },
    { ready: () => undefined, skipsCompacted: true },
  );
  assert.ok(watcher !== null);
  const { work } = store.machine;
  assert.equal(store.hub.next(watcher), null);
  assert.ok(store.machine.work - work < TURN_WORK / 5);
  store.put("~busy");
  store.put("k/00000");
  store.age();
  const messages = times(20, () => {
    store.clock.pass(1);
    return store.hub.next(watcher);
  });
  assert.equal(messages.find(Boolean), "compacted");
});

const LONG = "c".repeat(130);
const KEYS = ["a", "a/1", "a/2", "b", "b/1", `${LONG}1`, `${LONG}2`, "d", "e"];
const RANGES = [...KEYS, "a..b", "a/..a0", "b..c", `${LONG}2..d`, "d..", "a..z", "x"];

/** Keeps every change. */
class History {
  readonly changes: { revision: number; type: "put" | "delete"; key: string }[] = [];
  readonly #keys = new Set<string>();

  /** Makes a random revision, in which a key may be put and then deleted. */
  write(store: CompactedStore, random: SeededRandom): void {
    const revision = store.machine.revision + 1;
    const puts = new Set(times(random.below(3), () => random.pick(KEYS)));
    const steps: Operation[] = [];
    for (const key of puts) {
      steps.push(put(bytes(key)));
      this.#keys.add(key);
      this.changes.push({ revision, type: "put", key });
    }
    const deleted = rangeOf(random.chance(0.5) ? random.pick(RANGES) : "x");
    for (const key of [...this.#keys].toSorted()) {
      if (!isInRange(deleted, bytes(key))) continue;
      this.#keys.delete(key);
      this.changes.push({ revision, type: "delete", key });
    }
    store.txn([steps, [remove(deleted)]].map((one) => ({ kind: "txn", ...doing(...one) })));
  }
}

test("Watch: on generated histories, a resumed watch gets every event or is cancelled, and an idle one is never cancelled", () => {
  const seen = { idle: 0, rebuilt: 0, cancelled: 0 };
  for (let seed = 0; seed < 40; seed++) {
    const random = new SeededRandom(`idle watch ${seed}`);
    const [store, history] = [new CompactedStore(), new History()];
    const { machine } = store;
    let requested = 0;
    for (let round = 0; round < 30; round++) {
      for (let left = random.below(3); left >= 0; left--) history.write(store, random);
      const recent = (): number => Math.max(1, machine.revision - random.below(7));
      // Leaves compacted versions in memory, as a snapshot or a slow sweep does.
      machine.holdChanges(random.pick([machine.changes.start, Infinity]));
      if (random.chance(0.7)) store.compact(recent());
      if (random.chance(0.05)) {
        requested = Math.max(requested, recent());
        store.apply(ADMIN, { kind: "compact", revision: requested });
      }
      if (random.chance(0.3)) store.restart();
      for (let left = 8; left > 0; left--) {
        const [range, start] = [random.pick(RANGES), recent()];
        const filter = random.pick([null, null, FilterType.NOPUT, FilterType.NODELETE]);
        const changes = history.changes.filter(
          ({ revision, key }) => revision >= start && isInRange(rangeOf(range), bytes(key)),
        );
        const expected = changes
          .filter(
            ({ type }) => filter !== (type === "put" ? FilterType.NOPUT : FilterType.NODELETE),
          )
          .map(({ revision, type, key }) => `${revision} ${type} ${key}`);
        const actual = store.resume(range, start, filter === null ? [] : [filter]);
        const isIdle = changes.every(({ revision }) => revision > machine.compactRevision);
        const what = `seed ${seed}, round ${round}: ${range} from ${start}`;
        if (start < requested) assert.deepEqual(actual, ["compacted"], what);
        else if (actual[0] !== "compacted") assert.deepEqual(actual, expected, what);
        else assert.ok(!isIdle || range.startsWith(LONG), what);
        if (start >= machine.compactRevision) continue;
        seen[actual[0] === "compacted" ? "cancelled" : isIdle ? "idle" : "rebuilt"] += 1;
      }
    }
  }
  assert.ok(Math.min(...Object.values(seen)) > 100, JSON.stringify(seen));
});
