/**
 * The process behind `startCluster({ daemons: true })`. It serves the test's calls on file
 * descriptor 3. When that closes, it kills the daemons and deletes their data.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { ClusterPlan, KeeperReply, KeeperRequest } from "@quorate/wire/net";

import { ClusterFaults } from "./cluster-faults.ts";
import { startTestCluster } from "./start.ts";
import { TestDaemon } from "./test-daemon.ts";

const test = new Socket({ fd: 3, allowHalfOpen: true });
const send = (reply: KeeperReply): void => void test.write(`${JSON.stringify(reply)}\n`);
for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(signal, cleanUp);
const folder = mkdtempSync(join(tmpdir(), "quorate-cluster-"));
let faults: ClusterFaults;
let queue: Promise<unknown> = Promise.resolve();

send({ folder });
test.on("error", cleanUp);
createInterface({ input: test })
  .on("error", cleanUp)
  .on("close", cleanUp)
  .on("line", (line) => {
    const request = JSON.parse(line) as KeeperRequest;
    const { id, method } = request;
    const done = queue.then(() => run(request));
    // The wait for a leader must not hold up the restart or heal that ends it.
    if (method !== "leader") queue = done.catch(() => undefined);
    done.then(
      (result) => send({ id, result }),
      (error: Error) => send({ id, error: error.message }),
    );
  });

async function run({ method, args }: KeeperRequest): Promise<unknown> {
  if (method !== "start") return await faults[method as "kill"](...(args as [string]));
  const started = await startTestCluster(args[0] as ClusterPlan, folder);
  for (const daemon of started.daemons) daemon.onFailure = (error) => send({ error });
  faults = new ClusterFaults(started.daemons, started.client);
  return started.description;
}

function cleanUp(): void {
  void TestDaemon.killAll().then(() => {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
    process.exit(0);
  });
}
