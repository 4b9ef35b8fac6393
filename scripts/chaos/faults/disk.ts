import { join } from "node:path";
import { ChaosProblem } from "../polling.ts";
import type { ChaosNode } from "../chaos-node.ts";
import { Tracer } from "../tracer.ts";
import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { withClaimedNodes, holdFault, POSTPONED, pickTarget } from "./fault.ts";

/** Probability of targeting the leader, whose disk matters most. */
const LEADER_CHANCE = 0.4;

/** Delays every sync a little, or one sync for about as long as a stall, or longer. */
export const SLOW_DISKS: readonly Fault[] = [
  {
    kind: "slow-disk",
    shape: "every sync",
    impossible: ({ tools }) => tools.strace,
    run: (context) =>
      slowDisk(context, `delay_enter=${context.random.between(20, 200) * 1000}`, 1000, 5000),
  },
  {
    kind: "slow-disk",
    shape: "one stall",
    impossible: ({ tools }) => tools.strace,
    run: (context) =>
      slowDisk(
        context,
        `delay_enter=${context.random.between(1000, 3000) * 1000}:when=1`,
        3000,
        4000,
      ),
  },
];

/** Fails a sync or a write. The node must exit and log the reason. */
export const DISK_ERRORS: readonly Fault[] = [
  {
    kind: "disk-error",
    shape: "EIO on a sync",
    impossible: ({ tools }) => tools.strace,
    run: (context) => failDisk(context, "fdatasync"),
  },
  {
    kind: "disk-error",
    shape: "EIO on a write",
    impossible: ({ tools }) => tools.strace,
    run: (context) => failDisk(context, "pwrite64"),
  },
];

async function slowDisk(
  context: FaultContext,
  delay: string,
  minMs: number,
  maxMs: number,
): Promise<FaultOutcome> {
  const node = await pickTarget(context, LEADER_CHANCE);
  if (node === null) return POSTPONED;
  return await withClaimedNodes(context, [node], async () => {
    context.recordOnset([node.id], `fdatasync of ${node.id} with ${delay} µs`);
    const tracer = await attach(node, `fdatasync:${delay}`);
    await holdFault(context, minMs, maxMs);
    const delayed = await tracer.detach();
    await context.cluster.waitForStatus(node);
    return delayed === 0
      ? { kind: "idle", why: `${node.id} synced nothing` }
      : { kind: "fired", effect: `${delayed} syncs delayed` };
  });
}

const CALL_NUMBER_MAX = 8;
const FAILURE_WAIT_MS = 12_000;

async function failDisk(context: FaultContext, call: string): Promise<FaultOutcome> {
  const node = await pickTarget(context, LEADER_CHANCE);
  if (node === null) return POSTPONED;
  return await withClaimedNodes(context, [node], async () => {
    const callNumber = context.random.between(1, CALL_NUMBER_MAX);
    context.recordOnset([node.id], `EIO on ${call} number ${callNumber} of ${node.id}`);
    const logLength = node.logLength();
    node.treatExitAsExpected();
    const tracer = await attach(node, `${call}:error=EIO:when=${callNumber}`);
    let end = await node.waitForExit(FAILURE_WAIT_MS);
    const injected = await tracer.detach();
    if (injected === 0 && node.isRunning) {
      node.treatExitAsUnexpected();
      return { kind: "idle", why: `${node.id} made no ${call} number ${callNumber}` };
    }
    end ??= await node.waitForExit(FAILURE_WAIT_MS);
    if (end === null) throw new ChaosProblem(`${node.id} goes on after a failed ${call}`);
    const reason = node.warningSince(logLength, /failed disk/u);
    if (reason === null) throw new ChaosProblem(`${node.id} ended by ${end} without a reason`);
    await holdFault(context, 0, 3000);
    node.launch();
    await context.cluster.waitForStatus(node);
    return { kind: "fired", effect: `ended by ${end}: ${reason}` };
  });
}

async function attach(node: ChaosNode, inject: string): Promise<Tracer> {
  return await Tracer.attach(node.pid, inject, join(node.directory, "strace.log"));
}
