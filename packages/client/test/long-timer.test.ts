import assert from "node:assert/strict";
import { test } from "node:test";

import type { NetworkStack } from "@quorate/wire/net";
import { setLongTimeout } from "../src/runtime/long-timer.ts";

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
