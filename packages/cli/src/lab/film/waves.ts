import type { NodeId } from "@quorate/wire";
import type { OrderedEvent } from "../../playback/causal-order.ts";
import { isTransition, type TraceEvent } from "../../playback/trace-event.ts";

/**
 * Groups trace events into waves (animation steps), as if every message took the same time. In each
 * wave, the messages sent in the previous wave arrive, and their receivers react and send new
 * messages. Each node's events keep their order.
 */
export function toWaves(orderedEvents: readonly OrderedEvent[]): OrderedEvent[][] {
  const waves: OrderedEvent[][] = [];
  const waveOfEvent = new Map<OrderedEvent | null, number>();
  const waveOfNode = new Map<NodeId, number>();
  let minWave = 0;
  for (const one of orderedEvents) {
    const { event, matchingEvent } = one;
    const startsWave = hasOutsideCause(event) && !isConcurrentTimeout(event, waves.at(-1) ?? []);
    if (startsWave) minWave = waves.length;
    const sendWave = event.fact.kind === "receive" ? waveOfEvent.get(matchingEvent) : undefined;
    const waveIndex = Math.max(
      waveOfNode.get(event.nodeId) ?? 0,
      sendWave === undefined ? minWave : sendWave + 1,
    );
    (waves[waveIndex] ??= []).push(one);
    waveOfEvent.set(one, waveIndex);
    waveOfNode.set(event.nodeId, waveIndex);
    // A restart is a step of its own.
    if (event.fact.kind === "start") minWave = waves.length;
  }
  return waves;
}

export function isTimeout(event: TraceEvent): boolean {
  return (
    isTransition(event, "preVote") ||
    (isTransition(event, "candidate") && event.before.role !== "preCandidate")
  );
}

/** Whether a timer, a client or a node's start caused the event, rather than a peer's message. */
function hasOutsideCause(event: TraceEvent): boolean {
  return isTimeout(event) || ["propose", "read", "start"].includes(event.fact.kind);
}

/**
 * Whether `event` is an election timeout in the same term as another timeout in `wave`. The two
 * candidates then share that wave, because neither had received the other's request.
 */
function isConcurrentTimeout(event: TraceEvent, wave: readonly OrderedEvent[]): boolean {
  return (
    isTimeout(event) && wave.some((one) => isTimeout(one.event) && one.event.term === event.term)
  );
}
