import type { NodeId } from "@quorate/wire";
import { listed } from "../output/listed.ts";
import type { Ordered } from "./causal-order.ts";
import type { NodeSnapshot, Step } from "./episode.ts";
import { isExchange } from "./trace-event.ts";

/** What a step says. */
export type Wording = Pick<Step, "sentence" | "message"> & Pick<Told, "alike">;

/** A step, with the event that it tells of. */
export interface Told {
  readonly ordered: Ordered;
  readonly step: Step;
  readonly alike?: Alike | undefined;
  /** When folded, it has no step, and its change shows in the previous step of its node. */
  readonly isImplied?: boolean;
}

/** Steps of the same `kind` differ only in one node, and can be folded into one. */
export interface Alike {
  readonly kind: string;
  readonly nodeId: NodeId;
  /** What two or more of them say, if this one is the last. */
  readonly clause: (all: readonly Told[]) => string;
}

/** For steps that are alike if they have the same `clause`. */
export function alikeBy(nodeId: NodeId, clause: (names: string) => string): Alike {
  return { kind: clause(""), nodeId, clause: (all) => clause(namesOf(all)) };
}

export function namesOf(all: readonly Told[]): string {
  return listed(all.flatMap(({ alike }) => alike?.nodeId ?? []).sort());
}

/** One step for each event that `word` has a sentence for. The others only advance the states. */
export function stepsOf(
  order: readonly Ordered[],
  bystanders: ReadonlyMap<NodeId, NodeSnapshot>,
  word: (ordered: Ordered) => readonly Wording[],
): Told[] {
  const states = new Map(bystanders);
  for (const { event } of order.toReversed()) states.set(event.nodeId, event.before);
  const steps: Told[] = [];
  const down = new Set<NodeId>();
  let startMs: number | undefined;
  for (const ordered of order) {
    const { nodeId, after, fact } = ordered.event;
    const opening = steps.length === 0 ? { statesBefore: new Map(states) } : {};
    states.set(nodeId, after);
    down.delete(nodeId);
    if (fact.kind === "receive") down.delete(fact.peer);
    if (fact.kind === "turn" && fact.lost !== undefined) down.add(fact.lost);
    for (const { alike, ...wording } of word(ordered)) {
      startMs ??= ordered.atMs;
      const offsetMs = Math.round(ordered.atMs - startMs);
      const first = steps.length === 0 ? opening : {};
      const step = {
        ...wording,
        ...first,
        nodeId,
        offsetMs,
        states: new Map(states),
        down: [...down],
      };
      steps.push({ ordered, step, alike });
    }
  }
  return steps;
}

/** The members that the nodes knew of, and whoever else took part. */
export function nodesOf(order: readonly Ordered[]): NodeId[] {
  const nodes = new Set<NodeId>();
  for (const configuration of new Set(order.map(({ event }) => event.configuration))) {
    const { voters, votersOutgoing, learners } = configuration;
    for (const id of [...voters, ...votersOutgoing, ...learners]) nodes.add(id);
  }
  for (const { event } of order) {
    nodes.add(event.nodeId);
    if (isExchange(event)) nodes.add(event.fact.peer);
  }
  return [...nodes].sort();
}
