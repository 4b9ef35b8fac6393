import type { NodeStatus } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import type { Daemon } from "./daemon.ts";
import { eventually } from "./eventually.ts";

/** Seldom enough that the answers take little of the processor that the nodes need. */
const ASK_EVERY_MS = 40;

/** A cluster of real `quorated` processes, and what they say of themselves. */
export abstract class DaemonCluster<Node extends Daemon = Daemon> {
  nodes: readonly Node[] = [];
  #client: QuorateClient | null = null;
  #madeCount = 0;

  /** Makes a node of this name, with an address of its own. It is launched later. */
  protected abstract make(id: string): Promise<Node>;

  /** Asks again until there is an answer. */
  protected eventually<T>(what: string, ask: () => Promise<T | null> | T | null): Promise<T> {
    return eventually(what, ask, undefined, ASK_EVERY_MS);
  }

  /** Starts a new cluster and waits for its leader. Where that fails, nothing of it runs on. */
  protected async bootstrap(size: number): Promise<void> {
    while (this.nodes.length < size) await this.#makeNext();
    try {
      for (const node of this.nodes) {
        node.members = membersOf(this.nodes);
        node.launch({ flags: ["--bootstrap"] });
      }
      await this.leader();
    } catch (error) {
      await this.end();
      throw error;
    }
  }

  /** Starts a node of the next unused name, which waits to be added. Resolves when it answers. */
  async launchJoining(): Promise<Node> {
    const node = await this.#makeNext();
    node.members = membersOf(this.nodes);
    node.launch({ flags: ["--join"] });
    await this.answers(node);
    return node;
  }

  async #makeNext(): Promise<Node> {
    this.#madeCount += 1;
    const node = await this.make(`n${this.#madeCount}`);
    this.nodes = [...this.nodes, node];
    return node;
  }

  /** Ends a node that was removed and forgets it: it is expected nowhere any more. */
  async retire(node: Node): Promise<void> {
    await node.end("SIGTERM");
    this.nodes = this.nodes.filter((one) => one !== node);
  }

  /** For questions and changes; a load has clients of its own. */
  get client(): QuorateClient {
    this.#client ??= new QuorateClient({
      endpoints: this.endpoints,
      clientName: "harness",
      timeoutMs: 5000,
      sessions: false,
    });
    return this.#client;
  }

  get ids(): string[] {
    return this.nodes.map(({ id }) => id);
  }

  get endpoints(): string[] {
    return this.nodes.map(({ address }) => address);
  }

  node(id: string): Node {
    const node = this.nodes.find((one) => one.id === id);
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }

  status({ address }: Daemon): Promise<NodeStatus> {
    return this.client.status(address);
  }

  /** Waits until the node answers. */
  answers(node: Node): Promise<NodeStatus> {
    return this.eventually(`${node.id} to answer`, () => this.status(node).catch(() => null));
  }

  /** What every running node that is not paused says of itself. */
  async statuses(): Promise<NodeStatus[]> {
    const asked = this.nodes.filter((node) => node.isRunning && !node.isPaused);
    const answers = await Promise.allSettled(asked.map((node) => this.status(node)));
    return answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
  }

  /** What the leader says, if there is one now. */
  async leaderNow(): Promise<NodeStatus | null> {
    return leaderIn(await this.statuses());
  }

  /** Waits until a running node leads. */
  async leader(): Promise<Node> {
    const { nodeId } = await this.eventually("a leader", () => this.leaderNow());
    return this.node(nodeId);
  }

  /** Waits until all nodes are up and have applied the same, the leader's, log. */
  converged(): Promise<NodeStatus[]> {
    return this.eventually("all nodes to agree", async () => {
      const statuses = await this.statuses();
      const end = leaderIn(statuses)?.lastLogIndex;
      const areLevel = statuses.every(({ lastApplied }) => lastApplied === end);
      return areLevel && statuses.length === this.nodes.length ? statuses : null;
    });
  }

  /** Ends every process that still runs. */
  async end(): Promise<void> {
    await this.#client?.close();
    await Promise.all(this.nodes.map((node) => node.end()));
  }
}

/** Of several that call themselves leader, the one of the newest term leads (Raft §5.1). */
export function leaderIn(statuses: readonly NodeStatus[]): NodeStatus | null {
  const leaders = statuses.filter(({ role }) => role === "leader");
  return leaders.toSorted((one, other) => other.currentTerm - one.currentTerm)[0] ?? null;
}

/** Whether the members are committed, and none of them is on the way. */
export function isSettled({ members, configurationIndex, commitIndex }: NodeStatus): boolean {
  const isMoving = members.some(({ role }) => role === "staging" || role === "leaving");
  return !isMoving && configurationIndex <= commitIndex;
}

function membersOf(nodes: readonly Daemon[]): string {
  return nodes.map(({ id, address }) => `${id}=${address}`).join(",");
}
