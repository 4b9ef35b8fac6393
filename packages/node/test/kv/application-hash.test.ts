import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { bytes, readAll, loadInto, StoreUnderTest } from "./store-under-test.ts";

const MAINTAIN = { kind: "maintain", compactRevision: 0, check: null } as const;

function storeWith(hash: () => string, hashVersion = 0): StoreUnderTest {
  const empty = (): Uint8Array => bytes("");
  const application = { apply: empty, save: empty, load: () => undefined, hash, hashVersion };
  const store = new StoreUnderTest(new KvStateMachine(application));
  store.apply({ kind: "upgrade", level: 2 });
  store.apply(MAINTAIN);
  return store;
}

test("the result of the application's hash() is cached until the application's state changes", async () => {
  const hash = mock.fn(() => "hash");
  const store = storeWith(hash);
  const callsAfterStatuses = (): number => {
    assert.equal(store.machine.applicationHash(), store.machine.applicationHash());
    return hash.mock.callCount();
  };
  store.put("key", "value");
  assert.equal(callsAfterStatuses(), 1);
  store.apply({ kind: "application", command: bytes("") });
  assert.equal(callsAfterStatuses(), 2);
  await loadInto(store.machine, readAll(store.machine.snapshot()));
  assert.equal(callsAfterStatuses(), 3);
});

test("application: different hashes count as divergence only if both members have the same hashVersion", () => {
  const versions = [0, 1, 2, 16, 31];
  for (const ofLeader of versions) {
    const check = storeWith(() => "one", ofLeader).machine.lastCheck;
    const diverged = versions.filter((version) => {
      const result = storeWith(() => "other", version).apply({ ...MAINTAIN, check });
      return result.kind === "maintained" && result.difference !== null;
    });
    assert.deepEqual(diverged, [ofLeader]);
  }
});

/** A member whose hash takes `costMs` of its own clock. */
function timedMember(costMs: number, salt = "") {
  const state = { nowMs: 0, hashes: 0, commands: 0 };
  const application = {
    apply: () => bytes(String((state.commands += 1))),
    save: () => bytes(""),
    load: () => undefined,
    hash: () => {
      state.nowMs += costMs;
      state.hashes += 1;
      return salt + String(state.commands);
    },
  };
  const store = new StoreUnderTest(new KvStateMachine(application, { nowMs: () => state.nowMs }));
  store.apply({ kind: "upgrade", level: 2 });
  return { state, store };
}

const COMMAND = { kind: "application", command: bytes("") } as const;

test("application: a follower detects that its state differs from the leader's even if the application's hash() is slow", () => {
  // A member whose hash takes no time computes it at every check, as released versions do.
  for (const [leaderMs, followerMs] of [
    [200, 200],
    [200, 900],
    [900, 60],
    [0, 200],
    [200, 0],
  ] as const) {
    for (const salt of ["", "diverged"]) {
      const [leader, follower] = [timedMember(leaderMs), timedMember(followerMs, salt)];
      const verdicts: string[] = [];
      for (let atMs = 0; atMs < 200_000; atMs += 1000) {
        const check = leader.store.machine.lastCheck;
        const [, result] = [leader, follower].map(({ state, store }) => {
          state.nowMs = Math.max(state.nowMs, atMs);
          store.machine.applicationHash();
          store.apply(COMMAND, { atMs });
          return store.apply({ ...MAINTAIN, check }, { atMs });
        });
        assert.ok(result?.kind === "maintained");
        if (result.difference !== null) verdicts.push("diverged");
        if (result.isConfirmed === true) verdicts.push("");
      }
      assert.ok(verdicts.length >= 5 && verdicts.every((verdict) => verdict === salt));
      assert.ok(follower.state.hashes * followerMs < 20_000);
    }
  }
});

test("application: hash() is never called during log replay, and rarely during catch-up", () => {
  const hashesOf = (costMs: number, replayIndex: number): number => {
    const { state, store } = timedMember(costMs);
    store.machine.replayThrough(replayIndex);
    for (let atMs = 0; atMs < 500_000; atMs += 1000) {
      store.apply(COMMAND, { atMs });
      store.apply(MAINTAIN, { atMs });
    }
    return state.hashes;
  };
  assert.deepEqual(
    [hashesOf(0, 1001), hashesOf(0, 1000), hashesOf(200, 0), hashesOf(10, 0)],
    [0, 1, 1, 12],
  );
});
