import type {
  Hello,
  MemberAddress,
  NodeId,
  NodeStatus,
  OriginId,
  WaitingStatus,
} from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import { withDefaults } from "@quorate/node/internal/config/settings";
import { assembleJoiner, assembleWaiting } from "@quorate/node/internal/founding/founding-assembly";
import type { WaitingNode } from "@quorate/node/internal/founding/waiting-node";
import { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import type { RaftView } from "@quorate/node/internal/raft/index";
import { ContradictionError, RAFT_DEFAULTS } from "@quorate/node/internal/raft/index";
import { CopyWriter } from "@quorate/node/internal/recovery/copy-writer";
import { SealedNode } from "@quorate/node/internal/recovery/sealed-node";
import { PortSecurity } from "@quorate/node/internal/security/port-security";
import { PORT_LIMITS } from "@quorate/node/internal/server/assembly-options";
import { NodeAssembly } from "@quorate/node/internal/server/node-assembly";
import { PEER_LINK_DEFAULTS } from "@quorate/node/internal/transport/tcp-transport";
import type { Stage } from "../machine/stage.ts";
import { SimDirectory } from "../disk/sim-directory.ts";
import { SimSnapshotStore } from "../disk/sim-snapshot-store.ts";
import { CALM_DISK, SimStorage } from "../disk/sim-storage.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { SIM_CLUSTER_ID, SIM_PORT, simAddress } from "../network/sim-fabric.ts";
import { SimStack } from "../network/sim-stack.ts";
import type { MemberData } from "../disk/sim-volume.ts";
import { SimVolume } from "../disk/sim-volume.ts";

/** Coarser than the daemon's, because these runs last for simulated minutes. */
const TICK_MS = 50;
const HEARTBEAT_TICKS = 2;
const ELECTION_TICKS = 10;
const SYNC_MS = 1;

/** The configuration of a node with `auto-join`, and the machine that it runs on. */
export interface HostSettings {
  readonly name: NodeId;
  readonly machine: string;
  /** Default: the machine's address. */
  readonly advertised?: string;
  readonly initialCluster: readonly MemberAddress[];
  readonly autoReplaceMs: number;
  readonly holdUpgrades?: boolean;
}

export interface HostEvents {
  /** The blank node has made a step durable, and has not replied yet. */
  readonly onWritten: (host: SimHost) => void;
  readonly onStep: (host: SimHost, before: RaftView, after: RaftView) => void;
}

/** One process: first a waiting node, unless the disk has data, and then a member. */
interface Life {
  readonly process: SimProcess;
  readonly random: SeededRandom;
  readonly bootId: string;
  waiting?: WaitingNode;
  joinObstacle?: string;
  member?: { readonly node: NodeAssembly; readonly storage: SimStorage; readonly data: MemberData };
}

/** A machine that runs the real waiting node and the real member, with one command for every start. */
export class SimHost {
  settings: HostSettings;
  volume: SimVolume;
  /** If true, it stops when a leader contradicts its committed entries. Otherwise the run fails. */
  mayBeContradicted = false;
  readonly #stage: Stage;
  readonly #events: HostEvents;
  #life: Life | null = null;
  #lives = 0;

  constructor(stage: Stage, settings: HostSettings, events: HostEvents) {
    this.#stage = stage;
    this.settings = settings;
    this.#events = events;
    this.volume = this.#blankVolume();
  }

  get address(): string {
    return this.settings.advertised ?? simAddress(this.settings.machine);
  }

  get isRunning(): boolean {
    return this.#life !== null;
  }

  /** What this process has last logged about its join. */
  get joinObstacle(): string {
    return this.#life?.joinObstacle ?? "";
  }

  /** Null unless it runs as a member. */
  status(): NodeStatus | null {
    return this.#life?.member?.node.status() ?? null;
  }

  /** Null unless it runs without data. */
  waiting(): WaitingStatus | null {
    return this.volume.member === null ? (this.#life?.waiting?.status ?? null) : null;
  }

  /** The hello with which the peer `id` has connected to it, or null. */
  helloFrom(id: NodeId): Hello | null {
    return this.#life?.member?.node.transport.callOf(id) ?? null;
  }

  /** The origin of its lineage, and those that its peers have shown on open connections. */
  connectedOrigins(): { own: OriginId | null; origins: OriginId[] } {
    const node = this.#life?.member?.node;
    if (node === undefined) return { own: null, origins: [] };
    const { origin, configuration } = node.driver.view();
    const outbound = configuration.voters.map((id) => node.transport.answerOf(id));
    const inbound = [...(node.listener?.connections ?? [])].map(({ remoteHello }) => remoteHello);
    const origins = [...outbound, ...inbound].flatMap((hello) => hello?.origin ?? []);
    return { own: origin?.id ?? null, origins };
  }

  start(): void {
    if (this.#life !== null || this.volume.isReplaced) return;
    const { scheduler, streams, trace, random, promises } = this.#stage;
    const { machine } = this.settings;
    this.#lives += 1;
    const bootId = `${machine}-${this.#lives}`;
    trace.record("start", machine, this.#lives);
    streams.up(machine);
    const process = new SimProcess(scheduler, 1, () => undefined);
    const life: Life = { process, random: random.fork(bootId), bootId };
    this.#life = life;
    process.after(0, () => void this.#run(life).catch((error) => promises.failed(error)));
  }

  /** With power, its connections are reset. Otherwise they stay half open. */
  crash(hasPower = true): void {
    const life = this.#life;
    if (life === null) return;
    this.#life = null;
    this.#stage.trace.record("crash", this.settings.machine, 0);
    life.process.kill();
    life.waiting?.stop();
    this.#stage.streams.down(this.settings.machine, hasPower);
    if (life.member === undefined) return;
    const { disk, snapshots } = life.member.data;
    life.member.storage.cut();
    disk.crash(life.random.below(disk.unsyncedBatches + 1));
    snapshots.crash();
  }

  /** Kills it and swaps its disk, by default for a blank one. Returns the previous disk. */
  swapDisk(volume: SimVolume = this.#blankVolume()): SimVolume {
    this.crash();
    this.#stage.trace.record("swap disk", this.settings.machine, volume.member?.id ?? "blank");
    const previous = this.volume;
    this.volume = volume;
    volume.isHidden = false;
    return previous;
  }

  /** Mounts `volume` over its directory. A waiting node keeps running, and a member's host reboots. */
  mount(volume: SimVolume): void {
    if (this.waiting() === null) {
      this.swapDisk(volume);
      this.start();
      return;
    }
    this.#stage.trace.record("mount", this.settings.machine, volume.member?.id ?? "blank");
    [this.volume.isHidden, volume.isHidden] = [true, false];
    this.volume = volume;
  }

  #blankVolume(): SimVolume {
    return new SimVolume(() => this.#events.onWritten(this));
  }

  async #run(life: Life): Promise<void> {
    const { volume } = this;
    if (volume.member === null) {
      const around = this.#surroundings(life);
      const plaintext = { clusterId: SIM_CLUSTER_ID, tls: null, isSecure: false };
      const security = new PortSecurity({ ...around, ...plaintext });
      volume.stage.afterSync = () => new Promise((resolve) => life.process.after(SYNC_MS, resolve));
      const sealed = this.#sealedNode(life);
      const waiting = assembleWaiting({ ...around, sealed, security, directory: volume });
      life.waiting = waiting.node;
      if (this.#life !== life) return;
      const listener = await waiting.listen(this.settings.machine, SIM_PORT);
      const end = await waiting.node.run();
      if (this.#life !== life) return;
      await listener.close();
      if (end === "covered") return this.#run(life);
    }
    if (this.#life === life && volume.member !== null) await this.#serve(life, volume.member);
  }

  #sealedNode(life: Life): SealedNode | undefined {
    const { kept, stage } = this.volume;
    if (kept === null) return undefined;
    const { clock, log } = this.#surroundings(life);
    kept.afterSync = stage.afterSync;
    const wallMs = (): number => Math.round(clock.nowMs());
    const copy = new CopyWriter({ kept, application: null, clock, log, wallMs });
    return new SealedNode({ kept, copy, log, onUnsealed: () => this.#restart(life) });
  }

  /** A real node stays in its process, but shares nothing with its previous life either. */
  #restart(life: Life): void {
    life.process.after(SYNC_MS, () => {
      this.crash();
      this.start();
    });
  }

  async #serve(life: Life, data: MemberData): Promise<void> {
    const { id, identity, plan } = data;
    const around = this.#surroundings(life);
    identity.started();
    const { directory, storage } = this.#open(life, data);
    const node = new NodeAssembly({
      ...around,
      identity: { ...around.identity, nodeId: id, incarnation: identity.incarnation },
      directory,
      store: new KvStateMachine(),
      config: withDefaults({
        holdUpgrades: this.settings.holdUpgrades ?? false,
        autoJoin: true,
        tickIntervalMs: TICK_MS,
        // Small enough that most joins need a snapshot.
        snapshotLogBytes: 4096,
        snapshotSendBytesPerSecond: Infinity,
      }),
      raft: {
        ...RAFT_DEFAULTS,
        nodeId: id,
        heartbeatTicks: HEARTBEAT_TICKS,
        electionTicks: ELECTION_TICKS,
        trailingEntries: 5,
      },
      links: PEER_LINK_DEFAULTS,
      wallMs: () => Math.round(life.process.nowMs()),
      residentBytes: () => 0,
      sealing: {
        name: this.settings.name,
        store: this.volume,
        onSealed: () => this.#restart(life),
      },
      onReplaced: () => {
        this.volume.isReplaced = true;
        this.crash();
      },
      onContradicted: (evidence) => {
        if (!this.mayBeContradicted) throw new ContradictionError(evidence);
        this.crash();
      },
      observers: [{ onStep: (before, after) => this.#events.onStep(this, before, after) }],
    });
    life.member = { node, storage, data };
    await new Promise<void>((resolve) => node.driver.restore(resolve));
    await node.listen(this.settings.machine, SIM_PORT);
    node.begin();
    assembleJoiner({
      ...around,
      ...plan,
      security: node.security,
      status: () => node.status(),
    }).start();
  }

  #open({ process, random }: Life, { disk, identity, snapshots: files }: MemberData) {
    const { scheduler, coverage } = this.#stage;
    const { name, initialCluster } = this.settings;
    const later = (done: () => void): void => void process.after(SYNC_MS, done);
    files.keepOnly(disk.snapshot.lastIncludedIndex, disk.snapshot.lastIncludedTerm);
    const storage = new SimStorage({
      disk,
      process,
      scheduler,
      coverage,
      random: random.fork("disk"),
      speed: () => CALM_DISK,
      onSyncStarted: () => undefined,
      onFailure: () => undefined,
    });
    const listed = new Map(initialCluster.map(({ id, address }) => [id, address]));
    const directory = new SimDirectory({
      storage,
      snapshots: new SimSnapshotStore({ files, current: () => disk.snapshot, later }),
      identity,
      addresses: listed.set(name, this.address),
      isFull: () => false,
      afterSync: later,
    });
    return { directory, storage };
  }

  #surroundings(life: Life) {
    const { process, random, bootId } = life;
    const { name, machine, initialCluster, autoReplaceMs } = this.settings;
    const record = (_fields: unknown, text = ""): void => {
      if (/to join:|joining:|was admitted/u.test(text)) life.joinObstacle = text;
      this.#stage.trace.record("log", machine, text);
    };
    return {
      nodeId: name,
      initialCluster,
      autoReplaceMs,
      identity: {
        clusterId: SIM_CLUSTER_ID,
        bootId,
        softwareVersion: "simulated",
        pid: this.#lives,
        address: this.address,
        dataDirectory: `/${machine}`,
        electionTimeoutMs: ELECTION_TICKS * TICK_MS,
        heartbeatIntervalMs: HEARTBEAT_TICKS * TICK_MS,
      },
      port: PORT_LIMITS,
      stack: new SimStack(this.#stage.streams, machine, process),
      clock: process,
      random,
      log: { debug: () => undefined, info: record, warn: record },
    };
  }
}
