import assert from "node:assert/strict";
import { test } from "node:test";
import type { Compare, RangeSelection } from "@quorate/wire";
import { Code, RangeResponse, RangeStreamResponse, TxnResponse } from "@quorate/wire/etcd";
import { SeededRandom } from "@quorate/wire/random";
import { sampled } from "@quorate/testkit/scale";
import type { Backend } from "../../src/api/etcd/backend.ts";
import type { Call } from "../../src/api/etcd/rpc.ts";
import { hashKeys } from "../../src/api/etcd/services/cluster/hash-kv.ts";
import { withSendGracePeriod } from "../../src/api/etcd/services/kv/held-view.ts";
import { RangeReply } from "../../src/api/etcd/services/kv/range-reply.ts";
import type { StepQueue } from "../../src/api/etcd/services/kv/step-queue.ts";
import { RANGE_REPLY_FORMATS } from "../../src/api/etcd/services/kv/reply-formats.ts";
import { messageParts, streamParts } from "../../src/api/etcd/services/kv/reply-parts.ts";
import {
  fillSlices,
  SLICE_MAX_BYTES,
  SLICE_MIN_BYTES,
} from "../../src/api/etcd/services/kv/reply-slices.ts";
import { toJson } from "../../src/api/etcd/transport/encoding/json-codec.ts";
import { KvState } from "../../src/kv/state/kv-state.ts";
import { Pacer } from "../../src/kv/mvcc/pace.ts";
import { selectAll } from "../../src/kv/mvcc/range-reader.ts";
import type { Steps } from "../../src/ports/work.ts";
import { RangeView, type ViewListener } from "../../src/kv/mvcc/range-view.ts";
import { NO_SLOT } from "../../src/kv/mvcc/version-table.ts";
import { filled, first, keyAt, MIB, only, read, times } from "../limits/operations.ts";
import { readAll, restoreInto, storeAt } from "./store-under-test.ts";

const LEASES = [
  null,
  null,
  "1",
  "80",
  "ffffffff",
  "100000000",
  "7fffffffffffffff",
  "ffffffffffffff85",
];
const HEADER = { clusterId: "c1", memberId: "ffffffffffffffff", raftTerm: 3 };

class Store {
  readonly versions = new KvState().versions;
  revision: number;

  constructor(revision = 0) {
    this.revision = revision;
  }

  put(key: Uint8Array, value: Uint8Array, lease: string | null = null): void {
    this.versions.put(key, value, { revision: ++this.revision, sub: 0, lease });
  }

  delete(key: Uint8Array): void {
    const version = this.versions.find(key);
    if (version !== NO_SLOT) this.versions.delete(version, { revision: ++this.revision, sub: 0 });
  }

  compact(): void {
    this.put(keyAt("z", 0), filled(0));
    this.versions.compact(this.revision);
    while (this.versions.sweep(100));
  }

  open(...selections: RangeSelection[]): { view: RangeView; retainedBytes: number } {
    const listener = { onRetained: (bytes: number) => (opened.retainedBytes = bytes), onLost() {} };
    const view = new RangeView(this.versions, this.revision, listener);
    if (selections.length > 0) assert.equal(view.add(selections), null);
    const opened = { view, retainedBytes: 0 };
    return opened;
  }

  /** What a transaction in the log would select. */
  expected(selection: RangeSelection): Omit<RangeResponse, "header"> {
    const { versions } = this;
    const revision = selection.revision === 0 ? this.revision : selection.revision;
    const [pace, moment] = [new Pacer(versions), { revision, sub: Infinity }];
    const {
      versionIds: found,
      more,
      count,
    } = finish(
      selectAll(versions, selection, (visit) => pace.visit(selection, moment, visit), pace),
    );
    return { kvs: found.map((one) => versions.recordOf(one, !selection.keysOnly)), more, count };
  }
}

function finish<Result>(steps: Steps<Result>, between: () => void = () => undefined): Result {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    between();
  }
}

function pinned<Opened extends { view: RangeView }>(opened: Opened): Opened {
  finish(opened.view.count());
  finish(opened.view.select());
  finish(opened.view.pin(() => 0));
  return opened;
}

