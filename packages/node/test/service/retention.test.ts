import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import { quotaWithin, withinMemory } from "../../src/config/memory-quota.ts";
import { NEWEST_LEVEL } from "../../src/kv/features.ts";
import { VERSION_BYTES } from "../../src/kv/mvcc/version-pins.ts";
import {
  historyRoomBytes,
  KEY_BYTES,
  leastHistoryBytes,
  modestHistoryBytes,
  STORE_LIMITS,
  type StoreLimits,
} from "../../src/kv/store-limits.ts";
import type { StateSnapshot } from "../../src/ports/state-machine.ts";
import { StoreQuota } from "../../src/service/writes/store-quota.ts";
import { doing, filled, put, remove } from "../limits/operations.ts";
import { bytes, Leader } from "./housekeeping-leader.ts";

const MIB = 1024 * 1024;
const LIMITS: StoreLimits = { ...STORE_LIMITS, maxBytes: MIB, historyRevisions: 1 };
const EMPTY = { payloadBytes: 0, keyCount: 0 };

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
  leader.do({ kind: "txn", transaction: doing(remove(range)) });
}

function refusalOf({ store }: Leader, limits: StoreLimits): string | null {
  const request = { key: bytes("b"), value: bytes("v"), ifRevision: null, session: null };
  const quota = new StoreQuota(store, limits);
  return quota.refuse({ type: "Put", requestId: 1, ...request })?.code ?? null;
}

/** A store that was 95 % full, and has lost 60 % of its quota. Returns the revision before that. */
function massDelete(leader: Leader): number {
  write(leader, "kept", 35, 10_400);
  write(leader, "lost", 60, 10_400);
  const before = leader.store.revision;
  deletePrefix(leader, "lost");
  return before;
}

test("retention: a delete of 60 % of the quota stays for history-ms, and no longer", () => {
  const leader = upgraded(LIMITS);
  const before = massDelete(leader);
  for (let second = 0; second < 620; second += 5) {
    if (second < 600) assert.ok(leader.store.compactRevision <= before, `after ${second} s`);
    leader.put("other");
    leader.clock.pass(5000);
    assert.equal(leader.housekeeper.historyShortenedBy, null);
  }
  assert.ok(leader.store.historyBytes < 1000);
});

