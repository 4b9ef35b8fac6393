import type { NodeReport } from "../health/report-types.ts";
import { formatDuration } from "../../shell/durations.ts";
import type { Hints } from "../../shell/hints.ts";
import type { LocalCluster, LocalNodeReport } from "../../local-cluster/local-cluster.ts";
import { readStartProgress } from "../../local-cluster/processes/start-progress.ts";
import type { Tone } from "../../output/colors.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import type { Printer } from "../../output/printer.ts";
import { startProgressFields } from "./status-table.ts";
import type { Table } from "../../output/table.ts";

const STATE_TONES: Readonly<Record<LocalNodeReport["state"], Tone>> = {
  running: "good",
  paused: "warning",
  down: "bad",
};

/** The process's state and, if it is down, the locally known reason. */
function describeState(cluster: LocalCluster, node: LocalNodeReport, hints: Hints): string {
  const progress = readStartProgress(node);
  if (progress !== null) {
    const startingText = `starting, ${progress.percent} %`;
    return node.state === "paused" ? `paused (${startingText})` : startingText;
  }
  if (node.state !== "down") return node.state;
  if (node.folderProblem !== null) return `down (${node.folderProblem})`;
  if (node.dataLost) {
    const nodes = cluster.nodes();
    const hasMajority = 2 * nodes.filter(({ dataLost }) => !dataLost).length > nodes.length;
    const command = hasMajority ? `member replace ${node.id}` : "status";
    const remedy = hints.rewrite(`quorate ${command} --name ${cluster.name}`);
    return `down (its data is gone: ${remedy})`;
  }
  if (node.isDataSuperseded === true) return "down (its data is from before a restore or recovery)";
  if (node.latestRun === null) return "never started";
  // The reason may quote the command that stopped the node. Do not pass the reason to
  // `hints.rewrite`, which is only for commands that the user should run next.
  if (node.latestRun.lastExit !== null) return `down (${node.latestRun.lastExit.reason})`;
  return node.pidRecycled ? "down (its pid was reused)" : "down (exited unexpectedly)";
}

function uptime(node: LocalNodeReport, now: number): string {
  if (node.state === "down" || node.latestRun === null) return "-";
  return formatDuration(Math.max(0, now - Date.parse(node.latestRun.startedAt)));
}

/** One row per process of the local clusters. */
export function processTable(
  clusters: readonly LocalCluster[],
  { paint, hints }: Pick<Printer, "paint" | "hints">,
  now: number,
): Table {
  const rows = clusters.flatMap((cluster) =>
    cluster
      .nodes()
      .map((node) => [
        cluster.name,
        node.id,
        paint(STATE_TONES[node.state], describeState(cluster, node, hints)),
        node.pid === null ? "-" : String(node.pid),
        node.address,
        uptime(node, now),
        node.dataDirectory,
      ]),
  );
  return {
    columns: [
      { heading: "CLUSTER" },
      { heading: "NODE" },
      { heading: "STATE", ifNarrow: "belowRow" },
      { heading: "PID", align: "right" },
      { heading: "ADDRESS" },
      { heading: "UP" },
      { heading: "DATA", ifNarrow: "belowRow" },
    ],
    rows,
  };
}

/** The nodes of a cluster that was just started: role, address, process and data. */
export function startedNodesTable(
  nodes: readonly LocalNodeReport[],
  reports: readonly NodeReport[],
): Table {
  return {
    columns: [
      { heading: "NODE" },
      { heading: "ROLE" },
      { heading: "TERM", align: "right" },
      { heading: "COMMIT", align: "right" },
      { heading: "ADDRESS" },
      { heading: "PID", align: "right" },
      { heading: "DATA", ifNarrow: "omitted" },
    ],
    rows: nodes.map((node) => {
      const report = reports.find((candidate) => candidate.id === node.id);
      return [
        node.id,
        report?.role ?? (readStartProgress(node) === null ? node.state : "starting"),
        jsonCount(report?.term ?? null) ?? "-",
        jsonCount(report?.commitIndex ?? null) ?? "-",
        node.address,
        node.pid === null ? "-" : String(node.pid),
        node.dataDirectory,
      ];
    }),
  };
}

function lastExitJson({ latestRun }: LocalNodeReport): JsonValue {
  const lastExit = latestRun?.lastExit ?? null;
  return lastExit === null ? null : { at: lastExit.at, reason: lastExit.reason };
}

/** A node's process in JSON. */
export function processJson(node: LocalNodeReport): JsonValue {
  return {
    id: node.id,
    state: node.state,
    pid: node.pid,
    address: node.address,
    ...(node.etcdEndpoint === undefined ? {} : { etcdEndpoint: node.etcdEndpoint }),
    bootId: node.latestRun?.bootId ?? null,
    startedAt: node.latestRun?.startedAt ?? null,
    lastExit: lastExitJson(node),
    dataLost: node.dataLost,
    dataDirectory: node.dataDirectory,
    logPath: node.logPath,
    starting: startProgressFields(readStartProgress(node)),
    trouble: node.folderProblem,
  };
}
