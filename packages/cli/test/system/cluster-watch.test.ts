import assert from "node:assert/strict";
import { test } from "node:test";

import { ClusterWatch } from "../../src/cluster/observation/cluster-monitor.ts";
import { LocalQuorate } from "./local-quorate.ts";

/** As long as a report takes on a busy machine. */
function takeTime(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
}

test("ClusterWatch: hears every node, though a look takes longer than their next states", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  await quorate.up();
  const endpoints = [0, 1, 2].map((offset) => `127.0.0.1:${quorate.basePort + offset}`);
  const watch = new ClusterWatch({ endpoints, rule: "a test", cluster: null });
  t.after(() => watch.close());
  let looks = 0;
  const look = (): true | null => {
    looks += 1;
    takeTime();
    return watch.hasHeardAll() ? true : null;
  };
  assert.equal(await watch.until(look, 60_000, null), true);
  assert.ok(looks < 10, `${looks} looks until every node was heard`);
});
