import type { NodeId } from "@quorate/wire";

import type { CausalLinks } from "./event-causes.ts";

/** Where an event happened, and how it is connected to others. */
export interface Origin extends CausalLinks {
  /** Null for an observation about the whole cluster. */
  readonly node: NodeId | null;
  /** Raft terms restart in a new cluster, so causes and effects are matched only within one cluster. */
  readonly clusterId: string | null;
}

export interface Occurrence {
  /** An estimate: the time of arrival, or the node's own clock. */
  readonly atMs: number;
  /** Null if it has no known causes or effects. */
  readonly origin: Origin | null;
}

/**
 * For a cause that can occur repeatedly: how much later than its effect it may be reported and
 * still be matched. Long enough for one reconnect.
 */
const RECENT_MS = 300;

/** The causes of one occurrence. */
interface Causes<T> {
  readonly certain: T[];
  /** Dropped if they contradict the certain ones. */
  readonly likely: T[];
}

/**
 * Moves each cause in front of its effects, and otherwise keeps the order. Each node's occurrences
 * must already be in their own order. A cause that moves takes the time of its effect, because it
 * cannot have happened later.
 */
export function inCausalOrder<T extends Occurrence>(occurrences: readonly T[]): T[] {
  const causes = findCauses(occurrences);
  const placed = new Set<T>();
  const visiting = new Set<T>();
  const place = (one: T): boolean => {
    if (placed.has(one)) return true;
    if (visiting.has(one)) return false;
    const { certain = [], likely = [] } = causes.get(one) ?? {};
    visiting.add(one);
    const areCausesPlaced = certain.every(place);
    // Each likely cause is tried once, which bounds the work.
    if (areCausesPlaced) for (const cause of likely.splice(0)) place(cause);
    visiting.delete(one);
    if (areCausesPlaced) placed.add(one);
    return areCausesPlaced;
  };
  // Only contradictory reports form a cycle of certain causes. They keep their order.
  for (const one of occurrences) if (!place(one)) placed.add(one);
  let latestMs = Infinity;
  return [...placed]
    .reverse()
    .map((one) => {
      latestMs = Math.min(latestMs, one.atMs);
      return latestMs === one.atMs ? one : { ...one, atMs: latestMs };
    })
    .reverse();
}

/**
 * Whether `all` contains a cause for every fact (such as "n3 is a candidate in term 8") that the
 * occurrence requires.
 */
export function hasAllCauses({ origin }: Occurrence, all: readonly Occurrence[]): boolean {
  return (origin?.requires ?? []).every((fact) =>
    all.some((other) => other.origin?.establishes?.includes(fact) === true),
  );
}

function findCauses<T extends Occurrence>(occurrences: readonly T[]): Map<T, Causes<T>> {
  const sources = new Map<string, T[]>();
  for (const one of occurrences) {
    for (const fact of one.origin?.establishes ?? []) {
      const known = sources.get(fact);
      if (known === undefined) sources.set(fact, [one]);
      else known.push(one);
    }
  }
  const causes = new Map<T, Causes<T>>();
  const latest = new Map<NodeId | null, T>();
  for (const one of occurrences) {
    if (one.origin === null) continue;
    const { node, clusterId, requires = [], mayFollow = [], followsRecent = [] } = one.origin;
    const sourcesOf = (fact: string): T[] =>
      (sources.get(fact) ?? []).filter(({ origin }) => origin?.clusterId === clusterId);
    const previous = latest.get(node);
    latest.set(node, one);
    causes.set(one, {
      certain: [
        ...(previous === undefined ? [] : [previous]),
        ...requires.flatMap((fact) => sourcesOf(fact).slice(0, 1)),
      ],
      likely: [
        ...mayFollow.flatMap(sourcesOf),
        ...followsRecent.flatMap((fact) => closestTo(one, sourcesOf(fact))),
      ],
    });
  }
  return causes;
}

/** The candidate closest in time, as a one-element array. Empty if none is within `RECENT_MS`. */
function closestTo<T extends Occurrence>({ atMs }: T, candidates: readonly T[]): T[] {
  const distanceOf = (other: T): number => Math.abs(other.atMs - atMs);
  return candidates
    .filter((other) => distanceOf(other) <= RECENT_MS)
    .toSorted((a, b) => distanceOf(a) - distanceOf(b))
    .slice(0, 1);
}
