import assert from "node:assert/strict";
import { test } from "node:test";
import { applyCommandWrites } from "../../src/kv/machine/command-writes.ts";
import { ModuleKeys } from "../../src/kv/machine/module-keys.ts";
import { KvState } from "../../src/kv/state/kv-state.ts";
import { ModuleKeyChanges } from "../../src/service/reads/module-key-changes.ts";

function start() {
  const state = new KvState();
  const keys = new ModuleKeys(["k/"]);
  const changes = new ModuleKeyChanges(keys);
  const put = (key: string): number => {
    applyCommandWrites(state, [[Buffer.from(key), Buffer.of(), null]]);
    return state.revision;
  };
  const mayFollow = (revision: number): boolean =>
    changes.mayFollow(revision, { parts: state, revision: state.revision });
  return { keys, put, mayFollow };
}

test("waiting queries: each change of another key is looked at once, and wakes none of them", (t) => {
  const { keys, put, mayFollow } = start();
  const readAt = put("k/a");
  const has = t.mock.method(keys, "has");
  for (let round = 0; round < 12; round++) {
    for (let n = 0; n < 1000; n++) put(`other/${n}`);
    for (let query = 0; query < 100; query++) assert.equal(mayFollow(readAt), false);
  }
  assert.equal(has.mock.callCount(), 12_000);
});

test("waiting queries: a change of the module's keys wakes those that read before it", () => {
  const { put, mayFollow } = start();
  const before = put("other");
  assert.equal(mayFollow(before), false);
  const after = put("k/a");
  assert.deepEqual([mayFollow(before), mayFollow(after), mayFollow(before)], [true, false, true]);
  // A later query asks first, so this change is never searched.
  put("k/b");
  const last = put("other");
  assert.deepEqual([mayFollow(last), mayFollow(after)], [false, true]);
});
