import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { MembersChange, NodeStatus } from "@quorate/wire";
import { DaemonCluster, isMembershipSettled } from "@quorate/testkit/daemon-cluster";
import type { DaemonExit } from "@quorate/testkit/daemon";
import { ChaosNode } from "./chaos-node.ts";
import type { ChaosNetwork } from "./network.ts";
import { ChaosProblem, eventually, DEADLINE_MS } from "./polling.ts";
import { mustRun } from "./run-command.ts";
import type { Tools } from "./tools.ts";
import { WallClock } from "./wall-clock.ts";

export interface ChaosClusterOptions {
  readonly size: number;
  /** Each node gets a folder in it. */
  readonly directory: string;
  readonly network: ChaosNetwork;
  readonly tools: Tools;
  /** Nodes get a wall clock that can be moved. */
  readonly movesClocks: boolean;
  /** Whether a minority of the nodes get a small tmpfs disk, which a fault can fill. */
  readonly hasSmallDisks: boolean;
  /** Called once for each process that exits unexpectedly. */
  readonly onUnexpectedExit: (id: string, end: DaemonExit, lastLine: string) => void;
}

const SMALL_DISK_MIB = 48;
const STATUS_TIMEOUT_MS = 1000;
const CHANGE_TIMEOUT_MS = 3000;
const CHANGE_RETRY_MS = 2000;

/**
 * The cluster under test. Each fault claims its target nodes here, so that faults can overlap
 * safely.
 */
export class ChaosCluster extends DaemonCluster<ChaosNode> {
  readonly network: ChaosNetwork;
  readonly tools: Tools;
  readonly #options: ChaosClusterOptions;
  readonly #claimed = new Set<string>();
  /** Nodes whose files were damaged, until they have caught up. */
  readonly #damaged = new Set<string>();
  #isChanging = false;
  /** Links that are cut now. */
  impairedLinks = 0;

  private constructor(options: ChaosClusterOptions) {
    super();
    this.#options = options;
    this.network = options.network;
    this.tools = options.tools;
  }

  /** Starts a new cluster and waits for its leader. A failed start leaves no process running. */
  static async start(options: ChaosClusterOptions): Promise<ChaosCluster> {
    const cluster = new ChaosCluster(options);
    await cluster.bootstrap(options.size);
    cluster.release(cluster.nodes);
    return cluster;
  }

