import {
  assembleJoiner,
  assembleWaitingNode,
} from "@quorate/node/internal/founding/founding-assembly";
import type { WaitingNode } from "@quorate/node/internal/founding/waiting-node";
import { ContradictionError } from "@quorate/node/internal/raft/index";
import { RecoveryBackupWriter } from "@quorate/node/internal/recovery/recovery-backup-writer";
import { SealedNode } from "@quorate/node/internal/recovery/sealed-node";
import { PortSecurity } from "@quorate/node/internal/security/port-security";
import { PORT_LIMITS } from "@quorate/node/internal/server/assembly-options";
import { SIM_PORT, createProcessContext } from "../network/sim-fabric.ts";
import type { MemberData, SimVolume } from "../disk/sim-volume.ts";
import type { AutoJoinHooks } from "../network/sim-fabric.ts";
import type { BootContext } from "./node-settings.ts";

const DISK_SYNC_MS = 1;

interface Machine {
  readonly volume: SimVolume;
  /**
   * Whether the scenario expects this node to discover that its log has diverged from its peers'
   * logs. If true, that discovery makes the node exit. If false, it fails the simulation.
   */
  readonly expectsLogDivergence: boolean;
  start(): void;
}

/**
 * Simulates the `auto-join` setting for one process. With that setting, a node bootstraps a cluster
 * or joins one by itself, and can take part in `quorate recover`.
 */
export class AutoJoin {
  waitingNode: WaitingNode | null = null;
  /** The process's latest log message about joining the cluster. */
  lastJoinLog = "";
  readonly #machine: Machine;
  readonly #boot: BootContext;

  constructor(machine: Machine, boot: BootContext) {
    this.#machine = machine;
    this.#boot = boot;
  }

  /**
   * Runs the production `WaitingNode`, the server that runs while a node is not yet a cluster
   * member. Returns once the node has joined and stored its data on the simulated volume, or the
   * process has died.
   */
  async runUntilMember(): Promise<void> {
    const { settings, process, isAlive } = this.#boot;
    while (isAlive() && this.#machine.volume.member === null) {
      const { volume } = this.#machine;
      const context = this.#createContext();
      const plaintextOptions = {
        clusterId: context.identity.clusterId,
        tls: null,
        isSecure: false,
      };
      const security = new PortSecurity({ ...context, ...plaintextOptions });
      volume.stage.waitForSync = () =>
        new Promise((resolve) => process.after(DISK_SYNC_MS, resolve));
      const sealedNode = this.#createSealedNode(volume);
      const waiting = assembleWaitingNode({ ...context, sealedNode, security, directory: volume });
      this.waitingNode = waiting.node;
      if (!isAlive()) return;
      const listener = await waiting.listen(settings.machine, SIM_PORT);
      await waiting.node.run();
      if (isAlive()) await listener.close();
    }
  }

  /** Creates the options and callbacks that `auto-join` adds to a node that is already a member. */
  createHooks({ plan }: MemberData): AutoJoinHooks {
    const { settings, exit } = this.#boot;
    const { volume } = this.#machine;
    const context = this.#createContext();
    return {
      options: {
        log: context.log,
        portLimits: context.port,
        sealing: { name: settings.name, store: volume, onSealed: () => this.#restart() },
        onClusterReplaced: () => {
          volume.isSuperseded = true;
          exit();
        },
        onCommittedLogConflict: (evidence) => {
          if (!this.#machine.expectsLogDivergence) throw new ContradictionError(evidence);
          exit();
        },
      },
      onStarted: (node) => {
        const { security } = node;
        assembleJoiner({ ...context, ...plan, security, status: () => node.status() }).start();
      },
    };
  }

  /**
   * Creates the component that answers `quorate recover` on a sealed node: a node whose log and
   * snapshot (`sealedData`) were frozen for a recovery. Returns undefined if the node is not
   * sealed.
   *
   * `stage` is the volume's staging area for restores. Only its simulated sync delay is used here.
   */
  #createSealedNode({ sealedData, stage }: SimVolume): SealedNode | undefined {
    if (sealedData === null) return undefined;
    const { clock, log } = this.#createContext();
    sealedData.waitForSync = stage.waitForSync;
    const wallMs = (): number => Math.round(clock.nowMs());
    const backupWriter = new RecoveryBackupWriter({
      sealedData,
      application: null,
      clock,
      log,
      wallMs,
    });
    return new SealedNode({ sealedData, backupWriter, log, onUnsealed: () => this.#restart() });
  }

  /**
   * Exits the simulated process and starts a new one. A real node restarts within the same process,
   * but keeps no in-memory state, so the effect is the same.
   */
  #restart(): void {
    this.#boot.process.after(DISK_SYNC_MS, () => {
      this.#boot.exit();
      this.#machine.start();
    });
  }

  #createContext() {
    const { world, settings, random } = this.#boot;
    const { name, machine, initialCluster, autoReplaceMs } = settings;
    const recordLogLine = (_fields: unknown, text = ""): void => {
      if (/to join:|joining:|was admitted/u.test(text)) this.lastJoinLog = text;
      world.trace.record("log", machine, text);
    };
    const log = { debug: () => undefined, info: recordLogLine, warn: recordLogLine };
    const nodeOptions = {
      nodeId: name,
      initialCluster,
      autoReplaceMs,
      port: PORT_LIMITS,
      random,
      log,
    };
    return { ...createProcessContext(this.#boot), ...nodeOptions };
  }
}
