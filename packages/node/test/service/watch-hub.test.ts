import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyRange, WatchRequest } from "@quorate/wire";
import type { Watcher, WatchMessage } from "../../src/service/watch/watch-hub.ts";
import { WatchHub } from "../../src/service/watch/watch-hub.ts";
import { bytes, readAll, restoreInto, storeAt, StoreUnderTest } from "../kv/store-under-test.ts";
import {
  unconditional,
  inBatches,
  keyAt,
  NO_BYTES,
  put as putOf,
  remove,
  times,
} from "../limits/operations.ts";
import { SimClock } from "../server/sim-clock.ts";

const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const PROGRESS_MS = 10_000;

/** A hub, its store, and one client that reads when it is told to. */
class WatchUnderTest {
  readonly store = new StoreUnderTest();
  readonly clock = new SimClock();
  readonly hub: WatchHub = new WatchHub(this.store.machine, this.clock);
  readonly #ready = new Set<Watcher>();

  constructor() {
    this.store.apply({ kind: "upgrade", level: 2 });
  }

  watch(options: Partial<WatchRequest> = {}): Watcher | null {
    const defaults = { startRevision: 0, minRevision: 0, prevKv: false, noPut: false };
    const request = { requestId: 1, ...EVERYTHING, ...defaults, noDelete: false, ...options };
    const line = { onWatcherReady: (watcher: Watcher) => void this.#ready.add(watcher) };
    return this.hub.open({ type: "Watch", ...request }, line);
  }

  /** All that its client gets when it reads now. */
  read(): (WatchMessage | "compacted")[] {
    this.clock.pass(0);
    const told: (WatchMessage | "compacted")[] = [];
    for (const watcher of this.#ready) {
      this.#ready.delete(watcher);
      const message = this.hub.next(watcher);
      if (message !== null) told.push(message);
    }
    return told;
  }

  put(key: string, value = "v"): void {
    this.store.put(key, value);
    this.hub.onApplied();
  }

  compact(revision: number): void {
    assert.equal(this.store.apply({ kind: "compact", revision }).kind, "compacted");
    this.hub.onApplied();
  }

  /** A snapshot of `other` takes the place of the state. */
  install(other: StoreUnderTest): void {
    restoreInto(this.store.machine, readAll(other.machine.snapshot()), 4000);
    this.store.index = other.index;
    this.hub.onSnapshotRestored();
  }
}

/** The revisions of the events in the messages. */
function revisionsOf(messages: readonly (WatchMessage | "compacted")[]): (number | "compacted")[] {
  return messages.flatMap((message): readonly (number | "compacted")[] =>
    message === "compacted" ? [message] : message.events.map(({ kv }) => kv.modRevision),
  );
}

test("WatchHub: a compaction immediately after a change does not drop the change's event (etcd #18089)", () => {
  const watch = new WatchUnderTest();
  watch.watch();
  // A follower that was behind applies all of this in one turn.
  for (let at = 1; at <= 5; at++) watch.put("k", `${at}`);
  watch.store.delete("k");
  watch.put("other");
  watch.compact(7);
  while (watch.store.machine.sweep());
  assert.deepEqual(revisionsOf(watch.read()), [1, 2, 3, 4, 5, 6, 7]);
  watch.put("k");
  assert.deepEqual(revisionsOf(watch.read()), [8]);
});

test("WatchHub: a slow watcher is told that its unread changes were compacted, instead of silently missing them", () => {
  const watch = new WatchUnderTest();
  watch.watch();
  watch.put("k");
  watch.clock.pass(PROGRESS_MS);
  watch.put("k");
  watch.compact(2);
  assert.deepEqual(revisionsOf(watch.read()), ["compacted"]);
});

test("WatchHub: compacted changes are freed once they have been delivered", () => {
  const watch = new WatchUnderTest();
  const watcher = watch.watch();
  assert.ok(watcher !== null);
  for (let at = 1; at <= 5; at++) watch.put("k", `${at}`);
  watch.put("new");
  watch.compact(6);
  watch.read();
  watch.store.machine.sweep();
  assert.equal(watch.store.machine.historyBytes, 8);
  watch.clock.pass(PROGRESS_MS);
  watch.store.machine.sweep();
  assert.equal(watch.store.machine.historyBytes, 0);
  watch.put("k");
  watch.put("newer");
  watch.compact(8);
  watch.hub.close(watcher);
  watch.store.machine.sweep();
  assert.equal(watch.store.machine.historyBytes, 0);
});

test("WatchHub: a watch that starts at the compaction revision receives that revision's delete event (etcd #19179)", () => {
  const watch = new WatchUnderTest();
  watch.put("k");
  watch.store.delete("k");
  watch.put("other");
  watch.compact(2);
  while (watch.store.machine.sweep());
  watch.watch({ startRevision: 2 });
  assert.deepEqual(revisionsOf(watch.read()), [2, 3]);
  assert.equal(watch.watch({ startRevision: 1 }), null);
});

test("WatchHub: a watch from a future revision gets no message before that revision (etcd #20221)", () => {
  const watch = new WatchUnderTest();
  watch.put("k");
  watch.watch({ startRevision: 5 });
  watch.clock.pass(PROGRESS_MS * 2);
  const ahead = storeAt(2);
  for (let at = 1; at <= 3; at++) ahead.put("k", `${at}`);
  watch.install(ahead);
  assert.deepEqual(watch.read(), []);
  for (let at = 4; at <= 6; at++) watch.put("k", `${at}`);
  assert.deepEqual(revisionsOf(watch.read()), [5, 6]);
});

test("WatchHub: when a watch resumes on a lagging node, it skips changes that the client has already seen (etcd #15271)", () => {
  const watch = new WatchUnderTest();
  for (let at = 1; at <= 3; at++) watch.put("k", `${at}`);
  watch.watch({ startRevision: 6 });
  // This watch has received no event yet, but its client has seen revision 5 on another node.
  watch.watch({ requestId: 2, startRevision: 0, minRevision: 5 });
  for (let at = 4; at <= 5; at++) watch.put("k", `${at}`);
  assert.deepEqual(watch.read(), []);
  watch.put("k", "6");
  assert.deepEqual(revisionsOf(watch.read()), [6, 6]);
});

test("WatchHub: requested progress notifications arrive on time despite thousands of idle watchers", () => {
  const watch = new WatchUnderTest();
  const idle = { key: bytes("k"), rangeEnd: new Uint8Array(0) };
  for (let count = 0; count < 5000; count++) watch.watch(idle);
  watch.watch({ ...idle, wantsProgress: true });
  for (let revision = 1; revision <= 3; revision++) {
    watch.put("other");
    for (let step = 0; step < 5; step++) watch.clock.pass(500);
    assert.deepEqual(watch.read(), [{ revision, isPart: false, events: [] }]);
  }
});

test("WatchHub: a progress notification never overtakes earlier events (etcd #15220)", () => {
  const watch = new WatchUnderTest();
  watch.watch({ key: bytes("k"), rangeEnd: new Uint8Array(0) });
  const value = "v".repeat(200_000);
  for (let at = 1; at <= 5; at++) {
    watch.put("k", value);
    watch.put("other");
  }
  // It reads a message after each pause that is long enough for a notice.
  let told = 0;
  let notices = 0;
  for (let turn = 0; turn < 8; turn++) {
    watch.clock.pass(PROGRESS_MS);
    for (const message of watch.read()) {
      assert.ok(message !== "compacted");
      told += message.events.length;
      if (message.events.length === 0) notices += 1;
      // The changes of the key have the revisions 1, 3, 5, 7 and 9.
      const due = Math.min(5, Math.ceil(message.revision / 2));
      assert.equal(told, due, `all up to ${message.revision}`);
    }
    if (told === 5) watch.put("other");
  }
  assert.ok(notices > 0);
});

test("WatchHub: installing a snapshot cancels an idle watch only if revisions that the watch has not seen are compacted", () => {
  const watch = new WatchUnderTest();
  watch.watch({ key: bytes("quiet"), rangeEnd: new Uint8Array(0) });
  const leader = storeAt(2);
  for (let at = 1; at <= 20; at++) {
    leader.put("k", `${at}`);
    if (at <= 15) watch.put("k", `${at}`);
  }
  watch.read();
  leader.apply({ kind: "compact", revision: 10 });
  leader.put("quiet", "v");
  watch.install(leader);
  assert.deepEqual(revisionsOf(watch.read()), [21]);
  for (let at = 1; at <= 9; at++) leader.put("k", `${at}`);
  leader.apply({ kind: "compact", revision: 30 });
  watch.install(leader);
  assert.deepEqual(revisionsOf(watch.read()), ["compacted"]);
});

test("WatchHub: a slow reader gets all events of a large transaction despite compaction (etcd #17529)", () => {
  const watch = new WatchUnderTest();
  watch.watch();
  const value = new Uint8Array(100_000);
  const put = { kind: "put", value, lease: null, ignoreValue: false, ignoreLease: false } as const;
  const keys = Array.from({ length: 9 }, (_, at) => bytes(`${at}`));
  const success = keys.map((key) => ({ ...put, key, prevKv: false }));
  for (let at = 1; at <= 2; at++) {
    watch.store.apply({ kind: "txn", transaction: { compare: [], success, failure: [] } });
    watch.hub.onApplied();
  }
  const parts: WatchMessage[] = [];
  for (let message = watch.read(); message.length > 0; message = watch.read()) {
    for (const part of message) if (part !== "compacted") parts.push(part);
    if (parts.length === 1) watch.compact(2);
  }
  const told = new Map<number, number>();
  for (const { revision, isPart, events } of parts) {
    for (const { kv } of events) told.set(kv.modRevision, (told.get(kv.modRevision) ?? 0) + 1);
    if (!isPart) assert.equal(told.get(revision), keys.length, `revision ${revision} is torn`);
  }
  assert.deepEqual(
    [...told],
    [
      [1, 9],
      [2, 9],
    ],
  );
});

test("WatchHub: dispatch and shutdown still succeed if history is compacted after the last watcher has closed", () => {
  const watch = new WatchUnderTest();
  const watcher = watch.watch();
  assert.ok(watcher !== null);
  watch.put("k");
  watch.hub.close(watcher);
  for (let count = 0; count < 20_000; count++) watch.put("k");
  watch.compact(20_001);
  while (watch.store.machine.sweep());
  assert.doesNotThrow(() => watch.hub.beginStop());
  assert.doesNotThrow(() => watch.clock.pass(0));
});

/** Opens a watch that cannot be refused. */
function opened(watch: WatchUnderTest, options: Partial<WatchRequest> = {}): Watcher {
  const watcher = watch.watch(options);
  assert.ok(watcher !== null);
  return watcher;
}

function nextOf({ hub }: WatchUnderTest, watcher: Watcher): WatchMessage {
  const message = hub.next(watcher);
  assert.ok(message !== null && message !== "compacted");
  return message;
}

for (const startRevision of [0, 1]) {
  const who = startRevision === 0 ? "up to date" : "behind";
  test(`WatchHub: only watchers with identical events share a message (watchers are ${who})`, () => {
    const watch = new WatchUnderTest();
    if (startRevision === 1) watch.put("a");
    const differences = [{ prevKv: true }, { noPut: true }, { rangeEnd: bytes("b") }];
    const first = opened(watch, { startRevision });
    const same = opened(watch, { startRevision });
    const elsewhere = opened(watch, { startRevision });
    const others = differences.map((options) => opened(watch, { startRevision, ...options }));
    if (startRevision === 0) watch.put("a");
    others.push(opened(watch, { startRevision: 2 }));
    watch.put("b");
    watch.clock.pass(0);

    const { events } = nextOf(watch, first);
    assert.equal(events.length, 2);
    for (const other of [first, ...others]) {
      assert.equal(watch.hub.tryShareEvents(other, events), false);
    }
    assert.equal(watch.hub.tryShareEvents(same, events), true);
    assert.equal(watch.hub.next(same), null);
    assert.equal(nextOf(watch, elsewhere).events, events, "the events are built once");
    assert.deepEqual(
      others.map((other) => revisionsOf([watch.hub.next(other) ?? []].flat())),
      [[1, 2], [], [1], [2]],
    );
  });
}

test("WatchHub: two watchers do not share an event message if sharing would make one of them miss a revision", () => {
  const watch = new WatchUnderTest();
  const whole = opened(watch, { key: bytes("a"), rangeEnd: bytes("") });
  const torn = opened(watch);
  watch.store.put("a", "x".repeat(300_000));
  watch.store.put("b", "");
  watch.hub.onApplied();
  watch.clock.pass(0);
  const { events, revision } = nextOf(watch, whole);
  assert.equal(revision, 2);
  assert.equal(watch.hub.tryShareEvents(torn, events), false, "it has yet to get revision 2");
  assert.equal(nextOf(watch, torn).revision, 1);
});

test("WatchHub: changes to a widely watched key are batched, and do not delay watches on other keys", () => {
  const watch = new WatchUnderTest();
  const only = (key: string): Partial<WatchRequest> => ({ key: bytes(key), rangeEnd: bytes("") });
  for (let at = 0; at < 200; at++) watch.watch(only("wide"));
  watch.watch(only("lock"));
  watch.put("wide");
  assert.equal(watch.read().length, 200, "the first change is sent at once");
  watch.put("wide");
  watch.put("lock");
  assert.deepEqual(revisionsOf(watch.read()), [3]);
  watch.put("wide");
  watch.clock.pass(10);
  assert.deepEqual(
    watch.read().map((message) => revisionsOf([message])),
    Array.from({ length: 200 }, () => [2, 4]),
  );
  watch.put("wide");
  assert.deepEqual(watch.read(), []);
  watch.hub.beginStop();
  assert.equal(revisionsOf(watch.read()).length, 200, "a node that stops holds nothing back");
});

test("WatchHub: a large revision is dispatched over several event loop iterations, and each watcher gets it once", () => {
  const store = new StoreUnderTest();
  const key = (at: number): Uint8Array => keyAt("k", at, 4096);
  store.apply({ kind: "upgrade", level: 3 });
  for (const transaction of inBatches(
    times(4000, (at) => putOf(key(at))),
    200,
  )) {
    store.apply({ kind: "txn", transaction });
  }
  const clock = new SimClock();
  const due: (() => void)[] = [];
  const hub = new WatchHub(store.machine, {
    nowMs: () => clock.nowMs(),
    after: (delayMs, run) => clock.after(delayMs, run),
    soon: (run) => void due.push(run),
  });
  const ready = new Set<Watcher>();
  const received = new Map<Watcher, { events: number; isPart: boolean }>();
  const watch = (range: KeyRange, startRevision = 0): Watcher => {
    const flags = { startRevision, minRevision: 0, prevKv: false, noPut: false, noDelete: false };
    const request = { type: "Watch", requestId: 1, ...range, ...flags } as const;
    const watcher = hub.open(request, { onWatcherReady: (one) => void ready.add(one) });
    assert.ok(watcher !== null);
    received.set(watcher, { events: 0, isPart: false });
    return watcher;
  };
  watch({ key: key(0), rangeEnd: key(3) });
  const last = watch({ key: key(3999), rangeEnd: NO_BYTES });
  store.apply({ kind: "txn", transaction: unconditional(remove(EVERYTHING)) });
  hub.onApplied();
  // It scans to the end of the revision before the dispatch gets there.
  const scanner = watch({ key: key(3998), rangeEnd: NO_BYTES }, store.machine.revision);
  let iterations = 0;
  for (; due.length > 0; iterations++) {
    for (const run of due.splice(0)) run();
    if (iterations === 0) assert.equal(hub.syncState(last), "behind");
    ready.add(scanner);
    for (const watcher of ready) {
      ready.delete(watcher);
      const message = hub.next(watcher);
      if (message === null || message === "compacted") continue;
      const events = (received.get(watcher)?.events ?? 0) + message.events.length;
      received.set(watcher, { events, isPart: message.isPart });
    }
  }
  assert.ok(iterations > 2 && hub.syncState(last) === "current");
  assert.deepEqual(
    [...received.values()],
    [3, 1, 1].map((events) => ({ events, isPart: false })),
  );
});
