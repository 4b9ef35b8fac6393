import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { NodeId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import type { ClusterFile, LocalNode } from "./cluster-file.ts";
import { addressOf, findCluster, writeClusterFile } from "./cluster-file.ts";
import type { ClusterPlace } from "./cluster-place.ts";
import { copyError, NEW_PLACE } from "./cluster-place.ts";
import { deleteCluster, deleteNode } from "./delete-cluster.ts";
import { nodeFolder } from "./node-folder.ts";
import { spawnNode } from "./node-process.ts";
import type { LocalNodeReport, LocalNodeState } from "./node-report.ts";
import { reportNode } from "./node-report.ts";
import { ownNameOf } from "./own-name.ts";
import type { NotedProcess } from "./process-identity.ts";
import { signalProcess, stateOfProcess } from "./process-identity.ts";
import type { StartWait } from "./readiness.ts";
import { awaitReady } from "./readiness.ts";
import type { RunFile } from "./run-file.ts";
import { readRunFile, writeRunFile } from "./run-file.ts";
import { realPathOf } from "./state-directory.ts";

export type { LocalNodeReport, LocalNodeState };

const EXIT_POLL_MS = 10;
/** SIGKILL ends a process at once, unless the kernel holds it in a disk operation. */
const KILL_WAIT_MS = 10_000;

/**
 * A cluster of processes on this machine. Nothing is remembered between calls: every one reads
 * the files and asks the operating system, so several commands may work side by side.
 */
export class LocalCluster {
  #file: ClusterFile;
  #place: ClusterPlace;
  /** The name of a link to its folder by which it was opened; null: by its own name. */
  #link: string | null = null;
  readonly #stateRoot: string;

  constructor(stateRoot: string, file: ClusterFile, place: ClusterPlace = NEW_PLACE) {
    this.#stateRoot = stateRoot;
    this.#file = file;
    this.#place = place;
  }

  /**
   * The cluster of that name; null where there is none. Under its own name, also through a link.
   *
   * @throws CommandError `failed` where it cannot be read.
   */
  static open(stateRoot: string, name: string): LocalCluster | null {
    const ownName = ownNameOf(stateRoot, name);
    const found = findCluster(stateRoot, ownName);
    if (found === null) return null;
    const cluster = new LocalCluster(stateRoot, found.file, found.place);
    cluster.#link = ownName === name ? null : name;
    return cluster;
  }

  get file(): ClusterFile {
    return this.#file;
  }

  get name(): string {
    return this.file.name;
  }

  get stateRoot(): string {
    return this.#stateRoot;
  }

  /** Whether this folder is the cluster, or a copy of it. */
  get place(): ClusterPlace {
    return this.#place;
  }

  /**
   * Before anything of the cluster is started or changed: notes where it is now, if it was moved, and
   * which processes run, if that is lost. The caller holds the cluster's lock.
   *
   * @throws CommandError `localConflict` for a copy: its processes would be a second history of the
   * same cluster.
   */
  claim(): void {
    this.refuseCopy();
    if (!this.#place.isNoted) this.#write({});
    for (const { id } of this.#file.nodes) this.#noteAgain(id);
  }

  /** Writes the missing note of a process that was found, so that its end can be recorded later. */
  #noteAgain(id: NodeId): void {
    const { run, state } = this.node(id);
    if (run === null || state === "down" || readRunFile(this.#directoryOf(id)) !== null) return;
    this.adopt(id, run);
  }

  /** @throws CommandError `localConflict` for a copy, with the folders of both. */
  refuseCopy(): void {
    if (this.#place.kind !== "own") throw copyError(this.#stateRoot, this.name, this.#place);
  }

  /**
   * Checked before anything is deleted: somebody who removes a link means only the link.
   *
   * @throws CommandError `usage` where the cluster was opened through one.
   */
  refuseLink(): void {
    if (this.#link === null) return;
    throw new CommandError("usage", `"${this.#link}" is only a link to cluster "${this.name}"`, {
      why: ["nothing was deleted"],
      try: [`quorate ps --name ${this.name}`],
    });
  }

  nodes(): LocalNodeReport[] {
    return this.file.nodes.map((node) => this.node(node.id));
  }

  /** @throws CommandError `notFound` for a name that is no node's. */
  node(id: NodeId): LocalNodeReport {
    return reportNode(this.#file, this.#place, this.#nodeOf(id));
  }

  /**
   * Starts a node that is down, with its old data and port; resolves when it answers a hello, or was
   * left to its work as `wait` says: then nobody knows its `bootId` yet.
   *
   * @throws UnfinishedStart when it does not get there, and runs.
   * @throws CommandError `failed` with the log's last lines when its process ends.
   */
  async start(id: NodeId, wait: StartWait): Promise<RunFile> {
    this.claim();
    const node = this.#nodeOf(id);
    const directory = this.#directoryOf(id);
    const { run, exited, stopWatching } = spawnNode(this.file, node, directory);
    const target = { address: addressOf(node), clusterId: this.file.clusterId, nodeId: id };
    const starting = { target, exited, observe: () => this.node(id) };
    const hello = await awaitReady(starting, wait).finally(stopWatching);
    if (hello === null) return run;
    const known = { ...run, bootId: hello.bootId, softwareVersion: hello.softwareVersion };
    // Another command may have ended it by now, and noted that.
    if (readRunFile(directory)?.lastExit === null) writeRunFile(directory, known);
    if (node.joining) this.#write({ nodes: this.#nodesWith({ ...node, joining: false }) });
    return known;
  }

  /** Takes a running process for the node's: one that was started and never noted. */
  adopt(id: NodeId, run: RunFile): void {
    writeRunFile(this.#directoryOf(id), run);
  }

  /**
   * Signals the node's process, after a look at its pid and start time.
   * Returns the process that was signalled; null where it was not running: nobody was signalled.
   */
  signal(id: NodeId, signal: NodeJS.Signals): NotedProcess | null {
    this.#noteAgain(id);
    const { run, state } = this.node(id);
    if (run === null || state === "down" || !signalProcess(run, signal)) return null;
    return run;
  }

  /** Resolves with true when the process is gone, with false after `timeoutMs`. */
  async waitUntilGone(noted: NotedProcess, timeoutMs: number): Promise<boolean> {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const state = stateOfProcess(noted);
      if (state === "gone" || state === "recycled") return true;
      if (performance.now() > deadline) return false;
      // Only a parent is notified when a process ends, so this looks again and again.
      await sleep(EXIT_POLL_MS);
    }
  }

  /** SIGKILL; resolves when the process is gone. Null where none was running. */
  async kill(id: NodeId, reason: string): Promise<NotedProcess | null> {
    const noted = this.signal(id, "SIGKILL");
    if (noted === null) return null;
    await this.#expectGone(id, noted);
    this.noteExit(id, noted, `SIGKILL by ${reason}`);
    return noted;
  }

  /**
   * SIGTERM, and SIGKILL for what still runs after `graceMs`. Returns how the process ended; null
   * where none was running. A paused process is resumed: it could not stop gracefully otherwise.
   */
  async stop(id: NodeId, graceMs: number, reason: string): Promise<"stopped" | "killed" | null> {
    const noted = this.signal(id, "SIGTERM");
    if (noted === null) return null;
    this.signal(id, "SIGCONT");
    if (await this.waitUntilGone(noted, graceMs)) {
      this.noteExit(id, noted, `SIGTERM by ${reason}`);
      return "stopped";
    }
    signalProcess(noted, "SIGKILL");
    await this.#expectGone(id, noted);
    this.noteExit(id, noted, `SIGKILL by ${reason}, ${graceMs} ms after SIGTERM`);
    return "killed";
  }

  /** Writes down why the process ended, unless another one was started meanwhile. */
  noteExit(id: NodeId, noted: NotedProcess, reason: string): void {
    const directory = this.#directoryOf(id);
    const run = readRunFile(directory);
    if (run === null || run.pid !== noted.pid || run.startTime !== noted.startTime) return;
    writeRunFile(directory, { ...run, lastExit: { at: new Date().toISOString(), reason } });
  }

  /** Notes that every node has run once: none is bootstrapped from an empty folder any more. */
  noteBootstrapped(): void {
    this.#write({ bootstrapped: true });
  }

  /** Reads `cluster.json` again: after waiting for the lock, another command may have changed it. */
  reload(): void {
    const found = findCluster(this.#stateRoot, this.name);
    if (found === null) return;
    this.#file = found.file;
    this.#place = found.place;
  }

  /** Takes up a node that is to join. The caller holds the cluster's lock. */
  addNode(node: LocalNode): void {
    this.#write({ nodes: this.#nodesWith(node) });
  }

  /**
   * Forgets a node whose process is gone; its name is never used again if it `wasMember`. Its logs
   * and its data stay unless `purge` is set, and where they are not this cluster's. Returns the paths
   * of what stays. The caller holds the cluster's lock.
   */
  removeNode(id: NodeId, how: { readonly wasMember: boolean; readonly purge: boolean }): string[] {
    const removedIds = how.wasMember ? [...this.#file.removedIds, id] : this.#file.removedIds;
    this.refuseCopy();
    const kept = how.purge
      ? deleteNode(this.#file, this.#place, id)
      : [join(this.#directoryOf(id), "data")];
    this.#write({ nodes: this.#file.nodes.filter((node) => node.id !== id), removedIds });
    return kept;
  }

  /** Whether something of a node of that name is on the disk: its logs or its data. */
  hasTracesOf(id: NodeId): boolean {
    return realPathOf(this.#directoryOf(id)) !== null;
  }

  #nodesWith(changed: LocalNode): LocalNode[] {
    const others = this.#file.nodes.filter((node) => node.id !== changed.id);
    return [...others, changed].toSorted((left, right) =>
      left.id.localeCompare(right.id, "en", { numeric: true }),
    );
  }

  #write(changes: Partial<ClusterFile>): void {
    this.refuseCopy();
    const file = { ...this.#file, ...changes };
    writeClusterFile(this.#stateRoot, file);
    this.#file = file;
    const hasDataInside = file.directory === join(this.#stateRoot, this.name);
    this.#place = { ...this.#place, hasDataInside, isNoted: true };
  }

  /** Notes that the folder `nodes` of this cluster is in `directory` now. Holds the cluster's lock. */
  noteDirectory(directory: string): void {
    this.#write({ directory });
  }

  /**
   * Deletes logs, data and the cluster's own file: what is provably this cluster's, and of a copy the
   * copy alone. Returns the paths of what was left. Its processes must be gone.
   */
  delete(): string[] {
    this.refuseLink();
    const left = this.nodes().filter((node) => node.state !== "down");
    if (left.length > 0) {
      throw new CommandError("failed", `${left.map(({ id }) => id).join(", ")} still run`, {
        try: [`quorate down --name ${this.name}`],
      });
    }
    return deleteCluster(join(this.#stateRoot, this.name), this.#file, this.#place);
  }

  async #expectGone(id: NodeId, noted: NotedProcess): Promise<void> {
    if (await this.waitUntilGone(noted, KILL_WAIT_MS)) return;
    throw new CommandError("failed", `${id} (pid ${noted.pid}) survives SIGKILL`, {
      why: ["the kernel holds it, in a disk operation most likely"],
      try: [`ps -o pid,stat,wchan -p ${noted.pid}`],
    });
  }

  #nodeOf(id: NodeId): LocalNode {
    const node = this.file.nodes.find((member) => member.id === id);
    if (node !== undefined) return node;
    const ids = this.file.nodes.map((member) => member.id).join(", ");
    throw new CommandError("notFound", `cluster "${this.name}" has no node "${id}"`, {
      why: [`its nodes are ${ids}`],
      try: ["quorate ps"],
    });
  }

  #directoryOf(id: NodeId): string {
    return nodeFolder(this.file.directory, id);
  }
}
