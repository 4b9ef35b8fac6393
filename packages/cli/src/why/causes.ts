/* What can stand in a cluster's way. Each function finds one kind of it in what the nodes report. */
import type { AimedFault, NodeEvent, NodeId, NodeStatus } from "@quorate/wire";
import { describeFault } from "@quorate/wire";

import type { ClusterReport } from "../cluster/cluster-report.ts";
import { describeMissing, repairCommands } from "../cluster/cluster-wording.ts";
import { formatDuration } from "../shell/durations.ts";
import { describeCuts } from "../cluster/line-cuts.ts";
import { statusOf } from "../cluster/node-health.ts";
import { safeLosses, votingGroups } from "../cluster/safe-losses.ts";

/** What the nodes say now, and what they decided last. */
export interface Evidence {
  readonly report: ClusterReport;
  readonly events: ReadonlyMap<NodeId, readonly NodeEvent[]>;
}

export interface Cause {
  /** For scripts. */
  readonly code: string;
  readonly text: string;
  /** What to do about it. */
  readonly remedy: string;
}

/** A node that is younger may not have been called yet. */
const SETTLED_MS = 3000;

export function statusesIn({ nodes }: ClusterReport): NodeStatus[] {
  return nodes.flatMap((node) => statusOf(node) ?? []).filter(({ retired }) => !retired);
}

function missingNodes(report: ClusterReport): Cause[] {
  const { members, up, size, quorum } = report;
  const isMember = (id: NodeId): boolean =>
    members.length === 0 || members.some((member) => member.id === id);
  const nodes = report.nodes.filter((node) => statusOf(node) === null && isMember(node.id));
  const missing = describeMissing(nodes);
  if (missing === null) return [];
  const commands = repairCommands(nodes);
  const [, old] = votingGroups(members);
  const ofOld =
    old === undefined
      ? ""
      : `. The members change, so it also takes a majority of ${old.join(" ")}`;
  return [
    {
      code: "nodesDown",
      text: `${missing}: ${up} of ${size} voters answer, and a majority is ${quorum}${ofOld}`,
      remedy:
        commands.length > 0
          ? commands.join(" && ")
          : "start them again with their data, or mend the way to them",
    },
  ];
}

/** Lines that were cut on purpose, and those between running nodes that carry no connection. */
function brokenLines(report: ClusterReport): Cause[] {
  const { cuts } = report;
  const statuses = statusesIn(report);
  const ids = statuses.map(({ nodeId }) => nodeId);
  const isCut = (from: NodeId, to: NodeId): boolean =>
    cuts.some((cut) => cut.from === from && cut.to === to);
  const oneWay = cuts.filter(({ from, to }) => !isCut(to, from));
  const causes = [...Map.groupBy(oneWay, ({ from }) => from)].map(([from, lines]) => ({
    code: "oneWayCut",
    text: `a one-way cut: what ${from} sends does not reach ${lines.map(({ to }) => to).join(", ")}; a vote or a copy needs both ways`,
    remedy: "quorate heal",
  }));
  if (oneWay.length < cuts.length) {
    causes.push({
      code: "partition",
      text: `the network is cut: ${describeCuts(ids, cuts)}; ${report.together} voters are together, and a majority is ${report.quorum}`,
      remedy: "quorate heal",
    });
  }
  const settled = statuses.filter(({ uptimeMs }) => uptimeMs > SETTLED_MS);
  for (const { nodeId, peers } of settled) {
    const unheard = peers.filter(
      ({ id, connected, refusal }) =>
        settled.some((other) => other.nodeId === id) &&
        refusal === null &&
        !isCut(id, nodeId) &&
        !isCut(nodeId, id) &&
        !connected,
    );
    if (unheard.length === 0) continue;
    causes.push({
      code: "noConnection",
      text: `${nodeId} has no connection to ${unheard.map(({ id }) => id).join(", ")}, which answered this command`,
      remedy: "check firewalls, and the addresses in quorate member list",
    });
  }
  return causes;
}

