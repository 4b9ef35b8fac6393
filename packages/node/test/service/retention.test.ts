import assert from "node:assert/strict";
import { test } from "node:test";
import { memoryOfKeys, quotaOfKeys } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { IS_SAMPLE, sampled } from "@quorate/testkit/scale";
import { defaultQuotaFor, quotaOfSetting } from "../../src/config/memory-quota.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { VERSION_OVERHEAD_BYTES } from "../../src/kv/mvcc/version-pins.ts";
import { DEFAULT_STORE_LIMITS, type StoreLimits } from "../../src/kv/state/store-limits.ts";
import type { StateSnapshot } from "../../src/ports/state-machine.ts";
import { StoreQuota } from "../../src/service/writes/store-quota.ts";
import { unconditional, filled, put, remove } from "../limits/operations.ts";
import { bytes, Leader } from "./housekeeping-leader.ts";

const MIB = 1024 * 1024;
const LIMITS: StoreLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: MIB, historyRevisions: 1 };

function upgraded(limits: StoreLimits): Leader {
  const leader = new Leader(undefined, limits);
  leader.supportedLevel = NEWEST_LEVEL;
  for (let step = 0; step < 3; step++) leader.step("leader");
  return leader;
}

function write(leader: Leader, prefix: string, count: number, valueBytes: number): void {
  for (let at = 0; at < count; at++) leader.put(`${prefix}/${at}`, "x".repeat(valueBytes));
}

function deletePrefix(leader: Leader, prefix: string): void {
  const range = { key: bytes(`${prefix}/`), rangeEnd: bytes(`${prefix}0`) };
  leader.do({ kind: "txn", transaction: unconditional(remove(range)) });
}

function refusalOf({ store }: Leader, limits: StoreLimits): string | null {
  const request = { key: bytes("b"), value: bytes("v"), ifRevision: null, session: null };
  const quota = new StoreQuota(store, limits);
  return quota.check({ type: "Put", requestId: 1, ...request })?.code ?? null;
}

/** A store that was 95 % full, and has lost 60 % of its quota. Returns the revision before that. */
function massDelete(leader: Leader): number {
  write(leader, "kept", 35, 10_400);
  write(leader, "lost", 60, 10_400);
  const before = leader.store.revision;
  deletePrefix(leader, "lost");
  return before;
}

test("retention: deleted values that fill 60 % of the quota are not compacted before the retention period ends", () => {
  const leader = upgraded(LIMITS);
  const before = massDelete(leader);
  for (let second = 0; second < 620; second += 5) {
    if (second < 600) assert.ok(leader.store.compactRevision <= before, `after ${second} s`);
    leader.put("other");
    leader.clock.pass(5000);
  }
  assert.equal(leader.housekeeper.historyShortenedBy, null);
  assert.ok(leader.store.historyBytes < 1000);
});

test("retention: near the quota, history is compacted early to make room for new keys, and the leader reports this", () => {
  const leader = upgraded(LIMITS);
  const before = massDelete(leader);
  const snapshot = leader.store.snapshot();
  write(leader, "new", 60, 10_400);
  assert.equal(refusalOf(leader, LIMITS), null);
  leader.clock.pass(300);
  assert.ok(leader.store.compactRevision > before);
  assert.equal(refusalOf(leader, LIMITS), null, "though the snapshot delays the freeing");
  snapshot.release();
  leader.clock.pass(590_000);
  assert.equal(leader.housekeeper.historyShortenedBy, "quota");
  leader.clock.pass(20_000);
  assert.equal(leader.housekeeper.historyShortenedBy, null);
});

function historyMib({ store }: Leader): number {
  return Math.round(store.historyBytes / MIB);
}

/** Overwrites one key with 1 MiB at each interval. */
function overwrite(leader: Leader, mib: number, intervalMs: number): void {
  for (let at = 0; at < mib; at++) {
    write(leader, "a", 1, MIB - 1000);
    leader.clock.pass(intervalMs);
  }
  leader.clock.pass(300);
}

