/*
 * Facts derived from a scene (the model of one frame). The header, the diagram and the log grid
 * share them, so that they agree.
 */
import type { Scene, SceneEntry, SceneNode } from "./scene.ts";

export function isAvailable({ role }: SceneNode): boolean {
  return role !== "killed" && role !== "down" && role !== "paused" && role !== "unknown";
}

/** Whether the entry is Quorate's own and no part of Raft, such as a session's keep-alive. */
export function isBookkeepingEntry({ commandText, kind }: SceneEntry): boolean {
  return commandText === null && kind === undefined;
}

/** The nodes that act as leaders, the one with the highest term first. */
export function leadersIn({ nodes }: Scene): SceneNode[] {
  return nodes
    .filter(({ role }) => role === "leader" || role === "deposedLeader")
    .toSorted((a, b) => (b.term ?? 0) - (a.term ?? 0));
}

/** Describes the partition, or else the links that are cut, slow or lossy. Null if there are none. */
export function networkFault({ partitionSides, links }: Scene): string | null {
  if (partitionSides.length > 0) {
    const names = partitionSides.map(
      ({ nodes, hasQuorum }) => nodes.join(" ") + (hasQuorum ? "" : " (no quorum)"),
    );
    return `partitioned: ${names.join(" ╏ ")}`;
  }
  const cuts = links.filter(({ state }) => state === "cut");
  const impairedLinks = links.filter(({ delayMs, lossRate }) => (delayMs ?? 0) > 0 || lossRate > 0);
  const faulty = cuts.length > 0 ? cuts : impairedLinks;
  const names = faulty.map(({ from, to }) =>
    faulty.some((reverse) => reverse.from === to && reverse.to === from)
      ? [from, to].toSorted().join("–")
      : `${from}→${to}`,
  );
  if (names.length === 0) return null;
  return `${cuts.length > 0 ? "cut" : "bad"} links: ${[...new Set(names)].join(" ")}`;
}
