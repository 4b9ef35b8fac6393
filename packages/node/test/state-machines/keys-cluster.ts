import assert from "node:assert/strict";
import { defineStateMachine } from "@quorate/client/lib";
import type { SeededRandom } from "@quorate/wire/random";
import type { DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { loadSimMachine } from "../../../sim/src/state-machines/sim-handler-processes.ts";
import type { Scene } from "../applications/scene.ts";

/** One call of a context's function: its name, and its arguments. */
export type Step = [name: string, ...args: unknown[]];

export const SLOW_MS = 3000;

function runSteps(_state: unknown, steps: Step[], context: object): string[] {
  return steps.map(([name, ...args]) => {
    const result = (Reflect.get(context, name) as (...all: unknown[]) => unknown)(...args);
    return name === "range" ? [...(result as [string, Buffer][])].join(" ") : String(result);
  });
}

const asSteps = (steps: unknown): Step[] => steps as Step[];

export const keysMachine = defineStateMachine({}, { keyPrefixes: ["k/"] })
  .command("steps", asSteps, runSteps)
  .command("slow", asSteps, runSteps)
  .command("count", String, (_state, key, { get, put }) => {
    const count = (get(key, Number) ?? 0) + 1;
    put(key, String(count));
    return count;
  })
  .query("steps", asSteps, runSteps)
  .query("isGone", String, (_state, key, { get }) => (get(key) === undefined ? true : null))
  .query("value", String, (_state, key, { get }) => get(key)?.toString());

/** Members whose handlers do to keys whatever their caller says. The command `slow` takes long. */
export async function startKeysCluster(scene: Scene, options: Partial<DeploymentOptions> = {}) {
  const begun: string[] = [];
  const cluster = await scene.cluster({
    createApplication: (boot) =>
      loadSimMachine(
        boot,
        keysMachine,
        (name) => (begun.push(name), name === "slow" ? SLOW_MS : 0.05),
      ),
    ...options,
  });
  const connect = (name: string) =>
    scene.program(name, { endpoints: cluster.endpoints, timeoutMs: 30_000 }).client;
  const client = connect("app");
  const app = client.application<typeof keysMachine>();
  const run = (...steps: Step[]) => scene.until(app.apply("steps", steps), 31_000);
  const read = async (key: string) => (await scene.until(client.get(key))).found?.text();
  const leader = () => cluster.leader?.servingNode?.assembly ?? assert.fail("no leader");
  await run();
  return { cluster, client, app, run, read, connect, leader, begun };
}

/** Draws a command's steps, applies them to `model`, and returns them with their results. */
export function drawSteps(random: SeededRandom, model: Map<string, string>): [Step[], string[]] {
  const key = (): string => `k/${random.pick(["a", "é", "a/"])}${random.below(80)}`;
  const steps = Array.from({ length: 1 + random.below(12) }, (): [Step, string] => {
    const [kind, one, value] = [random.below(10), key(), `v${random.below(1000)}é`];
    if (kind < 5) return [["put", one, value], (model.set(one, value), "undefined")];
    if (kind < 7) return [["delete", one], (model.delete(one), "undefined")];
    if (kind < 9) return [["get", one], String(model.get(one))];
    const [prefix, from, to] = [
      random.pick(["k/", "k/", "k/a"]),
      random.pick(["", one]),
      random.pick(["m", key()]),
    ];
    const order = random.pick(["ascend", "descend"]);
    const pairs = [...model]
      .filter(([k]) => k.startsWith(prefix) && k >= from && k < to)
      .toSorted(([x], [y]) => (x < y ? -1 : 1));
    return [
      ["range", { prefix, from, to, order }],
      (order === "descend" ? pairs.toReversed() : pairs).join(" "),
    ];
  });
  return [steps.map(([step]) => step), steps.map(([, result]) => result)];
}
