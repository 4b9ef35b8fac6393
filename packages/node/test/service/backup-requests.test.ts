import assert from "node:assert/strict";
import { test } from "node:test";
import { BackupDecoder } from "@quorate/wire/backup";
import { ManualTime } from "@quorate/testkit/manual-time";
import { MemoryBudget } from "../../src/budget/memory-budget.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { DEFAULT_STORE_LIMITS, type StoreLimits } from "../../src/kv/state/store-limits.ts";
import type { BackupRequests } from "../../src/service/backup/backup-requests.ts";
import type { RequestContext } from "../../src/service/request-context.ts";
import { StoreQuota } from "../../src/service/writes/store-quota.ts";
import { readAll, restoreInto, StoreUnderTest } from "../kv/store-under-test.ts";
import { testNode } from "../server/test-node.ts";
import { contextOf } from "./context-of.ts";
import { viewOf } from "../model/checkers/view-of.ts";

const KIB = 1024;
const VALUE = new Uint8Array(32 * KIB);

/** A store of about 1 MiB, whose backup takes several chunks. */
class Node {
  readonly time = new ManualTime();
  readonly store = new StoreUnderTest();
  readonly owner = contextOf();
  readonly backups: BackupRequests;
  readonly budget = new MemoryBudget({ totalBytes: 32 * KIB * KIB, clock: this.time.stack });

  constructor(limits: Partial<StoreLimits> = {}) {
    const { store, time } = this;
    store.apply({ kind: "upgrade", level: 2 });
    for (let key = 0; key < 32; key++) store.put(`k${key}`, VALUE);
    this.backups = testNode({
      view: () => viewOf({ role: "leader", origin: { id: "o2", founders: [], replaces: ["o1"] } }),
      driver: {
        get lastApplied() {
          return store.index;
        },
        termAt: () => 1,
      },
      store: store.machine,
      config: { storeLimits: { ...DEFAULT_STORE_LIMITS, ...limits } },
      budget: this.budget,
      clock: time.stack,
      wallMs: () => 1000 + time.stack.nowMs(),
    }).backups;
  }

  open(isStale = false, owner: RequestContext = this.owner): number {
    const reply = this.backups.open({ type: "OpenBackup", requestId: 1, isStale }, owner);
    if ("handle" in reply) return reply.handle;
    throw Object.assign(new Error("refused"), reply);
  }

  read(handle: number, owner: RequestContext = this.owner): { data: Uint8Array; isLast: boolean } {
    const replies: Parameters<Parameters<BackupRequests["read"]>[2]>[0][] = [];
    this.backups.read({ type: "ReadBackup", requestId: 1, handle }, owner, (one) =>
      replies.push(one),
    );
    const reply = replies[0] ?? assert.fail("no reply");
    if ("type" in reply && reply.type === "ReadBackupReply") return reply;
    throw Object.assign(new Error("refused"), reply);
  }

  /** Reads to the end, and loads the content into a new store. */
  load(handle: number, between: () => void = () => undefined): KvStateMachine {
    const loaded = new KvStateMachine();
    const restorer = loaded.restore();
    const decoder = new BackupDecoder((chunk) => restorer.write(chunk));
    for (let isLast = false; !isLast; between()) {
      const chunk = this.read(handle);
      decoder.write(chunk.data);
      ({ isLast } = chunk);
    }
    const { header } = decoder.finish();
    restorer.finish();
    assert.deepEqual([header.stateHash, header.replaces], [loaded.stateHash(), ["o1"]]);
    return loaded;
  }

  close(handle: number, isSaved: boolean): void {
    this.backups.close({ type: "CloseBackup", requestId: 1, handle, isSaved }, this.owner);
  }

  /** Overwrites a key, and compacts the old value away. */
  churn(count: number): void {
    for (let left = count; left > 0; left--) {
      this.store.put("k31", VALUE);
      const compactRevision = this.store.machine.revision;
      this.store.apply({ kind: "maintain", compactRevision, check: null });
      this.backups.onApplied();
    }
  }

  /** Whether compacted history can be freed, and the budget is back at zero. */
  frees(): boolean {
    this.churn(2);
    while (this.store.machine.sweep());
    return !this.store.machine.isSweepBehind && this.budget.usedBytes === 0;
  }
}

test("when two backups and a Raft snapshot overlap, each captures the state from the moment it began", () => {
  const node = new Node();
  const { store } = node;
  const sessions = Array.from({ length: 3 }, () => {
    store.apply({ kind: "openSession", ttlMs: 60_000 });
    return store.index;
  });
  const change = (): void => {
    node.churn(1);
    for (const sessionId of sessions) store.apply({ kind: "keepSession", sessionId });
  };
  const begin = <T>(open: () => T): [T, string] => {
    change();
    return [open(), store.machine.stateHash()];
  };
  const [first, firstHash] = begin(() => node.open());
  const [own, ownHash] = begin(() => store.machine.snapshot());
  const [second, secondHash] = begin(() => node.open());
  // The sessions change only after another reader has ended.
  assert.equal(node.load(first).stateHash(), firstHash);
  assert.equal(node.load(second, change).stateHash(), secondHash);
  const loaded = new KvStateMachine();
  restoreInto(loaded, readAll(own, 64 * KIB), 64 * KIB);
  assert.deepEqual([loaded.stateHash(), loaded.sessionCount], [ownHash, 3]);
  assert.ok(node.frees());
});

