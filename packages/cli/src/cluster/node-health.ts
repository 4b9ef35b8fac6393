import type { NodeId, NodeStatus } from "@quorate/wire";

import { describeCatchUp, describeLag } from "./catch-up.ts";
import type { LocalNodeState } from "../local-cluster/local-cluster.ts";
import type { StartProgress } from "../local-cluster/start-progress.ts";

/** How a node answered when it was asked for its status. */
export type NodeAnswer =
  /** `via`: its address does not work from here, and the node at this endpoint fetched its status. */
  | { readonly kind: "answered"; readonly status: NodeStatus; readonly via?: string }
  /** Nobody listens there. */
  | { readonly kind: "refused" }
  /** A connection may be open, but nothing comes over it. */
  | { readonly kind: "silent" }
  /** Somebody else listens there, or the network is in the way; `detail` says which. */
  | { readonly kind: "unreachable"; readonly detail: string };

/** A node with its answer, and with what the operating system says where it runs here. */
export interface NodeObservation {
  readonly id: NodeId;
  readonly address: string;
  readonly answer: NodeAnswer;
  /** Null: not a process of a local cluster. */
  readonly localState: LocalNodeState | null;
  /** Whether its data on this machine was deleted after it had run. */
  readonly dataLost: boolean;
  /** How far its start is, as long as it does not listen; null or absent: it has not said so. */
  readonly starting?: StartProgress | null;
}

/**
 * `starting`: its process runs and still loads its data. `minority`: its lines are cut, and too few
 * nodes are on its side for a majority. `stale leader`: calls itself leader in an older term than
 * another node's. `retired`: a member no more, and it knows. `refused`: others do not talk to it,
 * because its data is not what it was. `lost data`: it ran, and its data is gone: it cannot come
 * back by its name. `lagging`: a voter that follows the leader, but is not keeping up with its log.
 */
export type NodeHealth =
  | "ok"
  | "lagging"
  | "no leader"
  | "stale leader"
  | "minority"
  | "starting"
  | "down"
  | "paused"
  | "silent"
  | "unreachable"
  | "retired"
  | "lost data"
  | "refused"
  | "disk stalled"
  | "disk full";

/** It answers, and yet gives no vote and stores no entry. */
export function isStuck({ health }: { readonly health: NodeHealth }): boolean {
  return health === "disk full" || health === "disk stalled" || health === "refused";
}

/** What the node said; null: it did not answer. */
export function statusOf(node: NodeObservation): NodeStatus | null {
  return node.answer.kind === "answered" ? node.answer.status : null;
}

/** The endpoint through which the node was asked; null: it was asked directly. */
export function viaOf({ answer }: NodeObservation): string | null {
  return answer.kind === "answered" ? (answer.via ?? null) : null;
}

/** Whether it says that it has a weak line, a troubled disk or a gate on purpose. */
export function isAimedAt(node: NodeObservation): boolean {
  return (statusOf(node)?.aimedFaults ?? []).length > 0;
}

/**
 * Why the other nodes refuse it, and what helps; null: they do not. Both sides of a connection
 * report a refusal. The leader and its followers are not the ones that are refused.
 */
export function refusalOf(node: NodeObservation, leader: NodeStatus | null): string | null {
  const status = statusOf(node);
  if (status === null || (leader !== null && hears(status, leader))) return null;
  const refusals = status.peers.flatMap(({ refusal }) => refusal ?? []);
  const isMeant = leader !== null || refusals.length > status.peers.length / 2;
  return isMeant ? (refusals[0] ?? null) : null;
}

function hears({ nodeId, leaderId }: NodeStatus, leader: NodeStatus): boolean {
  return nodeId === leader.nodeId || leaderId === leader.nodeId;
}

/** The health of a node, compared with the leader of the newest term. */
export function healthOf(node: NodeObservation, leader: NodeStatus | null): NodeHealth {
  const status = statusOf(node);
  if (status !== null) {
    if (status.retired) return "retired";
    if (refusalOf(node, leader) !== null) return "refused";
    if (status.storageState !== "ok") return `disk ${status.storageState}`;
    if (status.role === "leader") return leader?.nodeId === status.nodeId ? "ok" : "stale leader";
    return status.leaderId === null ? "no leader" : "ok";
  }
  return healthOfMute(node);
}

/** The health of a node that did not answer, by the operating system and the node's files. */
function healthOfMute({ localState, dataLost, starting, answer }: NodeObservation): NodeHealth {
  if (localState === "paused") return "paused";
  if (localState === "down") return dataLost ? "lost data" : "down";
  if (starting !== undefined && starting !== null) return "starting";
  if (answer.kind === "refused") return "down";
  return answer.kind === "silent" ? "silent" : "unreachable";
}

/** What to know about the node, and the command that helps. */
export function noteOf(
  node: NodeObservation,
  health: NodeHealth,
  leader: NodeStatus | null,
): string {
  switch (health) {
    case "refused":
      return refusalOf(node, leader) ?? "";
    case "lost data":
      return `its data is gone: quorate member replace ${node.id}`;
    case "retired":
      return node.localState === null
        ? "removed: it may be stopped"
        : `removed: quorate remove-node ${node.id}`;
    case "disk stalled":
      return "a write takes longer than an election may";
    case "disk full":
      return `waits: ${statusOf(node)?.storageShortage ?? "no space on its disk"}; reads go on`;
    case "down":
      return node.localState === null ? "connection refused" : `start it: quorate start ${node.id}`;
    case "starting":
      return describeStart(node);
    case "paused":
      return `resume it: quorate resume ${node.id}`;
    case "silent":
      return "connected, no answer: paused or stuck";
    case "unreachable":
      return node.answer.kind === "unreachable" ? node.answer.detail : "";
    case "lagging":
      return describeLag(leader, node.id);
    case "stale leader":
      return "old term: cannot commit";
    case "minority":
      return statusOf(node)?.role === "leader" ? "cannot commit" : "";
    case "no leader":
      return statusOf(node)?.role === "follower" ? "hears no leader" : "asks for votes";
    case "ok": {
      const shortage = statusOf(node)?.storageShortage ?? null;
      return shortage === null ? noteOfMember(node.id, leader) : `a snapshot waits: ${shortage}`;
    }
  }
}

/** `43 %: loading its snapshot`. */
function describeStart({ starting = null }: NodeObservation): string {
  return starting === null ? "" : `${starting.percent} %: ${starting.doing}`;
}

function noteOfMember(id: NodeId, leader: NodeStatus | null): string {
  if (leader === null) return "";
  const member = leader.members.find((candidate) => candidate.id === id);
  switch (member?.role) {
    case "staging":
      return describeCatchUp(leader, id);
    case "learner":
      return `no vote: quorate member promote ${id}`;
    case "leaving":
      return "goes when the change is committed";
    case "voter":
      return "";
    case undefined:
      return `no member: quorate remove-node ${id}`;
  }
}
