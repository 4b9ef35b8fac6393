import type { NodeEvent } from "@quorate/wire";
import type { ChaosNode } from "../chaos-node.ts";
import type { WallClock } from "../wall-clock.ts";
import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { withClaimedNodes, holdFault, POSTPONED, pickTarget } from "./fault.ts";

const DAY_MS = 86_400_000;

/** The wall clock of a process jumps, and jumps back later. Nothing may depend on it. */
export const CLOCK_JUMPS: readonly Fault[] = [
  {
    kind: "clock",
    shape: "ahead",
    impossible: ({ tools }) => tools.faketime,
    run: (context) => moveClock(context, context.random.between(60_000, 400 * DAY_MS)),
  },
  {
    kind: "clock",
    shape: "behind",
    impossible: ({ tools }) => tools.faketime,
    run: (context) => moveClock(context, -context.random.between(60_000, 400 * DAY_MS)),
  },
];

async function moveClock(context: FaultContext, offsetMs: number): Promise<FaultOutcome> {
  const node = await pickTarget(context, 0.5);
  const clock = node?.clock ?? null;
  if (node === null || clock === null) return POSTPONED;
  return await withClaimedNodes(context, [node], async () => {
    context.recordOnset([node.id], `the clock of ${node.id} by ${(offsetMs / 1000).toFixed(0)} s`);
    const observedOffsetMs = await watchClock(context, node, clock, offsetMs);
    return observedOffsetMs === null
      ? { kind: "idle", why: `${node.id} reported no event with a shifted time` }
      : {
          kind: "fired",
          effect: `the node's events were ${(observedOffsetMs / 1000).toFixed(0)} s off`,
        };
  });
}

/** Moves the clock, and returns the offset that the timestamps of the node's events show. */
async function watchClock(
  context: FaultContext,
  node: ChaosNode,
  clock: WallClock,
  offsetMs: number,
): Promise<number | null> {
  let observedOffsetMs: number | null = null;
  const checkEvents = (events: readonly NodeEvent[]): void => {
    for (const { wallMs } of events) {
      const skewMs = wallMs - Date.now();
      if (Math.abs(skewMs - offsetMs) < Math.abs(offsetMs) / 2) observedOffsetMs = skewMs;
    }
  };
  const subscription = context.cluster.client.subscribe(node.address, {
    onState: () => undefined,
    onDelta: () => undefined,
    onEvents: checkEvents,
    onTick: () => undefined,
    onGap: () => undefined,
    onDisconnect: () => undefined,
  });
  clock.set(offsetMs);
  await holdFault(context, 3000, 6000);
  clock.set(0);
  subscription.cancel();
  return observedOffsetMs;
}
