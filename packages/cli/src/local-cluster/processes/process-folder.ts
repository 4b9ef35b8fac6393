import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { uptime } from "node:os";
import { basename } from "node:path";

import type { ClusterId } from "@quorate/wire";

import { systemErrorCode } from "../../shell/file-failure.ts";
import { observeProcess } from "../../process/process-identity.ts";
import type { RunFile } from "../folders/run-file.ts";

/**
 * Runs a query against `/proc`. Returns null if this is not Linux, or the process has exited or
 * belongs to another user.
 */
function queryProc<Answer>(query: () => Answer): Answer | null {
  if (process.platform !== "linux") return null;
  try {
    return query();
  } catch (error) {
    if (systemErrorCode(error) === null) throw error;
    return null;
  }
}

/**
 * Whether a node's process was started in `folder`. This compares the process's working directory,
 * so it works even if the folder was renamed since. Null if the directory cannot be read or was
 * deleted.
 */
export function wasStartedIn(pid: number, folder: string): boolean | null {
  return queryProc(() => {
    const link = `/proc/${pid}/cwd`;
    if (readlinkSync(link).endsWith(" (deleted)")) return null;
    const [workingDirectory, expected] = [statSync(link), statSync(folder)];
    return workingDirectory.dev === expected.dev && workingDirectory.ino === expected.ino;
  });
}

/** Whether the process is this node's `quorated`, according to its command line. */
function isNodeProcess(pid: number, id: string, clusterId: ClusterId): boolean {
  const commandArgs =
    queryProc(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"))?.split("\0") ?? [];
  const flagValue = (flag: string): string | undefined =>
    commandArgs[commandArgs.indexOf(flag) + 1];
  return flagValue("--name") === id && flagValue("--cluster-id") === clusterId;
}

const TICKS_PER_SECOND = 100;

/** Converts a process start time, in ticks since boot, to a timestamp. */
function startTimeToTimestamp(startTime: string): string {
  const ticks = Number(startTime.split("/").at(-1));
  const sinceBootMs = (ticks * 1_000) / TICKS_PER_SECOND;
  return new Date(Date.now() - uptime() * 1_000 + sinceBootMs).toISOString();
}

/**
 * Finds the process running in a node's folder by scanning `/proc`. It does not rely on the pid
 * recorded in `run.json`. Null if none is found.
 */
export function findProcessIn(
  folder: string,
  clusterId: ClusterId,
  address: string,
): RunFile | null {
  const pids = (queryProc(() => readdirSync("/proc")) ?? []).filter((name) => /^\d+$/u.test(name));
  const pid = pids
    .map(Number)
    .find(
      (candidatePid) =>
        isNodeProcess(candidatePid, basename(folder), clusterId) &&
        wasStartedIn(candidatePid, folder) === true,
    );
  const observed = pid === undefined ? null : observeProcess(pid);
  if (pid === undefined || observed === null) return null;
  const { startTime } = observed;
  return {
    pid,
    startTime,
    bootId: null,
    address,
    softwareVersion: null,
    startedAt: startTimeToTimestamp(startTime),
    lastExit: null,
  };
}
