import type { SeededRandom } from "@quorate/wire/random";
import type { Fault, SimulationPlan } from "../campaign/simulation-plan.ts";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { Backup } from "./deployment.ts";
import { Deployment } from "./deployment.ts";
import { beginOutage, OUTAGE_KINDS } from "./outage.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { Testbed } from "../machine/testbed.ts";
import { FaultPhase } from "../machine/testbed.ts";

const FAULT_INTERVAL_MEAN_MS = 500;
/** Long enough for a 2 s lease to expire occasionally. */
const FAULT_DURATION_MEAN_MS = 1200;
/** The mean interval between the simulated operator's actions, such as a backup, restore or rebuild. */
const OPERATOR_INTERVAL_MEAN_MS = 2500;
/**
 * The minimum length of an outage, in which the whole cluster commits nothing. Chosen to exceed a
 * lease's 2 s TTL.
 */
const OUTAGE_MIN_MS = 2500;
/**
 * The time allowed for one disk rollback, in which the cluster restarts from earlier copies of its
 * disks. It includes the time for delayed replies and events to reach the client programs. See
 * `#rollBack`.
 */
const ROLLBACK_MS = 2500;

export interface FaultTargets {
  readonly cluster: Deployment;
  /**
   * Every simulated cluster. One fault starts an unrelated ("foreign") cluster at a member's
   * address, and appends that cluster to this list.
   */
  readonly deployments: Deployment[];
  /** The simulated client programs. */
  readonly programs: readonly SimProgram[];
  /**
   * The client programs that only watch keys. A disk rollback always delays the traffic to these
   * programs.
   */
  readonly watchers?: readonly SimProgram[];
  /**
   * Called when the cluster is rebuilt empty, restored from a backup or rolled back to earlier
   * disks. If this callback is absent, no operator actions are simulated.
   */
  readonly onClusterReplaced?: () => void;
}

/**
 * Injects faults into nodes, connections and programs. It also rebuilds, restores and rolls back
 * the cluster, takes it out of service, and lets foreign clusters take over its addresses.
 */
export class ApplicationFaults {
  /** When the random faults begin. */
  readonly startDelayMs: number = 0;
  readonly #testbed: Testbed;
  readonly #targets: FaultTargets;
  readonly #random: SeededRandom;
  readonly #backups: Backup[] = [];
  /** Each function ends an active fault. */
  readonly #repairs = new Set<() => void>();
  /**
   * The names of hosts that a foreign cluster has taken over, and of client programs that are
   * paused or whose event loop is blocked.
   */
  readonly #hostsUnderFault = new Set<string>();
  readonly #phase: FaultPhase;

