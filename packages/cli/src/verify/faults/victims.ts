import type { NodeId } from "@quorate/wire";

import type { Dice } from "../dice.ts";
import type { FaultTarget } from "./fault-kind.ts";

export type VictimShape = "leader" | "follower" | "majority" | "all";

/** The reason why the nodes cannot be signalled. */
export const NOT_LOCAL =
  "its processes were not started on this machine by quorate up, so they cannot be signalled";

/** The nodes that a fault targets, and their description. */
export interface Victims {
  readonly ids: readonly NodeId[];
  readonly text: string;
}

/** Picks running nodes that match `shape`, or returns the reason why there are none. */
export function chooseVictims(
  shape: VictimShape,
  { monitor, nodes }: FaultTarget,
  dice: Dice,
): Victims | string {
  const report = monitor.report();
  const running = report.nodes.filter((node) => node.localState === "running");
  const ids = running.map(({ id }) => id).filter((id) => nodes.some((node) => node.id === id));
  const leader = report.leader?.id ?? null;
  switch (shape) {
    case "leader":
      if (leader === null || !ids.includes(leader)) return "there is currently no leader";
      return { ids: [leader], text: `${leader}, the leader` };
    case "follower": {
      const id = dice.pick(ids.filter((one) => one !== leader));
      return id === undefined ? "no follower is running" : { ids: [id], text: `${id}, a follower` };
    }
    case "majority": {
      const count = Math.floor(nodes.length / 2) + 1;
      if (ids.length < count) return "fewer than a majority of nodes are running";
      const some = dice.shuffle(ids).slice(0, count).toSorted();
      return { ids: some, text: `${some.join(", ")}, a majority` };
    }
    case "all":
      return ids.length < nodes.length ? "not all nodes are running" : { ids, text: "all nodes" };
  }
}
