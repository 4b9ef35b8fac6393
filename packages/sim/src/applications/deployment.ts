import type { NodeId, WatchEvent } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { StoreLimits } from "@quorate/node/internal/kv/state/store-limits";
import { STORE_LIMITS } from "@quorate/node/internal/kv/state/store-limits";
import { nodeNames } from "../campaign/simulation-plan.ts";
import type { Issuer } from "../network/sim-tls.ts";
import type { SimServerOptions } from "./sim-server.ts";
import { simAddress } from "../network/sim-fabric.ts";
import type { ServerData } from "./sim-server.ts";
import { copyOf, emptyData, SimServer } from "./sim-server.ts";
import type { Stage } from "../machine/stage.ts";
import { AppliedChanges } from "./applied-changes.ts";

export interface DeploymentOptions {
  readonly name: string;
  /** Where n1, n2, … run. */
  readonly hosts: readonly string[];
  /** Default: the name. People reuse cluster ids, so two deployments may have the same. */
  readonly clusterId?: string;
  readonly storeLimits?: StoreLimits;
  /** Default: the cluster has no certificates. */
  readonly issuer?: Issuer;
  readonly observerOf?: SimServerOptions["observerOf"];
  readonly budgetBytes?: number;
  readonly etcd?: SimServerOptions["etcd"];
}

/** The data directories of all nodes, copied at one moment. */
export interface Backup {
  readonly lineage: AppliedChanges;
  readonly data: readonly ServerData[];
}

/** A cluster at fixed addresses, which an operator may rebuild, back up and restore. */
export class Deployment {
  readonly hosts: readonly string[];
  /** The current lineage is the last. */
  readonly lineages: AppliedChanges[] = [];
  onChange: (event: WatchEvent) => void = () => undefined;
  readonly #stage: Stage;
  readonly #options: DeploymentOptions;
  readonly #ids: readonly NodeId[];
  #servers: readonly SimServer[] = [];
  #lineage: AppliedChanges;

  /** The nodes are initially down. */
  constructor(stage: Stage, options: DeploymentOptions) {
    this.hosts = options.hosts;
    this.#stage = stage;
    this.#options = options;
    this.#ids = nodeNames(options.hosts.length);
    this.#lineage = new AppliedChanges(options.name);
    this.#install([]);
  }

  get endpoints(): string[] {
    return this.hosts.map(simAddress);
  }

  get servers(): readonly SimServer[] {
    return this.#servers;
  }

  get lineage(): AppliedChanges {
    return this.#lineage;
  }

  get leader(): SimServer | null {
    return this.#servers.find(({ isLeader }) => isLeader) ?? null;
  }

  start(): void {
    for (const server of this.#servers) server.start();
  }

  stop(hasPower = true): void {
    for (const server of this.#servers) server.crash(hasPower);
  }

  /** Leaves all nodes down, as do {@link restore} and {@link rebuild}. */
  backUp(): Backup {
    this.stop();
    return this.snapshotDisks();
  }

  /** Copies all disks at one moment, while the nodes keep running. */
  snapshotDisks(): Backup {
    this.#stage.trace.record("back up", this.#options.name, this.#lineage.revision);
    return { lineage: this.#lineage, data: this.#servers.map(({ data }) => copyOf(data)) };
  }

  restore({ lineage, data }: Backup): void {
    this.stop();
    this.#stage.trace.record("restore", this.#options.name, 0);
    this.#lineage.endedAtMs = this.#stage.nowMs;
    this.#lineage = new AppliedChanges(this.#options.name, lineage);
    this.#install(data.map(copyOf));
  }

  /** New, empty data directories, with the same names, addresses and cluster id. */
  rebuild(): void {
    this.stop();
    this.#stage.trace.record("rebuild", this.#options.name, 0);
    this.#lineage.endedAtMs = this.#stage.nowMs;
    this.#lineage = new AppliedChanges(this.#options.name);
    this.#install([]);
  }

  #install(data: readonly ServerData[]): void {
    const {
      name,
      clusterId = name,
      storeLimits = STORE_LIMITS,
      issuer,
      observerOf,
    } = this.#options;
    const ids = this.#ids;
    const configuration = configurationOf({ voters: ids });
    const place = { clusterId, issuer, hostOf: (id: NodeId) => this.hosts[ids.indexOf(id)] ?? id };
    const number = this.lineages.push(this.#lineage);
    this.#servers = ids.map(
      (id, at) =>
        new SimServer(this.#stage, {
          id,
          place,
          configuration,
          storeLimits,
          data: data[at] ?? emptyData(id, configuration, `${name}-${number}-${id}`),
          lineage: this.#lineage,
          observerOf,
          budgetBytes: this.#options.budgetBytes,
          etcd: this.#options.etcd,
          onChange: (event) => this.onChange(event),
        }),
    );
  }
}
