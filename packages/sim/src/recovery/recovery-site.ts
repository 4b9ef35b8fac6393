import type { NodeStatus } from "@quorate/wire";
import { clientHello } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { initCluster } from "@quorate/wire/founding";
import { Dialer } from "@quorate/wire/net";
import { SeededRandom } from "@quorate/wire/random";
import type { RecoveryTarget } from "@quorate/wire/recovery";
import { applyRecovery, planRecovery, RecoveryError } from "@quorate/wire/recovery";
import { Stage } from "../machine/stage.ts";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { settled, SimProgram } from "../clients/sim-program.ts";
import { SimHost } from "../founding/sim-host.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { SimStack } from "../network/sim-stack.ts";
import { RecoveryChecks } from "./recovery-checks.ts";

const WAIT_MAX_MS = 120_000;
const COMMAND_TIMEOUT_MS = 6000;
const START_WALL_MS = 1.9e12;

/** A command on a machine of its own. */
export interface SimCommand {
  readonly machine: string;
  readonly kill: () => void;
  /** Null while it runs, and if it was killed. */
  outcome: "ok" | RecoveryError | null;
}

/** Hosts with `auto-join`, writers, and operators who run the real `quorate recover`. */
export class RecoverySite {
  readonly stage: Stage;
  readonly hosts: readonly SimHost[];
  readonly checks: RecoveryChecks = new RecoveryChecks();
  /** Called after each durable step of a recovery on a node, and before it can reply. */
  onWritten: (host: SimHost) => void = () => undefined;
  isWriting = true;
  #machines = 0;

  constructor(seed: number, size: number, onEvent: ((line: string) => void) | null = null) {
    this.stage = new Stage(new SeededRandom(`recovery ${seed}`), onEvent);
    const names = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    const initialCluster = names.map((id) => ({ id, address: simAddress(id) }));
    const settings = { initialCluster, autoReplaceMs: 3000 };
    this.hosts = names.map(
      (name) =>
        new SimHost(
          this.stage,
          { ...settings, name, machine: name },
          {
            onWritten: (host) => {
              this.checks.written(host.volume);
              this.onWritten(host);
            },
            onStep: (_host, _before, { role, origin }) => {
              if (role === "leader" && origin !== null) this.checks.leads(origin);
            },
          },
        ),
    );
  }

  async found(): Promise<void> {
    for (const host of this.hosts) host.start();
    await this.finished(this.command((target) => initCluster({ ...target, timeoutMs: 30_000 })));
  }

  /** Starts a client that writes a new key every `intervalMs`. */
  addWriter(intervalMs: number): void {
    const program = this.program(this.hosts);
    const writer = this.#machines;
    program.run(async () => {
      for (let count = 0; this.isWriting; count++) {
        const key = `key/${writer}/${count};`;
        const result = await settled(program.client.put(key, "x".repeat(100)));
        if (!(result instanceof RequestError)) this.checks.acknowledged(key);
        await program.sleep(intervalMs);
      }
    });
  }

  program(hosts: readonly SimHost[]): SimProgram {
    const name = `client${(this.#machines += 1)}`;
    const options = { endpoints: hosts.map(({ address }) => address), timeoutMs: 2000 };
    return new SimProgram(name, this.stage, this.stage.random.fork(name), options);
  }

  command(run: (target: RecoveryTarget) => Promise<unknown>): SimCommand {
    const { scheduler, streams, trace, promises } = this.stage;
    const machine = `operator${(this.#machines += 1)}`;
    const process = new SimProcess(scheduler, 1, () => undefined);
    const stack = new SimStack(streams, machine, process);
    const kill = (): void => {
      process.kill();
      streams.down(machine, true);
    };
    const command: SimCommand = { machine, kill, outcome: null };
    const caller = { stack, dialer: new Dialer({ stack }), hello: clientHello(machine, machine) };
    const endpoints = this.hosts.map(({ address }) => address);
    const finish = async (): Promise<void> => {
      try {
        await run({ ...caller, endpoints, timeoutMs: COMMAND_TIMEOUT_MS });
        command.outcome = "ok";
      } catch (error) {
        if (error instanceof RecoveryError) command.outcome = error;
        else promises.failed(error);
      }
      trace.record("command ends", machine, String(command.outcome));
    };
    process.after(0, () => void finish());
    return command;
  }

  /** An operator who applies whatever plan is printed, after thinking for `thinkMs`. */
  recover(thinkMs = 0, onApply: () => void = () => undefined): SimCommand {
    return this.command(async (target) => {
      const { plan } = await planRecovery(target);
      await new Promise<void>((resolve) => target.stack.after(thinkMs, resolve));
      onApply();
      const wallMs = (): number => START_WALL_MS + this.stage.nowMs;
      await applyRecovery({ ...target, planId: plan.id, lost: plan.lost, wallMs });
    });
  }

  async finished(command: SimCommand): Promise<"ok" | RecoveryError | null> {
    await this.until("a command returns", () => command.outcome !== null);
    return command.outcome;
  }

  /** The hosts among these that lead, and their statuses. */
  leaders(hosts: readonly SimHost[] = this.hosts): { host: SimHost; status: NodeStatus }[] {
    return hosts.flatMap((host) => {
      const status = host.status();
      return status?.role === "leader" ? [{ host, status }] : [];
    });
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const endMs = this.stage.nowMs + WAIT_MAX_MS;
    while (!isDone()) {
      requireInvariant(this.stage.nowMs < endMs, "Liveness", () => {
        const states = this.hosts.map(
          (host) =>
            `${host.settings.name} ${host.status()?.role ?? host.waiting()?.text ?? "down"}`,
        );
        return [`never happened: ${what}`, ...states].join("\n");
      });
      await this.stage.runFor(100);
    }
  }
}
