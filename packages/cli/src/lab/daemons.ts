import { randomUUID } from "node:crypto";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type LogIndex, type NodeId, REPLACED_FILE, type Term } from "@quorate/wire";
import { claimPorts, type PortClaim } from "@quorate/wire/net";

import { CommandError } from "../shell/errors.ts";
import { withFileErrors } from "../shell/file-failure.ts";
import {
  childDaemonCommandLine,
  daemonEnvironment,
} from "../local-cluster/processes/node-process.ts";
import { runLabProgram } from "../process/lab-program.ts";
import { ChildDaemon } from "../process/child-daemon.ts";

/**
 * The cluster with which a story starts. A story is one of the scripted Raft lessons that `quorate
 * lab` runs on real nodes, and can show as an animation. The nodes are n1, n2, …
 */
export interface ClusterSetup {
  readonly voters: number;
  /** Extra nodes that run and wait to be added to the cluster. */
  readonly spares?: number;
  /** Initial logs, given as the term of each entry. Entry 1 is committed. */
  readonly initialState?: {
    readonly currentTerm: Term;
    readonly logs: readonly (readonly Term[])[];
    /**
     * The index of one entry to make oversized, so that the leader sends it without the entries
     * that follow it.
     */
    readonly largeIndex?: LogIndex;
  };
  /** This node gets a ten-minute election timeout, so that it stays leader while it is partitioned. */
  readonly longTimeoutNode?: NodeId;
  /** Runs at the speed of `quorate up --slow`. */
  readonly isSlow?: boolean;
  /**
   * An animated story normally runs with `isBasicRaft`. Setting this field to either value prevents
   * that, so the nodes use pre-votes and their election timers expire on their own. The value says
   * whether the animation draws the pre-vote messages.
   *
   * Set this field if the story is about pre-votes or needs a timer to expire, for example to make
   * an isolated leader step down or to time out a snapshot transfer.
   */
  readonly preVotes?: "shown" | "hidden";
  /**
   * Elections work as in the Raft paper, without pre-votes. Unless `isSlow` is set, the election
   * timeout is also so long that an election starts only when the story forces one.
   */
  readonly isBasicRaft?: boolean;
  readonly flags?: readonly string[];
}

const HOST = "127.0.0.1";
const NODES_MAX = 9;
/** Longer than the default, so that a busy machine causes no unscripted election. */
const ELECTION_TIMEOUT_MS = 750;
/**
 * The flags for `isBasicRaft`: no pre-votes, and a long heartbeat interval. While a leader is
 * searching for the point where a follower's log matches its own, it resends an unanswered
 * AppendEntries at each heartbeat. With a long interval the reply arrives first, so the animation
 * shows no duplicate messages.
 */
const BASIC_RAFT_FLAGS = ["--plain-elections", "--heartbeat-ms", "400"];
const LONG_ELECTION_TIMEOUT_MS = 600_000;

/**
 * The node processes of one story. They have their own ports and directory, so they do not
 * interfere with clusters started by `quorate up`.
 */
