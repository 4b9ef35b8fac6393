import { spawnSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { Servers } from "../deploy/servers.ts";
import { Terminal } from "../deploy/terminal.ts";

/** The proof for one program. */
export interface ProgramProof {
  readonly name: string;
  readonly description: string;
  /** It is skipped unless all of these are on the PATH. */
  readonly needs: readonly string[];
  /** Where to get them. */
  readonly install: string;
  readonly prove: (testbed: Testbed) => Promise<void>;
}

const NODES = 3;
const PORTS = 50;

/**
 * An empty folder with a shell and a range of ports. Disposing it stops everything that was started
 * in it.
 */
export class Testbed {
  readonly terminal: Terminal;
  /** For programs in the background. */
  readonly servers: Servers;
  readonly #basePort: number;
  readonly #clusters: string[] = [];
  #portsTaken = 0;
  /** The nodes are detached, so without namespaces they would outlive an interrupted proof. */
  readonly #stopNodes = (): void => {
    for (const name of this.#clusters) {
      spawnSync("quorate", ["down", "--name", name], { env: this.terminal.environment });
    }
  };

  constructor(folder: string, basePort: number) {
    this.terminal = new Terminal(folder, { ETCDCTL_API: "3" });
    this.servers = new Servers(this.terminal);
    this.#basePort = basePort;
    process.once("exit", this.#stopNodes);
  }

  /** Reserves `count` consecutive ports in this testbed, and returns the first. */
  takePorts(count = 1): number {
    const first = this.#basePort + this.#portsTaken;
    this.#portsTaken += count;
    if (this.#portsTaken > PORTS) throw new Error(`a part has only ${PORTS} ports`);
    return first;
  }

  /** Registers a local cluster that a proof starts itself, so that it is stopped on disposal. */
  stopAtEnd(name: string): void {
    this.#clusters.push(name);
  }

  /** Starts three nodes with etcd's API. `flags` are for `quorate up`, such as `--secure`. */
  async startQuorate(name = "demo", flags = ""): Promise<QuorateCluster> {
    const ports = `--base-port ${this.takePorts(NODES)} --etcd-base-port ${this.takePorts(NODES)}`;
    this.stopAtEnd(name);
    const text = await this.terminal.type(`quorate up --name ${name} ${ports} ${flags} -o json`);
    const { etcdEndpoints } = JSON.parse(text) as { etcdEndpoints: string[] };
    return new QuorateCluster(this.terminal, name, etcdEndpoints);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.servers[Symbol.asyncDispose]();
    this.#stopNodes();
    process.off("exit", this.#stopNodes);
  }
}

/** A local cluster that serves etcd's API. */
export class QuorateCluster {
  readonly name: string;
  /** URLs, of n1, n2 and n3. */
  readonly endpoints: readonly string[];
  readonly #terminal: Terminal;

  constructor(terminal: Terminal, name: string, endpoints: readonly string[]) {
    this.#terminal = terminal;
    this.name = name;
    this.endpoints = endpoints;
  }

  /** Runs a `quorate` command on this cluster, and returns its output. */
  quorate(args: string): Promise<string> {
    return this.#terminal.type(`quorate --name ${this.name} --timeout 1m ${args}`);
  }

  /** The endpoints, with the leader's first. */
  async leaderFirst(): Promise<string[]> {
    const text = await this.quorate("status --wait leader -o json");
    const at = Number((JSON.parse(text) as { leader: string }).leader.slice(1)) - 1;
    return [...this.endpoints.slice(at), ...this.endpoints.slice(0, at)];
  }

  /** Makes the node `id` the leader, unless it is already. */
  async elect(id: string): Promise<void> {
    await until(`${id} leads`, async () => {
      if ((await this.leaderFirst())[0] === this.endpoints[Number(id.slice(1)) - 1]) return true;
      await this.quorate(`move-leader ${id}`);
      return false;
    });
  }

  /** Kills the leader with SIGKILL, and returns once another node leads. The old one stays down. */
  async killLeader(): Promise<void> {
    await this.quorate("kill leader --wait");
  }

  /**
   * A shell command that makes the node at `endpoint` the leader and then kills it. On a busy
   * machine, leadership may have moved away from it.
   */
  killCommand(endpoint: string): string {
    const id = `n${this.endpoints.indexOf(endpoint) + 1}`;
    const quorate = `quorate --name ${this.name} --timeout 1m`;
    const move = `(${quorate} move-leader ${id} 2>&1 || true) | grep -E 'leads|already the leader'`;
    return `${move} && ${quorate} kill ${id} --wait`;
  }

  /** Like {@link killLeader}, for a proof that depends on which node dies. */
  async killAsLeader(endpoint: string): Promise<void> {
    await this.#terminal.type(`${this.killCommand(endpoint)} || exit 1`);
  }

  /** Starts the nodes that are down, and returns once they have caught up. */
  async restart(): Promise<void> {
    await this.quorate("start");
    await this.quorate("status --wait healthy");
  }
}

/** Waits until `check` returns true. One that throws is tried again too. */
export async function until(
  what: string,
  check: () => boolean | Promise<boolean>,
  timeoutMs = 120_000,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  for (let cause: unknown; ; await sleep(200)) {
    try {
      if (await check()) return;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadline) throw new Error(`waited in vain until ${what}`, { cause });
  }
}