  constructor(testbed: Testbed, plan: SimulationPlan, targets: FaultTargets) {
    this.#testbed = testbed;
    this.#targets = targets;
    this.#random = testbed.random.fork("faults");
    this.#phase = new FaultPhase(testbed, this.#random);
    const faults: readonly (readonly [Fault, () => void])[] = [
      ["crash", () => this.#crash(this.#randomServer())],
      ["crashLeader", () => this.#crash(targets.cluster.leader ?? this.#randomServer())],
      ["pause", () => this.#pause(this.#randomServer())],
      [
        "partition",
        () =>
          this.#scheduleRepair(testbed.partition(this.#randomServer().host, targets.cluster.hosts)),
      ],
      ["diskStall", () => this.#randomServer().stallDisk(this.#randomDurationMs())],
      ["streamReset", () => testbed.streams.resetRandomConnection()],
      ["halfOpen", () => testbed.streams.blackholeRandomConnection()],
      ["clientCut", () => this.#partitionProgram(this.#random.pick(targets.programs))],
      ["clientPause", () => this.#stallProgram(this.#random.pick(targets.programs))],
    ];
    const actions = faults.filter(([fault]) => plan.faults.has(fault)).map(([, act]) => act);
    const { onClusterReplaced } = targets;
    const begin = (): void => {
      if (actions.length > 0) {
        this.#phase.repeat([FAULT_INTERVAL_MEAN_MS, () => this.#random.pick(actions)()]);
      }
      if (onClusterReplaced === undefined) return;
      this.#phase.repeat([
        OPERATOR_INTERVAL_MEAN_MS,
        () => this.#runOperatorAction(onClusterReplaced),
      ]);
    };
    // Most runs begin with a disk rollback, before any other fault. Once other faults are active, a
    // rollback seldom has any writes to undo.
    if (onClusterReplaced !== undefined && this.#random.chance(0.7)) {
      this.startDelayMs = ROLLBACK_MS;
      this.#rollBack(onClusterReplaced);
      testbed.after(ROLLBACK_MS, begin);
    } else begin();
  }

  /** Ends all faults, and starts all nodes. */
  stop(): void {
    this.#phase.isActive = false;
    for (const repair of this.#repairs) repair();
    this.#repairs.clear();
    this.#phase.end();
    const { cluster } = this.#targets;
    for (const { data } of cluster.servers) data.disk.trouble.end();
    cluster.start();
  }

  #randomDurationMs(): number {
    return 1 + this.#random.exponential(FAULT_DURATION_MEAN_MS);
  }

  #scheduleRepair(repair: () => void, durationMs: number = this.#randomDurationMs()): void {
    this.#repairs.add(repair);
    this.#testbed.after(durationMs, () => {
      if (this.#repairs.delete(repair)) repair();
    });
  }

  #randomServer(): SimNode {
    return this.#random.pick(this.#targets.cluster.servers);
  }

  /** Starts the host's current node, unless a foreign cluster occupies the host. */
  #startNodeOn(host: string): void {
    if (this.#hostsUnderFault.has(host)) return;
    this.#targets.cluster.servers.find((server) => server.host === host)?.start();
  }

  #crash(server: SimNode): void {
    server.crash(this.#random.chance(0.5));
    this.#scheduleRepair(() => this.#startNodeOn(server.host));
  }

  #pause({ process, host }: SimNode): void {
    this.#testbed.trace.record("pause", host, 0);
    process?.pause();
    this.#scheduleRepair(() => process?.resume());
  }

