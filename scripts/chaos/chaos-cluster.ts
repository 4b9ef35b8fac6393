import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { MembersChange, NodeStatus } from "@quorate/wire";
import { DaemonCluster, isSettled } from "@quorate/testkit/daemon-cluster";
import type { DaemonEnd } from "@quorate/testkit/daemon";
import { ChaosNode } from "./chaos-node.ts";
import type { ChaosNetwork } from "./network.ts";
import { ChaosProblem, eventually, PATIENCE_MS } from "./patience.ts";
import { mustRun } from "./run-command.ts";
import type { Tools } from "./tools.ts";
import { WallClock } from "./wall-clock.ts";

export interface ChaosClusterOptions {
  readonly size: number;
  /** Nodes are made in it. */
  readonly directory: string;
  readonly network: ChaosNetwork;
  readonly tools: Tools;
  /** Nodes get a wall clock that can be moved. */
  readonly movesClocks: boolean;
  /** A minority gets small disks of their own. */
  readonly hasSmallDisks: boolean;
  /** Told once for each process that ended without being meant to. */
  readonly onUnexpectedEnd: (id: string, end: DaemonEnd, lastLine: string) => void;
}

const SMALL_DISK_MIB = 48;
const STATUS_TIMEOUT_MS = 1000;
const ASK_TIMEOUT_MS = 3000;
const ASK_AGAIN_MS = 2000;

/** The nodes of a rig, and what may be done to which of them at the same time. */
export class ChaosCluster extends DaemonCluster<ChaosNode> {
  readonly network: ChaosNetwork;
  readonly tools: Tools;
  readonly #options: ChaosClusterOptions;
  readonly #claimed = new Set<string>();
  /** Nodes whose files were damaged, until they have again all that was committed then. */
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

  /** Starts a new cluster and waits for its leader. Where that fails, nothing of it runs on. */
  static async start(options: ChaosClusterOptions): Promise<ChaosCluster> {
    const cluster = new ChaosCluster(options);
    await cluster.bootstrap(options.size);
    cluster.release(cluster.nodes);
    return cluster;
  }

