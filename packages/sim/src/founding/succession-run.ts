import { RequestError } from "@quorate/client/lib";
import type { InitOptions, UploadSource } from "@quorate/wire/founding";
import { initCluster, restoreCluster } from "@quorate/wire/founding";
import { SeededRandom } from "@quorate/wire/random";
import type { RecoveryTarget } from "@quorate/wire/recovery";
import { applyRecovery, planRecovery } from "@quorate/wire/recovery";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { RaftView } from "@quorate/node/internal/raft/index";
import { Testbed } from "../machine/testbed.ts";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import { simBackup } from "./sim-backup.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { SimVolume } from "../disk/sim-volume.ts";
import { runExclusively } from "../campaign/guarded-run.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import { HostGroup } from "./host-group.ts";

const CLIENTS = 3;

/**
 * Statistics of one simulation in which a restore or recovery replaces a cluster with a successor.
 * A test uses them to check that the intended situations occurred.
 */
export interface SuccessionReport {
  /**
   * Split-brain writes: those that the old cluster acknowledged after a restore or recovery had
   * begun to replace it.
   */
  splitBrainWrites: number;
  recoveries: number;
  /** Times that the old cluster's disks were put back in place of the restored cluster's. */
  diskRollbacks: number;
  /** Old members that stopped on contact with the cluster that replaced theirs. */
  oldMembersStopped: number;
  /** Times that a client switched to a newer cluster. */
  clientSwitches: number;
}

export interface SuccessionOptions {
  /**
   * A deliberate bug, to prove that the checks detect it: the restored cluster does not record
   * which cluster it replaces.
   */
  readonly omitsReplacedOrigin?: boolean;
  readonly parts?: NodeParts;
  readonly onEvent?: (line: string) => void;
}

/**
 * Runs one seeded simulation of disaster recovery. Once or twice, some hosts are restored from a
 * backup or recovered from quorum loss. The other hosts keep their old data, and later return.
 *
 * Each restore or recovery replaces the cluster with a new one, its successor. "Lineage" means one
 * such generation of the cluster, and `origin` is a lineage's unique id. Members of different
 * lineages must not talk to each other, and no client may go back to an earlier lineage. In the
 * end, every old member must have stopped, and every client must use the last lineage.
 *
 * @throws InvariantViolation
 */
export async function simulateSuccession(
  seed: number,
  options: SuccessionOptions = {},
): Promise<SuccessionReport> {
  const run = new SuccessionRun(seed, options);
  await runExclusively(run.testbed.promiseLoop, () => run.run());
  return run.report;
}

interface Client {
  readonly program: SimProgram;
  /**
   * Which lineage last replied: 0 for the original cluster, 1 for its successor, and so on; -1
   * before any reply.
   */
  lineageIndex: number;
}

class SuccessionRun extends HostGroup {
  readonly report: SuccessionReport = {
    splitBrainWrites: 0,
    recoveries: 0,
    diskRollbacks: 0,
    oldMembersStopped: 0,
    clientSwitches: 0,
  };
  readonly #options: SuccessionOptions;
  readonly #random: SeededRandom;
  readonly #clients: Client[] = [];
  /**
   * The starting revision of each successor lineage. Each starts far above its predecessor's
   * revisions, so a reply's revision shows which lineage sent it.
   */
  readonly #successorStartRevisions: number[] = [];
  /** The old cluster's disks, which were swapped for empty ones before a restore. */
  readonly #removedDisks: (readonly [SimNode, SimVolume])[] = [];

  constructor(seed: number, options: SuccessionOptions) {
    const random = new SeededRandom(`succession ${seed}`);
    super(new Testbed(random, options.onEvent, options.parts), seed % 3 === 0 ? 5 : 3);
    this.#options = options;
    this.#random = this.testbed.random.fork("disasters");
  }