function randomSelection(random: SeededRandom, store: Store, keys: number): RangeSelection {
  const sometimes = (value: number): number => (random.chance(0.2) ? value : 0);
  const recent = (): number => store.revision - random.below(keys);
  const key = keyAt("k", random.below(keys / 4));
  const rangeEnd = random.pick([
    keyAt("k", random.below(keys)),
    Uint8Array.of(0),
    Uint8Array.of(0),
  ]);
  return read(random.chance(0.1) ? only(key) : { key, rangeEnd }, {
    revision: sometimes(recent()),
    limit: random.pick([0, 0, 1, 2, 5, random.below(keys)]),
    sortOrder: random.pick(["none", "ascend", "descend"] as const),
    sortTarget: random.pick(["key", "key", "version", "create", "mod", "value"] as const),
    keysOnly: random.chance(0.2),
    countOnly: random.chance(0.05),
    minModRevision: sometimes(recent()),
    maxCreateRevision: sometimes(recent()),
  });
}

test("writes and compactions do not change a range reply while it is being encoded in slices", () => {
  for (let seed = 0; seed < sampled(60); seed++) {
    const random = new SeededRandom(`slices ${seed}`);
    const store = new Store(random.pick([0, 2 ** 31 - 100, 1.9e15]));
    const keys = seed % 12 === 0 ? 6000 : 120;
    const change = (): void => {
      const key = keyAt("k", random.below(keys), random.chance(0.01) ? 4096 : 8);
      if (random.chance(0.2)) return store.delete(key);
      const length = random.below(random.chance(2 / keys) ? 100_000 : random.pick([2, 200]));
      const start = random.below(256);
      const value = filled(length).map((_, at) => start + at);
      store.put(key, value, random.pick(LEASES));
    };
    const churn = (): void => {
      times(30, change);
      store.compact();
    };
    times(2 * keys, change);
    const isTxn = random.chance(0.4);
    const selections = times(isTxn ? 1 + random.below(4) : 1, () =>
      randomSelection(random, store, keys),
    );
    const header = { ...HEADER, revision: store.revision };
    const results = selections.map((selection) => store.expected(selection));
    const responses = results.map((one) => ({
      responseRange: { header: { revision: header.revision }, ...one },
    }));
    // The last range is nested, after more empty transactions than a slice holds.
    const empty = times(random.pick([0, 6000]), () => ({ succeeded: false, steps: [] }));
    const nested = { succeeded: false, steps: [...empty, selections.length - 1] };
    const steps = [...times(selections.length - 1, (at) => at), nested];
    const branch = isTxn ? { succeeded: true, steps } : null;
    const inner = [...empty.map(() => ({ responseTxn: { header: {} } })), ...responses.slice(-1)];
    const outer = [...responses.slice(0, -1), { responseTxn: { header: {}, responses: inner } }];
    const type = isTxn ? TxnResponse : RangeResponse;
    const whole = isTxn ? { header, succeeded: true, responses: outer } : { header, ...results[0] };
    const wanted = {
      grpc: type.frame(whole),
      json: Buffer.from(JSON.stringify(toJson(type, whole))),
    };

    const readers = (["grpc", "json"] as const).map(
      (name) => [name, store.open(...selections)] as const,
    );
    for (const [name, opened] of readers) {
      const [format, { view }] = [RANGE_REPLY_FORMATS[name], opened];
      finish(view.count(), churn);
      finish(view.select(), churn);
      const sizes = finish(view.pin(format.sizeOf(view.records)), churn);
      const parts = messageParts(view, { header, branch, ranges: view.ranges }, sizes, name);
      const slice = Buffer.alloc(SLICE_MIN_BYTES + 1 + random.below(20_000));
      const slices = fillSlices(view, format, parts, slice);
      const sent: Buffer[] = [];
      for (let isLast = false; !isLast; churn()) {
        const { value: length, done } = slices.next();
        sent.push(Buffer.from(slice.subarray(0, length)));
        isLast = done === true;
      }
      assert.ok(Buffer.concat(sent).equals(wanted[name]), `seed ${seed}, ${name}`);
      assert.equal(view.pinnedBytes, 0);
      finish(view.close());
      assert.deepEqual([view.loss, opened.retainedBytes], [null, 0]);
    }
  }
});

