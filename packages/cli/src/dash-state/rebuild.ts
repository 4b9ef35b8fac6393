/* A cluster that is deleted and created again at the same addresses is a different cluster. Pure. */
import type { NodeStatus } from "@quorate/wire";
import { OBSERVED } from "../cluster/events/event-causes.ts";
import type { ClusterState } from "./cluster-state.ts";
import { appendNote } from "./event-feed.ts";
import type { NodeLink } from "./node-link.ts";
import { EMPTY_TIMELINE } from "./timeline.ts";

/**
 * Forgets the cluster's past if `status` shows that the node of `link` has a new data directory,
 * and no other node is still connected.
 */
export function forgetIfRebuilt(
  state: ClusterState,
  link: NodeLink,
  status: NodeStatus,
): ClusterState {
  const old = link.status;
  if (old?.nodeId !== status.nodeId || old.incarnation === status.incarnation) return state;
  const links = [...state.links.values()];
  const known = links.flatMap((one) => one.status ?? []);
  const isRunning = (other: NodeLink): boolean =>
    other.status !== null &&
    other.nodeId !== status.nodeId &&
    (other.verdict === "live" || other.verdict === "silent");
  if (links.some(isRunning)) return state;
  const voters = old.members.filter(({ voter }) => voter);
  return {
    ...state,
    links: new Map(links.map((one) => [one.address, { ...one, status: null, lostAtMs: null }])),
    // Terms and indexes start again, so the old lines must not order or absorb new ones.
    feed: state.feed.map((line) => ({ ...line, origin: null, committed: null })),
    samples: [],
    timeline: EMPTY_TIMELINE,
    generation: state.generation + 1,
    formerVoters: new Map(
      voters.map(({ id }) => [id, known.find(({ nodeId }) => nodeId === id)?.incarnation ?? null]),
    ),
  };
}

/** Notes the rebuild once most voters have new data directories. One alone may have lost its disk. */
export function noteRebuild(
  state: ClusterState,
  { clusterId }: NodeStatus,
  atMs: number,
): ClusterState {
  const { formerVoters, links } = state;
  if (formerVoters === null) return state;
  const statuses = [...links.values()].flatMap(({ status }) => status ?? []);
  if (statuses.some(({ nodeId, incarnation }) => formerVoters.get(nodeId) === incarnation)) {
    return { ...state, formerVoters: null };
  }
  const renewed = new Set(
    statuses.map(({ nodeId }) => nodeId).filter((id) => formerVoters.has(id)),
  );
  // The new cluster may be smaller than the old one.
  const isLed = statuses.some(
    ({ role, nodeId }) => role === "leader" && (formerVoters.get(nodeId) ?? null) !== null,
  );
  if (2 * renewed.size <= formerVoters.size && !isLed) return state;
  const text = "was rebuilt: earlier events belong to the old cluster";
  const origin = { node: null, clusterId, establishes: [OBSERVED.rebuilt] };
  const feed = appendNote(state.feed, { subject: null, severity: "warning", text }, atMs, origin);
  return { ...state, formerVoters: null, feed };
}
