/* The arrows. One reaches its receiver only if the receiver's own trace shows the message. */
import { verdictOf } from "../../playback/message-wording.ts";
import {
  endsOf,
  type Exchanged,
  isExchange,
  keyOf,
  type TraceEvent,
} from "../../playback/trace-event.ts";
import type { SceneMessage } from "../diagram/scene.ts";
import type { LiveEvent } from "./activity.ts";
import { appendedBy, committedBy, named } from "./entries.ts";
import { labelsOf } from "./message-labels.ts";
import { type Situation, stillLeading } from "./situation.ts";

/** Durations, in flights of a message. */
const FLIGHTS = { linger: 0.3, overdue: 1.5, missed: 3, client: 0.4, clientShown: 4 } as const;

/** How far an arrow gets while its arrival is unknown. */
const UNCONFIRMED = 0.75;

type Exchange = LiveEvent & TraceEvent<Exchanged>;

/** A line has room for one message: the latest, but a heartbeat never hides anything else. */
export function messagesInFlight(situation: Situation): SceneMessage[] {
  const { events, nodes, nowMs, flightMs, links } = situation;
  const longestMs =
    FLIGHTS.missed * flightMs + Math.max(0, ...links.map(({ delayMs }) => delayMs ?? 0));
  const exchanges: Exchange[] = events
    .filter(({ atMs, arrivesAtMs }) => nowMs - (arrivesAtMs ?? atMs) < longestMs)
    .filter(isExchange);
  const copies = Map.groupBy(exchanges, keyOf);
  const byLine = new Map<string, SceneMessage>();
  for (const event of exchanges) {
    const ends = [event.nodeId, event.fact.peer].toSorted();
    if (!ends.every((end) => nodes.some(({ id }) => id === end))) continue;
    const draw = event.fact.kind === "send" ? onItsWay : arrived;
    const message = draw(event, copies.get(keyOf(event)) ?? [], situation);
    const rival = byLine.get(ends.join());
    if (message === null || (rival !== undefined && rankOf(rival) > rankOf(message))) continue;
    byLine.set(ends.join(), message);
  }
  return [...byLine.values()];
}

function rankOf({ isRoutine, progress }: SceneMessage): number {
  return (isRoutine === true ? 0 : 2) + (progress < 1 ? 1 : 0);
}

function arrowOf(event: Exchange, progress: number, situation: Situation): SceneMessage {
  const verdict = verdictOf(event.fact.message);
  return { ...endsOf(event), verdict, progress, ...labelsOf(event, situation) };
}

function arrived(
  receipt: Exchange,
  copies: readonly Exchange[],
  situation: Situation,
): SceneMessage | null {
  if (situation.nowMs - receipt.atMs >= FLIGHTS.linger * situation.flightMs) return null;
  const send = copies.findLast(({ fact, atMs }) => fact.kind === "send" && atMs < receipt.atMs);
  return arrowOf(send ?? receipt, 1, situation);
}

function onItsWay(
  send: Exchange,
  copies: readonly Exchange[],
  situation: Situation,
): SceneMessage | null {
  const { nowMs, flightMs, links, nodes } = situation;
  const { atMs, arrivesAtMs } = send;
  const { from, to } = endsOf(send);
  const ageMs = nowMs - atMs;
  if (typeof arrivesAtMs === "number") {
    return nowMs < arrivesAtMs ? arrowOf(send, ageMs / (arrivesAtMs - atMs), situation) : null;
  }
  const { absence } = nodes.find(({ id }) => id === to) ?? {};
  if (absence === "down" || absence === "killed") return null;
  const { state = "up", delayMs = null } =
    links.find((one) => one.from === from && one.to === to) ?? {};
  if (arrivesAtMs === null) return lost(send, situation);
  if (copies.some((one) => one.fact.kind === "receive" && one.atMs > atMs)) return null;
  if (state === "cut") return lost(send, situation);
  return state === "up" ? unconfirmed(send, flightMs + (delayMs ?? 0), situation) : null;
}

function lost(send: Exchange, situation: Situation): SceneMessage | null {
  const progress = (situation.nowMs - send.atMs) / situation.flightMs;
  const arrow = arrowOf(send, progress, situation);
  return progress > FLIGHTS.overdue || arrow.isRoutine === true
    ? null
    : { ...arrow, verdict: "lost" };
}

/** An overdue message may have been dropped, or be held somewhere. */
function unconfirmed(send: Exchange, tripMs: number, situation: Situation): SceneMessage | null {
  const { nowMs, flightMs, readUntilMs, states } = situation;
  const arrow = arrowOf(send, Math.min(UNCONFIRMED, (nowMs - send.atMs) / tripMs), situation);
  const dueMs = send.atMs + tripMs + (FLIGHTS.overdue - 1) * flightMs;
  if (nowMs < dueMs) return arrow;
  if (!states.has(arrow.to ?? "") || (readUntilMs?.get(send.fact.peer) ?? nowMs) < dueMs) {
    return null;
  }
  const shortLabel = "not received";
  return {
    ...arrow,
    verdict: "refused",
    label: `${shortLabel}: ${arrow.shortLabel ?? arrow.label}`,
    shortLabel,
  };
}

/** No trace shows a reply leaving for the client, so it is drawn as ready, and stays near its node. */
export function clientMessages(situation: Situation): SceneMessage[] {
  const { recent, nowMs, flightMs } = situation;
  for (const event of recent.toReversed()) {
    const flights = (nowMs - event.atMs) / flightMs;
    if (flights > FLIGHTS.clientShown) break;
    if (stillLeading(event, situation) === undefined) continue;
    const { nodeId, fact, term } = event;
    const progress = Math.min(1, flights / FLIGHTS.client);
    const label =
      fact.kind === "read"
        ? "read"
        : named(appendedBy(event), situation).findLast(({ isWrite }) => isWrite)?.name;
    if (label !== undefined) {
      return [{ from: null, to: nodeId, label, verdict: "request", progress }];
    }
    const isDone =
      fact.kind === "readDone"
        ? fact.isConfirmed
        : named(committedBy(event), situation).some((one) => one.isWrite && one.term === term);
    if (isDone) {
      return [
        {
          from: nodeId,
          to: null,
          label: "reply ready",
          verdict: "granted",
          progress: progress / 3,
        },
      ];
    }
  }
  return [];
}
