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

test("application: its hash is computed once for each state", async () => {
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

test("application: different hashes are a divergence exactly if their versions are equal", () => {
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
