import type { NodeId, NodeStatus } from "@quorate/wire";
import type { ClusterView } from "../../dash-state/select.ts";
import { labelOf, verdictOf } from "../../playback/message-wording.ts";
import { type Exchanged, isExchange, isTurn, type TraceEvent } from "../../playback/trace-event.ts";
import { liveScene } from "../diagram/live-scene.ts";
import type { Scene, SceneMessage, SceneNode, Workings } from "../diagram/scene.ts";
import { logOf, writesIn } from "./entries.ts";
import type { Activity } from "./live-traces.ts";
import { latestWrite } from "./writes.ts";

/** An arrow stays at its receiver for about as long as the news of its effect takes to get here. */
const LINGER_MS = 100;

/** A client's messages are not delayed, so they are drawn quickly and then stay. */
const CLIENT_MS = { flight: 200, shown: 2000 } as const;

const TALLY_MS = 4000;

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
  if (status === null) return { log: [], timer: null, tally: null };
  const log = logOf(status, view, activity);
  const leftMs = (node.electionTimer ?? 0) * (status.electionTimerMs ?? 0);
  return {
    log,
    timer: node.electionTimer === null ? null : { leftMs, longestMs: 2 * status.electionTimeoutMs },
    tally: isStale ? null : tallyOf(status, view, activity),
  };
}

/** The replies arrive almost together, so a count that has reached its majority stays for a while. */
function tallyOf(status: NodeStatus, view: ClusterView, activity: Activity): Workings["tally"] {
  const { nodeId, role, currentTerm, votesGranted, members, peers, durableIndex } = status;
  const needed = view.report.quorum;
  if (votesGranted !== null) return { of: "votes", count: votesGranted, needed };
  if (role !== "leader") return null;
  const isRecent = (atMs: number): boolean => view.nowMs - atMs < TALLY_MS;
  const write = latestWrite(activity);
  if (write?.proposal.term === currentTerm && isRecent(write.committedAtMs ?? Infinity)) {
    const storedOn = (id: NodeId): number =>
      id === nodeId ? durableIndex : (peers.find((peer) => peer.id === id)?.matchIndex ?? 0);
    const holders = members.filter(({ id, voter }) => voter && storedOn(id) >= write.index);
    return { of: "copies", count: holders.length, needed };
  }
  const own = activity.events.filter((one) => one.nodeId === nodeId && one.term === currentTerm);
  if (!own.some((event) => isTurn(event, "won") && isRecent(event.atMs))) return null;
  const voters = own
    .filter(isExchange)
    .flatMap(({ fact: { kind, peer, message } }) =>
      kind === "receive" &&
      message.type === "RequestVoteReply" &&
      message.voteGranted &&
      message.term === currentTerm
        ? [peer]
        : [],
    );
  return { of: "votes", count: new Set([nodeId, ...voters]).size, needed };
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
    const name = writesIn(message, send.nodeId, view, activity).at(-1);
    if (name !== undefined) {
      return { label: `AppendEntries ${name}`, shortLabel: name, isRoutine: false };
    }
    const committed = newlyCommitted(send, message.leaderCommit, activity);
    if (committed !== null) {
      return { label: `commit ${committed}`, shortLabel: "commit", isRoutine: false };
    }
    return message.lastIndex === message.prevLogIndex
      ? { label: "heartbeat", isRoutine: true }
      : { label: "AppendEntries", shortLabel: "Append", isRoutine: true };
  }
  if (message.type === "AppendEntriesReply" && message.success) {
    const { prevLogIndex, matchIndex: lastIndex, term: lastTerm } = message;
    const stored = { prevLogIndex, prevLogTerm: 0, lastIndex, lastTerm };
    const isRoutine = writesIn(stored, send.nodeId, view, activity).length === 0;
    return { label: isRoutine ? "ok" : "stored", isRoutine };
  }
  return { label: labelOf(message), isRoutine: false };
}

/** The write whose commit this AppendEntries is the first to announce to its receiver. */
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
