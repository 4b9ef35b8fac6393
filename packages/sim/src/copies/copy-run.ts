import {
  clone,
  drill,
  move,
  restartOneByOne,
  revert,
  revertUndetectably,
  BOOT_NUMBER_SETTLE_MS,
} from "./copy-faults.ts";
import { CopiedDiskCluster } from "./copied-disk-cluster.ts";
import { runExclusively } from "../campaign/guarded-run.ts";
import type { NodeParts } from "../machine/node-settings.ts";

/**
 * A scenario that involves a member's disk or a copy of it.
 * - `restart`: a member restarts.
 * - `move`: a member and its disk move to another machine.
 * - `clone`: a second node starts from a copy of a member's disk.
 * - `revert`: a disk is rolled back to an earlier state.
 * - `revertUndetectably`: the same, while the only peer that saw the newer state is unreachable.
 * - `drill`: copies of all disks run as a cluster, to rehearse a recovery. Some of them are later
 * started in place of their originals.
 */
export type CopyFault = "restart" | "move" | "clone" | "revert" | "revertUnseen" | "drill";

/** What happened in a run. Tests use it to check that the run exercised some faults. */
export interface CopyReport {
  readonly digest: string;
  readonly faults: readonly CopyFault[];
}

const FAULTS: Readonly<Record<CopyFault, (site: CopiedDiskCluster) => Promise<void>>> = {
  restart: (site) => restartOneByOne(site, [site.random.pick(site.members)]),
  move,
  clone,
  revert,
  revertUnseen: revertUndetectably,
  drill,
};

/**
 * Runs one seeded simulation of several {@link CopyFault} scenarios. It checks that:
 * - no node that was started from a copied disk takes part in Raft;
 * - no node on its original disk is locked out;
 * - reverting a disk loses no writes, provided that a reachable peer saw the disk's newer state.
 * @throws InvariantViolation
 */
export async function simulateCopies(
  seed: number,
  onEvent: ((line: string) => void) | null = null,
  parts: NodeParts = {},
): Promise<CopyReport> {
  const site = new CopiedDiskCluster(seed, seed % 5 === 0 ? 5 : 3, onEvent, parts);
  const { random, members, testbed } = site;
  const faults: CopyFault[] = [
    random.pick(["restart", "move", "clone"] as const),
    "clone",
    members.length === 3 && random.chance(0.35) ? "revertUnseen" : "revert",
  ];
  if (faults.includes("revert") && seed % 4 !== 2) faults.push("drill");
  return await runExclusively(testbed.promiseLoop, async () => {
    site.startAll();
    await site.initAndWait();
    for (const fault of faults) {
      await site.writeNewKeys(random.between(1, 8));
      await site.untilHealthy();
      await testbed.runFor(BOOT_NUMBER_SETTLE_MS);
      testbed.trace.record("fault", fault, 0);
      await FAULTS[fault](site);
      if (fault !== "revertUnseen") await site.checkAcknowledgedWrites();
    }
    return { digest: testbed.trace.digest(), faults };
  });
}