test("a streamed range read sends each chunk as one message, and only the last message has the totals", () => {
  const store = new Store();
  times(3000, (at) => store.put(keyAt("k", at), filled(at % 400)));
  const selection = read(first("k", 3000), { limit: 2900 });
  const { view } = pinned(store.open(selection));
  const header = { ...HEADER, revision: store.revision };
  const parts = streamParts(view, { header, branch: null, ranges: view.ranges });
  const slice = Buffer.alloc(SLICE_MAX_BYTES);
  const slices = fillSlices(view, RANGE_REPLY_FORMATS.grpc, parts, slice);
  const messages: Buffer[] = [];
  for (let isLast = false; !isLast;) {
    const { value: length, done } = slices.next();
    assert.equal(slice.readUInt32BE(1), length - 5);
    messages.push(Buffer.from(slice.subarray(5, length)));
    isLast = done === true;
  }
  const chunks = messages.map((one) => RangeStreamResponse.decode(one).rangeResponse);
  assert.deepEqual(
    chunks.map((chunk) => [chunk?.header, chunk?.more, chunk?.count]),
    [
      [null, false, 0],
      [null, false, 0],
      [header, true, 3000],
    ],
  );
  const kvs = chunks.flatMap((chunk) => chunk?.kvs ?? []);
  assert.ok(
    RangeResponse.frame({ kvs }).equals(
      RangeResponse.frame({ kvs: store.expected(selection).kvs }),
    ),
  );
});

test("a transaction's comparison over a large range does not see concurrent writes", () => {
  const store = new Store();
  times(20_000, (at) => store.put(keyAt("k", at), filled(1)));
  const [{ view }, last] = [store.open(), keyAt("k", 19_999)];
  const compare = {
    ...first("k", 20_000),
    target: "version",
    result: "equal",
    operand: 1,
  } satisfies Compare;
  let steps = 0;
  const overwrite = (): void => {
    steps += 1;
    store.put(last, filled(2));
    store.compact();
  };
  assert.equal(finish(view.holds(compare), overwrite), true);
  assert.ok(steps >= 4);
  assert.equal(finish(store.open().view.holds(compare)), false);
  assert.equal(view.add([read(only(last), { revision: store.revision })])?.code, "futureRevision");
  assert.equal(view.add([read(only(last))]), null);
  pinned({ view });
  assert.equal(view.records.fieldsOf(view.ranges[0]?.versions[0] ?? NO_SLOT).version, 1);
});

test("the store quota does not count compacted values that stay in memory for an unfinished range read", () => {
  const store = new Store();
  const overwrite = (prefix: string): void => {
    times(10, (at) => store.put(keyAt(prefix, at), filled(MIB)));
    store.compact();
  };
  const mibOf = (bytes: number): number => Math.round(bytes / MIB);
  overwrite("k");
  const [one, other] = [0, 1].map(() => pinned(store.open(read(first("k", 10)))));
  assert.ok(one !== undefined && other !== undefined);
  const state = (): number[] =>
    [one.retainedBytes, other.retainedBytes, store.versions.reservedBytes - MIB / 2].map(mibOf);
  overwrite("k");
  overwrite("k");
  assert.deepEqual([mibOf(store.versions.oldVersionBytes), state()], [0, [10, 0, 20]]);
  times(4, () => one.view.advance());
  one.view.noteProgress();
  finish(other.view.close());
  assert.deepEqual(state(), [6, 0, 16]);
  finish(one.view.close());
  assert.deepEqual(state(), [0, 0, 10]);
});

test("the store keeps compacted values for an unfinished range scan only until another 8 MiB has been written", () => {
  const store = new Store();
  store.put(keyAt("k", 0), filled(MIB));
  const { view } = store.open(read(first("k", 1)));
  const losses = times(8, () => {
    store.put(keyAt("k", 0), filled(MIB));
    store.compact();
    return view.loss;
  });
  assert.deepEqual(losses.slice(-2), [null, "compacted"]);
  assert.ok(store.versions.oldVersionBytes < MIB);
});

test("holdWithin() lets a range scan keep reading a compacted revision until the store nears the given size limit", () => {
  const store = new Store();
  store.put(keyAt("k", 0), filled(MIB));
  const selection = read(first("k", 1), { revision: store.revision });
  const { view } = store.open(selection);
  view.holdWithin(40 * MIB);
  const overwrite = (): void => {
    store.put(keyAt("k", 0), filled(MIB));
    store.compact();
  };
  times(28, overwrite);
  assert.deepEqual([view.loss, view.readPart(selection).kvs[0]?.version], [null, 1]);
  assert.equal(store.open().view.add([selection])?.code, "compacted");
  assert.equal(store.open().view.add([selection], view), null);
  times(2, overwrite);
  assert.equal(view.loss, "compacted");
  assert.equal(store.open().view.add([selection], view)?.code, "compacted");
});

