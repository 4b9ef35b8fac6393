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

import { CommandError } from "../shell/errors.ts";
import { onFile, onFileIfThere } from "./file-failure.ts";
import { observeProcess, stateOfProcess } from "./process-identity.ts";
import type { NotedProcess } from "./process-identity.ts";
import { ownNameOf } from "./own-name.ts";
import { makePrivateDirectory } from "./state-directory.ts";

/** Held while a command changes which processes of a cluster run: one such command at a time. */
export interface ClusterLock {
  /** Safe to call twice: when a command only waits from then on, and when it ends. */
  release(): void;
}

const RETRY_INTERVAL_MS = 25;

interface Generation {
  readonly number: number;
  /** Null: released. */
  readonly holder: NotedProcess | null;
}

/*
 * A lock is a file `<name>.<generation>` whose highest generation rules; its text is the holder's
 * process, or empty once released. Taking it makes the next generation, which only one process can
 * (link(2) fails where the name exists), and then removes the older ones. The highest is never
 * removed, so a taker that acts on an old listing finds a higher one afterwards and steps back.
 * A holder that died is told by its pid and start time: nothing is left to clean by hand.
 */
function generationsOf(directory: string, name: string): number[] {
  const prefix = `${name}.`;
  return readdirSync(directory)
    .filter((file) => file.startsWith(prefix) && /^\d+$/u.test(file.slice(prefix.length)))
    .map((file) => Number(file.slice(prefix.length)))
    .toSorted((left, right) => left - right);
}

function highestGeneration(directory: string, name: string): Generation {
  for (;;) {
    const number = generationsOf(directory, name).at(-1);
    if (number === undefined) return { number: 0, holder: null };
    try {
      const path = join(directory, `${name}.${number}`);
      // Its size tells that it is released, even to a user who may not read it because a command
      // ran under sudo.
      if (statSync(path).size === 0) return { number, holder: null };
      return { number, holder: holderIn(readFileSync(path, "utf8")) };
    } catch (error) {
      // A newer generation removed this one between the listing and the reading.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
}

/**
 * The text is written before the lock gets its name. So a text that is cut short is from before a
 * power cut.
 */
function holderIn(text: string): NotedProcess | null {
  try {
    return text === "" ? null : (JSON.parse(text) as NotedProcess | null);
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function isHeld(generation: Generation): boolean {
  if (generation.holder === null) return false;
  const state = stateOfProcess(generation.holder);
  return state === "running" || state === "paused";
}

function tryToLink(written: string, path: string): boolean {
  try {
    linkSync(written, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}

function tryToTake(directory: string, name: string, self: NotedProcess): ClusterLock | null {
  const ruling = highestGeneration(directory, name);
  if (isHeld(ruling)) return null;
  const number = ruling.number + 1;
  const path = join(directory, `${name}.${number}`);
  const written = join(directory, `${name}.by-${self.pid}`);
  writeFileSync(written, JSON.stringify(self), { mode: 0o644 });
  const linked = tryToLink(written, path);
  rmSync(written, { force: true });
  if (!linked) return null;
  const all = generationsOf(directory, name);
  if (all.at(-1) !== number) {
    rmSync(path, { force: true });
    return null;
  }
  for (const older of all.filter((other) => other < number)) {
    rmSync(join(directory, `${name}.${older}`), { force: true });
  }
  return { release: () => release(path) };
}

/**
 * Does not create the file again: the next holder may have removed it, or the folder may be gone.
 */
function release(path: string): void {
  onFileIfThere(path, "released", () => truncateSync(path));
}

interface LockRequest {
  readonly stateRoot: string;
  readonly clusterName: string;
  /** How long to wait for another command that holds it. */
  readonly waitMs: number;
  readonly signal: AbortSignal | null;
  /** Called once, when another command holds the lock. */
  readonly onWait: (holderPid: number) => void;
}

/**
 * Takes the lock of a cluster, after waiting for whoever holds it.
 *
 * @throws CommandError `localConflict` when it is still held after `waitMs`.
 */
export async function lockCluster(request: LockRequest): Promise<ClusterLock> {
  const directory = join(request.stateRoot, ".locks");
  // One cluster, one lock, also where a link gives it a second name.
  const clusterName = ownNameOf(request.stateRoot, request.clusterName);
  makePrivateDirectory(directory);
  const startTime = observeProcess(process.pid)?.startTime ?? "";
  const deadline = performance.now() + request.waitMs;
  let toldHolder = false;
  for (;;) {
    const self = { pid: process.pid, startTime };
    const lock = onFile(directory, "locked", () => tryToTake(directory, clusterName, self));
    if (lock !== null) return lock;
    request.signal?.throwIfAborted();
    const { holder } = highestGeneration(directory, clusterName);
    if (performance.now() > deadline) throw lockedError(clusterName, holder);
    if (!toldHolder && holder !== null) {
      toldHolder = true;
      request.onWait(holder.pid);
    }
    // A file system does not announce a release, so this looks again and again.
    await sleep(RETRY_INTERVAL_MS);
  }
}

function lockedError(clusterName: string, holder: NotedProcess | null): CommandError {
  const who = holder === null ? "another command" : `another command (pid ${holder.pid})`;
  return new CommandError("localConflict", `${who} is changing cluster "${clusterName}"`, {
    why: ["one command at a time starts and stops the nodes of a cluster"],
    try: ["wait for it to end and repeat", "quorate ps -a"],
  });
}
