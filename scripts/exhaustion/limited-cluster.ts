import { availableParallelism } from "node:os";
import { join } from "node:path";
import type { NodeStatus } from "@quorate/wire";
import { QuorateClient, readCredentials } from "@quorate/client/lib";
import type { TlsMaterial } from "@quorate/wire/net";
import { Daemon } from "@quorate/testkit/daemon";
import { findLeader } from "@quorate/testkit/daemon-cluster";
import { eventually } from "@quorate/testkit/eventually";
import type { Terminal } from "../deploy/terminal.ts";
import { CLUSTER_ID, type NodeAddresses } from "./greedy-plan.ts";
import type { MemoryCgroup } from "./memory-cgroup.ts";

/** The well-behaved client must be able to write. */
export const FREE_BYTES = 3_000_000;

/**
 * Three flooded nodes and their clients need a core each. With fewer, a leader can wait for one for
 * longer than the default election timeout, which says nothing about what a client can cost it.
 */
export const SHARED_CORES_ELECTION_MS: string | undefined =
  availableParallelism() < 4 ? "1500" : undefined;

export interface LimitedNode extends NodeAddresses {
  readonly http: string;
  readonly daemon: Daemon;
}

/** Secure nodes with default settings, each under a memory limit of its own. */
export class LimitedCluster {
  readonly nodes: readonly LimitedNode[];
  readonly clusterKey: string;
  readonly #terminal: Terminal;
  #admin: QuorateClient | null = null;

  constructor(
    terminal: Terminal,
    limits: readonly MemoryCgroup[],
    basePort: number,
    flags: string[],
  ) {
    this.#terminal = terminal;
    this.clusterKey = join(terminal.folder, "cluster.key");
    this.nodes = limits.map(({ commandPrefix }, at) => {
      const id = `n${at + 1}`;
      const addressOf = (offset: number): string => `127.0.0.1:${basePort + offset + at}`;
      const [native, etcd, http] = [addressOf(0), addressOf(10), addressOf(20)];
      const daemon = new Daemon({
        id,
        address: native,
        dataDirectory: join(terminal.folder, id),
        logFile: join(terminal.folder, `${id}.log`),
        commandPrefix,
        environment: { QUORATE_NODEJS: process.execPath },
        flags: [
          `--cluster-id=${CLUSTER_ID}`,
          `--cluster-key=${this.clusterKey}`,
          "--secure",
          `--etcd-listen=${etcd}`,
          `--http-listen=${http}`,
          ...flags,
        ],
      });
      return { native, etcd, http, daemon };
    });
  }

  get admin(): QuorateClient {
    const endpoints = this.nodes.map(({ native }) => native);
    return (this.#admin ??= new QuorateClient({
      endpoints,
      credentials: this.clusterKey,
      timeoutMs: 30_000,
    }));
  }

  leaderStatus(): Promise<NodeStatus> {
    return eventually("a leader", async () =>
      findLeader(await Promise.all(this.nodes.map(({ native }) => this.admin.status(native)))),
    );
  }

  async start(): Promise<void> {
    await this.#terminal.type(`quorate key create cluster.key --cluster-id ${CLUSTER_ID}
      export QUORATE_CREDENTIALS=cluster.key QUORATE_TIMEOUT=1m
      export QUORATE_ENDPOINTS=${this.nodes.map(({ native }) => native).join(",")}`);
    for (const { daemon } of this.nodes) {
      daemon.initialCluster = this.nodes
        .map((node) => `${node.daemon.id}=${node.native}`)
        .join(",");
      daemon.launch({ flags: ["--bootstrap"] });
    }
    await this.#terminal.type("quorate status --wait healthy");
    await eventually("the store's upgrade", () =>
      this.admin.auth.addRole("any").then(
        () => true,
        () => null,
      ),
    );
  }

  /** `rights` are flags of `quorate user add`. */
  async addUser(name: string, rights: string): Promise<{ path: string; tls: TlsMaterial }> {
    await this.#terminal.type(`quorate user add ${name} ${rights} --out ${name}.creds`);
    const path = join(this.#terminal.folder, `${name}.creds`);
    const { ca, certificate: cert, key } = readCredentials(path);
    return { path, tls: { ca, cert, key } };
  }

  /** Writes small keys, medium ones, and then large ones up to the quota. */
  async fill(): Promise<void> {
    const { admin } = this;
    const write = async (prefix: string, count: number, bytes: number): Promise<void> => {
      const value = Buffer.alloc(bytes, prefix);
      for (let at = 0; at < count; at += 250) {
        await Promise.all(
          Array.from({ length: 250 }, (_, n) => admin.put(`${prefix}/${at + n}`, value)),
        );
      }
    };
    await write("data/small", 100_000, 256);
    await write("data/medium", 1000, 16_000);
    for (let count = 0; ; count++) {
      const { storeBytes = 0, storeMaxBytes = 0 } = await this.leaderStatus();
      if (storeBytes + FREE_BYTES > storeMaxBytes) return;
      await admin.put(`data/large/${count}`, Buffer.alloc(1_000_000, count));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map(({ daemon }) => daemon.terminate()));
    await this.#admin?.close();
  }
}
