import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { ChaosProblem } from "../polling.ts";
import type { ChaosNode } from "../chaos-node.ts";
import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { withClaimedNodes, holdFault, POSTPONED } from "./fault.ts";

/** Fills a node's disk, and frees it later. */
export const DISKS_FULL: readonly Fault[] = [
  {
    kind: "disk-full",
    shape: "while running",
    impossible: ({ tools }) => tools.tmpfs,
    run: (context) => fillDisk(context, false),
  },
  {
    kind: "disk-full",
    shape: "over a kill",
    impossible: ({ tools }) => tools.tmpfs,
    run: (context) => fillDisk(context, true),
  },
];

async function fillDisk(context: FaultContext, kills: boolean): Promise<FaultOutcome> {
  const { cluster, random } = context;
  const candidates = cluster.unclaimedNodes().filter(({ hasSmallDisk }) => hasSmallDisk);
  if (cluster.faultBudget === 0 || candidates.length === 0) return POSTPONED;
  const node = random.pick(candidates);
  return await withClaimedNodes(context, [node], async () => {
    context.recordOnset([node.id], `the disk of ${node.id} is filled`);
    const ballast = join(node.disk, "ballast");
    const logLength = node.logLength();
    const bytes = fill(ballast);
    let symptom: string | null = null;
    try {
      symptom = kills
        ? await restartOnFullDisk(context, node)
        : await watchWhileFull(context, node);
    } finally {
      rmSync(ballast, { force: true });
    }
    if (!node.isRunning) node.launch();
    await cluster.waitForStatus(node);
    await context.cluster.waitForCatchUp(node);
    symptom ??= node.warningSince(logLength, /full|out of space/u);
    return symptom === null
      ? { kind: "idle", why: `${node.id} needed no space meanwhile` }
      : { kind: "fired", effect: `${(bytes / 2 ** 20).toFixed(0)} MiB filled: ${symptom}` };
  });
}

const ROUNDS_MAX = 16;

/** Waits until the node reports a full disk, even if other faults heal, and then a little longer. */
async function watchWhileFull(context: FaultContext, node: ChaosNode): Promise<string | null> {
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    await holdFault(context, 500, 500);
    const status = await context.cluster.status(node).catch(() => null);
    if (status?.storageState !== "full") continue;
    await holdFault(context, 0, 5000);
    return 'the node says that its storage is "full"';
  }
  return null;
}

/** A start on a full disk must either succeed or fail with the reason. */
async function restartOnFullDisk(context: FaultContext, node: ChaosNode): Promise<string | null> {
  await node.terminate("SIGKILL");
  const logLength = node.logLength();
  node.launch({ mayExit: true });
  const end = await context.cluster.waitForReplyOrExit(node);
  if (end === null) return await watchWhileFull(context, node);
  const reason = node.warningSince(logLength, /"code":"full"/u);
  if (reason === null) throw new ChaosProblem(`${node.id} ended by ${end} without a reason`);
  return `start refused with exit code ${end}: ${reason}`;
}

const STEP_BYTES = 64 * 1024;

/** Writes until the file system is full, and returns the number of bytes. */
function fill(path: string): number {
  const file = openSync(path, "w");
  const zeros = new Uint8Array(STEP_BYTES);
  let bytes = 0;
  try {
    for (let step = STEP_BYTES; step >= 1;) {
      try {
        bytes += writeSync(file, zeros, 0, step);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
        step = Math.floor(step / 2);
      }
    }
  } finally {
    closeSync(file);
  }
  return bytes;
}
