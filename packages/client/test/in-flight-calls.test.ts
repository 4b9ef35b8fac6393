import assert from "node:assert/strict";
import { test } from "node:test";

import type { NetworkStack } from "@quorate/wire/net";
import type { TimedCall } from "../src/connection/in-flight-calls.ts";
import { InFlightCalls } from "../src/connection/in-flight-calls.ts";

/** Wakes at these times, one after the other. */
function callAt(...timesMs: readonly number[]): TimedCall & { readonly wokenMs: number[] } {
  const wokenMs: number[] = [];
  return {
    wokenMs,
    get wakeAtMs() {
      return timesMs[wokenMs.length] ?? Infinity;
    },
    wake: (nowMs) => void wokenMs.push(nowMs),
    interrupt: () => undefined,
    historyChanged: () => undefined,
    timeoutError: () => assert.fail("nobody waits for it"),
  };
}

test("client: pending calls share one timer, which fires within 1 ms of each call's deadline", () => {
  let nowMs = 0;
  const waits: { readonly atMs: number; readonly fn: () => void; isCanceled: boolean }[] = [];
  const after: NetworkStack["after"] = (delayMs, fn) => {
    assert.ok(delayMs >= 1, `${delayMs} ms: a clock may stand still for so long`);
    const wait = { atMs: nowMs + delayMs, fn, isCanceled: false };
    waits.push(wait);
    return { cancel: () => void (wait.isCanceled = true), unref: () => undefined };
  };
  const calls = new InFlightCalls({ after, nowMs: () => nowMs } as NetworkStack);
  const [late, early] = [callAt(50, 50 + 1e-9), callAt(20, 60)];
  for (const call of [late, early]) {
    calls.add(call);
    calls.scheduleWake(call.wakeAtMs, nowMs);
  }
  for (let wait = waits.shift(); wait !== undefined; wait = waits.shift()) {
    if (wait.isCanceled) continue;
    nowMs = wait.atMs;
    wait.fn();
  }
  assert.deepEqual(late.wokenMs, [50, 51]);
  assert.deepEqual(early.wokenMs, [20, 60]);
});