export class Daemons {
  readonly #folder = withFileErrors(tmpdir(), "written", () =>
    mkdtempSync(join(tmpdir(), "quorate-lab-")),
  );
  readonly #portClaim: PortClaim;
  readonly #daemons = new Map<NodeId, ChildDaemon>();
  readonly #killedFromOutside = Promise.withResolvers<NodeId>();
  #setup: ClusterSetup = { voters: 0 };
  #clusterId = "";
  /** The latest stderr output of any daemon, to explain a failed start. */
  lastError = "";

  /**
   * Reserves the nodes' ports, so that another `quorate lab` process cannot take the port of a
   * stopped node.
   */
  static async reserve(): Promise<Daemons> {
    const claim = await claimPorts(NODES_MAX).catch((error: Error) => {
      throw new CommandError("localConflict", error.message);
    });
    return new Daemons(claim);
  }

  private constructor(claim: PortClaim) {
    this.#portClaim = claim;
    process.once("exit", this.#killNodesAndDeleteData);
  }

  /**
   * Kills the nodes and deletes their data. It is also an exit handler, because closing the
   * terminal ends the process without calling `asyncDispose`. Running nodes would notice that their
   * parent is gone, but a paused node would be left behind.
   */
  readonly #killNodesAndDeleteData = (): void => {
    for (const id of this.runningIds) this.processOf(id).signal("SIGKILL");
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 3 });
  };

  get setup(): ClusterSetup {
    return this.#setup;
  }

  /** Resolves when someone other than the lab kills or stops a node. */
  get killedFromOutside(): Promise<NodeId> {
    return this.#killedFromOutside.promise;
  }

  get ids(): NodeId[] {
    const { voters, spares = 0 } = this.#setup;
    return Array.from({ length: voters + spares }, (_, at) => `n${at + 1}`);
  }

  get runningIds(): NodeId[] {
    return this.ids.filter((id) => this.#daemons.get(id)?.isRunning === true);
  }

  addressOf(id: NodeId): string {
    return `${HOST}:${this.#portClaim.ports[Number(id.slice(1)) - 1] ?? 0}`;
  }

  /** @throws Error if the node was never started. */
  processOf(id: NodeId): ChildDaemon {
    const daemon = this.#daemons.get(id);
    if (daemon === undefined) throw new Error(`${id} was never started`);
    return daemon;
  }

  /** Whether the node has recorded that `quorate recover` replaced its cluster with a new one. */
  isSuperseded(id: NodeId): boolean {
    return existsSync(join(this.directoryOf(id), REPLACED_FILE));
  }

  /** Kills all running nodes and prepares a new cluster. */
  async reset(setup: ClusterSetup): Promise<void> {
    await Promise.all(this.runningIds.map((id) => this.kill(id)));
    this.#setup = setup;
    this.#clusterId = `lab-${randomUUID()}`;
    if (setup.initialState === undefined) return;
    const { logs, ...commonFields } = setup.initialState;
    const nodes = this.ids.map((id, at) => ({
      id,
      address: this.addressOf(id),
      directory: this.directoryOf(id),
      log: logs[at],
    }));
    await runLabProgram(
      "prepare",
      JSON.stringify({ clusterId: this.#clusterId, ...commonFields, commitIndex: 1, nodes }),
    );
  }

  start(id: NodeId): void {
    const {
      voters,
      longTimeoutNode,
      isSlow = false,
      isBasicRaft = false,
      flags = [],
    } = this.#setup;
    const initialVoters = this.ids.slice(0, voters);
    const initialCluster = [...new Set([...initialVoters, id])].map(
      (one) => `${one}=${this.addressOf(one)}`,
    );
    const command = [
      childDaemonCommandLine(),
      ["--name", id, "--data-dir", this.directoryOf(id)],
      [
        "--cluster-id",
        this.#clusterId,
        "--initial-cluster",
        initialCluster.join(","),
        "--allow-faults",
      ],
      isSlow
        ? ["--slow"]
        : [
            "--election-timeout-ms",
            String(
              isBasicRaft || id === longTimeoutNode
                ? LONG_ELECTION_TIMEOUT_MS
                : ELECTION_TIMEOUT_MS,
            ),
            ...(isBasicRaft ? BASIC_RAFT_FLAGS : []),
          ],
      ["--tick-ms", "25", "--log-level", "silent", ...flags],
      existsSync(this.directoryOf(id))
        ? []
        : [initialVoters.includes(id) ? "--bootstrap" : "--join"],
    ].flat();
    const daemon = new ChildDaemon(id);
    this.#daemons.set(id, daemon);
    // Detached, so that Ctrl-C reaches only the lab, which then kills the nodes.
    daemon.spawn(command, {
      env: daemonEnvironment(),
      detached: true,
      stdio: ["ignore", "ignore", "pipe", "ipc"],
      onErrorOutput: (text) => (this.lastError = `${id}: ${text.trim()}`),
      onExit: (exit, isExpected) => {
        // Exit code 0 or a signal means that someone stopped the node. Any other exit code is the
        // node's own failure.
        if (!isExpected && (exit === 0 || typeof exit === "string")) {
          this.#killedFromOutside.resolve(id);
        }
      },
    });
    daemon.treatExitAsUnexpected();
  }

  /**
   * Restarts the running nodes in slow mode (`--slow`). The restart also clears the faults that the
   * story injected.
   */
  async restartInSlowMode(): Promise<void> {
    const { runningIds } = this;
    this.#setup = { ...this.#setup, isSlow: true };
    await Promise.all(runningIds.map((id) => this.kill(id)));
    for (const id of runningIds) this.start(id);
  }

  /** Sends SIGKILL, and resolves once the process has exited. */
  async kill(id: NodeId): Promise<void> {
    await this.#daemons.get(id)?.terminate();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.runningIds.map((id) => this.kill(id)));
    this.#portClaim.release();
    process.off("exit", this.#killNodesAndDeleteData);
    this.#killNodesAndDeleteData();
  }

  directoryOf(id: NodeId): string {
    return join(this.#folder, this.#clusterId, id);
  }
}
