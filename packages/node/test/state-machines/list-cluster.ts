import assert from "node:assert/strict";
import {
  type ApplicationClient,
  defineStateMachine,
  type QuorateClient,
  RefusalError,
} from "@quorate/client/lib";
import { Deployment, type DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { NODE_DEFAULTS } from "../../../sim/src/machine/node-settings.ts";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";
import { LOAD, loadSimMachine } from "../../../sim/src/state-machines/sim-handler-processes.ts";
import type { Scene } from "../applications/scene.ts";

/** What a member's module says when the member starts. */
interface Module {
  /** Stands for a member of 0.8 with `defineApplication`, which logs and runs the calls. */
  readonly logsCalls?: boolean;
  /** `add` appends it to each item, so it shows which code has run. */
  readonly suffix?: string;
  /** The command `ring` has a bug, or is missing. */
  readonly ring?: "throws" | "missing";
  readonly loadMs?: number | "exits" | "aborts";
}

const DURATIONS_MS: Readonly<Record<string, number | "aborts">> = {
  slow: 3000,
  endless: Infinity,
  fatal: "aborts",
};

/** One call of a context's function: its name, and its arguments. `throw` fails the command. */
export type Act = [name: string, ...args: unknown[]];

/** Timers that set one another, for times in the past. */
interface Relay {
  readonly offsetsMs: readonly number[];
  /** How much later each step is, besides its offset. */
  readonly stepMs?: number;
  readonly left: number;
  readonly step?: number;
  readonly fromMs?: number;
}

function defineList({ suffix = "", ring }: Module) {
  return defineStateMachine({ items: [] as string[] }, { keyPrefixes: ["list/"] })
    .command(ring === "missing" ? "rung" : "ring", String, ({ items }, item, { put, timeMs }) => {
      if (ring === "throws") throw new Error("a bug");
      if (item === "refused") throw new RefusalError("no");
      put(`list/${item}`, String(timeMs));
      return items.push(item);
    })
    .command(
      "act",
      (acts) => acts as Act[],
      (_state, acts, context) =>
        acts.map(([name, ...args]) => {
          if (name === "throw") throw new Error("a bug");
          if (name === "schedule") args[1] = context.timeMs + Number(args[1]);
          return (Reflect.get(context, name) as (...all: unknown[]) => unknown)(...args);
        }),
    )
    .command("add", String, ({ items }, item) => items.push(item + suffix))
    .command("fill", Number, ({ items }, sizeBytes) => items.push("x".repeat(sizeBytes)))
    .command("claim", Number, ({ items }, sizeBytes) => items.push("x".repeat(sizeBytes)), {
      allowWhenFull: true,
    })
    .command("hold", (state) => Reflect.set(state, "held", state.items), { allowWhenFull: true })
    .command("swap", Number, (state, sizeBytes) => {
      Reflect.deleteProperty(state, "held");
      state.items.push("x".repeat(sizeBytes));
    })
    .command("rewrite", Number, ({ items }, sizeBytes) => {
      items[0] = (items[0]?.[0] === "x" ? "y" : "x").repeat(sizeBytes);
    })
    .command("release", (state) => void Reflect.deleteProperty(state, "held"))
    .command("echo", String, (_state, text) => text)
    .command("slow", ({ items }) => items.push("slow"))
    .command("endless", ({ items }) => items.push("endless"))
    .command("fatal", ({ items }) => items.push("fatal"))
    .command("risky", String, () => true)
    .command("point", String, (state, key, { put }) => {
      // Both objects stay in the state, although the one that is replaced seems removed.
      const twins = (Reflect.get(state, "twins") ?? [[key.padEnd(200)], [key.padEnd(200)]]) as [];
      Object.assign(state, {
        twins,
        held: twins.find((one) => one !== Reflect.get(state, "held")),
      });
      put(`list/${key}`, "x".repeat(1000));
    })
    .command("again", Number, (_state, atMs, { schedule }) =>
      schedule("again", atMs, "again", atMs),
    )
    .command(
      "relay",
      (input) => input as Relay,
      ({ items }, relay, { schedule, timeMs }) => {
        const { offsetsMs, stepMs = 0, left, step = 0, fromMs = timeMs - 2000 } = relay;
        const atMs = fromMs + step * stepMs + (offsetsMs[step % offsetsMs.length] ?? 0);
        if (left === 0) items.push("relayed");
        else {
          schedule(`relay ${step}`, atMs, "relay", {
            offsetsMs,
            stepMs,
            left: left - 1,
            step: step + 1,
            fromMs,
          });
        }
      },
    )
    .command("drop", ({ items }) => void items.pop())
    .query("items", ({ items }) => items.map((item) => (item.length > 100 ? item.length : item)))
    .query("at", Number, ({ items }, position) => items[position])
    .query("risky", String, () => true)
    .query("endless", () => true);
}

/** Three members that keep a list, and a client. They are down at first, and take no snapshot by size. */
export class ListCluster extends Deployment {
  readonly client: QuorateClient;
  readonly list: ApplicationClient;
  /** By host. */
  readonly modules: Map<string, Module>;
  /** The calls that the handlers' processes have begun. */
  readonly begun: readonly string[];
  /** The host of each load of a whole state. */
  readonly loads: string[];
  readonly #scene: Scene;

  constructor(scene: Scene, options: Partial<DeploymentOptions> = {}) {
    const modules = new Map<string, Module>();
    const begun: string[] = [];
    const loads: string[] = [];
    super(scene, {
      name: "main",
      hosts: ["n1", "n2", "n3"],
      snapshots: { ...NODE_DEFAULTS.snapshots, logBytes: 2 ** 26, pieceMaxBytes: 2 ** 16 },
      createApplication: (boot) => {
        const module = modules.get(boot.settings.machine) ?? {};
        const application = defineList(module)();
        if (module.logsCalls === true) return application;
        return loadSimMachine(
          boot,
          () => application,
          (name, call) => {
            if (name === LOAD) loads.push(boot.settings.machine);
            else begun.push(name);
            if (name === "risky" && Buffer.from(call ?? []).includes("fatal")) return "aborts";
            return (name === LOAD ? module.loadMs : DURATIONS_MS[name]) ?? 1;
          },
        );
      },
      ...options,
    });
    this.#scene = scene;
    this.modules = modules;
    this.begun = begun;
    this.loads = loads;
    this.client = scene.program("app", { endpoints: this.endpoints, timeoutMs: 30_000 }).client;
    this.list = this.client.application();
  }

  get logKinds(): unknown[] {
    return this.servers.map((server) => server.status()?.stateMachineLog);
  }

  node(host: string): SimNode {
    return this.servers.find((server) => server.host === host) ?? assert.fail(host);
  }

  apply(name: string, input?: unknown): Promise<unknown> {
    return this.#scene.until(this.list.apply(name, input), 31_000);
  }

  /** Runs these calls of the context in one command. A timer's time is relative to the command's. */
  act(...acts: Act[]): Promise<unknown> {
    return this.apply("act", acts);
  }

  async restart(hosts: readonly string[], module: Module = {}): Promise<void> {
    for (const host of hosts) {
      this.modules.set(host, module);
      this.node(host).crash();
      this.node(host).start();
    }
    assert.ok(await this.#scene.runUntil(() => this.leader !== null, 10_000));
    await this.#scene.runFor(1000);
  }

  /** Asks every member. A long item is given by its length. */
  async assertItems(expected: readonly (string | number)[]): Promise<void> {
    for (const endpoint of this.endpoints) {
      const items = await this.#scene.until(this.list.query("items", undefined, { endpoint }));
      assert.deepEqual({ endpoint, items }, { endpoint, items: expected });
    }
  }
}