  /** The node stays claimed until it is a member. */
  protected async createNode(id: string): Promise<ChaosNode> {
    const { tools, movesClocks, hasSmallDisks, onUnexpectedExit } = this.#options;
    const attachment = await this.network.attach(id);
    const directory = join(this.#options.directory, id);
    const smallDisks = this.nodes.filter(({ hasSmallDisk }) => hasSmallDisk).length;
    const isSmall = hasSmallDisks && smallDisks < minoritySize(this.size);
    const disk = isSmall ? join(directory, "disk") : directory;
    mkdirSync(disk, { recursive: true });
    if (isSmall) {
      await mustRun("mount", ["-t", "tmpfs", "-o", `size=${SMALL_DISK_MIB}m`, "tmpfs", disk]);
    }
    const clock = movesClocks
      ? new WallClock(join(directory, "clock"), tools.faketimePreload)
      : null;
    const node: ChaosNode = new ChaosNode({
      ...attachment,
      id,
      directory,
      disk,
      clock,
      onUnexpectedExit: (end) => onUnexpectedExit(id, end, JSON.stringify(node.log.at(-1) ?? null)),
    });
    this.claim([node]);
    return node;
  }

  /** Waits longer than a test would, and reports a timeout as a {@link ChaosProblem}. */
  protected override eventually<T>(
    what: string,
    poll: () => Promise<T | null> | T | null,
  ): Promise<T> {
    return eventually(what, poll);
  }

  /** The initial number of members. */
  get size(): number {
    return this.#options.size;
  }

  /** Whether a membership change is in flight. Only one runs at a time. */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  async runMemberChange<T>(change: () => Promise<T>): Promise<T> {
    this.#isChanging = true;
    try {
      return await change();
    } finally {
      this.#isChanging = false;
    }
  }

  /** The most nodes that can be down while the cluster still serves. */
  get minority(): number {
    return minoritySize(this.nodes.length);
  }

  /** The running nodes that no fault has claimed. */
  unclaimedNodes(): ChaosNode[] {
    return this.nodes.filter((node) => !this.#claimed.has(node.id) && node.isRunning);
  }

  /** How many more nodes faults may claim while a majority stays healthy. */
  get faultBudget(): number {
    return Math.max(0, this.minority - this.#claimed.size);
  }

  /** Reserves nodes for one fault until they are released. */
  claim(nodes: readonly ChaosNode[]): void {
    for (const { id } of nodes) this.#claimed.add(id);
  }

  release(nodes: readonly ChaosNode[]): void {
    for (const { id } of nodes) this.#claimed.delete(id);
  }

  /** Whether another node can lose data while a majority still has it. */
  get mayDamage(): boolean {
    return this.#damaged.size < minoritySize(Math.min(this.nodes.length, this.#options.size));
  }

  /** Records that a node may have lost entries that it had acknowledged. */
  markDamaged({ id }: ChaosNode): void {
    this.#damaged.add(id);
  }

  /** Waits until a damaged node has everything that is committed now. */
  async waitForRepair(node: ChaosNode): Promise<void> {
    await this.waitForCatchUp(node);
    this.#damaged.delete(node.id);
  }

  override status({ address }: ChaosNode): Promise<NodeStatus> {
    return this.client.status(address, { timeoutMs: STATUS_TIMEOUT_MS });
  }

  /** For a node that may refuse to start. Returns how it exited, or null once it replies. */
  async waitForReplyOrExit(node: ChaosNode): Promise<DaemonExit | null> {
    const end = await eventually(`${node.id} to answer or to end`, async () => {
      if (!node.isRunning) return { how: node.lastExit };
      const status = await this.status(node).catch(() => null);
      return status === null ? null : { how: null };
    });
    if (end.how === null) node.treatExitAsUnexpected();
    return end.how;
  }

  /** Waits until the node has applied everything that is committed now. */
  async waitForCatchUp(node: ChaosNode): Promise<void> {
    const { commitIndex } = await eventually("a leader", () => this.currentLeaderStatus());
    await eventually(`${node.id} to catch up to entry ${commitIndex}`, async () => {
      const status = await this.status(node).catch(() => null);
      return status !== null && status.lastApplied >= commitIndex ? true : null;
    });
  }

  /** Shuts a node down cleanly. */
  async stop(node: ChaosNode): Promise<void> {
    const timeout = pause(DEADLINE_MS, "late", { ref: false });
    const end = await Promise.race([node.terminate("SIGTERM"), timeout]);
    if (end !== 0 && end !== null) {
      throw new ChaosProblem(`${node.id} was asked to stop, and ended with ${end}`);
    }
  }

  /** Stops a removed member, and deletes its data. */
  override async stopRemovedNode(node: ChaosNode): Promise<void> {
    await this.stop(node);
    this.release([node]);
    this.#damaged.delete(node.id);
    await super.stopRemovedNode(node);
    rmSync(node.dataDirectory, { recursive: true, force: true });
  }

  /**
   * Requests a membership change until it is committed. A new leader may not continue the old one's
   * change, so the request is repeated.
   *
   * @param isDone whether the voters are the expected ones.
   */
  changeMembers(
    change: MembersChange,
    isDone: (voters: readonly string[]) => boolean,
  ): Promise<NodeStatus> {
    let retryAtMs = 0;
    return eventually(`to ${change.kind} ${change.id}`, async () => {
      const leader = await this.currentLeaderStatus();
      if (leader !== null && isMembershipSettled(leader) && isDone(votersOf(leader))) return leader;
      if (performance.now() < retryAtMs) return null;
      // The next status shows whether a failed request took effect.
      await this.client
        .changeMembers(change, { timeoutMs: CHANGE_TIMEOUT_MS })
        .catch(() => undefined);
      retryAtMs = performance.now() + CHANGE_RETRY_MS;
      return null;
    });
  }
}

function votersOf({ members }: NodeStatus): string[] {
  return members.filter(({ voter }) => voter).map(({ id }) => id);
}

function minoritySize(size: number): number {
  return Math.floor((size - 1) / 2);
}
