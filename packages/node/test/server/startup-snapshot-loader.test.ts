import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { readAll, restoreInto } from "../../src/lab/model/store/whole-snapshot.ts";
import type { SnapshotStore } from "../../src/ports/snapshot-store.ts";
import type { Log } from "../../src/reports/log.ts";
import { StartupSnapshotLoader } from "../../src/server/startup-snapshot-loader.ts";
import { SimClock } from "./sim-clock.ts";

test("startup: the state that was loaded is freed once a snapshot replaces it", async () => {
  const content = readAll(new KvStateMachine().snapshot());
  const store = new KvStateMachine();
  const loader = new StartupSnapshotLoader(store, new SimClock(), {} as Log);
  loader.write(content);
  const snapshots = { open: () => ({ close: () => undefined }) } as unknown as SnapshotStore;
  await loader.finish("data", snapshots, () => undefined);
  const loaded = new WeakRef(store.parts);

  restoreInto(store, content);
  await turn();
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  assert.equal(loaded.deref(), undefined);
  // As in a node, the loader is still referenced.
  loader.restart();
});
