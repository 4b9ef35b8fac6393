import assert from "node:assert/strict";
import { test } from "node:test";
import type { RangeRequest, WatchRequest } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import type { Clock } from "../../src/ports/clock.ts";
import { WORK_BUDGET_PER_TURN } from "../../src/ports/work.ts";
import { ReadPacer } from "../../src/service/reads/read-pacer.ts";
import type { Interval } from "../../src/service/watch/interval-tree.ts";
import { IntervalTree } from "../../src/service/watch/interval-tree.ts";
import type { Watcher } from "../../src/service/watch/watch-hub.ts";
import { WatchHub } from "../../src/service/watch/watch-hub.ts";
import { storeAt, type StoreUnderTest } from "../kv/store-under-test.ts";
import { first, inBatches, keyAt, only, put, read, times } from "../limits/operations.ts";

/** An event loop whose iterations the test runs. Its timers never fire. */
class Loop implements Clock {
  #due: (() => void)[] = [];
  readonly nowMs = (): number => 0;
  readonly after = (): { cancel(): void } => ({ cancel: () => undefined });

  soon(fn: () => void): void {
    this.#due.push(fn);
  }

  /** Returns whether anything was due. */
  iterate(): boolean {
    const due = this.#due.splice(0);
    for (const fn of due) fn();
    return due.length > 0;
  }
}

function load(store: StoreUnderTest, count: number): void {
  for (const transaction of inBatches(times(count, (at) => put(keyAt("k", at))))) {
    store.apply({ kind: "txn", transaction });
  }
}

function newStore(keys: number): StoreUnderTest {
  const store = storeAt(NEWEST_LEVEL);
  load(store, keys);
  return store;
}

const NOW = {
  type: "Range",
  requestId: 1,
  consistency: "stale",
  maxStalenessMs: null,
  minRevision: 0,
} as const;
const SCAN: RangeRequest = { ...read(first("k", 4000), { minModRevision: 1e9 }), ...NOW };

test("ReadPacer: concurrent scans are spread over event loop iterations, round-robin by connection", () => {
  const [{ machine }, loop] = [newStore(4000), new Loop()];
  const pacer = new ReadPacer(machine, loop);
  const served: string[] = [];
  const send = (name: string, request: RangeRequest, count: number): void => {
    const connection = { whenWritable: (_request: unknown, build: () => void) => build() };
    for (let at = 0; at < count; at++) {
      pacer.scheduleRead(request, connection, () => {
        machine.readRange(request);
        served.push(name);
      });
    }
  };
  let { work } = machine;
  send("greedy", SCAN, 500);
  send("modest", SCAN, 1);
  send("point", { ...SCAN, ...only(keyAt("k", 1)) }, 1);
  assert.equal(served.at(-1), "point");
  do {
    assert.ok(
      machine.work - work < 1.1 * WORK_BUDGET_PER_TURN,
      `${machine.work - work} in one iteration`,
    );
    ({ work } = machine);
  } while (loop.iterate());
  assert.equal(served.length, 502);
  assert.equal(served.indexOf("modest"), served.indexOf("point") + 2);
});

test("ReadPacer: a deferred scan does not run until its connection is writable", () => {
  const [{ machine }, loop] = [newStore(4000), new Loop()];
  const pacer = new ReadPacer(machine, loop);
  const blocked: (() => void)[] = [];
  let [isWritable, served] = [true, 0];
  const connection = {
    whenWritable: (_request: unknown, build: () => void) =>
      isWritable ? build() : void blocked.push(build),
  };
  for (let at = 0; at < 200; at++) {
    pacer.scheduleRead(SCAN, connection, () => {
      machine.readRange(SCAN);
      served += 1;
    });
  }
  const servedAtOnce = served;
  isWritable = false;
  while (loop.iterate());
  assert.equal(served, servedAtOnce);
  isWritable = true;
  const { work } = machine;
  for (const build of blocked) build();
  assert.ok(machine.work - work < 2.1 * WORK_BUDGET_PER_TURN);
  while (loop.iterate());
  assert.equal(served, 200);
});

/** A client that takes every message at once. */
class Watches {
  readonly loop = new Loop();
  readonly hub: WatchHub;
  readonly events = new Map<Watcher, number>();
  readonly #ready = new Set<Watcher>();

  constructor({ machine }: StoreUnderTest) {
    this.hub = new WatchHub(machine, this.loop);
  }

  open(more: Pick<WatchRequest, "key" | "rangeEnd" | "startRevision">): Watcher {
    const filters = { minRevision: 0, prevKv: false, noPut: false, noDelete: false };
    const sink = { onWatcherReady: (watcher: Watcher) => void this.#ready.add(watcher) };
    return (
      this.hub.open({ type: "Watch", requestId: 1, ...filters, ...more }, sink) ?? assert.fail()
    );
  }

  /** Returns the number of iterations until nothing is left to send. */
  drain(): number {
    let iterations = 0;
    do {
      iterations += 1;
      for (const watcher of this.#ready) {
        this.#ready.delete(watcher);
        const message = this.hub.next(watcher);
        assert.ok(message !== "compacted");
        this.events.set(watcher, (this.events.get(watcher) ?? 0) + (message?.events.length ?? 0));
      }
    } while (this.loop.iterate());
    return iterations;
  }
}

test("WatchHub: history scans with few matches are spread over event loop iterations", () => {
  const watches = new Watches(newStore(10_000));
  for (let at = 0; at < 100; at++) {
    watches.open({ ...only(keyAt("k", 100 * at)), startRevision: 1 });
  }
  assert.ok(watches.drain() >= 15);
  assert.deepEqual(
    [...watches.events.values()],
    times(100, () => 1),
  );
});

test("WatchHub: when many keys change under thousands of watches, every watch gets all events and the queues stay bounded", () => {
  const store = newStore(0);
  const watches = new Watches(store);
  const all = times(5000, () => watches.open({ ...first("k", 1000), startRevision: 0 }));
  load(store, 1000);
  watches.hub.onApplied();
  watches.loop.iterate();
  assert.ok(
    all.reduce((sum, { pendingPositions }) => sum + (pendingPositions?.length ?? 0), 0) <= 500_000,
  );
  watches.drain();
  assert.deepEqual(
    [...watches.events.values()],
    times(5000, () => 1000),
  );
});

test("IntervalTree: a lookup matches a linear scan, and examines few intervals", () => {
  const random = new SeededRandom("intervals");
  const text = (at: number): string => String(at).padStart(5, "0");
  const [tree, all] = [new IntervalTree<Interval>(), new Set<Interval>()];
  for (let round = 0; round < 3000; round++) {
    const interval = { start: text(random.below(30)), end: text(random.below(30)) };
    const known = tree.find(interval);
    if (known === null) tree.add(interval);
    else tree.remove(known);
    if (known === null) all.add(interval);
    else assert.ok(all.delete(known));
    const key = text(random.below(30));
    const expected = [...all].filter(({ start, end }) => start <= key && key < end);
    assert.deepEqual(new Set(tree.containing(key)), new Set(expected));
  }
  let examined = 0;
  const counted = (from: number, to: number): Interval => ({
    get start(): string {
      examined += 1;
      return text(from);
    },
    end: text(to),
  });
  const wide = new IntervalTree<Interval>();
  for (let at = 0; at < 10_000; at++) wide.add(counted(at, at === 0 ? 20_000 : at + 1));
  examined = 0;
  assert.equal(wide.containing(text(9000)).length, 2);
  assert.ok(examined < 50, `${examined}`);
});
