import { readFileSync } from "node:fs";
import type { ChaosNode } from "../chaos-node.ts";
import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { claiming, hold, POSTPONED, spareLeader, spareNode } from "./fault.ts";

/** SIGSTOP for 0.1 to 5 s, then SIGCONT: the process does not know that time has passed. */
export const PAUSES: readonly Fault[] = [
  { kind: "pause", shape: "one", run: (context) => pauseNode(context, spareNode(context)) },
  {
    kind: "pause",
    shape: "leader",
    run: async (context) => pauseNode(context, await spareLeader(context)),
  },
];

async function pauseNode(context: FaultContext, node: ChaosNode | null): Promise<FaultOutcome> {
  if (node === null) return POSTPONED;
  return await claiming(context, [node], async () => {
    context.onset([node.id], `SIGSTOP to ${node.id}`);
    node.pause();
    await hold(context, 100, 5000);
    const isStopped = isStoppedNow(node.pid);
    node.resume();
    await context.cluster.answers(node);
    return isStopped
      ? { kind: "fired", effect: `process ${node.pid} stood still` }
      : { kind: "idle", why: `process ${node.pid} was not stopped` };
  });
}

/** Asks the kernel on Linux. Elsewhere it trusts the signal. */
function isStoppedNow(pid: number): boolean {
  if (process.platform !== "linux") return true;
  return /\) T /u.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
}
