import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { LimitedCluster, LimitedNode } from "./limited-cluster.ts";

export async function waitUntil(what: string, isDone: () => Promise<boolean>): Promise<void> {
  for (const endMs = Date.now() + 900_000; !(await isDone().catch(() => false)); await sleep(500)) {
    assert.ok(Date.now() < endMs, `waited in vain for ${what}`);
  }
}

/**
 * Freezes a member until the others' writes leave it in need of a snapshot. The result lets it run
 * again, and waits until it has caught up.
 */
export async function freezeUntilBehind(
  cluster: LimitedCluster,
  id: string,
): Promise<() => Promise<void>> {
  const frozen = cluster.nodes.find((node) => node.daemon.id === id) as LimitedNode;
  const running = cluster.nodes.filter((node) => node !== frozen);
  const other = running[0] as LimitedNode;
  const statusOf = ({ native }: LimitedNode) => cluster.admin.status(native);
  frozen.daemon.pause();
  await sleep(10_000);
  const { lastLogIndex } = await statusOf(other);
  await waitUntil("the log's compaction", async () =>
    (await Promise.all(running.map(statusOf))).every(
      ({ firstLogIndex }) => firstLogIndex > lastLogIndex,
    ),
  );
  return async () => {
    const { commitIndex } = await statusOf(other);
    frozen.daemon.resume();
    await waitUntil(
      "the frozen follower",
      async () => (await statusOf(frozen)).lastApplied > commitIndex,
    );
  };
}