for (const [name, limits, count, keyBytes, valueBytes] of [
  ["tiny keys", LIMITS, 6000, 1, 10],
  ["long keys", { ...LIMITS, maxBytes: 10 * MIB }, 2520, 4000, 0],
  ["more than the quota", LIMITS, 102, 1, 10_400],
  ["twelve times the quota", LIMITS, 12, 1, MIB - 1000],
] as const) {
  test(`retention: deleting ${name} neither discards recent history nor blocks puts`, () => {
    const leader = upgraded(limits);
    leader.clock.pass(300);
    const prefix = "k".repeat(keyBytes);
    write(leader, prefix, count, valueBytes);
    leader.clock.pass(300);
    deletePrefix(leader, prefix);
    leader.clock.pass(600);
    leader.restart();
    for (let second = 0; second < 590; second += 10) {
      if (second < 200) leader.put("other");
      leader.clock.pass(10_000);
    }
    assert.ok(leader.store.compactRevision <= count);
    assert.equal(refusalOf(leader, limits), null);
  });
}

test("retention: the history of a large range delete is not compacted just because the node restarts", () => {
  const leader = upgraded({ ...LIMITS, maxBytes: 8 * MIB });
  leader.step("follower");
  for (let txn = 0; txn < 1400; txn++) {
    const puts = Array.from({ length: 100 }, (_, at) => put(bytes(`a/${txn}/${at}`)));
    leader.do({ kind: "txn", transaction: unconditional(...puts) });
  }
  deletePrefix(leader, "a");
  leader.restart();
  leader.clock.pass(2000);
  assert.ok(leader.store.compactRevision <= 1400);
  overwrite(leader, 12, 300);
  assert.ok(leader.store.compactRevision > 1400, "puts still take its room");
});

test("retention: a small amount of history is not compacted even when the store has reached its quota", () => {
  const leader = upgraded(LIMITS);
  leader.put("config", "good");
  leader.put("config", "bad");
  write(leader, "a", 11, 100_000);
  leader.clock.pass(600);
  assert.deepEqual([leader.store.compactRevision, refusalOf(leader, LIMITS)], [-1, "storageFull"]);
});

test("retention: a store far over quota accepts writes again after all its keys are deleted", () => {
  const leader = upgraded(LIMITS);
  write(leader, "a", 12, MIB - 1000);
  deletePrefix(leader, "a");
  write(leader, "b", 2, 20_000);
  leader.clock.pass(600);
  assert.deepEqual([refusalOf(leader, LIMITS), leader.store.historyBytes], [null, 0]);
});

test("retention: history stays within the quota when tiny keys are repeatedly created and deleted", () => {
  const leader = upgraded(LIMITS);
  for (let round = 0; round < 100; round++) {
    write(leader, `${round}`, 100, 0);
    deletePrefix(leader, `${round}`);
    leader.clock.pass(300);
  }
  assert.ok(leader.store.oldVersions.oldVersionCount * VERSION_OVERHEAD_BYTES < MIB);
});

for (const [name, limits, servesEtcd, mib, cause] of [
  ["64 MiB", { maxBytes: 2048 * MIB }, false, 64, "history-bytes"],
  ["a quarter of a small quota", { maxBytes: 64 * MIB }, false, 16, "history-bytes"],
  ["a quarter of any quota with etcd's API", { maxBytes: 280 * MIB }, true, 70, "history-bytes"],
  ["history-bytes", { maxBytes: 128 * MIB, historyBytes: 72 * MIB }, false, 72, "history-bytes"],
  ["the quota", { maxBytes: 32 * MIB, historyBytes: 2 ** 40 }, false, 31, "quota"],
] as const) {
  test(`retention: under sustained overwrites, history levels off at ${name}`, () => {
    const leader = upgraded({ ...LIMITS, ...limits });
    leader.anyServesEtcd = servesEtcd;
    overwrite(leader, mib + 10, 100);
    assert.ok(historyMib(leader) >= mib && historyMib(leader) <= mib + 2, `${historyMib(leader)}`);
    assert.equal(leader.housekeeper.historyShortenedBy, cause);
  });
}

