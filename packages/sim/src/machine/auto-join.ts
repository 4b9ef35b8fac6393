import { assembleJoiner, assembleWaiting } from "@quorate/node/internal/founding/founding-assembly";
import type { WaitingNode } from "@quorate/node/internal/founding/waiting-node";
import { ContradictionError } from "@quorate/node/internal/raft/index";
import { CopyWriter } from "@quorate/node/internal/recovery/copy-writer";
import { SealedNode } from "@quorate/node/internal/recovery/sealed-node";
import { PortSecurity } from "@quorate/node/internal/security/port-security";
import { PORT_LIMITS } from "@quorate/node/internal/server/assembly-options";
import { SIM_PORT, surroundingsOf } from "../network/sim-fabric.ts";
import type { MemberData, SimVolume } from "../disk/sim-volume.ts";
import type { JoiningParts } from "../network/sim-fabric.ts";
import type { Boot } from "./node-settings.ts";

const SYNC_MS = 1;

interface Machine {
  readonly volume: SimVolume;
  readonly mayBeContradicted: boolean;
  start(): void;
}

/** What a process with `auto-join` does besides being a member: it founds, joins and is recovered. */
export class AutoJoin {
  waiting: WaitingNode | null = null;
  /** What the process has last logged about its join. */
  obstacle = "";
  readonly #machine: Machine;
  readonly #boot: Boot;

  constructor(machine: Machine, boot: Boot) {
    this.#machine = machine;
    this.#boot = boot;
  }

  /** Runs the real waiting node until the machine's volume has a member's data, or the process dies. */
  async wait(): Promise<void> {
    const { settings, process, isAlive } = this.#boot;
    while (isAlive() && this.#machine.volume.member === null) {
      const { volume } = this.#machine;
      const around = this.#surroundings();
      const plaintext = { clusterId: around.identity.clusterId, tls: null, isSecure: false };
      const security = new PortSecurity({ ...around, ...plaintext });
      volume.stage.afterSync = () => new Promise((resolve) => process.after(SYNC_MS, resolve));
      const sealed = this.#sealedNode(volume);
      const waiting = assembleWaiting({ ...around, sealed, security, directory: volume });
      this.waiting = waiting.node;
      if (!isAlive()) return;
      const listener = await waiting.listen(settings.machine, SIM_PORT);
      await waiting.node.run();
      if (isAlive()) await listener.close();
    }
  }

  partsOf({ plan }: MemberData): JoiningParts {
    const { settings, exit } = this.#boot;
    const { volume } = this.#machine;
    const around = this.#surroundings();
    return {
      options: {
        log: around.log,
        port: around.port,
        sealing: { name: settings.name, store: volume, onSealed: () => this.#restart() },
        onReplaced: () => {
          volume.isReplaced = true;
          exit();
        },
        onContradicted: (evidence) => {
          if (!this.#machine.mayBeContradicted) throw new ContradictionError(evidence);
          exit();
        },
      },
      onBegun: (node) => {
        const { security } = node;
        assembleJoiner({ ...around, ...plan, security, status: () => node.status() }).start();
      },
    };
  }

  #sealedNode({ kept, stage }: SimVolume): SealedNode | undefined {
    if (kept === null) return undefined;
    const { clock, log } = this.#surroundings();
    kept.afterSync = stage.afterSync;
    const wallMs = (): number => Math.round(clock.nowMs());
    const copy = new CopyWriter({ kept, application: null, clock, log, wallMs });
    return new SealedNode({ kept, copy, log, onUnsealed: () => this.#restart() });
  }

  /** A real node stays in its process, but shares nothing with its previous life either. */
  #restart(): void {
    this.#boot.process.after(SYNC_MS, () => {
      this.#boot.exit();
      this.#machine.start();
    });
  }

  #surroundings() {
    const { world, settings, random } = this.#boot;
    const { name, machine, initialCluster, autoReplaceMs } = settings;
    const record = (_fields: unknown, text = ""): void => {
      if (/to join:|joining:|was admitted/u.test(text)) this.obstacle = text;
      world.trace.record("log", machine, text);
    };
    const log = { debug: () => undefined, info: record, warn: record };
    const own = { nodeId: name, initialCluster, autoReplaceMs, port: PORT_LIMITS, random, log };
    return { ...surroundingsOf(this.#boot), ...own };
  }
}
