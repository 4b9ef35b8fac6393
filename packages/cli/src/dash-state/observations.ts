import type { NodeAnswer, NodeObservation } from "../cluster/health/node-health.ts";
import { type KnownProcess, observeNode } from "../cluster/observation/node-answer.ts";
import type { LocalNode } from "./local-actions.ts";
import type { NodeLink } from "./node-link.ts";

/**
 * What the dashboard knows about the nodes. `links` holds the dashboard's connections to the nodes,
 * by address. `localNodes` holds the node processes, if the cluster runs on this machine.
 */
export interface ObservedState {
  readonly links: ReadonlyMap<string, NodeLink>;
  readonly localNodes: readonly LocalNode[];
  /** When the local processes were last polled. */
  readonly localPolledAtMs: number;
}

/**
 * Builds the input of the health report: one observation for each node connection that the
 * dashboard shows, plus one for each local process that has no connection.
 */
export function observationsOf(state: ObservedState): NodeObservation[] {
  const { links, localNodes, localPolledAtMs } = state;
  const linkObservations = shownLinks(state).map((link) => {
    const node = localNodes.find(({ address }) => address === link.address);
    const id = node?.id ?? link.nodeId ?? link.address;
    // A node that has sent something since the last poll is running, whatever the poll found.
    const hasMessageSincePoll =
      link.linkState === "live" && (link.lastMessageMs ?? 0) > localPolledAtMs;
    const localProcess = node === undefined ? null : toKnownProcess(node, hasMessageSincePoll);
    const queried = { id, address: link.address, localProcess: localProcess };
    return observeNode(queried, answerFromLink(link), node?.starting ?? null);
  });
  const localWithoutLink = localNodes.filter(({ address }) => !links.has(address));
  return [
    ...linkObservations,
    ...localWithoutLink.map((node) =>
      observeNode(
        { ...node, localProcess: toKnownProcess(node, false) },
        NO_REPLY_YET,
        node.starting ?? null,
      ),
    ),
  ];
}

/**
 * The node connections that the dashboard shows. A former member is left out, unless it still
 * replies or its local process has not stopped.
 */
export function shownLinks({ links, localNodes }: ObservedState): NodeLink[] {
  const allLinks = [...links.values()];
  return allLinks.filter(
    (link) =>
      link.linkState === "live" ||
      localNodes.some(({ address, state }) => address === link.address && state !== "stopped") ||
      !isFormerMember(link, allLinks),
  );
}

/**
 * Whether the node has left the cluster. Uses the last known statuses, so that a former member
 * stays hidden while the cluster is down.
 */
function isFormerMember(link: NodeLink, allLinks: readonly NodeLink[]): boolean {
  const statusesNewestFirst = allLinks
    .flatMap(({ status }) => (status === null || status.members.length === 0 ? [] : [status]))
    .filter(({ clusterId }) => clusterId === (link.status?.clusterId ?? clusterId))
    .toSorted((a, b) =>
      a.lastLogTerm === b.lastLogTerm
        ? b.lastLogIndex - a.lastLogIndex
        : b.lastLogTerm - a.lastLogTerm,
    );
  // If the node has never replied, its cluster is unknown, so look for it in every node's member
  // list. Otherwise look only in the most up-to-date member list of its cluster.
  const statusesToSearch =
    link.status === null ? statusesNewestFirst : statusesNewestFirst.slice(0, 1);
  const members = statusesToSearch.flatMap((status) => status.members);
  return (
    link.nodeId !== null && members.length > 0 && members.every(({ id }) => id !== link.nodeId)
  );
}

const NO_REPLY_YET: NodeAnswer = { kind: "unreachable", detail: "no reply yet" };

function toKnownProcess(
  { clusterId, state, pid, run, dataLost }: LocalNode,
  hasMessageSincePoll: boolean,
): KnownProcess {
  const polledState = state === "stopped" ? "down" : state;
  return {
    clusterId,
    state: hasMessageSincePoll ? "running" : polledState,
    pid,
    latestRun: run ?? null,
    dataLost: dataLost ?? false,
  };
}

function answerFromLink({ linkState, status, problem, via }: NodeLink): NodeAnswer {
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