  #partitionProgram({ name }: SimProgram): void {
    const hosts = this.#random.shuffle(this.#targets.cluster.hosts);
    this.#scheduleRepair(
      this.#testbed.partition(name, this.#random.chance(0.5) ? hosts : hosts.slice(1)),
    );
  }

  #stallProgram(program: SimProgram): void {
    if (this.#hostsUnderFault.has(program.name)) return;
    this.#hostsUnderFault.add(program.name);
    this.#testbed.coverage.add("programsStalled");
    const resume = this.#random.chance(0.5)
      ? program.blockEventLoop(this.#random.pick([100, 500, 900]))
      : program.pause();
    this.#scheduleRepair(() => {
      this.#hostsUnderFault.delete(program.name);
      resume();
    });
  }

  #runOperatorAction(onClusterReplaced: () => void): void {
    const { cluster } = this.#targets;
    const action = this.#random.pick([
      "backUp",
      "restore",
      "restore",
      "rebuild",
      "stranger",
      "rollBack",
      "outage",
    ] as const);
    if (action === "outage") {
      const endOutage = beginOutage(
        this.#testbed,
        cluster,
        this.#random.pick(OUTAGE_KINDS),
        (host) => this.#startNodeOn(host),
      );
      this.#scheduleRepair(endOutage, OUTAGE_MIN_MS + this.#randomDurationMs());
      return;
    }
    if (action === "rollBack") {
      this.#rollBack(onClusterReplaced);
      return;
    }
    if (action === "stranger") {
      this.#takeOverAddress(this.#randomServer());
      return;
    }
    if (action === "rebuild") {
      cluster.rebuildEmpty();
      this.#testbed.coverage.add("clustersRebuilt");
      onClusterReplaced();
    } else if (action === "restore" && this.#backups.length > 0) {
      cluster.restore(this.#random.pick(this.#backups));
      this.#testbed.coverage.add("clustersRestored");
      onClusterReplaced();
    } else if (cluster.lineage.firstEpochRevision < Infinity) {
      // Each new leader writes a random id, called an epoch, to the log. Clients detect a restore
      // by comparing epochs, so they could miss the restore of a backup that has none (decision
      // 0017). Back up only after the first epoch is written. Until then, `firstEpochRevision` is
      // Infinity.
      this.#backups.push(cluster.stopAndBackUp());
    }
    this.#startAll();
  }

  #startAll(): void {
    for (const host of this.#targets.cluster.hosts) {
      this.#testbed.after(this.#random.below(300), () => this.#startNodeOn(host));
    }
  }

  /**
   * Saves all disks, lets the cluster run briefly, and then restarts it from the saved disks. For
   * some programs, the replies and events sent between the save and the restart are delayed. They
   * arrive after the restart, when the program may already have connected to the restarted cluster.
   */
  #rollBack(onClusterReplaced: () => void): void {
    const { cluster, programs, watchers = [] } = this.#targets;
    // Skip the rollback if no leader has logged an epoch yet, because clients need epochs to detect
    // a rollback reliably (decision 0017).
    if (cluster.lineage.firstEpochRevision === Infinity) return;
    const delayedPrograms = programs.filter(
      (program) => watchers.includes(program) || this.#random.chance(0.3),
    );
    const heldStreams = delayedPrograms.map(({ name }) =>
      this.#random.shuffle(this.#testbed.streams.holdConnections(name)),
    );
    const disks = cluster.snapshotDisks();
    const rollBack = (): void => {
      if (this.#phase.isActive) {
        cluster.restore(disks);
        this.#testbed.coverage.add("disksRolledBack");
        onClusterReplaced();
        this.#startAll();
        this.#testbed.after(this.#random.between(500, 800), () =>
          this.#queryAllStatuses(delayedPrograms),
        );
      }
      for (const [firstStream, ...otherStreams] of heldStreams) {
        firstStream?.reset();
        // Release the other streams within 2 s, because a client closes a connection that has been
        // silent for that long.
        for (const { release } of otherStreams) {
          this.#testbed.after(this.#random.between(700, 1200), release);
        }
      }
    };
    this.#scheduleRepair(rollBack, this.#random.between(150, 350));
  }

  /**
   * Makes each program ask every node for its status. The purpose is to open connections to nodes
   * that the program would not otherwise use yet.
   */
  #queryAllStatuses(programs: readonly SimProgram[]): void {
    for (const program of programs) {
      for (const endpoint of this.#targets.cluster.endpoints) {
        program.run(() => resultOrError(program.client.status(endpoint)));
      }
    }
  }

  /** Temporarily runs a one-node cluster, with the same cluster id, at a member's address. */
  #takeOverAddress(server: SimNode): void {
    const { cluster, deployments } = this.#targets;
    const { host } = server;
    // Take over at most one address, and only in a cluster of three or more nodes. Replacing a
    // majority would amount to rebuilding the cluster.
    if (
      cluster.hosts.length < 3 ||
      cluster.hosts.some((clusterHost) => this.#hostsUnderFault.has(clusterHost))
    ) {
      return;
    }
    server.crash(true);
    this.#hostsUnderFault.add(host);
    this.#testbed.coverage.add("addressesTakenOver");
    const name = `stranger${deployments.length}`;
    const foreignCluster = new Deployment(this.#testbed, {
      name,
      hosts: [host],
      clusterId: "main",
    });
    deployments.push(foreignCluster);
    foreignCluster.start();
    this.#scheduleRepair(() => {
      foreignCluster.stop();
      this.#hostsUnderFault.delete(host);
      this.#startNodeOn(host);
    });
  }
}
