import { readFileSync } from "node:fs";
import { join } from "node:path";

import type { LocalNodeReport } from "./node-report.ts";
import type { RunFile } from "../folders/run-file.ts";

/**
 * The startup progress that a node reports before it listens. See docs/internals/disk-format.md.
 */
export interface StartProgress {
  readonly percent: number;
  /** The current step, such as `loading its snapshot`. */
  readonly doing: string;
  /** A counter of the work done so far. A change in the counter shows that the node is not stuck. */
  readonly moves: number;
}

/**
 * The daemon writes its progress to this file during a slow startup, and removes the file when
 * startup ends.
 */
const PROGRESS_FILE = "starting.json";

/** Returns null if the node is down, already listening, or has only just been started. */
export function readStartProgress(
  node: Pick<LocalNodeReport, "pid" | "dataDirectory">,
): StartProgress | null {
  if (node.pid === null) return null;
  try {
    const reported: unknown = JSON.parse(
      readFileSync(join(node.dataDirectory, PROGRESS_FILE), "utf8"),
    );
    return isProgressOfProcess(reported, node.pid) ? reported : null;
  } catch {
    // The file is missing, or is being written.
    return null;
  }
}

/**
 * Whether `reported` is valid progress from the process `pid`. The file may have been left by an
 * earlier process that was killed.
 */
function isProgressOfProcess(reported: unknown, pid: number): reported is StartProgress {
  if (typeof reported !== "object" || reported === null) return false;
  const fields = reported as Partial<Record<keyof StartProgress | "pid", unknown>>;
  return (
    fields.pid === pid &&
    typeof fields.percent === "number" &&
    typeof fields.doing === "string" &&
    typeof fields.moves === "number"
  );
}

/**
 * The startup progress of a node that refuses connections, or null if the node is not starting.
 * `reported` is the result of {@link readStartProgress}.
 *
 * A new process may not have reported any progress yet. Its progress counts as 0 % until it answers
 * its first handshake, which is when `latestRun.bootId` is set.
 */
export function inferStartProgress(
  {
    pid,
    latestRun,
  }: { readonly pid: number | null; readonly latestRun: Pick<RunFile, "bootId"> | null },
  reported: StartProgress | null,
): StartProgress | null {
  const hasNotAnsweredYet = pid !== null && latestRun?.bootId === null;
  return reported ?? (hasNotAnsweredYet ? { percent: 0, doing: "begins", moves: 0 } : null);
}

/**
 * If more nodes than this are starting, `describeStartingNodes` gives a summary instead of listing
 * them.
 */
const LISTED_NODES_MAX = 5;

/**
 * Returns `starting: n1 43 %, n2 paused at 41 %`, or an empty string if no node reports progress.
 */
export function describeStartingNodes(nodes: readonly LocalNodeReport[]): string {
  const startingNodes = nodes.flatMap((node) => {
    const progress = readStartProgress(node);
    return progress === null ? [] : [{ node, percent: progress.percent }];
  });
  if (startingNodes.length === 0) return "";
  if (startingNodes.length > LISTED_NODES_MAX) {
    const lowestPercent = Math.min(...startingNodes.map(({ percent }) => percent));
    return `starting: ${startingNodes.length} nodes, the slowest at ${lowestPercent} %`;
  }
  const nodeDescriptions = startingNodes.map(({ node, percent }) =>
    node.state === "paused" ? `${node.id} paused at ${percent} %` : `${node.id} ${percent} %`,
  );
  return `starting: ${nodeDescriptions.join(", ")}`;
}