test("a backup stream that is not read for a minute is aborted, and the old revisions kept for it are freed", () => {
  const node = new Node();
  const handle = node.open();
  node.time.advance(59_000);
  node.read(handle);
  node.time.advance(59_000);
  assert.ok(!node.frees());
  node.time.advance(1000);
  assert.ok(node.frees());
  assert.throws(() => node.read(handle), { message: /not read for 60 s/u });
});

test("a node aborts a slow backup download when the history retained for that backup exceeds its size limit", () => {
  const node = new Node({ historyBytes: 2048 * KIB });
  const handle = node.open();
  node.churn(60);
  node.read(handle);
  node.churn(10);
  assert.throws(() => node.read(handle), { code: "overloaded", message: /read too slowly/u });
  assert.ok(node.frees());
});

test("a node aborts a stalled backup that keeps too many old revisions in memory", () => {
  const node = new Node();
  const handle = node.open();
  const openedBytes = node.budget.usedBytes;
  node.churn(100);
  assert.ok(openedBytes > 0 && node.budget.usedBytes - openedBytes > 95 * VALUE.length);
  node.churn(500);
  assert.throws(() => node.read(handle), { code: "overloaded", message: /memory budget/u });
  assert.ok(node.frees());
});

test("when a node reaches its memory limit, it aborts a running backup to free memory and refuses new backups", async () => {
  const node = new Node();
  const handle = node.open();
  node.churn(300);
  const other = node.budget.openAccount({ kind: "user", name: "other" }, assert.fail);
  other.charge("pending", 12 * KIB * KIB);
  await new Promise<void>((resolve) => node.time.stack.soon(resolve));
  assert.throws(() => node.read(handle), { code: "overloaded", message: /no room for other/u });
  other.charge("pending", 8 * KIB * KIB);
  assert.throws(() => node.open(), { code: "overloaded", message: /memory budget of 32 MiB/u });
  other.release("pending", 20 * KIB * KIB);
  assert.ok(node.frees());
});

test("old revisions that are kept only for a running backup do not count against the storage quota", () => {
  const limits = { ...DEFAULT_STORE_LIMITS, maxBytes: 2048 * KIB };
  const node = new Node(limits);
  const quota = new StoreQuota(node.store.machine, limits, node.backups);
  const put = { key: Uint8Array.of(1), value: VALUE, ifRevision: null, session: null };
  const handle = node.open();
  node.churn(320);
  assert.equal(quota.check({ type: "Put", requestId: 1, ...put }), null);
  node.load(handle);
  assert.equal(node.backups.retainedBytes, 0);
});

test("a backup can be read only on the connection that opened it, and is released when that connection closes", () => {
  const node = new Node();
  const other = contextOf();
  const handle = node.open();
  node.open();
  assert.throws(() => node.read(handle, other), { code: "conflict" });
  assert.throws(() => node.open(false, other), { code: "overloaded" });
  node.backups.release(node.owner);
  assert.ok(node.frees());
  // Its read barrier was still pending.
  assert.throws(() => node.open(), { code: "conflict" });
  node.open(false, other);
});

test("a backup in progress fails if the node installs a snapshot", () => {
  const node = new Node();
  const handle = node.open();
  node.backups.onSnapshotRestored();
  assert.throws(() => node.read(handle), { code: "behind" });
});

test("a node updates its last-backup time only when a client has saved a complete, linearizable backup", () => {
  const node = new Node();
  const save = (isStale: boolean, isRead: boolean, isSaved: boolean): number | null => {
    const handle = node.open(isStale);
    if (isRead) node.load(handle);
    // The client may take long to verify it.
    if (isRead) node.time.advance(100_000);
    node.close(handle, isSaved);
    return node.backups.lastSavedBackupTakenAtMs;
  };
  assert.equal(save(false, false, true), null);
  assert.equal(save(false, true, false), null);
  assert.equal(save(true, true, true), null);
  assert.equal(save(false, true, true), 201_000);
});

test("a node aborts a backup stream when it detects that the backup could not be restored", () => {
  const node = new Node();
  const { machine } = node.store;
  // A planted bug: the writer leaves out one block.
  const snapshot = machine.view();
  let reads = 0;
  machine.view = () => ({
    read: (maxBytes) => {
      if (++reads === 3) snapshot.read(maxBytes);
      return snapshot.read(maxBytes);
    },
    release: () => snapshot.release(),
  });
  const handle = node.open();
  assert.throws(() => node.load(handle), { code: "conflict", message: /could not be restored/u });
  node.close(handle, true);
  assert.equal(node.backups.lastSavedBackupTakenAtMs, null);
  assert.ok(node.frees());
});
