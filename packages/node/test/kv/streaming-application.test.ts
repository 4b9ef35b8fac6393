import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { preservingApplicationState } from "../../src/kv/application/application-copy.ts";
import type { AnyApplication, StreamingApplication } from "../../src/ports/application.ts";
import { HostedApplication } from "../../src/kv/application/hosted-application.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import type { StateSnapshot } from "../../src/ports/state-machine.ts";
import { systemClock } from "../../src/server/system-clock.ts";
import { Lines } from "./lines-application.ts";
import { bytes, loadInto, StoreUnderTest } from "./store-under-test.ts";

const BUG = new Error("a bug");

function storeOf(application: AnyApplication): StoreUnderTest {
  const store = new StoreUnderTest(new KvStateMachine(application));
  store.apply({ kind: "upgrade", level: 2 });
  return store;
}

function linesWith(methods: Partial<StreamingApplication>): Lines {
  return Object.assign(new Lines(), methods);
}

async function drain(snapshot: StateSnapshot, readBytes = 20): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for (let chunk; (chunk = snapshot.read(readBytes)) !== null;) {
    chunks.push(chunk.slice());
    await snapshot.fill?.(systemClock);
  }
  return Buffer.concat(chunks);
}

function snapshotOf(...lines: string[]): Promise<Buffer> {
  return drain(storeOf(new Lines(lines)).machine.view());
}

test("streaming snapshots: two overlapping snapshots each hold the state from when they began", async () => {
  for (let readBytes = 1; readBytes < 60; readBytes++) {
    const lines = Array.from({ length: readBytes % 6 }, (_, at) =>
      `${at}`.repeat(1 + ((at * 13) % 40)),
    );
    const store = storeOf(new Lines([...lines]));
    const first = store.machine.snapshot();
    store.apply({ kind: "application", command: bytes("second") });
    const second = store.machine.view();
    store.apply({ kind: "application", command: bytes("neither") });
    const loaded = [first, second].map(async (snapshot) => {
      const copy = new Lines(["old"]);
      await loadInto(new KvStateMachine(copy), await drain(snapshot, readBytes));
      return copy.lines;
    });
    assert.deepEqual(await Promise.all(loaded), [lines, [...lines, "second"]]);
  }
});

test("streaming snapshots: an application can reuse its buffer for each chunk without corrupting the snapshot", async () => {
  const lines = Array.from({ length: 40 }, (_, at) =>
    `${at % 10}`.repeat(at === 20 ? 1_200_000 : 1 + ((at * 79_193) % 250_000)),
  );
  const copy = new Lines();
  const stream = await drain(storeOf(new Lines(lines)).machine.view(), 128 * 1024);
  await loadInto(new KvStateMachine(copy), stream);
  // It keeps all chunks, and loads them again.
  await preservingApplicationState(copy, systemClock, () => Promise.resolve());
  assert.ok(copy.lines.join() === lines.join());
});

test("an application can load a snapshot whether the snapshot was saved as a stream of chunks or as a single buffer", async () => {
  let kept = bytes("");
  const { machine } = storeOf({
    apply: () => kept,
    save: () => kept,
    load: (state) => void (kept = state),
  });
  await loadInto(machine, await snapshotOf("a".repeat(50), "b"));
  const copy = new Lines();
  await loadInto(new KvStateMachine(copy), await drain(machine.view()));
  assert.deepEqual(copy.lines, [`${"a".repeat(50)}b`]);
});

test("streaming snapshots: abandoning a snapshot closes the application's save() iterator", async () => {
  const application = new Lines(["a", "b"]);
  const { machine } = storeOf(application);
  machine.view().release();
  await turn();
  assert.equal(application.openSaves, 0);
  const overtaken = machine.view();
  await loadInto(machine, await snapshotOf("c"));
  await assert.rejects(drain(overtaken), /abandoned/u);
  machine.view();
  assert.equal(application.openSaves, 1);
  await machine.close();
  assert.equal(application.openSaves, 0);
});

test("streaming snapshots: a save() that fails midway produces no snapshot", async () => {
  for (const last of [() => assert.fail(BUG), () => "text" as unknown as Uint8Array]) {
    const application = linesWith({
      *save() {
        yield bytes("a");
        yield last();
      },
    });
    await assert.rejects(drain(storeOf(application).machine.view()), { code: "save" });
  }
});

test("streaming snapshots: a damaged or truncated snapshot never reaches the application", async () => {
  const stream = await snapshotOf("one", "two");
  const application = new Lines(["old"]);
  const { machine } = storeOf(application);
  for (const broken of [
    stream.subarray(0, -1),
    stream.with(-1, 0),
    stream.with(stream.indexOf("w"), 0),
  ]) {
    await assert.rejects(loadInto(machine, broken), { name: "KvSnapshotError" });
    assert.deepEqual(application.lines, ["old"]);
  }
});

test("streaming snapshots: a load fails if loadChunks() throws, returns early or swallows a read error", async () => {
  const stream = await snapshotOf("one", "two");
  const load = (loadChunks: Lines["loadChunks"], again = stream): Promise<void> =>
    loadInto(new KvStateMachine(linesWith({ loadChunks })), stream, [again]);
  await assert.rejects(
    load(() => Promise.reject(BUG)),
    { code: "load", cause: BUG },
  );
  await assert.rejects(
    load(() => Promise.resolve()),
    /loadChunks\(\) returned before the last/u,
  );
  await assert.rejects(
    load((chunks) => new Lines().loadChunks(chunks).catch(() => undefined), stream.subarray(0, -1)),
    { code: "truncated" },
  );
});

test("streaming snapshots: saving or loading a snapshot slowly does not block the event loop", async () => {
  let [nowMs, turns] = [0, 0];
  const soon = (fn: () => void): void => {
    turns += 1;
    fn();
  };
  const clock = { nowMs: () => nowMs, soon, after: () => assert.fail("a timer") };
  function* save(): Iterable<Uint8Array> {
    for (let left = 50; left > 0; left--, nowMs += 10) yield bytes("x");
  }
  const hosted = new HostedApplication(linesWith({ save }));
  const saving = hosted.save();
  saving.take();
  await saving.fill(clock);
  assert.deepEqual([nowMs, turns], [100, 10]);
  await hosted.load(save(), clock);
  assert.equal(turns, 10 + 49);
});

test("concurrent preservingApplicationState() calls run one at a time, and the application's state is restored after each call", async () => {
  const application = new Lines(["initial"]);
  const work = async (): Promise<void> => {
    application.apply(bytes("own"));
    await turn();
    assert.deepEqual(application.lines, ["initial", "own"]);
    throw BUG;
  };
  await Promise.all(
    [1, 2].map(() =>
      assert.rejects(preservingApplicationState(application, systemClock, work), BUG),
    ),
  );
  assert.deepEqual(application.lines, ["initial"]);
});

test("a node calls an application's loadChunks() if save() produces chunks, and calls load() otherwise", async () => {
  const stream = await snapshotOf("one", "two");
  const subclass = Object.assign(new Lines(), { load: () => assert.fail("load") });
  await loadInto(new KvStateMachine(subclass), stream);
  assert.deepEqual(subclass.lines, ["one", "two"]);
  const sizes: number[] = [];
  const plain = {
    apply: () => bytes(""),
    save: () => bytes(""),
    load: (state: Uint8Array) => void sizes.push(state.length),
    loadChunks: () => assert.fail("loadChunks"),
  };
  for (const application of [plain, new Proxy(plain, { has: () => false })]) {
    await loadInto(new KvStateMachine(application), stream);
  }
  assert.deepEqual(sizes, [6, 6]);
});
