import type { NodeId } from "@quorate/wire";
import type { Ordered } from "./causal-order.ts";
import type { NodeSnapshot, Step } from "./episode.ts";
import { isExchange } from "./trace-event.ts";

/** What a step says. */
export type Wording = Pick<Step, "sentence" | "message">;

/** One step for each event that `word` has a sentence for. The others only advance the states. */
export function stepsOf(
  order: readonly Ordered[],
  bystanders: ReadonlyMap<NodeId, NodeSnapshot>,
  word: (ordered: Ordered) => readonly Wording[],
): Step[] {
  const states = new Map(bystanders);
  for (const { event } of order.toReversed()) states.set(event.nodeId, event.before);
  const steps: Step[] = [];
  const down = new Set<NodeId>();
  let startMs: number | undefined;
  for (const ordered of order) {
    const { nodeId, after, fact } = ordered.event;
    const opening = steps.length === 0 ? { statesBefore: new Map(states) } : {};
    states.set(nodeId, after);
    down.delete(nodeId);
    if (fact.kind === "receive") down.delete(fact.peer);
    if (fact.kind === "turn" && fact.lost !== undefined) down.add(fact.lost);
    for (const wording of word(ordered)) {
      startMs ??= ordered.atMs;
      const offsetMs = Math.round(ordered.atMs - startMs);
      const first = steps.length === 0 ? opening : {};
      steps.push({
        ...wording,
        ...first,
        nodeId,
        offsetMs,
        states: new Map(states),
        down: [...down],
      });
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
