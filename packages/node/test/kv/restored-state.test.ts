import assert from "node:assert/strict";
import { test } from "node:test";
import { keyRightsOf, NO_OWNER, Rights } from "../../src/kv/access/rights.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { KvState } from "../../src/kv/state/kv-state.ts";
import { KvSnapshot } from "../../src/kv/snapshot/kv-snapshot.ts";
import { resetForRestoredCluster } from "../../src/kv/snapshot/restored-state.ts";

const FIRST = 1_800_000_000_000_000;
const KEY = Uint8Array.of(1);

function restored(state: KvState): KvStateMachine {
  resetForRestoredCluster(state, FIRST, 9);
  const snapshot = new KvSnapshot(state, null, () => undefined);
  const store = new KvStateMachine();
  const restorer = store.restore();
  for (let chunk; (chunk = snapshot.read(4096)) !== null;) restorer.write(chunk);
  restorer.finish();
  assert.equal(store.stateHash(), state.digest());
  return store;
}

test("after a restore from a backup, a lease that was about to expire has its full TTL again and keeps its attached key", () => {
  const state = Object.assign(new KvState(), {
    level: NEWEST_LEVEL,
    revision: 2,
    clusterTimeMs: 50_000,
  });
  state.leases.add({ id: "a", ttlMs: 10_000, endsAtMs: 50_001, owner: NO_OWNER });
  for (const revision of [1, 2]) {
    state.put(KEY, Uint8Array.of(revision), { revision, sub: 0, lease: "a" });
  }
  state.beginEpoch(7);
  const store = restored(state);
  assert.deepEqual(store.leaseOf("a", true), {
    id: "a",
    ttlMs: 10_000,
    endsAtMs: 60_000,
    keys: [KEY],
  });
  assert.deepEqual(
    [store.revision, store.compactRevision, store.historyBytes, store.epochs],
    [FIRST, FIRST, 0, []],
  );
  assert.deepEqual(store.get(KEY), {
    value: Uint8Array.of(2),
    createRevision: 1,
    modRevision: 2,
    version: 2,
  });
});

test("after a restore from a backup, a key's history still shows when and by whom the key was last changed", () => {
  const firstTimedRevision = { revision: 0, timeMs: 1000 };
  const state = Object.assign(new KvState(), {
    level: NEWEST_LEVEL,
    revision: 1,
    firstTimedRevision,
  });
  state.setWriteTime(2000);
  state.setWriteAuthor(new Rights(2, "ann", [], keyRightsOf([], [])));
  state.put(KEY, KEY, { revision: 1, sub: 0, lease: null });
  const { history } = restored(state);
  const whole = { fromRevision: 0, toRevision: 0, limit: 0, isOldestFirst: false, cursor: null };
  const part = history.list({ key: KEY, rangeEnd: new Uint8Array(0), ...whole });
  assert.ok("changes" in part);
  assert.deepEqual(
    part.changes.map(({ timeMs, user }) => [timeMs, user]),
    [[2000, "ann"]],
  );
  assert.equal(history.oldestTimeMs, null);
});

test("restored state: a store from release 0.1 and an empty store can both be restored", () => {
  const state = Object.assign(new KvState(), { revision: 1 });
  state.put(KEY, KEY, { revision: 1, sub: 0, lease: null });
  assert.equal(restored(state).get(KEY)?.modRevision, 1);
  assert.equal(restored(new KvState()).revision, FIRST);
});
