import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { DaemonCluster } from "@quorate/testkit/daemon-cluster";
import { Daemon } from "@quorate/testkit/daemon";
import { eventually } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { smallDisk, useUpInodes } from "./small-disk.ts";

test("quorated: a leader hands over if only its snapshot finds the disk full", async (t) => {
  let end = (): Promise<void> => Promise.resolve();
  // Hooks run in their order, and the nodes must end before their folders go.
  t.after(() => end());
  const disk = smallDisk(t);
  if (disk === null) return;
  const folder = temporaryFolder(t);
  const cluster = new (class extends DaemonCluster {
    start = () => this.bootstrap(3);
    protected async make(id: string): Promise<Daemon> {
      const [port] = await freePorts(1);
      return new Daemon({
        id,
        address: `127.0.0.1:${port}`,
        dataDirectory: id === "n1" ? `${disk.directory}-n1` : join(folder, id),
        logFile: join(folder, `${id}.log`),
        // With the long timeout, a busy machine does not change the leader.
        flags: ["--cluster-id=test", "--snapshot-log-bytes=16384", "--election-timeout-ms=3000"],
      });
    }
  })();
  end = () => cluster.end();
  await cluster.start();
  const n1 = cluster.node("n1");
  await eventually("n1 to lead", async () => {
    await cluster.client.moveLeader("n1").catch(() => null);
    return (await cluster.leaderNow())?.nodeId === "n1" ? true : null;
  });

  // The log's files exist, so its writes still succeed.
  useUpInodes(disk.ballast);
  await eventually("n1's snapshot to wait for space", async () => {
    await cluster.client.put("key", "x".repeat(1000)).catch(() => null);
    return (await cluster.status(n1)).storageState === "full" ? true : null;
  });
  await eventually("n1 to follow", async () =>
    (await cluster.status(n1)).role === "follower" ? true : null,
  );
  assert.notEqual((await cluster.leader()).id, "n1");
  await cluster.client.put("later", "written");

  rmSync(disk.ballast, { recursive: true });
  await eventually("n1 to resume", async () =>
    (await cluster.status(n1)).storageState === "ok" ? true : null,
  );
  await cluster.converged();
});