test("retention: new keys take the room of history without waiting, and the leader says so", () => {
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

const SMALL_NODE = withinMemory({ ...LIMITS, ...quotaWithin(512 * MIB) }, 512 * MIB);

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

for (const [name, limits, count, keyBytes, valueBytes, laterPuts] of [
  ["tiny keys", LIMITS, 6000, 1, 10, 20],
  ["long keys", { ...LIMITS, maxBytes: 10 * MIB }, 2520, 4000, 0, 20],
  ["more than the memory allows", { ...LIMITS, versionsMaxBytes: MIB / 2 }, 95, 1, 10_400, 20],
  ["more than the quota", LIMITS, 102, 1, 10_400, 0],
] as const) {
  test(`retention: a delete of ${name} needs no room, also after a restart`, () => {
    const leader = upgraded(limits);
    leader.clock.pass(300);
    const prefix = "k".repeat(keyBytes);
    write(leader, prefix, count, valueBytes);
    leader.clock.pass(300);
    deletePrefix(leader, prefix);
    leader.clock.pass(600);
    leader.restart();
    for (let second = 0; second < 590; second += 10) {
      if (second < 10 * laterPuts) leader.put("other");
      leader.clock.pass(10_000);
    }
    assert.deepEqual([leader.store.compactRevision, refusalOf(leader, limits)], [-1, null]);
  });
}

test("retention: after a restart, a delete of more keys than one check examines is kept", () => {
  const leader = upgraded({ ...LIMITS, maxBytes: 8 * MIB });
  leader.step("follower");
  for (let txn = 0; txn < 1400; txn++) {
    const puts = Array.from({ length: 100 }, (_, at) => put(bytes(`a/${txn}/${at}`)));
    leader.do({ kind: "txn", transaction: doing(...puts) });
  }
  deletePrefix(leader, "a");
  leader.restart();
  leader.clock.pass(2000);
  assert.equal(leader.store.compactRevision, -1);
  overwrite(leader, 12, 300);
  assert.ok(leader.store.compactRevision > 0, "puts still take its room");
});

test("retention: a full store keeps a small history", () => {
  const leader = upgraded(LIMITS);
  leader.put("config", "good");
  leader.put("config", "bad");
  write(leader, "a", 11, 100_000);
  leader.clock.pass(600);
  assert.deepEqual([leader.store.compactRevision, refusalOf(leader, LIMITS)], [-1, "storageFull"]);
});

test("retention: the delete of a store far above its quota does not delay writes for good", () => {
  const leader = upgraded(LIMITS);
  write(leader, "a", 12, MIB - 1000);
  deletePrefix(leader, "a");
  leader.clock.pass(600);
  assert.equal(refusalOf(leader, LIMITS), null);
});

test("retention: tiny keys that come and go stay within the quota", () => {
  const leader = upgraded(LIMITS);
  for (let round = 0; round < 100; round++) {
    write(leader, `${round}`, 100, 0);
    deletePrefix(leader, `${round}`);
    leader.clock.pass(300);
  }
  assert.ok(leader.store.oldVersions.oldVersionCount * VERSION_BYTES < MIB);
});

test("retention: until all members are upgraded, overwrites get the history of 0.2", () => {
  const leader = new Leader(undefined, { ...LIMITS, maxBytes: 1024 * MIB });
  overwrite(leader, 70, 0);
  assert.equal(historyMib(leader), 64);
});

test("retention: history fits the smallest member, and keeps its size while one is unknown", () => {
  const leader = upgraded({ ...LIMITS, maxBytes: 32 * MIB });
  leader.peersMemory = [Infinity, 13 * MIB];
  overwrite(leader, 20, 5000);
  assert.deepEqual([historyMib(leader), leader.housekeeper.historyShortenedBy], [12, "memory"]);
  leader.peersMemory = [Infinity, null];
  leader.clock.pass(300);
  overwrite(leader, 10, 5000);
  assert.equal(historyMib(leader), 12);
});

test("retention: under a memory limit, only overwrites beyond the whole room are a flood", () => {
  const leader = upgraded(SMALL_NODE);
  overwrite(leader, 41, 50);
  assert.equal(historyMib(leader), 40);
  overwrite(leader, 20, 50);
  assert.deepEqual([historyMib(leader), leader.housekeeper.historyShortenedBy], [16, "memory"]);
});

test("retention: values that are put and deleted are a flood too", () => {
  const leader = upgraded(SMALL_NODE);
  for (let round = 0; round < 61; round++) {
    write(leader, "a", 1, MIB - 1000);
    deletePrefix(leader, "a");
    leader.clock.pass(50);
  }
  leader.clock.pass(300);
  assert.ok(historyMib(leader) <= 17, `${historyMib(leader)} MiB`);
});

test("retention: writes that outpace the freeing are delayed, not failed", () => {
  const leader = upgraded(LIMITS);
  for (let round = 0; round < 10; round++) write(leader, "a", 10, 100_000);
  assert.equal(refusalOf(leader, LIMITS), "overloaded");
  leader.clock.pass(300);
  assert.equal(refusalOf(leader, LIMITS), null);
});

test("retention: beyond history-ms, history-revisions keeps only a modest size", () => {
  const leader = upgraded({ ...LIMITS, historyRevisions: 10_000 });
  for (let round = 0; round < 80; round++) write(leader, "a", 1, 10_000);
  leader.clock.pass(590_000);
  assert.equal(leader.store.compactRevision, -1);
  leader.clock.pass(20_000);
  assert.equal(Math.floor(leader.store.historyBytes / 10_000), 26, "a quarter of the quota");
  assert.equal(leader.housekeeper.historyShortenedBy, null);
});

test("retention: history leaves a margin to the memory limit, whatever the quota", () => {
  const roomMib = (limits: Partial<StoreLimits>, limitMib: number, hostMib: number): number => {
    const within = withinMemory({ ...STORE_LIMITS, ...limits }, limitMib * MIB, hostMib * MIB);
    return Math.round(historyRoomBytes(EMPTY, within) / MIB);
  };
  assert.equal(roomMib(quotaWithin(512 * MIB), 512, 65_536), 48);
  assert.equal(roomMib({}, 512, 65_536), 64);
  assert.equal(roomMib({}, 256, 65_536), 64);
  assert.equal(roomMib({}, Infinity, 131_072), 2048);
  assert.equal(roomMib({}, Infinity, 16_384), 432);
});

test("retention: more changes than one check examines are compacted in several", () => {
  const limits = { ...LIMITS, maxBytes: 32 * MIB, historyBytes: 4096 };
  const leader = upgraded(limits);
  const puts = Array.from({ length: 100 }, (_, at) => put(bytes(`${100 + at}`)));
  for (let at = 0; at < 1400; at++) leader.do({ kind: "txn", transaction: doing(...puts) });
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

  /** The most that the history from `oldest` on can take. */
  size(oldest: number, versionBytes: number): number {
    let total = 0;
    for (const versions of this.#keys.values()) {
      for (const [at, version] of versions.entries()) {
        const replacedAt = versions[at + 1]?.revision ?? -1;
        const isKept = replacedAt >= oldest || (version.isDeletion && version.revision >= oldest);
        if (isKept) total += version.bytes + versionBytes;
      }
    }
    return total;
  }
}

function drawLimits(random: SeededRandom): StoreLimits {
  const maxBytes = random.pick([100_000, 400_000]);
  return {
    maxBytes,
    ...(random.chance(0.3) ? { keyMinBytes: 256, versionsMaxBytes: 0.7 * maxBytes } : {}),
    historyRevisions: 1,
    historyMs: 60_000,
    historyBytes: random.chance(0.25) ? maxBytes / 5 : STORE_LIMITS.historyBytes,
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
  leader.do({ kind: "txn", transaction: doing(...puts) });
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
  // A flood may reduce the room to this.
  const leastRoomBytes =
    limits.versionsMaxBytes === undefined ? Infinity : modestHistoryBytes(limits);
  const fits = (oldest: number): boolean =>
    model.size(oldest, VERSION_BYTES) <=
      Math.min(leastRoomBytes, historyRoomBytes(store, limits)) &&
    model.size(oldest, 0) <= limits.historyBytes;
  const peak = { ...EMPTY };
  let compacted = store.compactRevision;
  leader.onApplied = () => {
    madeAtMs[store.revision] ??= clock.nowMs();
    peak.payloadBytes = Math.max(peak.payloadBytes, store.payloadBytes);
    peak.keyCount = Math.max(peak.keyCount, store.keyCount);
    if (store.compactRevision === compacted) return;
    compacted = store.compactRevision;
    const isOld = clock.nowMs() - (madeAtMs[compacted] ?? 0) >= limits.historyMs;
    assert.ok(isOld || !fits(compacted - 1), `revision ${compacted - 1} had room`);
  };
  let snapshot: StateSnapshot | null = null;
  for (let step = 0; step < 150; step++) {
    const refusal = refusalOf(leader, limits);
    const keysBytes = Math.max(store.payloadBytes, store.keyCount * (limits.keyMinBytes ?? 0));
    assert.equal(refusal, keysBytes < limits.maxBytes ? null : "storageFull");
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
    const { oldVersionBytes, oldVersionCount, deletionBytes } = store.oldVersions;
    const oldBytes = oldVersionBytes - deletionBytes;
    const goneBytes =
      peak.payloadBytes - store.payloadBytes + KEY_BYTES * (peak.keyCount - store.keyCount);
    const roomBytes = historyRoomBytes(peak, limits) + goneBytes;
    assert.ok(oldBytes + VERSION_BYTES * oldVersionCount <= roomBytes, `memory at step ${step}`);
    const fullBytes = peak.payloadBytes + leastHistoryBytes(limits);
    assert.ok(store.payloadBytes + oldBytes <= Math.max(limits.maxBytes, fullBytes));
    assert.ok(
      deletionBytes >= 0 && oldVersionBytes <= limits.historyBytes,
      `setting at step ${step}`,
    );
  }
  return causes;
}

test("retention: generated workloads keep all that has room, and stay within the limits", () => {
  const causes = new Set<string | null>();
  for (let seed = 1; seed <= 12; seed++) {
    try {
      for (const cause of runGenerated(seed)) causes.add(cause);
    } catch (error) {
      throw new Error(`seed ${seed} fails`, { cause: error });
    }
  }
  assert.deepEqual(causes, new Set([null, "quota", "memory", "history-bytes"]));
});