test("a range scan's memory limit also counts the overhead of keeping old key versions", () => {
  const store = new Store();
  const { view } = store.open();
  view.holdWithin(16 * MIB);
  const [key, value] = [keyAt("k", 0), filled(1)];
  const lossAfter = (puts: number): RangeView["loss"] => {
    times(puts, () => store.put(key, value));
    store.compact();
    return view.loss;
  };
  assert.deepEqual([lossAfter(110_000), lossAfter(50_000)], [null, "compacted"]);
});

for (const [freeMib, loss, heldMib] of [
  [1, "compacted", [0, 7]],
  [20, null, [7, 0]],
] as const) {
  test(`the store keeps compacted values for a slow reader only if that leaves room for new writes (${freeMib} MiB of quota free)`, async () => {
    const store = new Store();
    times(7, (at) => store.put(keyAt("k", at), filled(MIB)));
    const timers: (() => void)[] = [];
    const after = (_delayMs: number, fire: () => void): object => {
      timers.push(fire);
      return { cancel() {} };
    };
    const parts = { clock: { after }, payloadMaxBytes: () => (7 + freeMib) * MIB };
    const { view } = store.open();
    view.holdWithin(parts.payloadMaxBytes());
    const reply = pinned(store.open(read(first("k", 7))));
    times(7, (at) => store.delete(keyAt("k", at)));
    const state = (): unknown[] => {
      store.compact();
      const sizes = [store.versions.oldVersionBytes, reply.retainedBytes];
      return [view.loss, sizes.map((bytes) => Math.round(bytes / MIB))];
    };
    await withSendGracePeriod({ parts } as unknown as Backend, view, () => {
      assert.deepEqual(state(), [null, [7, 0]]);
      for (const fire of timers) fire();
      reply.view.noteProgress();
      assert.deepEqual(state(), [loss, heldMib]);
      return Promise.resolve();
    });
  });
}

test("compaction during a Range or HashKV request causes at worst an Unavailable error", async () => {
  const store = new Store();
  times(10_000, (at) => store.put(keyAt("k", at), filled(1)));
  const openView = (listener: ViewListener): RangeView =>
    new RangeView(store.versions, store.revision, listener);
  const parts = { store: { openView }, payloadMaxBytes: () => 1024 * MIB };
  const backend = { parts, header: (revision: number) => ({ revision }) } as unknown as Backend;
  const connection = { whenWritable: (build: () => void) => build(), noteStoreBytesRead() {} };
  const call = { connection, account: { noteProgress() {} } } as unknown as Call;
  let writes = 0;
  const turn = (): void => {
    times(writes, () => store.put(keyAt("m", 0), filled(MIB)));
    if (writes > 0) store.compact();
  };
  const steps = { awaitTurn: turn } as unknown as StepQueue;
  const selection = read(first("k", 10_000), { limit: 1, minModRevision: 10_000 });
  const range = (): ReturnType<RangeReply["run"]> =>
    new RangeReply({
      backend,
      steps,
      call,
      kind: "records",
      read: selection,
      authorize() {},
    }).run();

  const quiet = await hashKeys(backend, steps, 0, call);
  writes = 10;
  assert.deepEqual(await hashKeys(backend, steps, 0, call), quiet);
  assert.equal((await range())?.kvs?.[0]?.modRevision, 10_000);
  parts.payloadMaxBytes = () => 4 * MIB;
  await assert.rejects(hashKeys(backend, steps, 0, call), { code: Code.unavailable });
  await assert.rejects(range(), { code: Code.unavailable });
  store.compact();
  assert.ok(store.versions.oldVersionBytes < 2 * MIB, "no view is left open");
});

test("a range read that sorts a few large values splits the sort into many small steps", () => {
  const store = new Store();
  times(64, (at) => store.put(keyAt("k", at), filled(MIB)));
  const { view } = store.open(read(first("k", 64), { sortTarget: "value", keysOnly: true }));
  assert.equal(finish(view.count()), 64 * 8);
  assert.ok([...view.select()].length >= 30);
});

test("a range read in progress is invalidated when a snapshot replaces the store", () => {
  const store = storeAt(4);
  store.put("k/0", "v");
  let losses = 0;
  const view = store.machine.openView({
    onRetained: () => undefined,
    onLost: () => (losses += 1),
  });
  view.add([read(first("k", 1))]);
  pinned({ view });
  restoreInto(store.machine, readAll(store.machine.snapshot()));
  assert.deepEqual([view.loss, losses], ["replaced", 1]);
});
