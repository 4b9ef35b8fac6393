import assert from "node:assert/strict";
import { test } from "node:test";

import { ClusterMonitor } from "../../src/cluster/observation/cluster-monitor.ts";
import { LocalQuorate } from "./local-quorate.ts";

/** Blocks for as long as a report takes on a busy machine. */
function takeTime(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
}

test("ClusterMonitor: receives every node's status even if updates arrive faster than reports are built", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  await quorate.up();
  const endpoints = [0, 1, 2].map((offset) => `127.0.0.1:${quorate.basePort + offset}`);
  const monitor = new ClusterMonitor({ endpoints, endpointsSource: "a test", cluster: null });
  t.after(() => monitor.close());
  let looks = 0;
  const look = (): true | null => {
    looks += 1;
    takeTime();
    return monitor.hasObservedAll() ? true : null;
  };
  assert.equal(await monitor.until(look, 60_000, null), true);
  assert.ok(looks < 10, `${looks} looks until every node was heard`);
});