function refusedNodes({ nodes }: ClusterReport): Cause[] {
  return nodes
    .filter(({ health }) => health === "refused")
    .map(({ id, note }) => ({ code: "refused", text: `the others refuse ${id}`, remedy: note }));
}

function stuckDisks(report: ClusterReport): Cause[] {
  const stuck = statusesIn(report).filter(({ storageState }) => storageState !== "ok");
  const byTrouble = Map.groupBy(
    stuck,
    ({ storageShortage }) => storageShortage ?? "the disk hangs",
  );
  return [...byTrouble].map(([trouble, nodes]) => {
    const isFull = nodes[0]?.storageState === "full";
    const isAimed = nodes.some(({ aimedFaults = [] }) =>
      aimedFaults.some(({ kind }) => kind === "disk"),
    );
    const where = nodes.map(({ dataDirectory }) => dataDirectory).join(", ");
    return {
      code: isFull ? "diskFull" : "diskStalled",
      text: `${nodes.map(({ nodeId }) => nodeId).join(", ")} cannot write: ${trouble}. A vote or an entry counts only once it is stored`,
      remedy: isAimed
        ? "quorate heal"
        : `${isFull ? "make room for" : "look at the disk of"} ${where}; the nodes go on by themselves`,
    };
  });
}

/** Those that do not show as a cut line or a stuck disk. */
function otherAimedFaults(report: ClusterReport): Cause[] {
  return statusesIn(report).flatMap(({ nodeId, storageState, aimedFaults: faults = [] }) => {
    const isToldElsewhere = (fault: AimedFault): boolean =>
      fault.kind === "disk" ? storageState !== "ok" : fault.kind === "link" && fault.dropRate === 1;
    return faults
      .filter((fault) => !isToldElsewhere(fault))
      .map((fault) => ({
        code: "aimedFault",
        text: `${nodeId} ${describeFault(fault)}, on purpose`,
        remedy: "quorate heal",
      }));
  });
}

/** A sync or a round trip of more than this is worth a word, in ms. */
const SLOW_MS = 10;
/** The same for the slowest hundredth of syncs. */
const SLOW_TAIL_MS = 50;

/** Disks and lines, the slowest first. */
export function slowParts(report: ClusterReport): Cause[] {
  const found = statusesIn(report).flatMap(
    ({ nodeId, role, peers, persistP50Ms, persistP99Ms, dataDirectory, aimedFaults = [] }) => {
      const [usualMs, worstMs] = [persistP50Ms ?? 0, persistP99Ms ?? 0];
      const disk = {
        tookMs: worstMs > SLOW_TAIL_MS ? worstMs : usualMs,
        code: "slowDisk",
        text: `the disk of ${nodeId} took ${formatDuration(usualMs)} for each of its last syncs (p99 ${formatDuration(worstMs)})`,
        remedy: aimedFaults.some(({ kind }) => kind === "disk")
          ? "quorate heal"
          : `quorate doctor measures it now; if it is still slow, give ${dataDirectory} a faster disk, or one of its own`,
      };
      const lines = (role === "leader" ? peers : []).map(({ id, roundTripMs, connected }) => ({
        tookMs: connected ? (roundTripMs ?? 0) : 0,
        code: "slowLine",
        text: `a round trip from ${nodeId} to ${id} takes ${formatDuration(roundTripMs ?? 0)}`,
        remedy: "quorate doctor tells a slow network from a busy processor",
      }));
      return [disk, ...lines];
    },
  );
  return found.filter(({ tookMs }) => tookMs > SLOW_MS).toSorted((a, b) => b.tookMs - a.tookMs);
}

/** All that can cost a majority. What costs it alone comes first, then what one command undoes. */
export function obstacles(report: ClusterReport): Cause[] {
  const others = [
    ...brokenLines(report),
    ...stuckDisks(report),
    ...otherAimedFaults(report),
    ...refusedNodes(report),
  ];
  const missing = missingNodes(report);
  const answering = statusesIn(report).map(({ nodeId }) => nodeId);
  return safeLosses(votingGroups(report.members), answering) < 0
    ? [...missing, ...others]
    : [...others, ...missing];
}
