import type { NodeId } from "@quorate/wire";

import { cutsBetween, cutsOneWay, type LinkCut } from "../../cluster/health/link-cuts.ts";
import type { Dice } from "../dice.ts";

/**
 * - `halves`: two sides of nearly equal size.
 * - `leader`: the leader is isolated.
 * - `oneWay`: the leader's outgoing or incoming messages are dropped.
 * - `bridge`: two sides, and one node that both can reach.
 * - `ring`: each node reaches only its two neighbours (needs at least four nodes).
 */
export type PartitionShape = "halves" | "leader" | "oneWay" | "bridge" | "ring";

export const PARTITION_SHAPES: readonly PartitionShape[] = [
  "halves",
  "leader",
  "oneWay",
  "bridge",
  "ring",
];

export interface ClusterToPartition {
  readonly leader: NodeId;
  readonly ids: readonly NodeId[];
  /** The seeded random source. */
  readonly dice: Pick<Dice, "below" | "chance" | "shuffle">;
}

/**
 * Chooses the links to cut for a partition of the given shape. At least one link of the leader is
 * always cut, so that the partition has a visible effect. Returns null if there are too few nodes
 * for the shape.
 */
export function partitionOf(
  shape: PartitionShape,
  { leader, ids, dice }: ClusterToPartition,
): LinkCut[] | null {
  const followers = dice.shuffle(ids.filter((id) => id !== leader));
  if (followers.length === 0) return null;
  switch (shape) {
    case "halves": {
      const followersOnLeaderSide = followers.slice(
        0,
        Math.floor(ids.length / 2) - (dice.chance(0.5) ? 1 : 0),
      );
      const leaderSide = [leader, ...followersOnLeaderSide].slice(0, ids.length - 1);
      return cutsBetween([leaderSide, ids.filter((id) => !leaderSide.includes(id))]);
    }
    case "leader":
      return cutsBetween([[leader], followers]);
    case "oneWay": {
      const affectedFollowers = followers.slice(0, 1 + dice.below(followers.length));
      return dice.chance(0.5)
        ? cutsOneWay([leader], affectedFollowers)
        : cutsOneWay(affectedFollowers, [leader]);
    }
    case "bridge": {
      const [, ...followersExceptBridge] = followers;
      if (followersExceptBridge.length === 0) return null;
      const followersOnLeaderSide = followersExceptBridge.slice(
        0,
        Math.floor((followersExceptBridge.length - 1) / 2),
      );
      return cutsBetween([
        [leader, ...followersOnLeaderSide],
        followersExceptBridge.filter((id) => !followersOnLeaderSide.includes(id)),
      ]);
    }
    case "ring":
      return ringCuts([leader, ...followers]);
  }
}

function ringCuts(ring: readonly NodeId[]): LinkCut[] | null {
  if (ring.length < 4) return null;
  return ring.flatMap((from, fromIndex) =>
    ring
      .filter((_to, toIndex) => {
        const distance = Math.abs(fromIndex - toIndex);
        return distance > 1 && distance < ring.length - 1;
      })
      .map((to) => ({ from, to })),
  );
}