  async run(): Promise<void> {
    this.startAll();
    await this.#runCommand("init", this.hosts, initCluster);
    for (let at = 1; at <= CLIENTS; at++) this.#startClient(`client${at}`);
    await this.#untilRecovered();
    for (let left = this.#random.between(1, 2); left > 0; left--) await this.#runDisaster();
    if (this.#removedDisks.length === 0) return;
    const [host, volume] = this.#random.pick(this.#removedDisks);
    host.swapDisk(volume);
    await this.#awaitStopThenWipeAndRejoin([host]);
  }

  async #runDisaster(): Promise<void> {
    const { testbed } = this;
    const random = this.#random;
    // Give clients time to refresh their lists of voters, which they do every 5 s. When a client
    // searches for a successor cluster, it contacts only the voters on its list.
    if (this.#successorStartRevisions.length > 0) await testbed.runFor(6000);
    const backup = this.#backUp();
    const hosts = random.shuffle(this.hosts);
    const lostHosts = hosts.splice(random.between(1, hosts.length - 1));
    const sides = [hosts, lostHosts].map((side) => side.map(({ settings }) => settings.machine));
    const operator = `operator${this.#successorStartRevisions.length}`;
    testbed.partition(operator, sides[1] ?? []);
    const partitionHealers = [
      ...lostHosts.map(({ settings }) => testbed.partition(settings.machine, sides[0] ?? [])),
      ...this.#clients.map(({ program }) =>
        testbed.partition(program.name, random.pick([...sides, []])),
      ),
    ];
    for (const host of lostHosts) if (random.chance(0.3)) host.crash(random.chance(0.5));
    const usesRecovery =
      hosts.length < lostHosts.length && random.chance(0.7) && backup.header.origin !== null;
    const oldDisks = usesRecovery ? [] : hosts.map((host) => [host, host.swapDisk()] as const);
    for (const host of hosts) host.start();
    // A recovery is refused until a surviving leader has stepped down.
    if (usesRecovery) await testbed.runFor(2000);
    const { wallMs } = this;
    this.#successorStartRevisions.push(wallMs * 1000);
    await this.#runCommand(operator, hosts, (options) =>
      usesRecovery
        ? recover({ ...options, endpoints: hosts.map(({ address }) => address) }, wallMs)
        : restoreCluster({ ...options, backup, wallMs, ignoresInitialCluster: true }),
    );
    if (usesRecovery) this.report.recoveries += 1;
    await testbed.runFor(random.between(1000, 5000));
    if (!usesRecovery && random.chance(0.6)) {
      await this.#undoRestoreTemporarily(oldDisks, partitionHealers.splice(0));
    }
    for (const heal of random.shuffle(partitionHealers)) {
      heal();
      await testbed.runFor(random.below(800));
    }
    this.#removedDisks.push(...oldDisks);
    await this.#awaitStopThenWipeAndRejoin(lostHosts);
  }

