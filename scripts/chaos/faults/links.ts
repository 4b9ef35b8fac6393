import type { PartitionShape } from "@quorate/cli/verify";
import { describeCuts, PARTITION_SHAPES, partitionOf } from "@quorate/cli/verify";
import type { Impairment, Link } from "../network.ts";
import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { holdFault, POSTPONED } from "./fault.ts";

/** Cut links: silently, or with connections reset. */
export const PARTITIONS: readonly Fault[] = PARTITION_SHAPES.map((shape) => ({
  kind: "partition",
  shape,
  impossible: ({ network }) => network.impossible("drop"),
  run: (context) => partition(context, shape),
}));

/** Links that drop some of their packets. */
export const LOSSES: readonly Fault[] = [
  {
    kind: "loss",
    shape: "some links",
    impossible: ({ network }) => network.impossible("loss"),
    run: (context) => {
      const percent = context.random.between(2, 30);
      return degradeLinks(context, { kind: "loss", percent }, `${percent} % lost`);
    },
  },
];

/** Links that delay every message. */
export const DELAYS: readonly Fault[] = [
  {
    kind: "delay",
    shape: "some links",
    impossible: ({ network }) => network.impossible("delay"),
    run: (context) => {
      const ms = context.random.between(10, 400);
      return degradeLinks(context, { kind: "delay", ms }, `${ms} ms late`);
    },
  },
];

const NODES_MIN = 3;

async function partition(context: FaultContext, shape: PartitionShape): Promise<FaultOutcome> {
  const { cluster, random } = context;
  const ids = cluster.nodes.map(({ id }) => id);
  if (ids.length < NODES_MIN || cluster.impairedLinks > 0) return POSTPONED;
  const leader = await cluster.currentLeaderStatus();
  const isReset = random.chance(0.3) && cluster.network.impossible("reset") === null;
  // Every partition shape cuts some links of the node passed as `leader`. Sometimes pass a random
  // node instead of the real leader.
  const centre = shape === "leader" || random.chance(0.5) ? leader?.nodeId : undefined;
  const links =
    partitionOf(shape, { leader: centre ?? random.pick(ids), ids, dice: random }) ??
    oneWayRing(random.shuffle(ids));
  const text = describeCuts(ids, links);
  const impairment: Impairment = { kind: isReset ? "reset" : "drop" };
  return await impair(context, links, impairment, `${text}${isReset ? ", by resets" : ""}`);
}

/**
 * With three nodes, a two-way ring would cut no link, so this ring lets messages pass in one
 * direction only.
 */
function oneWayRing(ids: readonly string[]): Link[] {
  return ids.map((from, at) => ({ from, to: ids.at(at - 1) ?? from }));
}

/** Impairs all links to some of the nodes. */
async function degradeLinks(
  context: FaultContext,
  impairment: Impairment,
  text: string,
): Promise<FaultOutcome> {
  const { cluster, random } = context;
  const ids = random.shuffle(cluster.nodes.map(({ id }) => id));
  const victims = ids.slice(0, random.between(1, ids.length - 1));
  const links = victims.flatMap((to) =>
    ids.filter((from) => from !== to).map((from) => ({ from, to })),
  );
  return await impair(context, links, impairment, `${text} to ${victims.join(" ")}`);
}

async function impair(
  context: FaultContext,
  links: readonly Link[],
  impairment: Impairment,
  text: string,
): Promise<FaultOutcome> {
  const { cluster } = context;
  context.recordOnset([...new Set(links.map(({ to }) => to))], text);
  const isCut = impairment.kind === "drop" || impairment.kind === "reset";
  const impaired = await cluster.network.impair(links, impairment);
  cluster.impairedLinks += isCut ? links.length : 0;
  try {
    await holdFault(context, 500, 7000);
  } finally {
    cluster.impairedLinks -= isCut ? links.length : 0;
  }
  const effect = await impaired.heal();
  return effect === null
    ? { kind: "idle", why: "nothing was sent over these links" }
    : { kind: "fired", effect };
}
