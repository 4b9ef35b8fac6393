import {
  linkSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { CommandError } from "../../shell/errors.ts";
import { withFileErrors, withFileErrorsOrNull } from "../../shell/file-failure.ts";
import { observeProcess, stateOfProcess } from "../../process/process-identity.ts";
import type { ProcessIdentity } from "../../process/process-identity.ts";
import { canonicalName } from "./canonical-name.ts";
import { makePrivateDirectory } from "./state-directory.ts";

/** Ensures that only one command at a time starts or stops a cluster's processes. */
export interface ClusterLock extends Disposable {
  /** Idempotent, so that a command can release early and again when it exits. */
  release(): void;
}

const RETRY_INTERVAL_MS = 25;

/** One numbered lock file. Each acquisition of the lock creates a file with the next number. */
interface LockGeneration {
  readonly number: number;
  /** Null if released. */
  readonly holder: ProcessIdentity | null;
}

/*
 * Lock files are named `<name>.<generation>`, and only the highest generation counts. That file
 * contains the holder's pid and start time, or is empty once released. A dead holder counts as
 * released, so no manual cleanup is needed.
 * To acquire a free lock, a process:
 * 1. Creates the next generation. If several processes race, link(2) succeeds for only one of them.
 * 2. Lists the files again, and backs off if there is a higher generation. That happens if it was
 * slow, and recreated a generation that had already been used and removed.
 * 3. Removes the older generations. The highest is never removed, because step 2 relies on it.
 */
function listGenerations(directory: string, name: string): number[] {
  const prefix = `${name}.`;
  return readdirSync(directory)
    .filter((file) => file.startsWith(prefix) && /^\d+$/u.test(file.slice(prefix.length)))
    .map((file) => Number(file.slice(prefix.length)))
    .toSorted((left, right) => left - right);
}

function highestGeneration(directory: string, name: string): LockGeneration {
  for (;;) {
    const number = listGenerations(directory, name).at(-1);
    if (number === undefined) return { number: 0, holder: null };
    try {
      const path = join(directory, `${name}.${number}`);
      // An empty file is a released lock. Check the size before reading: if a command run with sudo
      // created the file, this user may not be allowed to read it.
      if (statSync(path).size === 0) return { number, holder: null };
      return { number, holder: parseHolder(readFileSync(path, "utf8")) };
    } catch (error) {
      // A new holder removed this file after it was listed, so list the files again.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
}

/**
 * Returns null for an empty or truncated lock file. The contents are written before the file is
 * linked into place, so only a power cut can leave partial contents. The holder is then dead.
 */
function parseHolder(text: string): ProcessIdentity | null {
  try {
    return text === "" ? null : (JSON.parse(text) as ProcessIdentity | null);
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function isHeld(generation: LockGeneration): boolean {
  if (generation.holder === null) return false;
  const state = stateOfProcess(generation.holder);
  return state === "running" || state === "paused";
}

function tryToLink(tempPath: string, path: string): boolean {
  try {
    linkSync(tempPath, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}

function tryAcquire(
  directory: string,
  name: string,
  thisProcess: ProcessIdentity,
): ClusterLock | null {
  const current = highestGeneration(directory, name);
  if (isHeld(current)) return null;
  const number = current.number + 1;
  const path = join(directory, `${name}.${number}`);
  const tempPath = join(directory, `${name}.by-${thisProcess.pid}`);
  writeFileSync(tempPath, JSON.stringify(thisProcess), { mode: 0o644 });
  const linked = tryToLink(tempPath, path);
  rmSync(tempPath, { force: true });
  if (!linked) return null;
  const generations = listGenerations(directory, name);
  if (generations.at(-1) !== number) {
    rmSync(path, { force: true });
    return null;
  }
  for (const older of generations.filter((other) => other < number)) {
    rmSync(join(directory, `${name}.${older}`), { force: true });
  }
  return { release: () => release(path), [Symbol.dispose]: () => release(path) };
}

/**
 * Releases the lock by emptying its file. A missing file is not recreated: the next holder may have
 * removed it, or the folder may be gone.
 */
function release(path: string): void {
  withFileErrorsOrNull(path, "released", () => truncateSync(path));
}

interface LockRequest {
  readonly stateRoot: string;
  readonly clusterName: string;
  /** How long to wait if another command holds the lock. */
  readonly waitMs: number;
  readonly signal: AbortSignal | null;
  /** Called once, when another command holds the lock. */
  readonly onWait: (holderPid: number) => void;
}

/**
 * Acquires a cluster's lock, waiting for the current holder if there is one.
 *
 * @throws CommandError `localConflict` if it is still held after `waitMs`.
 */
export async function lockCluster(request: LockRequest): Promise<ClusterLock> {
  const directory = join(request.stateRoot, ".locks");
  // Resolve symlinks, so that a cluster with two names still has one lock.
  const clusterName = canonicalName(request.stateRoot, request.clusterName);
  makePrivateDirectory(directory);
  const startTime = observeProcess(process.pid)?.startTime ?? "";
  const deadline = performance.now() + request.waitMs;
  let hasReportedHolder = false;
  for (;;) {
    const thisProcess = { pid: process.pid, startTime };
    const lock = withFileErrors(directory, "locked", () =>
      tryAcquire(directory, clusterName, thisProcess),
    );
    if (lock !== null) return lock;
    request.signal?.throwIfAborted();
    const { holder } = highestGeneration(directory, clusterName);
    if (performance.now() > deadline) throw lockedError(clusterName, holder);
    if (!hasReportedHolder && holder !== null) {
      hasReportedHolder = true;
      request.onWait(holder.pid);
    }
    // The file system sends no notification of a release, so poll.
    await sleep(RETRY_INTERVAL_MS);
  }
}

function lockedError(clusterName: string, holder: ProcessIdentity | null): CommandError {
  const who = holder === null ? "another command" : `another command (pid ${holder.pid})`;
  return new CommandError("localConflict", `${who} is changing cluster "${clusterName}"`, {
    why: ["only one command at a time can start or stop a cluster's nodes"],
    try: ["wait for it to finish, then retry", "quorate ps -a"],
  });
}
