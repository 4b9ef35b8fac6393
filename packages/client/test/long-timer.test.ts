import assert from "node:assert/strict";
import { test } from "node:test";

import type { NetworkStack } from "@quorate/wire/net";
import { ManualTime } from "../../testkit/src/manual-time.ts";
import { atExtendableDeadline, setLongTimeout } from "../src/runtime/long-timer.ts";

test("setLongTimeout splits a delay beyond Node's timer limit into several timers, and can be cancelled", () => {
  const waits: { readonly delayMs: number; readonly fn: () => void; isCanceled: boolean }[] = [];
  const after: NetworkStack["after"] = (delayMs, fn) => {
    const wait = { delayMs, fn, isCanceled: false };
    waits.push(wait);
    return {
      cancel: () => {
        wait.isCanceled = true;
      },
      unref: () => undefined,
    };
  };
  let fired = 0;
  const stack = { after } as NetworkStack;
  setLongTimeout(stack, 2 ** 32, () => fired++);
  waits[0]?.fn();
  waits[1]?.fn();
  assert.equal(fired, 0);
  waits[2]?.fn();
  assert.equal(fired, 1);
  assert.deepEqual(
    waits.map(({ delayMs }) => delayMs),
    [2 ** 31 - 1, 2 ** 31 - 1, 2],
  );

  const endless = setLongTimeout(stack, Infinity, () => fired++);
  waits[3]?.fn();
  endless.cancel();
  assert.equal(waits[4]?.isCanceled, true);
});

class ObservedTime extends ManualTime {
  get refs(): boolean[] {
    return this.timers.map(({ keepsProcessAlive }) => keepsProcessAlive);
  }
}

test("a long or extended timer keeps the process alive unless it was unref'd at its start", () => {
  for (const isRef of [true, false]) {
    const time = new ObservedTime();
    let timeoutMs = 1;
    const timers = [
      setLongTimeout(time.stack, Infinity, assert.fail),
      atExtendableDeadline(time.stack, () => timeoutMs, assert.fail),
    ];
    if (!isRef) for (const timer of timers) timer.unref();
    timeoutMs = Infinity;
    time.advance(2 ** 33);
    assert.deepEqual(time.refs, [isRef, isRef]);
  }
});
