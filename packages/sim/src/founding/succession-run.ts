import { clientHello } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import type { InitOptions, UploadSource } from "@quorate/wire/founding";
import { initCluster, restoreCluster } from "@quorate/wire/founding";
import { Dialer } from "@quorate/wire/net";
import { SeededRandom } from "@quorate/wire/random";
import type { RecoveryTarget } from "@quorate/wire/recovery";
import { applyRecovery, planRecovery } from "@quorate/wire/recovery";
import { Stage } from "../machine/stage.ts";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { settled, SimProgram } from "../clients/sim-program.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { SimStack } from "../network/sim-stack.ts";
import { simBackup } from "./sim-backup.ts";
import { SimHost } from "./sim-host.ts";
import { SIM_REPLACE_MS } from "./sim-site.ts";
import type { SimVolume } from "../disk/sim-volume.ts";

const CLIENTS = 3;
const CHECK_INTERVAL_MS = 100;
const WAIT_MAX_MS = 120_000;
const START_WALL_MS = 1.9e12;

/** What happened in a run, so that a test can tell that it was not trivial. */
export interface SuccessionReport {
  /** Writes that a lineage acknowledged after its replacement had begun. */
  splitWrites: number;
  recoveries: number;
  /** Times that the old disks were put back in place of the successor's. */
  rollbacks: number;
  /** Members that stopped because they met a successor. */
  stopped: number;
  /** Times that a client moved to a later lineage. */
  moves: number;
}

export interface SuccessionOptions {
  /** A deliberate mistake, to prove that the checks notice it: the successor names no predecessor. */
  readonly forgetsOrigin?: boolean;
  readonly onEvent?: (line: string) => void;
}

/**
 * One seeded run in which some hosts are restored or recovered, once or twice, while the others keep
 * their data and later return. No member may talk to another lineage, and no client may go back to an earlier one.
 * In the end every old member has stopped, and every client uses the last lineage.
 *
 * @throws InvariantViolation
 */
export async function simulateSuccession(
  seed: number,
  options: SuccessionOptions = {},
): Promise<SuccessionReport> {
  const run = new SuccessionRun(seed, options);
  run.stage.promises.start();
  try {
    await run.play();
    return run.report;
  } finally {
    await run.stage.promises.stop();
  }
}

interface Client {
  readonly program: SimProgram;
  /** The position in the line of lineages of the one that last replied. */
  generation: number;
}

class SuccessionRun {
  readonly stage: Stage;
  readonly report: SuccessionReport = {
    splitWrites: 0,
    recoveries: 0,
    rollbacks: 0,
    stopped: 0,
    moves: 0,
  };
  readonly #options: SuccessionOptions;
  readonly #random: SeededRandom;
  readonly #hosts: SimHost[];
  readonly #clients: Client[] = [];
  /** The first revision of each lineage after the first, which tells who sent a reply. */
  readonly #firstRevisions: number[] = [];
  /** Disks that were taken out at a restore. */
  readonly #attic: (readonly [SimHost, SimVolume])[] = [];

