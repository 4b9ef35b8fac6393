import type { NodeId, NodeStatus } from "@quorate/wire";
import type { ClusterView } from "../../dash-state/select.ts";
import { labelOf, verdictOf } from "../../playback/message-wording.ts";
import { type Exchanged, isExchange, type TraceEvent } from "../../playback/trace-event.ts";
import { liveScene } from "../diagram/live-scene.ts";
import type { Scene, SceneEntry, SceneMessage, SceneNode, Workings } from "../diagram/scene.ts";
import { logOf, writesIn } from "./entries.ts";
import type { Activity } from "./live-traces.ts";
import { latestWrite } from "./writes.ts";

/** An arrow stays at its receiver for about as long as the news of its effect takes to get here. */
const LINGER_MS = 100;

/** A client's messages are not delayed, so they are drawn quickly and then stay. */
const CLIENT_MS = { flight: 200, shown: 2000 } as const;

/** The scene of a slow cluster: the nodes from their statuses, the messages from their traces. */
export function movingScene(
  view: ClusterView,
  activity: Activity,
  selectedId: NodeId | null,
): Scene {
  const scene = liveScene(view, selectedId);
  const ofClient = clientMessages(view, activity);
  return {
    ...scene,
    nodes: scene.nodes.map((node) => ({ ...node, workings: workingsOf(node, view, activity) })),
    // The messages themselves are drawn, so a link shows only its faults.
    links: scene.links.map((link) => ({ ...link, perSecond: null, isReplicating: false })),
    messages: [...ofClient, ...messagesInFlight(scene, view, activity)],
    hasClient: ofClient.length > 0,
    isMoving: true,
  };
}

function workingsOf(node: SceneNode, view: ClusterView, activity: Activity): Workings {
  const { status = null, isStale = true } = view.rows.find(({ id }) => id === node.id) ?? {};
  if (status === null) return { log: [], timer: null, copies: null };
  const log = logOf(status, view, activity);
  const leftMs = (node.electionTimer ?? 0) * (status.electionTimerMs ?? 0);
  return {
    log,
    timer: node.electionTimer === null ? null : { leftMs, longestMs: 2 * status.electionTimeoutMs },
    copies: isStale ? null : copiesOf(status, log, view.report.quorum),
  };
}

function copiesOf(
  leader: NodeStatus,
  log: readonly SceneEntry[],
  needed: number,
): Workings["copies"] {
  const entry = log.find(({ name, stage }) => name !== null && stage === "stored");
  if (leader.role !== "leader" || entry === undefined) return null;
  const storedOn = (id: NodeId): number =>
    id === leader.nodeId
      ? leader.durableIndex
      : (leader.peers.find((peer) => peer.id === id)?.matchIndex ?? 0);
  const holders = leader.members.filter(({ id, voter }) => voter && storedOn(id) >= entry.index);
  return { granted: holders.length, needed };
}

function clientMessages({ nowMs }: ClusterView, activity: Activity): SceneMessage[] {
  const write = latestWrite(activity);
  if (write === null || nowMs - write.lastMs > CLIENT_MS.shown) return [];
  const leader = write.proposal.nodeId;
  const progress = (nowMs - write.lastMs) / CLIENT_MS.flight;
  return write.committedAtMs === null
    ? [{ from: null, to: leader, label: write.name, verdict: "request", progress }]
    : [{ from: leader, to: null, label: "done", verdict: "granted", progress }];
}

/** A line has room for one message: the latest, but a heartbeat never hides anything else. */
function messagesInFlight(scene: Scene, view: ClusterView, activity: Activity): SceneMessage[] {
  const byLine = new Map<string, SceneMessage>();
  for (const event of activity.events) {
    if (!isExchange(event) || event.fact.kind !== "send") continue;
    const message = flightOf(event, scene, view, activity);
    if (message === null) continue;
    const line = [event.nodeId, event.fact.peer].toSorted().join();
    if (message.isRoutine === true && byLine.get(line)?.isRoutine === false) continue;
    byLine.set(line, message);
  }
  return [...byLine.values()];
}

/** Null if the message has arrived, or has no connection to travel on. */
function flightOf(
  send: TraceEvent<Exchanged>,
  { links }: Scene,
  view: ClusterView,
  activity: Activity,
): SceneMessage | null {
  const [from, to] = [send.nodeId, send.fact.peer];
  const link = links.find((one) => one.from === from && one.to === to);
  const { state = "up", delayMs = null } = link ?? {};
  const receiver = view.rows.find(({ id }) => id === to);
  if (state !== "up" || receiver === undefined || receiver.condition === "down") return null;
  const flightMs = Math.max(1, (receiver.status?.messageDelayMs ?? 0) + (delayMs ?? 0));
  const ageMs = view.nowMs - send.atMs;
  if (ageMs > flightMs + LINGER_MS) return null;
  const verdict = verdictOf(send.fact.message);
  return { from, to, verdict, progress: ageMs / flightMs, ...namesOf(send, view, activity) };
}

function namesOf(
  send: TraceEvent<Exchanged>,
  view: ClusterView,
  activity: Activity,
): Pick<SceneMessage, "label" | "shortLabel" | "isRoutine"> {
  const { message } = send.fact;
  if (message.type === "AppendEntries") {
    if (message.lastIndex === message.prevLogIndex) {
      const committed = newlyCommitted(send, message.leaderCommit, activity);
      return committed === null
        ? { label: "heartbeat", shortLabel: "♥", isRoutine: true }
        : { label: `commit ${committed}`, shortLabel: "commit", isRoutine: false };
    }
    const name = writesIn(message, send.nodeId, view, activity).at(-1);
    const label = `AppendEntries ${name ?? ""}`.trimEnd();
    return { label, shortLabel: name ?? "Append", isRoutine: false };
  }
  if (message.type === "AppendEntriesReply" && message.success) {
    const isRoutine = message.matchIndex <= message.prevLogIndex;
    return { label: isRoutine ? "ok" : "stored", isRoutine };
  }
  return { label: labelOf(message), isRoutine: false };
}

/** The write whose commit this heartbeat is the first to announce to its receiver. */
function newlyCommitted(
  send: TraceEvent<Exchanged>,
  commit: number,
  activity: Activity,
): string | null {
  const write = latestWrite(activity);
  if (write?.proposal.term !== send.term || commit < write.index) return null;
  const first = activity.events.find(
    ({ fact }) =>
      fact.kind === "send" &&
      fact.peer === send.fact.peer &&
      fact.message.type === "AppendEntries" &&
      fact.message.leaderCommit >= write.index,
  );
  return first === send ? write.name : null;
}