  /** It is claimed until it is a member. */
  protected async make(id: string): Promise<ChaosNode> {
    const { tools, movesClocks, hasSmallDisks, onUnexpectedEnd } = this.#options;
    const plug = await this.network.plug(id);
    const directory = join(this.#options.directory, id);
    const smallDisks = this.nodes.filter(({ hasSmallDisk }) => hasSmallDisk).length;
    const isSmall = hasSmallDisks && smallDisks < minorityOf(this.size);
    const disk = isSmall ? join(directory, "disk") : directory;
    mkdirSync(disk, { recursive: true });
    if (isSmall) {
      await mustRun("mount", ["-t", "tmpfs", "-o", `size=${SMALL_DISK_MIB}m`, "tmpfs", disk]);
    }
    const clock = movesClocks
      ? new WallClock(join(directory, "clock"), tools.faketimePreload)
      : null;
    const node: ChaosNode = new ChaosNode({
      ...plug,
      id,
      directory,
      disk,
      clock,
      onUnexpectedEnd: (end) => onUnexpectedEnd(id, end, JSON.stringify(node.log.at(-1) ?? null)),
    });
    this.claim([node]);
    return node;
  }

  /** A slow machine gets more patience, and what it does not do is a problem of the cluster. */
  protected override eventually<T>(
    what: string,
    ask: () => Promise<T | null> | T | null,
  ): Promise<T> {
    return eventually(what, ask);
  }

  /** How many members there are when nothing happens. */
  get size(): number {
    return this.#options.size;
  }

  /** Whether members are being changed: one change at a time is asked for. */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  async changing<T>(change: () => Promise<T>): Promise<T> {
    this.#isChanging = true;
    try {
      return await change();
    } finally {
      this.#isChanging = false;
    }
  }

  /** The most nodes that may be away, so that the rest can still serve. */
  get minority(): number {
    return minorityOf(this.nodes.length);
  }

  /** Nodes that run and that no fault holds. */
  free(): ChaosNode[] {
    return this.nodes.filter((node) => !this.#claimed.has(node.id) && node.isRunning);
  }

  /** How many more nodes faults may hold, for a majority to be left. */
  get sparable(): number {
    return Math.max(0, this.minority - this.#claimed.size);
  }

  /** Takes nodes for one fault until they are released. */
  claim(nodes: readonly ChaosNode[]): void {
    for (const { id } of nodes) this.#claimed.add(id);
  }

  release(nodes: readonly ChaosNode[]): void {
    for (const { id } of nodes) this.#claimed.delete(id);
  }

  /** Whether one more node may lose what is on its disk, with the others as its copies. */
  get mayDamage(): boolean {
    return this.#damaged.size < minorityOf(Math.min(this.nodes.length, this.#options.size));
  }

  /** Notes that a node may have forgotten what it had acknowledged. */
  noteDamaged({ id }: ChaosNode): void {
    this.#damaged.add(id);
  }

  /** Waits until a damaged node has everything that is committed now. */
  async repaired(node: ChaosNode): Promise<void> {
    await this.caughtUp(node);
    this.#damaged.delete(node.id);
  }

  override status({ address }: ChaosNode): Promise<NodeStatus> {
    return this.client.status(address, { timeoutMs: STATUS_TIMEOUT_MS });
  }

  /** Waits until a node that may refuse to start answers (null), or has ended: how. */
  async answersOrEnds(node: ChaosNode): Promise<DaemonEnd | null> {
    const end = await eventually(`${node.id} to answer or to end`, async () => {
      if (!node.isRunning) return { how: node.lastEnd };
      const status = await this.status(node).catch(() => null);
      return status === null ? null : { how: null };
    });
    if (end.how === null) node.expectNoEnd();
    return end.how;
  }

  /** Waits until the node has applied what a leader that served then had committed. */
  async caughtUp(node: ChaosNode): Promise<void> {
    const { commitIndex } = await eventually("a leader", () => this.leaderNow());
    await eventually(`${node.id} to catch up to entry ${commitIndex}`, async () => {
      const status = await this.status(node).catch(() => null);
      return status !== null && status.lastApplied >= commitIndex ? true : null;
    });
  }

  /** Stops a node in order. */
  async stop(node: ChaosNode): Promise<void> {
    const late = pause(PATIENCE_MS, "late", { ref: false });
    const end = await Promise.race([node.end("SIGTERM"), late]);
    if (end !== 0 && end !== null) {
      throw new ChaosProblem(`${node.id} was asked to stop, and ended with ${end}`);
    }
  }

  /** Ends a node that is no member any more, and forgets it. */
  override async retire(node: ChaosNode): Promise<void> {
    await this.stop(node);
    this.release([node]);
    this.#damaged.delete(node.id);
    await super.retire(node);
    rmSync(node.dataDirectory, { recursive: true, force: true });
  }

  /**
   * Asks for a change of members until it is made, and the members are settled. A leader that takes
   * over may not carry on what another has begun, so it is asked for again now and then.
   *
   * @param isMade whether these voters are those that are wanted.
   */
  changeMembers(
    change: MembersChange,
    isMade: (voters: readonly string[]) => boolean,
  ): Promise<NodeStatus> {
    let askAgainMs = 0;
    return eventually(`to ${change.kind} ${change.id}`, async () => {
      const leader = await this.leaderNow();
      if (leader !== null && isSettled(leader) && isMade(votersOf(leader))) return leader;
      if (performance.now() < askAgainMs) return null;
      // Refused for now, made already, or nobody knows: the members tell.
      await this.client.changeMembers(change, { timeoutMs: ASK_TIMEOUT_MS }).catch(() => undefined);
      askAgainMs = performance.now() + ASK_AGAIN_MS;
      return null;
    });
  }
}

function votersOf({ members }: NodeStatus): string[] {
  return members.filter(({ voter }) => voter).map(({ id }) => id);
}

function minorityOf(size: number): number {
  return Math.floor((size - 1) / 2);
}