  constructor(seed: number, options: SuccessionOptions) {
    this.stage = new Stage(new SeededRandom(`succession ${seed}`), options.onEvent);
    this.#options = options;
    this.#random = this.stage.random.fork("disasters");
    const names = Array.from({ length: seed % 3 === 0 ? 5 : 3 }, (_, at) => `n${at + 1}`);
    const initialCluster = names.map((id) => ({ id, address: simAddress(id) }));
    const settings = { initialCluster, autoReplaceMs: SIM_REPLACE_MS };
    const events = { onWritten: () => undefined, onStep: (host: SimHost) => checkPeers(host) };
    this.#hosts = names.map(
      (name) => new SimHost(this.stage, { ...settings, name, machine: name }, events),
    );
  }

  async play(): Promise<void> {
    for (const host of this.#hosts) host.start();
    await this.#operate("init", this.#hosts, initCluster);
    for (let at = 1; at <= CLIENTS; at++) this.#startClient(`client${at}`);
    await this.#untilWhole();
    for (let left = this.#random.between(1, 2); left > 0; left--) await this.#disaster();
    if (this.#attic.length === 0) return;
    const [host, volume] = this.#random.pick(this.#attic);
    host.swapDisk(volume);
    await this.#retire([host]);
  }

  async #disaster(): Promise<void> {
    const { stage } = this;
    const random = this.#random;
    // A client looks for a successor at the voters that it knows, and refreshes them every 5 s.
    if (this.#firstRevisions.length > 0) await stage.runFor(6000);
    const backup = this.#backUp();
    const hosts = random.shuffle(this.#hosts);
    const lost = hosts.splice(random.between(1, hosts.length - 1));
    const sides = [hosts, lost].map((side) => side.map(({ settings }) => settings.machine));
    const operator = `operator${this.#firstRevisions.length}`;
    stage.cut(operator, sides[1] ?? []);
    const heals = [
      ...lost.map(({ settings }) => stage.cut(settings.machine, sides[0] ?? [])),
      ...this.#clients.map(({ program }) => stage.cut(program.name, random.pick([...sides, []]))),
    ];
    for (const host of lost) if (random.chance(0.3)) host.crash(random.chance(0.5));
    const recovers =
      hosts.length < lost.length && random.chance(0.7) && backup.header.origin !== null;
    const before = recovers ? [] : hosts.map((host) => [host, host.swapDisk()] as const);
    for (const host of hosts) host.start();
    // A recovery is refused until a surviving leader has stepped down.
    if (recovers) await stage.runFor(2000);
    const wallMs = START_WALL_MS + Math.floor(stage.nowMs);
    this.#firstRevisions.push(wallMs * 1000);
    await this.#operate(operator, hosts, (options) =>
      recovers
        ? recover({ ...options, endpoints: hosts.map(({ address }) => address) }, wallMs)
        : restoreCluster({ ...options, backup, wallMs, ignoresInitialCluster: true }),
    );
    if (recovers) this.report.recoveries += 1;
    await stage.runFor(random.between(1000, 5000));
    if (!recovers && random.chance(0.6)) await this.#rollBack(before, heals.splice(0));
    for (const heal of random.shuffle(heals)) {
      heal();
      await stage.runFor(random.below(800));
    }
    this.#attic.push(...before);
    await this.#retire(lost);
  }

  /** For a while the old lineage is whole again, at all addresses, and the successor is down. */
  async #rollBack(before: readonly (readonly [SimHost, SimVolume])[], heals: (() => void)[]) {
    this.report.rollbacks += 1;
    const restored = before.map(([host, volume]) => [host, host.swapDisk(volume)] as const);
    for (const heal of heals) heal();
    for (const host of this.#hosts) host.start();
    await this.stage.runFor(8000);
    for (const [host, volume] of restored) host.swapDisk(volume);
    for (const [host] of restored) host.start();
  }

  /** These hosts have old data: they must stop by themselves, and join once they are wiped. */
  async #retire(hosts: readonly SimHost[]): Promise<void> {
    for (const host of hosts) host.start();
    await this.#until("every old member stops", () =>
      hosts.every(({ volume, isRunning }) => volume.isReplaced && !isRunning),
    );
    this.report.stopped += hosts.length;
    await this.#until("every client moves, however few members the successor has", () =>
      this.#clients.every(({ generation }) => generation === this.#firstRevisions.length),
    );
    for (const host of hosts) {
      host.swapDisk();
      host.start();
    }
    await this.#untilWhole();
  }

  #untilWhole(): Promise<void> {
    const hosts = this.#hosts;
    const isWhole = (host: SimHost): boolean => {
      const status = host.status();
      if (status === null || status.commitIndex < status.configurationIndex) return false;
      const { members, leaderId, origin = null } = status;
      // A joint configuration does not yet tolerate the next failure.
      if (members.some(({ incoming }) => incoming === true)) return false;
      const ids = hosts.map(({ volume }) => volume.member?.id);
      const voters = members.filter(({ id, role }) => role === "voter" && ids.includes(id));
      const isSettled = voters.length === hosts.length && members.length === hosts.length;
      return isSettled && leaderId !== null && origin !== null;
    };
    const isCurrent = ({ generation }: Client): boolean =>
      generation === this.#firstRevisions.length;
    return this.#until(
      "every host votes in the last lineage, and every client uses it",
      () => hosts.every(isWhole) && this.#clients.every(isCurrent),
    );
  }

  #backUp(): UploadSource {
    const { origin = null, replaces = [] } = this.#hosts[0]?.status() ?? {};
    const lineage = this.#options.forgetsOrigin === true ? { origin: null } : { origin, replaces };
    return simBackup({ key: "saved" }, lineage);
  }

  #startClient(name: string): void {
    const random = this.stage.random.fork(name);
    const addresses = random.shuffle(this.#hosts).map(({ address }) => address);
    const endpoints = addresses.slice(0, random.between(1, addresses.length));
    const program = new SimProgram(name, this.stage, random, { endpoints, timeoutMs: 2000 });
    const state: Client = { program, generation: -1 };
    this.#clients.push(state);
    program.run(async () => {
      let wasTold = false;
      for (;;) {
        const { client } = program;
        const isWrite = state.generation < 0 || random.chance(0.6);
        const reply = await settled<{ revision: number }>(
          isWrite ? client.put("key", name) : client.get("key", { consistency: "stale" }),
        );
        if (reply instanceof RequestError) {
          wasTold ||= reply.code === "historyChanged";
        } else {
          if (this.#replied(state, reply.revision, wasTold)) wasTold = false;
          if (isWrite && state.generation < this.#firstRevisions.length) this.report.splitWrites++;
        }
        await program.sleep(random.between(100, 600));
      }
    });
  }

  /** Returns whether the client has moved to a later lineage. */
  #replied(client: Client, revision: number, wasTold: boolean): boolean {
    const { program, generation: before } = client;
    const now = this.#firstRevisions.filter((first) => revision >= first).length;
    client.generation = now;
    if (before < 0 || now === before) return false;
    const move = `${program.name} went from lineage ${before} to ${now}`;
    requireInvariant(now > before, "One History", () => move);
    requireInvariant(wasTold, "One History", () => `${move} without historyChanged`);
    this.report.moves += 1;
    return true;
  }

  /** Runs a command for these hosts on a machine of its own. Its failure fails the run. */
  async #operate(
    machine: string,
    hosts: readonly SimHost[],
    command: (options: InitOptions) => Promise<unknown>,
  ): Promise<void> {
    const { scheduler, streams, promises } = this.stage;
    const process = new SimProcess(scheduler, 1, () => undefined);
    const stack = new SimStack(streams, machine, process);
    const members = hosts.map(({ settings, address }) => ({ id: settings.name, address }));
    const caller = { dialer: new Dialer({ stack }), stack, hello: clientHello(machine, machine) };
    const done: unknown[] = [];
    process.after(0, () => {
      command({ ...caller, endpoints: [], members, timeoutMs: 30_000 }).then(
        (result) => done.push(result),
        (error: unknown) => promises.failed(error),
      );
    });
    await this.#until(`${machine} ends`, () => done.length > 0);
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    const { stage } = this;
    const endMs = stage.nowMs + WAIT_MAX_MS;
    while (!isDone()) {
      requireInvariant(stage.nowMs < endMs, "Liveness", () => `never happened: ${what}`);
      await stage.runFor(CHECK_INTERVAL_MS);
    }
  }
}

async function recover(target: RecoveryTarget, wallMs: number): Promise<unknown> {
  const { plan } = await planRecovery(target);
  return await applyRecovery({ ...target, planId: plan.id, lost: plan.lost, wallMs: () => wallMs });
}

/** No open connection of a member may lead to a member of another lineage. */
function checkPeers(host: SimHost): void {
  const { origins, own } = host.connectedOrigins();
  const other = origins.find((origin) => own !== null && origin !== own);
  requireInvariant(
    other === undefined,
    "One History",
    () => `${host.settings.machine} of lineage ${own} is connected to a member of ${other}`,
  );
}
