import assert from "node:assert/strict";
import { test } from "node:test";
import * as host from "./host-realm.ts";

test("bundled libraries keep using the real timers, microtasks and Date while a test mocks them", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "setImmediate", "Date"], now: 0 });
  t.mock.method(globalThis, "queueMicrotask", () => undefined);
  const tasks = [host.queueMicrotask, host.setImmediate, host.setTimeout].map(
    (schedule) => new Promise<void>((done) => void schedule(() => done())),
  );
  const nowMs = host.WALL_NOW();
  t.mock.reset();
  await Promise.all(tasks);
  assert.ok(nowMs > 0);
});
