import assert from "node:assert/strict";
import { test as nodeTest } from "node:test";
import type { QuorateClientOptions } from "@quorate/client/lib";
import { SeededRandom } from "@quorate/wire/random";
import type { DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { Deployment } from "../../../sim/src/applications/deployment.ts";
import { Testbed } from "../../../sim/src/machine/testbed.ts";
import { runExclusively } from "../../../sim/src/campaign/guarded-run.ts";
import { SimProgram } from "../../../sim/src/clients/sim-program.ts";

/** Real nodes and real clients in simulated time, steered by a test. */
export class Scene extends Testbed {
  /** A running cluster that has begun its first epoch. */
  async cluster(options: Partial<DeploymentOptions> = {}): Promise<Deployment> {
    const cluster = new Deployment(this, { name: "main", hosts: ["n1", "n2", "n3"], ...options });
    await this.start(cluster);
    return cluster;
  }

  async start(cluster: Deployment): Promise<void> {
    cluster.start();
    assert.ok(await this.runUntil(() => cluster.leader !== null, 10_000));
    await this.runFor(500);
  }

  program(name: string, options: QuorateClientOptions): SimProgram {
    return new SimProgram(name, this, this.random.fork(name), options);
  }

  /** Lets time pass until the promise is settled. */
  async until<T>(promise: Promise<T>, limitMs = 10_000): Promise<T> {
    let isSettled = false;
    const settle = () => (isSettled = true);
    promise.then(settle, settle);
    assert.ok(await this.runUntil(() => isSettled, limitMs), `not settled within ${limitMs} ms`);
    return await promise;
  }
}

/** A test that runs in a simulation. Its title is the random seed. */
export function test(title: string, play: (scene: Scene) => Promise<void>): void {
  nodeTest(title, async () => {
    const scene = new Scene(new SeededRandom(title));
    await runExclusively(scene.promiseLoop, () => play(scene));
  });
}
