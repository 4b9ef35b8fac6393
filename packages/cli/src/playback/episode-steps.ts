import type { NodeId } from "@quorate/wire";
import { formatList } from "../output/format-list.ts";
import type { OrderedEvent } from "./causal-order.ts";
import type { NodeSnapshot, Step } from "./episode.ts";
import { isMessageEvent } from "./trace-event.ts";

/**
 * The content of one step in the playback of an election or a write: a sentence for the viewer, and
 * the Raft message to show.
 */
export type StepContent = Pick<Step, "sentence" | "message"> & Pick<EventStep, "foldRule">;

/** A step, with the event that it describes. */
export interface EventStep {
  readonly orderedEvent: OrderedEvent;
  readonly step: Step;
  /**
   * How to merge ("fold") this step with similar steps, such as the same action on other nodes.
   * Absent if the step is never merged.
   */
  readonly foldRule?: FoldRule | undefined;
  /**
   * If set, this step is left out when similar steps are merged. The step's change to the node's
   * state is then shown as part of that node's previous step.
   */
  readonly isImplied?: boolean;
}

/**
 * How to merge several steps into one. Steps can be merged if their rules have the same `kind`,
 * which means that the steps differ only in their node.
 */
export interface FoldRule {
  readonly kind: string;
  readonly nodeId: NodeId;
  /** Builds the text for two or more merged steps. Only the last step's function is called. */
  readonly describeSteps: (eventSteps: readonly EventStep[]) => string;
}

/**
 * A rule that merges steps whose text is the same apart from the node's name. `clause` builds that
 * text for a list of names, such as "n2 and n3".
 */
export function foldByClause(nodeId: NodeId, clause: (names: string) => string): FoldRule {
  return {
    kind: clause(""),
    nodeId,
    describeSteps: (eventSteps) => clause(formatNodeNames(eventSteps)),
  };
}

export function formatNodeNames(eventSteps: readonly EventStep[]): string {
  return formatList(eventSteps.flatMap(({ foldRule }) => foldRule?.nodeId ?? []).sort());
}

/**
 * Builds one step for each sentence that `describe` returns for an event. Events without a sentence
 * only update the node states that later steps show.
 *
 * An election event (of kind `turn`) may report that a node has lost its connection to the leader.
 * That leader is then shown as down, until it acts again or a message from it arrives.
 */
export function buildSteps(
  orderedEvents: readonly OrderedEvent[],
  statesOfUninvolvedNodes: ReadonlyMap<NodeId, NodeSnapshot>,
  describe: (ordered: OrderedEvent) => readonly StepContent[],
): EventStep[] {
  const states = new Map(statesOfUninvolvedNodes);
  for (const { event } of orderedEvents.toReversed()) states.set(event.nodeId, event.before);
  const steps: EventStep[] = [];
  const downNodeIds = new Set<NodeId>();
  let startMs: number | undefined;
  for (const orderedEvent of orderedEvents) {
    const { nodeId, after, fact } = orderedEvent.event;
    const initialStates = steps.length === 0 ? { statesBefore: new Map(states) } : {};
    states.set(nodeId, after);
    downNodeIds.delete(nodeId);
    if (fact.kind === "receive") downNodeIds.delete(fact.peer);
    if (fact.kind === "turn" && fact.lostLeaderId !== undefined) downNodeIds.add(fact.lostLeaderId);
    for (const { foldRule, ...content } of describe(orderedEvent)) {
      startMs ??= orderedEvent.atMs;
      const offsetMs = Math.round(orderedEvent.atMs - startMs);
      const firstStepFields = steps.length === 0 ? initialStates : {};
      const step = {
        ...content,
        ...firstStepFields,
        nodeId,
        offsetMs,
        states: new Map(states),
        presumedDeadLeaders: [...downNodeIds],
      };
      steps.push({ orderedEvent, step, foldRule });
    }
  }
  return steps;
}

/**
 * The ids of all members in the events' configurations, and of any other node that appears in an
 * event. Sorted.
 */
export function involvedNodes(orderedEvents: readonly OrderedEvent[]): NodeId[] {
  const nodes = new Set<NodeId>();
  for (const configuration of new Set(orderedEvents.map(({ event }) => event.configuration))) {
    const { voters, votersOutgoing, learners } = configuration;
    for (const id of [...voters, ...votersOutgoing, ...learners]) nodes.add(id);
  }
  for (const { event } of orderedEvents) {
    nodes.add(event.nodeId);
    if (isMessageEvent(event)) nodes.add(event.fact.peer);
  }
  return [...nodes].sort();
}
