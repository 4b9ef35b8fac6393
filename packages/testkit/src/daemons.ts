import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { DaemonCluster } from "./daemon-cluster.ts";
import { Daemon } from "./daemon.ts";
import { freePorts } from "./free-ports.ts";
import { temporaryFolder } from "./temporary-folder.ts";

export interface DaemonsOptions {
  /** Default: 1. A single node becomes leader immediately. */
  readonly size?: number;
  /** The daemons' program. Default: the current build. */
  readonly program?: string;
  /** Returns a wrapper command under which the daemon runs, e.g. strace and its flags. */
  readonly commandPrefix?: (id: string) => readonly string[];
  readonly flags?: readonly string[];
  readonly environment?: (id: string) => Readonly<Record<string, string>>;
}

/** A cluster of real daemons on loopback, which is stopped when its test ends. */
export class Daemons extends DaemonCluster {
  readonly directory: string;
  readonly #options: DaemonsOptions;

  private constructor(directory: string, options: DaemonsOptions) {
    super();
    this.directory = directory;
    this.#options = options;
  }

  /** Starts a new cluster and waits for its leader. */
  static async start(test: TestContext, options: DaemonsOptions = {}): Promise<Daemons> {
    const cluster = await Daemons.prepare(test, options);
    await cluster.bootstrap(options.size ?? 1);
    return cluster;
  }

  /** Creates the founders of a cluster. The caller launches them, with `--bootstrap`. */
  static async prepare(test: TestContext, options: DaemonsOptions = {}): Promise<Daemons> {
    let cluster: Daemons | null = null;
    // Test hooks run in order of registration, so the processes stop before their folder is
    // removed.
    test.after(async () => {
      if (!test.passed) for (const node of cluster?.nodes ?? []) test.diagnostic(node.outputTail);
      await cluster?.stopAll();
    });
    cluster = new Daemons(temporaryFolder(test), options);
    await cluster.addFounders(options.size ?? 1);
    return cluster;
  }

  /** Any other node, e.g. a follower if `node` is the leader. */
  otherThan(node: Daemon): Daemon {
    const other = this.nodes.find((one) => one !== node);
    assert.ok(other !== undefined);
    return other;
  }

  protected async createNode(id: string): Promise<Daemon> {
    const [port] = await freePorts(1);
    const { program, commandPrefix, flags = [], environment } = this.#options;
    return new Daemon({
      id,
      address: `127.0.0.1:${port}`,
      dataDirectory: join(this.directory, id),
      logFile: join(this.directory, `${id}.log`),
      flags: ["--cluster-id=test", ...flags],
      commandPrefix: commandPrefix?.(id),
      program,
      environment: environment?.(id),
    });
  }
}
