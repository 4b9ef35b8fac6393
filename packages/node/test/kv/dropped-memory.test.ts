import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const MODULE = new URL("../../src/kv/memory/dropped-memory.ts", import.meta.url).href;

test("reportUnreferenced: dropped buffers are garbage-collected even in a process that allocates nothing", () => {
  const program = `
    import { setTimeout as pause } from "node:timers/promises";
    import { reportUnreferenced, enableManualGc } from ${JSON.stringify(MODULE)};
    enableManualGc();
    for (let round = 0; round < 2; round++) {
      const dropped = new WeakRef(new SharedArrayBuffer(2 ** 25));
      await pause(1);
      reportUnreferenced(2 ** 25);
      await pause(1100);
      console.log(dropped.deref() === undefined);
    }`;
  const printed = execFileSync(process.execPath, ["--input-type=module", "--eval", program]);
  assert.match(printed.toString(), /true.*\n.*true/u);
});

test("a buffer that becomes unused in the middle of a garbage collection is still freed soon", () => {
  const program = `
    import { constants, PerformanceObserver } from "node:perf_hooks";
    import { setImmediate as turn, setTimeout as pause } from "node:timers/promises";
    import { setFlagsFromString } from "node:v8";
    import { reportUnreferenced, enableManualGc } from ${JSON.stringify(MODULE)};
    enableManualGc();
    const seen = new Set();
    new PerformanceObserver((list) => {
      for (const { detail } of list.getEntries()) seen.add(detail.kind);
    }).observe({ entryTypes: ["gc"] });
    // Enough to keep the marking busy for many turns.
    const heap = { objects: Array.from({ length: 1e6 }, () => ({})), held: new SharedArrayBuffer(2 ** 25) };
    const dropped = new WeakRef(heap.held);
    const allocateUntil = async (kind) => {
      for (seen.clear(); !seen.has(kind); await turn()) heap.objects.push(new Array(1000));
    };
    gc();
    await pause(10);
    setFlagsFromString("--incremental-marking-soft-trigger=1");
    await allocateUntil(constants.NODE_PERFORMANCE_GC_INCREMENTAL);
    // What is stored during a marking is marked.
    heap.objects[0] = heap.held;
    heap.objects[0] = heap.held = null;
    reportUnreferenced(2 ** 25);
    await allocateUntil(constants.NODE_PERFORMANCE_GC_MAJOR);
    await pause(1100);
    console.log(dropped.deref() === undefined);`;
  const flags = ["--expose-gc", "--input-type=module"];
  assert.match(execFileSync(process.execPath, [...flags, "--eval", program]).toString(), /true/u);
});
