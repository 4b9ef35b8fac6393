/*
 * Pure functions that turn an episode into a sequence diagram, for both the terminal and the
 * report. An episode holds the steps of one election or write. It is built from the nodes' traces,
 * which record what each node did.
 */
import type { NodeId } from "@quorate/wire";
import type { Unavailability, Episode, NodeSnapshot, Step } from "../../playback/episode.ts";
import { messagesOf } from "../../playback/episode.ts";
import { printable } from "../text/format.ts";
import { hasClient } from "./episode-scene.ts";

/** One participant's column in the diagram. */
export interface Lane {
  /** Null for the client's lane. */
  readonly id: NodeId | null;
  readonly name: string;
  /** The node's state before the first step. Null for the client, and for a node without a trace. */
  readonly initialState: NodeSnapshot | null;
  readonly isTraced: boolean;
  /** Shown in place of a role if the node has no trace, such as "killed T3" (killed in term 3). */
  readonly untracedLabel: string;
}

export interface SequenceStep {
  readonly step: Step;
  /** The lane of the node whose trace shows the step. */
  readonly lane: number;
  /** The step's messages, each with the lane numbers of its sender and receiver. */
  readonly arrows: readonly Arrow[];
  /** The nodes whose role or term the step changes. */
  readonly roleOrTermChanges: readonly { readonly lane: number; readonly state: NodeSnapshot }[];
}

type Message = NonNullable<Step["message"]>;

export type Arrow = Omit<Message, "from" | "to"> & { from: number; to: number };

export function buildSequence(episode: Episode): {
  readonly lanes: readonly Lane[];
  readonly steps: readonly SequenceStep[];
} {
  const ids = [...(hasClient(episode) ? [null] : []), ...episode.nodes];
  const lanes = ids.map((id) => ({
    id,
    name: printable(id ?? "client"),
    initialState: (id === null ? null : statesBefore(episode, 0)?.get(id)) ?? null,
    isTraced: id === null || episode.steps.some(({ states }) => states.has(id)),
    untracedLabel: formatUntracedLabel(id === null ? undefined : episode.unavailableNodes?.get(id)),
  }));
  const steps = episode.steps.map((step, at) => {
    const before = statesBefore(episode, at) ?? step.states;
    return {
      step,
      lane: ids.indexOf(step.nodeId),
      arrows: messagesOf(step)
        .map((message) => ({
          ...message,
          from: ids.indexOf(message.from),
          to: ids.indexOf(message.to),
        }))
        .filter(({ from, to }) => from >= 0 && to >= 0 && from !== to),
      roleOrTermChanges: [...step.states]
        .filter(([id, { role, term }]) => {
          const old = before.get(id);
          return ids.includes(id) && (old?.role !== role || old.term !== term);
        })
        .map(([id, state]) => ({ lane: ids.indexOf(id), state })),
    };
  });
  return { lanes, steps };
}

function formatUntracedLabel(unavailability: Unavailability | undefined): string {
  if (unavailability === undefined) return "no trace";
  return unavailability.term === null
    ? unavailability.condition
    : `${unavailability.condition} T${unavailability.term}`;
}

/** The nodes' states before step number `at`. */
export function statesBefore({ steps }: Episode, at: number): Step["states"] | undefined {
  return steps[at - 1]?.states ?? steps[0]?.statesBefore ?? steps[0]?.states;
}

/** A role and a term: "candidate T8". */
export function roleText({ role, term, membership }: NodeSnapshot): string {
  const shownRole = role === "follower" && membership !== "voter" ? membership : role;
  return `${shownRole === "preCandidate" ? "pre-candidate" : shownRole} T${term}`;
}

/** The time since the episode's first step, such as "+12 ms". Empty if that time is unknown. */
export function offsetText({ offsetMs }: Step): string {
  if (offsetMs === null) return "";
  return offsetMs < 10_000 ? `+${Math.round(offsetMs)} ms` : `+${Math.round(offsetMs / 1000)} s`;
}

/**
 * A message's label. A lost message gets "(lost)", so that the loss is visible without colour or
 * line style.
 */
export function arrowText({ label, verdict }: Pick<Message, "label" | "verdict">): string {
  const text = printable(label);
  return verdict === "lost" ? `${text} (lost)` : text;
}

/**
 * Describes the episode in plain text, for piped output and screen readers: the title, notes on
 * what is missing from the traces, and one numbered sentence per step.
 */
export function episodeSentences({ title, gaps, steps }: Episode): readonly string[] {
  return [
    title,
    ...gaps.map(({ text }) => text),
    ...steps.map(({ sentence }, at) => `${at + 1}. ${sentence}`),
  ].map(printable);
}
