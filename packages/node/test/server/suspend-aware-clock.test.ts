import assert from "node:assert/strict";
import { test } from "node:test";
import { realTimeMs } from "@quorate/testkit/real-time";
import { SuspendAwareClock } from "../../src/server/suspend-aware-clock.ts";
import { systemClock } from "../../src/server/system-clock.ts";
import { Machine } from "./sim-machine.ts";

test("SuspendAwareClock: time spent suspended is added exactly once, at the first reading after resume", () => {
  const machine = new Machine();
  const beganMs = machine.clock.nowMs();
  machine.pass(100);
  machine.sleep(3_600_000);
  const awakeMs = machine.clock.nowMs();
  assert.ok(awakeMs - beganMs >= 3_600_100, `${awakeMs - beganMs} ms, never less than the truth`);
  assert.ok(awakeMs - beganMs <= 3_600_120);
  machine.pass(500);
  assert.equal(machine.clock.nowMs() - awakeMs, 500);
  machine.sleep(2000);
  assert.ok(machine.clock.nowMs() - awakeMs >= 2500, "the second time as well");
});

test("SuspendAwareClock: neither a paused process nor coarse uptime readings make the clock jump", () => {
  const machine = new Machine();
  let before = machine.clock.nowMs();
  for (let step = 1; step < 2000; step += 1) {
    machine.pass(1.7);
    const now = machine.clock.nowMs();
    assert.ok(Math.abs(now - before - 1.7) < 1e-6, `${now - before} ms at step ${step}`);
    before = now;
  }
  machine.process.pause();
  machine.pass(5000);
  machine.process.resume();
  assert.ok(Math.abs(machine.clock.nowMs() - before - 5000) < 1e-6);
});

test("SuspendAwareClock: falls back to the monotonic clock if the uptime is unavailable", () => {
  const machine = new Machine();
  const clock = new SuspendAwareClock(machine.process, () => null);
  machine.sleep(5000);
  assert.equal(clock.nowMs(), machine.process.nowMs());
});

test("systemClock: keeps up with real time and never goes backwards", () => {
  const firstMs = systemClock.nowMs();
  const beganMs = realTimeMs();
  let lastMs = firstMs;
  while (realTimeMs() - beganMs < 50) {
    const nowMs = systemClock.nowMs();
    assert.ok(nowMs >= lastMs);
    lastMs = nowMs;
  }
  const passedMs = realTimeMs() - beganMs;
  assert.ok(systemClock.nowMs() - firstMs >= passedMs);
});

test("systemClock: a fractional delay is rounded up, because Node.js would truncate it", (t) => {
  const { mock } = t.mock.method(globalThis, "setTimeout");
  systemClock.after(9.2, () => undefined).cancel();
  assert.equal(mock.calls[0]?.arguments[1], 10);
});
