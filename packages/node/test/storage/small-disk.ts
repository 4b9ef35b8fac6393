import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";

import { Daemon } from "@quorate/testkit/daemon";
import { DaemonCluster } from "@quorate/testkit/daemon-cluster";
import { eventually } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { bootstrapDirectory } from "../../src/storage/index.ts";
import { bootstrapOptions } from "./data-place.ts";

/** A data directory on a small file system, and a path to fill it. Null if the test is skipped. */
export function smallDisk(
  t: TestContext,
  sizeMib = 32,
): { directory: string; ballast: string } | null {
  const folder = fs.mkdtempSync(join(tmpdir(), "quorate-full-"));
  // Lazily: the test's own files may still be closing.
  const unmount = (): void => {
    spawnSync("umount", ["-l", folder], { stdio: "ignore" });
  };
  const interrupted = (): void => {
    unmount();
    process.exit(130);
  };
  const signals = ["SIGINT", "SIGTERM"] as const;
  for (const signal of signals) process.on(signal, interrupted);
  t.after(() => {
    for (const signal of signals) process.off(signal, interrupted);
    unmount();
    fs.rmSync(folder, { recursive: true, force: true });
  });
  const options = ["-t", "tmpfs", "-o", `size=${sizeMib}m,nr_inodes=256`, "quorate-test", folder];
  if (process.platform !== "linux" || spawnSync("mount", options).status !== 0) {
    t.skip("needs the right to mount a tmpfs");
    return null;
  }
  const directory = join(folder, "data");
  bootstrapDirectory(bootstrapOptions(directory));
  return { directory, ballast: join(folder, "ballast") };
}

/** Creates a folder at `ballast` whose files take all of its disk's inodes. */
export function useUpInodes(ballast: string): void {
  fs.mkdirSync(ballast);
  const fill = (): never => {
    for (let count = 0; ; count += 1) fs.writeFileSync(join(ballast, String(count)), "");
  };
  assert.throws(fill, { code: "ENOSPC" });
}

/** Daemons on one disk each. n1 leads, and `ballast` is on its disk. Null if the test is skipped. */
export async function smallCluster(
  t: TestContext,
  sizesMib: readonly number[],
  ...flags: string[]
): Promise<{ cluster: DaemonCluster; ballast: string } | null> {
  let end = (): Promise<void> => Promise.resolve();
  // Hooks run in their order, and the nodes must end before their folders go.
  t.after(() => end());
  const disks = sizesMib.flatMap((sizeMib) => smallDisk(t, sizeMib) ?? []);
  if (disks[0] === undefined) return null;
  const folder = temporaryFolder(t);
  const cluster = new (class extends DaemonCluster {
    start = () => this.bootstrap(disks.length);
    protected async createNode(id: string): Promise<Daemon> {
      const [port] = await freePorts(1);
      return new Daemon({
        id,
        address: `127.0.0.1:${port}`,
        dataDirectory: `${disks[this.nodes.length]?.directory}-${id}`,
        logFile: join(folder, `${id}.log`),
        // With the long timeout, a busy machine does not change the leader.
        flags: ["--cluster-id=test", "--election-timeout-ms=3000", ...flags],
      });
    }
  })();
  end = () => cluster.stopAll();
  await cluster.start();
  await eventually("n1 to lead", async () => {
    await cluster.client.moveLeader("n1").catch(() => null);
    return (await cluster.currentLeaderStatus())?.nodeId === "n1" ? true : null;
  });
  return { cluster, ballast: disks[0].ballast };
}
