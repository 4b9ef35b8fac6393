import { readFileSync } from "node:fs";
import type { ChaosNode } from "../chaos-node.ts";
import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { withClaimedNodes, holdFault, POSTPONED, pickLeader, pickNode } from "./fault.ts";

/** SIGSTOP for 0.1 to 5 s, then SIGCONT: the process does not know that time has passed. */
export const PAUSES: readonly Fault[] = [
  { kind: "pause", shape: "one", run: (context) => pauseNode(context, pickNode(context)) },
  {
    kind: "pause",
    shape: "leader",
    run: async (context) => pauseNode(context, await pickLeader(context)),
  },
];

async function pauseNode(context: FaultContext, node: ChaosNode | null): Promise<FaultOutcome> {
  if (node === null) return POSTPONED;
  return await withClaimedNodes(context, [node], async () => {
    context.recordOnset([node.id], `SIGSTOP to ${node.id}`);
    node.pause();
    await holdFault(context, 100, 5000);
    const isStopped = isStoppedNow(node.pid);
    node.resume();
    await context.cluster.waitForStatus(node);
    return isStopped
      ? { kind: "fired", effect: `process ${node.pid} stood still` }
      : { kind: "idle", why: `process ${node.pid} was not stopped` };
  });
}

/** Reads the process state from /proc on Linux. Elsewhere, assumes that SIGSTOP worked. */
function isStoppedNow(pid: number): boolean {
  if (process.platform !== "linux") return true;
  return /\) T /u.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
}
