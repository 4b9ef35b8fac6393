import type { NodeAnswer, NodeObservation } from "../cluster/health/node-health.ts";
import { type KnownProcess, observeNode } from "../cluster/observation/node-answer.ts";
import type { LocalNode } from "./local-actions.ts";
import type { NodeLink } from "./node-link.ts";

/** The part of the cluster state from which observations are derived. */
export interface ObservedState {
  readonly links: ReadonlyMap<string, NodeLink>;
  readonly local: readonly LocalNode[];
  /** When the local processes were last polled. */
  readonly localAtMs: number;
}

/** The input of the health report: one observation per followed address or local process. */
export function observationsOf(state: ObservedState): NodeObservation[] {
  const { links, local, localAtMs } = state;
  const followed = shownLinks(state).map((link) => {
    const node = local.find(({ address }) => address === link.address);
    const id = node?.id ?? link.nodeId ?? link.address;
    // A node that has sent something since the last poll is running, whatever the poll found.
    const hasNewMessage = link.verdict === "live" && (link.lastMessageMs ?? 0) > localAtMs;
    const known = node === undefined ? null : processOf(node, hasNewMessage);
    const queried = { id, address: link.address, local: known };
    return observeNode(queried, answerFromLink(link), node?.starting ?? null);
  });
  const others = local.filter(({ address }) => !links.has(address));
  return [
    ...followed,
    ...others.map((node) =>
      observeNode({ ...node, local: processOf(node, false) }, NO_REPLY_YET, node.starting ?? null),
    ),
  ];
}

/** The links, except those to former members that neither reply nor have a local process. */
export function shownLinks({ links, local }: ObservedState): NodeLink[] {
  const all = [...links.values()];
  return all.filter(
    (link) =>
      link.verdict === "live" ||
      local.some(({ address, state }) => address === link.address && state !== "stopped") ||
      !isFormerMember(link, all),
  );
}

/**
 * Whether the node has left the cluster. Uses the last known statuses, so that a former member
 * stays hidden while the cluster is down.
 */
function isFormerMember(link: NodeLink, all: readonly NodeLink[]): boolean {
  const statuses = all
    .flatMap(({ status }) => (status === null || status.members.length === 0 ? [] : [status]))
    .filter(({ clusterId }) => clusterId === (link.status?.clusterId ?? clusterId))
    .toSorted((a, b) =>
      a.lastLogTerm === b.lastLogTerm
        ? b.lastLogIndex - a.lastLogIndex
        : b.lastLogTerm - a.lastLogTerm,
    );
  // If the node has never replied, its cluster is unknown, so look for it in every status's member
  // list. Otherwise use only the most up-to-date status.
  const sources = link.status === null ? statuses : statuses.slice(0, 1);
  const members = sources.flatMap((status) => status.members);
  return (
    link.nodeId !== null && members.length > 0 && members.every(({ id }) => id !== link.nodeId)
  );
}

const NO_REPLY_YET: NodeAnswer = { kind: "unreachable", detail: "no reply yet" };

function processOf({ state, pid, run, dataLost }: LocalNode, hasNewMessage: boolean): KnownProcess {
  const known = state === "stopped" ? "down" : state;
  return {
    state: hasNewMessage ? "running" : known,
    pid,
    run: run ?? null,
    dataLost: dataLost ?? false,
  };
}

function answerFromLink({ verdict: linkState, status, problem, via }: NodeLink): NodeAnswer {
  switch (linkState) {
    case "live":
      return status === null
        ? NO_REPLY_YET
        : { kind: "answered", status, ...(via === undefined ? {} : { via }) };
    case "refused":
    case "silent":
      return { kind: linkState };
    case "connecting":
    case "unreachable":
    case "turnedAway":
      return problem === null ? NO_REPLY_YET : { kind: "unreachable", detail: problem };
  }
}
