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
    const isHeard = link.verdict === "live" && (link.lastHeardMs ?? 0) > localAtMs;
    const known = node === undefined ? null : processOf(node, isHeard);
    const asked = { id, address: link.address, local: known };
    return observeNode(asked, answerOver(link), node?.starting ?? null);
  });
  const others = local.filter(({ address }) => !links.has(address));
  return [
    ...followed,
    ...others.map((node) =>
      observeNode({ ...node, local: processOf(node, false) }, NOT_ASKED, node.starting ?? null),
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

/** Judges by the last statuses, so that a former member stays hidden while the cluster is down. */
function isFormerMember(link: NodeLink, all: readonly NodeLink[]): boolean {
  const statuses = all
    .flatMap(({ status }) => (status === null || status.members.length === 0 ? [] : [status]))
    .filter(({ clusterId }) => clusterId === (link.status?.clusterId ?? clusterId))
    .toSorted((a, b) =>
      a.lastLogTerm === b.lastLogTerm
        ? b.lastLogIndex - a.lastLogIndex
        : b.lastLogTerm - a.lastLogTerm,
    );
  // The cluster of a node that has not replied is unknown, so any status may list it.
  const sources = link.status === null ? statuses : statuses.slice(0, 1);
  const members = sources.flatMap((status) => status.members);
  return (
    link.nodeId !== null && members.length > 0 && members.every(({ id }) => id !== link.nodeId)
  );
}

const NOT_ASKED: NodeAnswer = { kind: "unreachable", detail: "no reply yet" };

function processOf({ state, pid, run, dataLost }: LocalNode, isHeard: boolean): KnownProcess {
  const known = state === "stopped" ? "down" : state;
  return {
    state: isHeard ? "running" : known,
    pid,
    run: run ?? null,
    dataLost: dataLost ?? false,
  };
}

function answerOver({ verdict, status, problem, via }: NodeLink): NodeAnswer {
  switch (verdict) {
    case "live":
      return status === null
        ? NOT_ASKED
        : { kind: "answered", status, ...(via === undefined ? {} : { via }) };
    case "refused":
    case "silent":
      return { kind: verdict };
    case "connecting":
    case "unreachable":
    case "turnedAway":
      return problem === null ? NOT_ASKED : { kind: "unreachable", detail: problem };
  }
}
