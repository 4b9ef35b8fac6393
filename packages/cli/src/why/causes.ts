/* Causes of cluster problems. Each function detects one kind in the nodes' reports. */
import type { AimedFault, NodeEvent, NodeId, NodeStatus } from "@quorate/wire";
import { describeFault, LOST_FILES_REMEDY, shrinkRemedy } from "@quorate/wire";

import type { ClusterReport } from "../cluster/health/report-types.ts";
import { describeMissing, repairCommands } from "../cluster/reports/cluster-wording.ts";
import { lateVolumeCauses, mountAdvice } from "../cluster/health/late-volumes.ts";
import { describeCuts, sidesOf } from "../cluster/health/link-cuts.ts";
import { describeReplay, statusOf } from "../cluster/health/node-health.ts";
import { safeLosses, votingGroups } from "../cluster/health/safe-losses.ts";

/** The nodes' current statuses and recent events. */
export interface Evidence {
  /** A sentence for each configured host that is not a member. */
  readonly absentHosts?: readonly string[];
  readonly report: ClusterReport;
  readonly events: ReadonlyMap<NodeId, readonly NodeEvent[]>;
}

export interface Cause {
  /** A stable identifier for scripts. */
  readonly code: string;
  readonly text: string;
  /** What to do about it. */
  readonly remedy: string;
}

/** Peers may not have connected yet to a node that started more recently than this. */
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
  // An application's slow commands can keep a node from replying for the whole replay.
  const unless = nodes.some(({ health }) => health === "silent")
    ? "if a silent node's log says that it is replaying entries, wait; otherwise "
    : "";
  const [, old] = votingGroups(members);
  const ofOld =
    old === undefined
      ? ""
      : `. A membership change is in progress, so a majority of ${old.join(" ")} is also needed`;
  return [
    {
      code: "nodesDown",
      text: `${missing}: ${up} of ${size} voters are reachable, and a majority is ${quorum}${ofOld}`,
      remedy:
        commands.length > 0
          ? commands.join(" && ")
          : `${unless}restart each missing node with its data, or restore the network path to it; ` +
            "if one does not start, run this on its machine: quorate data verify DIR",
    },
    ...nodes
      .filter(({ failedOn, health }) => health === "down" && failedOn !== undefined)
      .map(({ id, note }) => ({ code: "startFailed", text: `${id} did not start`, remedy: note })),
  ];
}

/** Last, because bringing the members back loses nothing. */
function lostQuorum({ isQuorumLost, nodes }: ClusterReport): Cause[] {
  if (!isQuorumLost || repairCommands(nodes).includes("quorate recover")) return [];
  const text =
    "if the missing members are gone for good, the others can never elect a leader or replace them";
  const advice = mountAdvice(nodes)?.toLowerCase();
  const first = advice === undefined ? "" : `${advice}. Then `;
  const remedy = `${first}see what a recovery would keep, which changes nothing: quorate recover`;
  return [{ code: "quorumLost", text, remedy }];
}

function wrongCluster({ mixedClusters: text }: ClusterReport): Cause[] {
  const remedy = "correct the endpoints, or the member's address that leads to the other cluster";
  return text === undefined ? [] : [{ code: "mixedClusters", text, remedy }];
}

function formerMembers({ nodes }: ClusterReport): Cause[] {
  return nodes
    .filter(({ replaced }) => replaced === "running")
    .map(({ id, note }) => ({
      code: "replaced",
      text: `${id} is still running, and may serve clients that cannot reach this cluster`,
      remedy: note,
    }));
}

/** Injected partitions, and pairs of running nodes that have no connection. */
function brokenLinks(report: ClusterReport): Cause[] {
  const { cuts } = report;
  const statuses = statusesIn(report);
  const ids = report.members.map(({ id }) => id);
  const isCut = (from: NodeId, to: NodeId): boolean =>
    cuts.some((cut) => cut.from === from && cut.to === to);
  const oneWay = cuts.filter(({ from, to }) => !isCut(to, from));
  const causes = [...Map.groupBy(oneWay, ({ from }) => from)].map(([from, lines]) => ({
    code: "oneWayCut",
    text: `a one-way partition: messages from ${from} do not reach ${lines.map(({ to }) => to).join(", ")}; elections and replication need both directions`,
    remedy: "quorate heal",
  }));
  if (oneWay.length < cuts.length) {
    const what = sidesOf(ids, cuts).length > 1 ? "the network is partitioned" : "links are cut";
    const voters =
      report.together > 1
        ? `${report.together} voters can reach each other`
        : "no two voters are known to reach each other";
    causes.push({
      code: "partition",
      text: `${what}: ${describeCuts(ids, cuts)}; ${voters}, and a majority is ${report.quorum}`,
      remedy: "quorate heal",
    });
  }
  const settled = statuses
    .filter(({ uptimeMs, exclusion = null }) => uptimeMs > SETTLED_MS && exclusion === null)
    .filter((status) => describeReplay(status) === null);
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
      text: `${nodeId} has no connection to ${unheard.map(({ id }) => id).join(", ")}, which this command can reach`,
      remedy: "check firewalls, and the addresses in quorate member list",
    });
  }
  return causes;
}