test("retention: after every key is overwritten once, automatic compaction still keeps the previous values", () => {
  for (const valueBytes of [0, 4000, 5500]) {
    const leader = upgraded(LIMITS);
    for (let round = 0; round < 3; round++) write(leader, "a", 100, 4000);
    const before = leader.store.revision;
    for (let at = 0; at < 100; at++) {
      leader.put(`a/${at}`, "y".repeat(valueBytes));
      leader.put("other");
      leader.clock.pass(300);
      if (at === 50) leader.restart();
    }
    assert.ok(leader.store.compactRevision > 0 && leader.store.compactRevision <= before);
  }
});

const SMALL_DEFAULT = { maxBytes: MIB, roomBytes: MIB, scaleBytes: (7 / 12) * MIB };

for (const valueBytes of [0, 100, 250, 1000]) {
  test(`retention: a store that is half full of values of ${valueBytes} bytes can undo an overwrite of every key`, () => {
    for (const quota of [SMALL_DEFAULT, quotaOfSetting(MIB)]) {
      const leader = upgraded({ ...LIMITS, ...quota });
      const pair = { payloadBytes: valueBytes + 6, keyCount: 1 };
      const keyCount = Math.floor((0.5 * MIB) / quotaOfKeys(pair, quota));
      write(leader, "a", keyCount, valueBytes);
      const before = leader.store.revision;
      write(leader, "a", keyCount, valueBytes);
      leader.clock.pass(600);
      assert.ok(leader.store.compactRevision <= before);
    }
  });
}

test("retention: history-bytes keeps as many old values of small keys as it says", () => {
  const leader = upgraded({ ...LIMITS, ...quotaOfSetting(MIB), historyBytes: MIB / 2 });
  for (let round = 0; round < 4; round++) write(leader, "a", 2900, 108);
  leader.clock.pass(600);
  assert.equal(Math.round((100 * leader.store.historyBytes) / MIB), 50);
});

test("retention: writes fail as 'overloaded' once the overhead of tiny old versions is too large", () => {
  const limits = { ...LIMITS, ...defaultQuotaFor(0) };
  const leader = upgraded(limits);
  const puts = Array.from({ length: 100 }, (_, at) => put(bytes(`${100 + at}`)));
  const overwriteAll = (rounds: number): void => {
    for (let at = 0; at < rounds; at++) {
      leader.do({ kind: "txn", transaction: unconditional(...puts) });
    }
    leader.clock.pass(300);
  };
  leader.store.snapshot();
  overwriteAll(2300);
  assert.equal(refusalOf(leader, limits), null);
  overwriteAll(200);
  assert.equal(refusalOf(leader, limits), "overloaded");
});

for (const [keyCount, keptPuts, cause] of [
  [2000, [2900, 3100], "history-bytes"],
  [4500, [1750, 1950], "quota"],
] as const) {
  test(`retention: ${keyCount} small keys and their history fit the quota with their overhead`, () => {
    const leader = upgraded({ ...LIMITS, ...SMALL_DEFAULT });
    for (let round = 0; round < 4; round++) write(leader, "a", keyCount, 54);
    leader.clock.pass(600);
    const kept = leader.store.revision - leader.store.compactRevision;
    assert.ok(kept > keptPuts[0] && kept < keptPuts[1], String(kept));
    assert.equal(leader.housekeeper.historyShortenedBy, cause);
  });
}

