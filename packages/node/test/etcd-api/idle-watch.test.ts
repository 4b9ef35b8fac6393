import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import type { Operation } from "@quorate/wire";
import { FilterType } from "@quorate/wire/etcd";
import { IS_SAMPLE, sampled } from "@quorate/testkit/scale";
import { CompactedDeletes, SPANS_MAX } from "../../src/kv/mvcc/compacted-deletes.ts";
import { isInRange } from "../../src/kv/mvcc/key-range.ts";
import { WORK_BUDGET_PER_TURN } from "../../src/ports/work.ts";
import type { Watcher } from "../../src/service/watch/watch-hub.ts";
import { bytes, readAll, restoreInto } from "../kv/store-under-test.ts";
import { unconditional, inBatches, put, remove, times } from "../limits/operations.ts";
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
    restoreInto(this.machine, readAll(this.machine.snapshot(), 200), 4096);
    this.hub.onSnapshotRestored();
  }

  /** Puts `count` keys that begin with `prefix`. */
  fill(prefix: string, count: number): void {
    const puts = times(count, (at) => put(bytes(prefix + String(at).padStart(5, "0"))));
    for (const { success } of inBatches(puts)) this.txn(success);
  }

  /** A watch that advances only when the test calls {@link pull}. */
  watch(range: string, startRevision: number, noPut = false): Watcher {
    const options = { prevKv: false, noPut, noDelete: false, minRevision: 0, startRevision };
    const watcher = this.hub.open(
      { type: "Watch", requestId: 1, ...rangeOf(range), ...options },
      { onWatcherReady: () => undefined, skipsCompacted: true },
    );
    assert.ok(watcher !== null);
    return watcher;
  }

  /** One step of the watch. Returns its events like {@link resume}. */
  pull(watcher: Watcher): string[] {
    this.clock.pass(0.01);
    const message = this.hub.next(watcher);
    if (message === "compacted") return [message];
    return (message?.events ?? []).map(
      ({ type, kv }) => `${kv.modRevision} ${type} ${Buffer.from(kv.key).toString()}`,
    );
  }

  /** Frees all compacted history, as if the hub's hold had expired. */
  sweep(): void {
    this.clock.pass(0.01);
    this.machine.holdChanges(Infinity);
    while (this.machine.sweep());
    this.machine.holdChanges(this.machine.changes.start);
  }

  /** The events of a new watch, as `REVISION put KEY`, and `compacted` if it is cancelled. */
  resume(range: string, startRevision: number, filters: number[] = [], prevKv = false): string[] {
    const client = this.open();
    client.create(range, { startRevision, filters, prevKv });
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

test("automatic compaction does not prevent a watch on unchanged keys from resuming", () => {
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

test("Watch: restarting a store of format version 6 stops idle watches from resuming at a compacted revision", () => {
  const store = new CompactedStore(6);
  store.age();
  assert.deepEqual(store.resume("a", 2), []);
  store.restart();
  assert.deepEqual(store.resume("a", 2), ["compacted"]);
});

test("a watch on an unchanged key can resume from a compacted revision, even after many other keys were deleted", () => {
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

test("Watch: a watch that is still resuming after a compaction does not miss a new write to its large range", () => {
  const store = new CompactedStore();
  store.fill("k/", 30_000);
  const start = store.machine.revision + 1;
  store.age();
  while (store.machine.sweep());
  assert.deepEqual(store.resume("k/..k0", start), []);

  const watcher = store.watch("k/..k0", start);
  const { work } = store.machine;
  assert.equal(store.hub.next(watcher), null);
  assert.ok(store.machine.work - work < WORK_BUDGET_PER_TURN / 5);
  store.put("~busy");
  store.put("k/00000");
  const changed = store.machine.revision;
  store.age();
  assert.equal(times(20, () => store.pull(watcher)).flat()[0], `${changed} put k/00000`);
});

test("Watch: compaction does not force a lagging watch to rescan its key range", () => {
  const store = new CompactedStore();
  store.fill("k/", 30_000);
  const start = store.machine.revision + 1;
  store.age();
  const workOf = (ranges: string[]): number => {
    const watchers = ranges.map((range) => store.watch(range, start));
    const { work } = store.machine;
    for (let round = 0; watchers.some((one) => store.hub.syncState(one) === "behind"); round++) {
      assert.ok(round < 40, "the watches do not catch up");
      for (const watcher of watchers) assert.deepEqual(store.pull(watcher), []);
      const { revision } = store.machine;
      store.put("~busy");
      store.compact(revision);
      store.sweep();
    }
    for (const watcher of watchers) store.hub.close(watcher);
    return store.machine.work - work;
  };
  store.sweep();
  const alone = workOf(["k/..k0"]);
  assert.ok(workOf(times(100, () => "k/..k0")) < 2 * alone);
  assert.ok(workOf(times(20, (at) => `k/..k0${at}`)) < 30 * alone);
});

test("a prev_kv watch is cancelled if a deleted key's previous value has been compacted", () => {
  const store = new CompactedStore();
  for (const key of ["a", "b", "b"]) store.put(key);
  store.delete("a");
  store.age();
  assert.deepEqual(store.resume("b", 4, [], true), ["4 put b"]);
  assert.deepEqual(store.resume("a", 5, [], true), ["compacted"]);
  assert.deepEqual(store.resume("a", 5, [FilterType.NODELETE], true), []);
  assert.deepEqual(store.resume("a", 5), ["5 delete a"]);
});

test("when compaction summarizes deleted keys as key ranges, the ranges exclude prefixes where nothing was deleted", () => {
  const shapes: [churn: (id: string, at: number) => string[], quiet: string][] = [
    [(id) => ["spec", "status", "owner"].map((name) => `/jobs/${id}/${name}`), "/"],
    [(id, at) => [`/registry/pods/ns-${at % 900}/web-${id}`], "/registry/"],
    [(id, at) => [`/registry/events/ns-${at % 40}/${id}`], "/registry/events/kube-system/"],
    [(id, at) => [`/locks/order-${at >> 1}/${id}`], "/locks/"],
    [(id) => [`session:${id}:user`, `session:${id}:cart`], ""],
    [(id) => [`app-task-${id}`], "app-"],
    [(id) => [id], "z"],
  ];
  for (const [churn, quiet] of shapes) {
    const random = new SeededRandom(`shapes ${quiet}`);
    const deletes = new CompactedDeletes();
    const names = ["apps", "config", "configmaps", "leases", "policy", "routes", "secrets", "web"];
    for (const name of names) {
      for (const end of ["a", "z"]) deletes.add(bytes(`${quiet}${name}/${end}`), 2, 0);
    }
    for (let at = 0; at < 3 * SPANS_MAX; at++) {
      const id = random.below(2 ** 30).toString(16);
      for (const key of churn(id, at)) deletes.add(bytes(key), 3 + at, 0);
    }
    assert.ok(deletes.spans.length <= SPANS_MAX);
    for (const idle of names.flatMap((name) => [`${quiet}${name}/idle`, `${quiet}${name}-idle`])) {
      assert.deepEqual(deletes.spansOverlapping(bytes(`${idle}/`), bytes(`${idle}0`)), [], idle);
    }
  }
});

const LONG = "c".repeat(130);
const KEYS = ["a", "a/1", "a/2", "b", "b/1", `${LONG}1`, `${LONG}2`, "d", "e"];
const RANGES = [...KEYS, "a..b", "a/..a0", "b..c", `${LONG}2..d`, "d..", "a..z", "x"];

/** Keeps every change. */
class History {
  readonly changes: { revision: number; type: "put" | "delete"; key: string }[] = [];
  readonly #keys = new Set<string>();

  /** The events that a watch must get. */
  since(start: number, range: string, noPut: boolean): string[] {
    return this.changes
      .filter(({ revision, key }) => revision >= start && isInRange(rangeOf(range), bytes(key)))
      .filter(({ type }) => !noPut || type !== "put")
      .map(({ revision, type, key }) => `${revision} ${type} ${key}`);
  }

  /** Makes a random revision, in which a key may be put and then deleted. */
  write(store: CompactedStore, random: SeededRandom, ranges = RANGES): void {
    const revision = store.machine.revision + 1;
    const puts = new Set(times(random.below(3), () => random.pick(KEYS)));
    const steps: Operation[] = [];
    for (const key of puts) {
      steps.push(put(bytes(key)));
      this.#keys.add(key);
      this.changes.push({ revision, type: "put", key });
    }
    const deleted = rangeOf(random.chance(0.5) ? random.pick(ranges) : "x");
    for (const key of [...this.#keys].toSorted()) {
      if (!isInRange(deleted, bytes(key))) continue;
      this.#keys.delete(key);
      this.changes.push({ revision, type: "delete", key });
    }
    store.txn([steps, [remove(deleted)]].map((one) => ({ kind: "txn", ...unconditional(...one) })));
  }
}

test("Watch: a resumed watch never silently skips an event, despite random writes and compactions", () => {
  const seen = { idle: 0, rebuilt: 0, cancelled: 0 };
  for (let seed = 0; seed < sampled(40); seed++) {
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
        const actual = store.resume(
          range,
          start,
          filter === null ? [] : [filter],
          random.chance(0.3),
        );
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
  if (IS_SAMPLE) return;
  assert.ok(Math.min(...Object.values(seen)) > 100, JSON.stringify(seen));
});

test("Watch: when many watches resume during random compactions, each gets all its events or is cancelled", () => {
  const seen = { complete: 0, cancelled: 0 };
  for (let seed = 0; seed < sampled(40); seed++) {
    const random = new SeededRandom(`shared proofs ${seed}`);
    const [store, history] = [new CompactedStore(), new History()];
    const { machine } = store;
    // Comparing with a long end is much work, so a few hundred keys take several steps.
    const end = "z".repeat(4000);
    const ranges = [`a..${end}`, `b..${end}`, `e..${end}`, `f..${end}`, "a", "a..b"];
    store.fill("f/", 1500);
    const oldest = machine.revision + 1;
    store.age();
    const watches: { watcher: Watcher; range: string; events: string[] }[] = [];
    const pull = ({ watcher, events }: (typeof watches)[number]): void => {
      if (events.at(-1) === "compacted") return;
      events.push(...store.pull(watcher));
      if (events.at(-1) === "compacted") store.hub.close(watcher);
    };
    for (let round = 0; round < 60; round++) {
      if (random.chance(0.15)) history.write(store, random, [...KEYS, "a..c"]);
      else store.put("~busy");
      if (random.chance(0.5)) store.compact(machine.revision - random.below(3));
      if (random.chance(0.4)) store.sweep();
      if (random.chance(0.02)) store.restart();
      const [range, start] = [random.pick(ranges), machine.revision - random.below(8)];
      const watcher = store.watch(range, Math.max(oldest, start), random.chance(0.2));
      watches.push({ watcher, range, events: [] });
      for (let left = random.below(8); left > 0; left--) pull(random.pick(watches.slice(-8)));
    }
    for (const watch of watches) {
      const { watcher, range, events } = watch;
      while (events.at(-1) !== "compacted" && store.hub.syncState(watcher) === "behind") {
        pull(watch);
      }
      const expected = history.since(watcher.request.startRevision, range, watcher.request.noPut);
      const what = `seed ${seed}: ${range.slice(0, 4)} from ${watcher.request.startRevision}`;
      const isCancelled = events.at(-1) === "compacted";
      const due = isCancelled ? [...expected.slice(0, events.length - 1), "compacted"] : expected;
      assert.deepEqual(events, due, what);
      assert.ok(!isCancelled || !range.startsWith("f"), what);
      seen[isCancelled ? "cancelled" : "complete"] += 1;
    }
  }
  if (IS_SAMPLE) return;
  assert.ok(Math.min(...Object.values(seen)) > 100, JSON.stringify(seen));
});