function replayingNodes(report: ClusterReport): Cause[] {
  return statusesIn(report).flatMap((status) => {
    const replay = describeReplay(status);
    if (replay === null) return [];
    const text = `${status.nodeId} is ${replay}, and connects to its peers only afterwards`;
    return { code: "replaying", text, remedy: "wait; a restart would begin the replay again" };
  });
}

function refusedNodes({ nodes }: ClusterReport): Cause[] {
  return nodes
    .filter(({ health }) => health === "refused")
    .map(({ id, note }) => ({
      code: "refused",
      text: `the other nodes reject connections from ${id}`,
      remedy: note,
    }));
}

function lostFiles(report: ClusterReport): Cause[] {
  return statusesIn(report)
    .filter(({ storageLoss = null }) => storageLoss !== null)
    .map(({ nodeId, storageLoss }) => ({
      code: "filesLost",
      text: `${nodeId} has lost its files, and no longer votes or stores entries: ${storageLoss}`,
      remedy: LOST_FILES_REMEDY,
    }));
}

function stuckDisks(report: ClusterReport): Cause[] {
  const stuck = statusesIn(report).filter(
    ({ storageState, storageLoss = null }) => storageState !== "ok" && storageLoss === null,
  );
  const revision = Math.max(...statusesIn(report).map((status) => status.revision));
  const byTrouble = Map.groupBy(
    stuck,
    ({ storageShortage }) => storageShortage ?? "the disk is stalled",
  );
  return [...byTrouble].map(([trouble, nodes]) => {
    const isFull = nodes[0]?.storageState === "full";
    const isAimed = nodes.some(({ aimedFaults = [] }) =>
      aimedFaults.some(({ kind }) => kind === "disk"),
    );
    const where = nodes.map(({ dataDirectory }) => dataDirectory).join(", ");
    const step = isFull
      ? `free disk space for ${where}, or ${shrinkRemedy(revision)}`
      : `check the disk of ${where}`;
    return {
      code: isFull ? "diskFull" : "diskStalled",
      text: `${nodes.map(({ nodeId }) => nodeId).join(", ")} cannot write: ${trouble}. A vote or an entry counts only once it is stored`,
      remedy: isAimed ? "quorate heal" : `${step}; the nodes resume automatically`,
    };
  });
}

/** Injected faults that are not already reported as a partition or a stuck disk. */
function otherAimedFaults(report: ClusterReport): Cause[] {
  return statusesIn(report).flatMap(({ nodeId, storageState, aimedFaults: faults = [] }) => {
    const isReportedElsewhere = (fault: AimedFault): boolean =>
      fault.kind === "disk" ? storageState !== "ok" : fault.kind === "link" && fault.dropRate === 1;
    return faults
      .filter((fault) => !isReportedElsewhere(fault))
      .map((fault) => ({
        code: "aimedFault",
        text: `${nodeId} ${describeFault(fault)} (injected fault)`,
        remedy: "quorate heal",
      }));
  });
}

/**
 * Everything that can cost the cluster its quorum. Missing nodes come first if they alone explain
 * the loss, and otherwise after the causes that are quicker to fix.
 */
export function obstacles(report: ClusterReport): Cause[] {
  const others = [
    ...lostFiles(report),
    ...brokenLinks(report),
    ...replayingNodes(report),
    ...stuckDisks(report),
    ...otherAimedFaults(report),
    ...refusedNodes(report),
    ...lateVolumeCauses(report),
    ...formerMembers(report),
  ];
  const missing = missingNodes(report);
  const answering = statusesIn(report).map(({ nodeId }) => nodeId);
  const isMissingEnough = safeLosses(votingGroups(report.members), answering) < 0;
  const causes = isMissingEnough ? [...missing, ...others] : [...others, ...missing];
  return [...wrongCluster(report), ...causes, ...lostQuorum(report)];
}