test("retention: writes fail as 'overloaded' while a snapshot holds too much history in memory", () => {
  const leader = upgraded(LIMITS);
  const snapshot = leader.store.snapshot();
  for (let round = 0; round < 10; round++) write(leader, "a", 10, 100_000);
  leader.clock.pass(300);
  assert.equal(refusalOf(leader, LIMITS), "overloaded");
  snapshot.release();
  leader.clock.pass(300);
  assert.equal(refusalOf(leader, LIMITS), null);
});

test("retention: once old revisions pass the retention period, the leader compacts history to a quarter of the storage quota", () => {
  const leader = upgraded({ ...LIMITS, historyRevisions: 10_000 });
  write(leader, "a", 80, 10_000);
  write(leader, "a", 80, 0);
  leader.clock.pass(590_000);
  assert.ok(leader.store.compactRevision <= 80);
  leader.clock.pass(20_000);
  assert.equal(Math.floor(leader.store.historyBytes / 10_000), 26, "a quarter of the quota");
  assert.equal(leader.housekeeper.historyShortenedBy, null);
});

test("retention: history too long to examine in one pass is compacted in several passes", () => {
  const limits = { ...LIMITS, maxBytes: 32 * MIB, historyBytes: 4096 };
  const leader = upgraded(limits);
  const puts = Array.from({ length: 100 }, (_, at) => put(bytes(`${100 + at}`)));
  for (let at = 0; at < 1400; at++) leader.do({ kind: "txn", transaction: unconditional(...puts) });
  leader.store.snapshot();
  leader.clock.pass(600);
  assert.equal(leader.store.revision - leader.store.compactRevision + 1, Math.floor(4096 / 300));
});

interface Version {
  readonly revision: number;
  readonly bytes: number;
  readonly isDeletion: boolean;
}

/** Every version that was ever written, by key. */
class Model {
  readonly #keys = new Map<string, Version[]>();

  record(key: string, revision: number, valueBytes: number | null): void {
    const versions = this.#keys.get(key) ?? [];
    const isDeletion = valueBytes === null;
    if (isDeletion && (versions.at(-1)?.isDeletion ?? true)) return;
    versions.push({ revision, bytes: key.length + (valueBytes ?? 0), isDeletion });
    this.#keys.set(key, versions);
  }

  /** The sizes that the rule compares, if the history began at `oldest`. */
  sizes(oldest: number): Record<"puts" | "keys" | "pairs" | "history" | "count", number> {
    const sizes = { puts: 0, keys: 0, pairs: 0, history: 0, count: 0 };
    for (const versions of this.#keys.values()) {
      for (const [at, { revision, bytes: size, isDeletion }] of versions.entries()) {
        const replacedAt = versions[at + 1]?.revision;
        const isOld = (replacedAt ?? (isDeletion ? revision : -Infinity)) >= oldest;
        if (isOld) sizes.history += size;
        if (isOld || (replacedAt === undefined && !isDeletion)) sizes.count += 1;
        if (isDeletion) continue;
        if (revision > oldest) sizes.puts += size + VERSION_OVERHEAD_BYTES;
        if (replacedAt === undefined) sizes.keys += size + VERSION_OVERHEAD_BYTES;
        if (replacedAt === undefined || isOld) sizes.pairs += size;
      }
    }
    return sizes;
  }
}

function drawLimits(random: SeededRandom): StoreLimits {
  const maxBytes = random.pick([100_000, 400_000]);
  return {
    maxBytes,
    ...(random.chance(0.3) ? { roomBytes: maxBytes } : {}),
    historyRevisions: 1,
    historyMs: 60_000,
    historyBytes: random.chance(0.25) ? maxBytes / 5 : DEFAULT_STORE_LIMITS.historyBytes,
  };
}

