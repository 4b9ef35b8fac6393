import { readFileSync } from "node:fs";
import { join } from "node:path";

import type { LocalNodeReport } from "./local-cluster.ts";
import type { RunFile } from "./run-file.ts";

/**
 * How far the start of a node is that does not listen yet, as the node reports it:
 * docs/reference/data-directory.md.
 */
export interface StartProgress {
  readonly percent: number;
  /** `loading its snapshot`, … */
  readonly doing: string;
  /** Another number than before: something has moved since. */
  readonly moves: number;
}

/** The daemon writes this file if a start takes longer than a moment, and removes it at the end. */
const FILE = "starting.json";

/** Null: the node is down, listens, or has only just been started. */
export function startProgressOf(
  node: Pick<LocalNodeReport, "pid" | "dataDirectory">,
): StartProgress | null {
  if (node.pid === null) return null;
  try {
    const told: unknown = JSON.parse(readFileSync(join(node.dataDirectory, FILE), "utf8"));
    return isOf(told, node.pid) ? told : null;
  } catch {
    // The file is not there, or is just being written.
    return null;
  }
}

/** Whether this process wrote the file, and not one that was killed before. */
function isOf(told: unknown, pid: number): told is StartProgress {
  if (typeof told !== "object" || told === null) return false;
  const fields = told as Partial<Record<keyof StartProgress | "pid", unknown>>;
  return (
    fields.pid === pid &&
    typeof fields.percent === "number" &&
    typeof fields.doing === "string" &&
    typeof fields.moves === "number"
  );
}

/**
 * The progress of a node that refuses connections. If it was not heard since it was started, it is
 * still starting, even before it reports so. `told`: what {@link startProgressOf} found.
 */
export function startOfRefusing(
  { pid, run }: { readonly pid: number | null; readonly run: Pick<RunFile, "bootId"> | null },
  told: StartProgress | null,
): StartProgress | null {
  const isNew = pid !== null && run?.bootId === null;
  return told ?? (isNew ? { percent: 0, doing: "begins", moves: 0 } : null);
}

/** More nodes than this are summed up. */
const TOLD_SINGLY_MAX = 5;

/** `starting: n1 43 %, n2 paused at 41 %`; empty where no node says that it takes its time. */
export function describeStarts(nodes: readonly LocalNodeReport[]): string {
  const starts = nodes.flatMap((node) => {
    const progress = startProgressOf(node);
    return progress === null ? [] : [{ node, percent: progress.percent }];
  });
  if (starts.length === 0) return "";
  if (starts.length > TOLD_SINGLY_MAX) {
    const slowest = Math.min(...starts.map(({ percent }) => percent));
    return `starting: ${starts.length} nodes, the slowest at ${slowest} %`;
  }
  const words = starts.map(({ node, percent }) =>
    node.state === "paused" ? `${node.id} paused at ${percent} %` : `${node.id} ${percent} %`,
  );
  return `starting: ${words.join(", ")}`;
}
