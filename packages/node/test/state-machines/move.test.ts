/* A cluster moves from defineApplication to defineStateMachine. */
import assert from "node:assert/strict";
import { STATE_QUOTA_FACTOR } from "@quorate/wire";
import type { RequestError } from "@quorate/client/lib";
import type { DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const OLD = { logsCalls: true };
const NOT_MOVED = { code: "notUpgraded", outcome: "notApplied" };
const EDITED = { suffix: " edited" };
/** More parts than a leader has in flight at once. */
const LARGE_BYTES = 2_000_000;

async function startWithCalls(
  scene: Scene,
  options?: Partial<DeploymentOptions>,
): Promise<ListCluster> {
  const cluster = new ListCluster(scene, options);
  await cluster.restart(cluster.hosts, OLD);
  await cluster.apply("add", "old");
  return cluster;
}

async function untilMoved(scene: Scene, cluster: ListCluster): Promise<void> {
  await scene.runUntil(() => cluster.logKinds.every((kind) => kind === "effects"), 15_000);
  assert.deepEqual(cluster.logKinds, ["effects", "effects", "effects"]);
}

async function makeLeader(scene: Scene, cluster: ListCluster, host: string): Promise<void> {
  cluster.leader?.transferLeadership(host, () => undefined);
  assert.ok(await scene.runUntil(() => cluster.leader?.host === host, 2000));
}

/** Moves a large state, and calls `act` once, when a member has applied its first part. */
async function moveInParts(
  scene: Scene,
  act: (cluster: ListCluster) => void,
): Promise<ListCluster> {
  let hasActed = false;
  const cluster: ListCluster = await startWithCalls(scene, {
    onApplied: ({ data }) => {
      if (hasActed || data.length < 100_000) return;
      hasActed = true;
      scene.after(0, () => act(cluster));
    },
  });
  await cluster.apply("fill", LARGE_BYTES);
  await cluster.restart(cluster.hosts);
  assert.ok(hasActed);
  return cluster;
}

test("move to effects: members restart one at a time under load, and every command is applied once", async (scene) => {
  const cluster = await startWithCalls(scene);
  const items = ["old"];
  const end = new AbortController();
  const load = ["a", "b"].map(async (name) => {
    const program = scene.program(name, { endpoints: cluster.endpoints });
    for (let count = 0; !end.signal.aborted; count++) {
      const length = await program.client
        .application()
        .apply("add", `${name}${count}`)
        .catch((error: RequestError) => {
          assert.deepEqual([error.code, error.outcome], ["notUpgraded", "notApplied"]);
          return null;
        });
      if (length !== null) {
        assert.equal(items[Number(length) - 1], undefined);
        items[Number(length) - 1] = `${name}${count}`;
      }
      await program.sleep(40);
    }
  });
  for (const host of cluster.hosts) await cluster.restart([host]);
  await untilMoved(scene, cluster);
  await scene.runFor(1000);
  end.abort();
  await scene.until(Promise.all(load));
  assert.ok(cluster.begun.includes("add"));
  await cluster.assertItems(items);
});

test("move to effects: an upgraded leader logs no call, and answers queries, until the last member has the new word", async (scene) => {
  const cluster = await startWithCalls(scene);
  await cluster.restart(["n1", "n2"]);
  await makeLeader(scene, cluster, "n1");
  await assert.rejects(scene.until(cluster.list.apply("add", "early", { timeoutMs: 1000 })), {
    ...NOT_MOVED,
    message: /start or upgrade them/u,
  });
  await cluster.assertItems(["old"]);
  await cluster.restart(["n3"]);
  await untilMoved(scene, cluster);
  await cluster.apply("add", "new");
  await cluster.assertItems(["old", "new"]);
});

for (const [title, third, winner] of [
  ["a diverged leader takes the majority's state", "B", "B"],
  ["a diverged follower takes the majority's state", "A", "A"],
  ["without a majority for any state, all take the leader's", "C", "A"],
] as const) {
  test(`move to effects: ${title}`, async (scene) => {
    const cluster = await startWithCalls(scene);
    await cluster.restart(["n1"], { suffix: "A" });
    await cluster.restart(["n2"], { suffix: "B" });
    await makeLeader(scene, cluster, "n1");
    await cluster.restart(["n3"], { suffix: third });
    await untilMoved(scene, cluster);
    await cluster.assertItems([`old${winner}`]);
  });
}

test("move to effects: after a leader crashes between the state's parts, no call is logged, and the next attempt has the whole state", async (scene) => {
  const cluster = await moveInParts(scene, ({ leader }) => leader?.crash());
  await assert.rejects(
    scene.until(cluster.list.apply("add", "between", { timeoutMs: 2000 })),
    NOT_MOVED,
  );
  assert.ok(!cluster.logKinds.includes("effects"));
  cluster.start();
  await untilMoved(scene, cluster);
  await cluster.assertItems(["old", LARGE_BYTES]);
});

test("move to effects: a member restarts from a snapshot that it took between the state's parts", async (scene) => {
  const cluster = await moveInParts(scene, ({ leader }) => {
    assert.equal(leader?.status()?.stateMachineLog, "moving");
    leader.servingNode?.assembly.driver.takeSnapshot();
    const index = leader.appliedState()?.lastApplied;
    const crashOnceMoved = (): void => {
      const isSaved = leader.disk.snapshot.lastIncludedIndex === index;
      if (isSaved && leader.status()?.stateMachineLog === "effects") leader.crash();
      else scene.after(0.5, crashOnceMoved);
    };
    crashOnceMoved();
  });
  const stopped = cluster.servers.filter(({ isRunning }) => !isRunning).map(({ host }) => host);
  assert.equal(stopped.length, 1);
  await cluster.restart(stopped, EDITED);
  await untilMoved(scene, cluster);
  await cluster.assertItems(["old", LARGE_BYTES]);
});

test("move to effects: every member takes a snapshot, and edited handlers change only new commands", async (scene) => {
  const cluster = await startWithCalls(scene);
  const callsEnd = cluster.leader?.disk.lastIndex ?? assert.fail();
  await cluster.restart(cluster.hosts);
  await untilMoved(scene, cluster);
  await cluster.apply("add", "moved");
  for (const { disk } of cluster.servers) assert.ok(disk.snapshot.lastIncludedIndex > callsEnd);
  await cluster.restart(cluster.hosts, EDITED);
  await cluster.apply("add", "new");
  await cluster.assertItems(["old", "moved", "new edited"]);
});

test("move to effects: a member whose module does not use defineStateMachine stops at the first effects, and says why", async (scene) => {
  const cluster = new ListCluster(scene);
  await cluster.restart(cluster.hosts);
  await untilMoved(scene, cluster);
  await assert.rejects(cluster.restart(["n1"], OLD), /defineStateMachine: start this node/u);
});

for (const [sizeBytes, kind] of [
  [39_000, "effects"],
  [41_000, "moving"],
] as const) {
  test(`move to effects: a state of ${sizeBytes} bytes, with room for 40,000, ends as ${kind}, and puts go on`, async (scene) => {
    const storeLimits = { ...DEFAULT_STORE_LIMITS, maxBytes: STATE_QUOTA_FACTOR * 40_000 };
    const cluster = await startWithCalls(scene, { storeLimits });
    await cluster.apply("fill", sizeBytes);
    await cluster.restart(cluster.hosts);
    await scene.runFor(10_000);
    assert.deepEqual(cluster.logKinds, [kind, kind, kind]);
    await scene.until(cluster.client.put("k", "v"));
    const added = scene.until(cluster.list.apply("add", "new", { timeoutMs: 1000 }));
    if (kind === "effects") await added;
    else await assert.rejects(added, { ...NOT_MOVED, message: /store-max-bytes well above/u });
    await cluster.assertItems(["old", sizeBytes, ...(kind === "effects" ? ["new"] : [])]);
  });
}