/** One transaction: puts of any size, or the delete of a folder. */
function change(leader: Leader, model: Model, random: SeededRandom, mayGrow: boolean): void {
  const folder = random.pick(["a", "b", "c", "d"]);
  const keys = Array.from({ length: 40 }, (_, at) => `${folder}/${at}`);
  const revision = leader.store.revision + 1;
  if (!mayGrow || random.chance(0.06)) {
    for (const key of keys) model.record(key, revision, null);
    deletePrefix(leader, folder);
    return;
  }
  const valueBytes = random.pick([0, 10, 10, 200, 3000]);
  const written = random.shuffle(keys).slice(0, random.pick([1, 1, 5, 30]));
  for (const key of written) model.record(key, revision, valueBytes);
  const puts = written.map((key) => put(bytes(key), filled(valueBytes)));
  leader.do({ kind: "txn", transaction: unconditional(...puts) });
}

/** Returns the limits that have shortened the history. */
function runGenerated(seed: number): Set<string | null> {
  const random = new SeededRandom(`retention ${seed}`);
  const limits = drawLimits(random);
  const leader = upgraded(limits);
  const { store, clock } = leader;
  const model = new Model();
  const madeAtMs = [0];
  const causes = new Set<string | null>();
  const { maxBytes, roomBytes, historyBytes } = limits;
  const marginBytes = historyBytes < maxBytes ? maxBytes : maxBytes / 4;
  const freeBytes = (): number =>
    maxBytes - (roomBytes === undefined ? store.payloadBytes : memoryOfKeys(store));
  const isWithin = ({ puts, keys, pairs, history, count }: ReturnType<Model["sizes"]>): boolean =>
    puts <= keys + marginBytes &&
    (pairs <= store.payloadBytes + Math.max(freeBytes(), maxBytes / 64) || puts <= maxBytes / 64) &&
    (pairs + count * VERSION_OVERHEAD_BYTES <=
      Math.max(maxBytes, keys + maxBytes / 4, keys + freeBytes()) ||
      puts <= maxBytes / 4) &&
    history <= historyBytes;
  const fits = (oldest: number): boolean => isWithin(model.sizes(oldest));
  let compacted = store.compactRevision;
  leader.onApplied = () => {
    madeAtMs[store.revision] ??= clock.nowMs();
    if (store.compactRevision === compacted) return;
    compacted = store.compactRevision;
    const isOld = clock.nowMs() - (madeAtMs[compacted] ?? 0) >= limits.historyMs;
    assert.ok(isOld || !fits(compacted - 1), `revision ${compacted - 1} had room`);
  };
  let snapshot: StateSnapshot | null = null;
  for (let step = 0; step < 150; step++) {
    const refusal = refusalOf(leader, limits);
    assert.equal(refusal, freeBytes() > 0 ? null : "storageFull");
    change(leader, model, random, refusal === null);
    if (random.chance(0.15)) {
      snapshot?.release();
      snapshot = null;
      const event = random.pick(["snapshot", "snapshot", "reload", "restart", "follow"] as const);
      if (event === "snapshot") snapshot = store.snapshot();
      else if (event === "follow") leader.step("follower");
      else leader[event]();
    }
    if (random.chance(0.5)) continue;
    leader.step("leader");
    clock.pass(random.pick([600, 600, 8000]));
    causes.add(leader.housekeeper.historyShortenedBy);
    // What the newest revision has replaced is freed only after the next one.
    if (compacted === store.revision || snapshot !== null) continue;
    const count = store.keyCount + store.oldVersions.oldVersionCount;
    const held = { pairs: store.usedBytes, history: store.historyBytes, count };
    assert.ok(isWithin({ ...model.sizes(compacted), ...held }), `too much at step ${step}`);
  }
  return causes;
}

test("retention: under random workloads, the store keeps as much history as its limits allow, and no more", () => {
  const causes = new Set<string | null>();
  for (let seed = 1; seed <= sampled(12); seed++) {
    try {
      for (const cause of runGenerated(seed)) causes.add(cause);
    } catch (error) {
      throw new Error(`seed ${seed} fails`, { cause: error });
    }
  }
  if (IS_SAMPLE) return;
  assert.deepEqual(causes, new Set([null, "quota", "history-bytes"]));
});