  /**
   * Undoes a restore temporarily. The old disks are put back, so the whole old cluster runs again
   * and its successor is down. After a while, the restored disks return.
   */
  async #undoRestoreTemporarily(
    oldDisks: readonly (readonly [SimNode, SimVolume])[],
    partitionHealers: (() => void)[],
  ) {
    this.report.diskRollbacks += 1;
    const restored = oldDisks.map(([host, volume]) => [host, host.swapDisk(volume)] as const);
    for (const heal of partitionHealers) heal();
    this.startAll();
    await this.testbed.runFor(8000);
    for (const [host, volume] of restored) host.swapDisk(volume);
    for (const [host] of restored) host.start();
  }

  /**
   * Starts hosts that still have a replaced cluster's data, and waits until they stop by
   * themselves. Then wipes their disks, and waits until they have joined the successor.
   */
  async #awaitStopThenWipeAndRejoin(hosts: readonly SimNode[]): Promise<void> {
    for (const host of hosts) host.start();
    await this.until("every old member stops", () =>
      hosts.every(({ volume, isRunning }) => volume.isSuperseded && !isRunning),
    );
    this.report.oldMembersStopped += hosts.length;
    await this.until("every client moves, however few members the successor has", () =>
      this.#clients.every(
        ({ lineageIndex }) => lineageIndex === this.#successorStartRevisions.length,
      ),
    );
    for (const host of hosts) {
      host.swapDisk();
      host.start();
    }
    await this.#untilRecovered();
  }

  #untilRecovered(): Promise<void> {
    const hosts = this.hosts;
    const isRecovered = (host: SimNode): boolean => {
      const status = host.status();
      if (status === null || status.commitIndex < status.configurationIndex) return false;
      const { members, leaderId, origin = null } = status;
      // Wait until the joint configuration has ended. The cluster is not ready for the next failure
      // before then.
      if (members.some(({ incoming }) => incoming === true)) return false;
      const ids = hosts.map(({ volume }) => volume.member?.id);
      const voters = members.filter(({ id, role }) => role === "voter" && ids.includes(id));
      const isSettled = voters.length === hosts.length && members.length === hosts.length;
      return isSettled && leaderId !== null && origin !== null;
    };
    const isCurrent = ({ lineageIndex }: Client): boolean =>
      lineageIndex === this.#successorStartRevisions.length;
    return this.until(
      "every host votes in the last lineage, and every client uses it",
      () => hosts.every(isRecovered) && this.#clients.every(isCurrent),
    );
  }

  #backUp(): UploadSource {
    const { origin = null, replaces = [] } = this.hosts[0]?.status() ?? {};
    const lineage =
      this.#options.omitsReplacedOrigin === true ? { origin: null } : { origin, replaces };
    return simBackup({ key: "saved" }, lineage);
  }

  #startClient(name: string): void {
    const random = this.testbed.random.fork(name);
    const addresses = random.shuffle(this.hosts).map(({ address }) => address);
    const endpoints = addresses.slice(0, random.between(1, addresses.length));
    const program = new SimProgram(name, this.testbed, random, { endpoints, timeoutMs: 2000 });
    const state: Client = { program, lineageIndex: -1 };
    this.#clients.push(state);
    program.run(async () => {
      let sawHistoryChanged = false;
      for (;;) {
        const { client } = program;
        const isWrite = state.lineageIndex < 0 || random.chance(0.6);
        const reply = await resultOrError<{ revision: number }>(
          isWrite ? client.put("key", name) : client.get("key", { consistency: "stale" }),
        );
        if (reply instanceof RequestError) {
          sawHistoryChanged ||= reply.code === "historyChanged";
        } else {
          if (this.#checkAndRecordLineageSwitch(state, reply.revision, sawHistoryChanged)) {
            sawHistoryChanged = false;
          }
          if (isWrite && state.lineageIndex < this.#successorStartRevisions.length) {
            this.report.splitBrainWrites++;
          }
        }
        await program.sleep(random.between(100, 600));
      }
    });
  }

  /** Returns whether the client has moved to a later lineage. */
  #checkAndRecordLineageSwitch(
    client: Client,
    revision: number,
    sawHistoryChanged: boolean,
  ): boolean {
    const { program, lineageIndex: previousLineage } = client;
    const currentLineage = this.#successorStartRevisions.filter(
      (first) => revision >= first,
    ).length;
    client.lineageIndex = currentLineage;
    if (previousLineage < 0 || currentLineage === previousLineage) return false;
    const switchDescription = `${program.name} went from lineage ${previousLineage} to ${currentLineage}`;
    requireInvariant(currentLineage > previousLineage, "One History", () => switchDescription);
    requireInvariant(
      sawHistoryChanged,
      "One History",
      () => `${switchDescription} without historyChanged`,
    );
    this.report.clientSwitches += 1;
    return true;
  }

  /**
   * Runs an operator's `command` against `hosts`, from the separate simulated machine `machine`. If
   * the command fails, so does the simulation.
   */
  async #runCommand(
    machine: string,
    hosts: readonly SimNode[],
    command: (options: InitOptions) => Promise<unknown>,
  ): Promise<void> {
    const members = hosts.map(({ settings, address }) => ({ id: settings.name, address }));
    const options = { endpoints: [], members, timeoutMs: 30_000 };
    await this.waitForOutcome(this.launch(machine, (caller) => command({ ...caller, ...options })));
  }

  /** Checks after each Raft step that the node is not connected to a member of another lineage. */
  protected handleStep({ host, servingNode }: SimNode, _before: RaftView, after: RaftView): void {
    const { origin, configuration } = after;
    if (servingNode === null || origin === null) return;
    const { transport, listener } = servingNode.assembly;
    const outbound = configuration.voters.map((id) => transport.answerOf(id));
    const inbound = [...(listener?.connections ?? [])].map(({ remoteHello }) => remoteHello);
    const foreignHello = [...outbound, ...inbound].find(
      (hello) => (hello?.origin ?? origin.id) !== origin.id,
    );
    requireInvariant(
      foreignHello === undefined,
      "One History",
      () => `${host} of lineage ${origin.id} is connected to a member of ${foreignHello?.origin}`,
    );
  }
}

async function recover(target: RecoveryTarget, wallMs: number): Promise<unknown> {
  const { plan } = await planRecovery(target);
  return await applyRecovery({ ...target, planId: plan.id, lost: plan.lost, wallMs: () => wallMs });
}
