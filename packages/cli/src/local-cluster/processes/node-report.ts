import { basename, join } from "node:path";

import type { ClusterId, NodeId } from "@quorate/wire";

import { CommandError } from "../../shell/errors.ts";
import type { ClusterLocation } from "../folders/cluster-location.ts";
import { systemErrorCode } from "../../shell/file-failure.ts";
import { isDataLost, isDataSuperseded } from "../folders/node-data.ts";
import { listFolder, nodeFolder } from "../folders/node-folder.ts";
import { nodeLogPath } from "../folders/node-log.ts";
import { findProcessIn, wasStartedIn } from "./process-folder.ts";
import { stateOfProcess } from "../../process/process-identity.ts";
import { awaitsRestart, readRunFile, type RunFile } from "../folders/run-file.ts";
import { type ClusterFile, etcdUrlOf, type LocalNode } from "../folders/stored-cluster.ts";

/** `down`: the node has no running process. `paused`: stopped by SIGSTOP. */
export type LocalNodeState = "running" | "paused" | "down";

/** The current state of a local node, according to its files and the operating system. */
export interface LocalNodeReport {
  readonly id: NodeId;
  readonly clusterId: ClusterId;
  readonly address: string;
  readonly port: number;
  /** The URL of its etcd API. Absent if it has none. */
  readonly etcdEndpoint?: string;
  readonly state: LocalNodeState;
  /** Null while it is down. */
  readonly pid: number | null;
  /**
   * The `run.json` record of the node's latest process, which may have exited. Null before the
   * first start.
   */
  readonly latestRun: RunFile | null;
  /** Whether the last process's pid has been reused by another program. */
  readonly pidRecycled: boolean;
  /**
   * Whether the node's data was deleted after the node had run. It has then forgotten its votes, so
   * it must not restart under the same name (Raft §5.2).
   */
  readonly dataLost: boolean;
  /**
   * Whether a restore or recovery of the cluster has made the node's data obsolete. The node then
   * refuses to start.
   */
  readonly isDataSuperseded?: boolean;
  /**
   * The node's data directory if its last start failed, and otherwise null. A start has failed if
   * the process exited by itself during startup.
   */
  readonly failedStartDataDirectory?: string | null;
  /**
   * A problem with the node's folder, or null if there is none. Either the folder is unreadable, or
   * the cluster folder that contains it is a duplicate of another one.
   */
  readonly folderProblem: string | null;
  readonly dataDirectory: string;
  readonly logPath: string;
}

/**
 * Describes a cluster folder that duplicates another. It says "the same as" if it is unknown which
 * of the two is the copy.
 */
function describeCopy({ kind, originalPath }: ClusterLocation): string {
  const other = basename(originalPath ?? "");
  return kind === "copy" ? `a copy of ${other}` : `the same as ${other}`;
}

/** Finds the process running in the node's folder when `run.json` is missing. */
function findProcessWithoutRunFile(
  cluster: ClusterFile,
  folder: string,
  address: string,
): RunFile | null {
  return listFolder(folder).length === 0 ? null : findProcessIn(folder, cluster.clusterId, address);
}

type ProcessReport = Pick<LocalNodeReport, "state" | "pid" | "latestRun" | "pidRecycled">;

const NO_PROCESS: ProcessReport = { state: "down", pid: null, latestRun: null, pidRecycled: false };

function reportProcess(
  latestRun: RunFile | null,
  location: ClusterLocation,
  folder: string,
): ProcessReport {
  if (latestRun === null) return NO_PROCESS;
  const state = stateOfProcess(latestRun);
  if (state === "gone" || state === "recycled") {
    return { ...NO_PROCESS, latestRun, pidRecycled: state === "recycled" };
  }
  // If the cluster's folder was copied, its `run.json` describes a process that belongs to the
  // original folder.
  const runsInThisFolder = wasStartedIn(latestRun.pid, folder) ?? location.kind === "own";
  return runsInThisFolder
    ? { state, pid: latestRun.pid, latestRun, pidRecycled: false }
    : { ...NO_PROCESS, latestRun };
}

/** Reads a node's files and looks up its process. Read errors are reported in `folderProblem`. */
export function reportNode(
  cluster: ClusterFile,
  location: ClusterLocation,
  node: LocalNode,
): LocalNodeReport {
  const folder = nodeFolder(cluster.directory, node.id);
  const dataDirectory = join(folder, "data");
  const address = `${node.host}:${node.port}`;
  const base = {
    id: node.id,
    clusterId: cluster.clusterId,
    address,
    port: node.port,
    dataDirectory,
  };
  const etcdEndpoint = etcdUrlOf(cluster, node);
  const etcd = etcdEndpoint === null ? {} : { etcdEndpoint };
  const staticFields = { ...base, ...etcd, logPath: nodeLogPath(folder) };
  try {
    const run = readRunFile(folder) ?? findProcessWithoutRunFile(cluster, folder, address);
    const dataLost = isDataLost(cluster, node, dataDirectory);
    const folderProblem = location.kind === "own" ? null : describeCopy(location);
    const isDataObsolete = isDataSuperseded(dataDirectory);
    const processReport = reportProcess(run, location, folder);
    /**
     * A null `bootId` means that the process never completed a handshake. A null `lastExit` means
     * that no command stopped the process.
     */
    const hasStartFailed =
      processReport.state === "down" &&
      run?.bootId === null &&
      (run.lastExit === null || awaitsRestart(run));
    const failedStartDataDirectory = hasStartFailed ? dataDirectory : null;
    return {
      ...staticFields,
      ...processReport,
      dataLost,
      isDataSuperseded: isDataObsolete,
      failedStartDataDirectory,
      folderProblem,
    };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const folderProblem = `its folder cannot be read: ${systemErrorCode(error.cause) ?? error.message}`;
    return { ...staticFields, ...NO_PROCESS, dataLost: false, folderProblem };
  }
}
