import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeParts, PlanOverrides } from "@quorate/sim";
import { InvariantViolation, simulate, simulateCopies, simulateLateVolumes } from "@quorate/sim";
import { SeededRandom } from "@quorate/wire/random";
import { RaftCore } from "@quorate/node/internal/raft/index";
import { DivergentNoopCore, IgnoredCommitCore } from "../src/broken/broken-parts.ts";
import { simulateBootstrap } from "../src/founding/founding-run.ts";
import { simulateSuccession } from "../src/founding/succession-run.ts";
import { simulateRecovery } from "../src/recovery/recovery-run.ts";
import { Deployment } from "../src/applications/deployment.ts";
import { runExclusively } from "../src/campaign/guarded-run.ts";
import { Testbed } from "../src/machine/testbed.ts";
import { simulateDiskFault } from "../src/guards/guard-run.ts";

async function campaignRun(overrides: PlanOverrides, parts: NodeParts): Promise<void> {
  const { failure } = await simulate(1, {
    overrides: { ...overrides, sizes: { nodes: 3 } },
    parts,
  });
  if (failure !== null) throw new InvariantViolation(failure.invariant, failure.message);
}

const KINDS: Record<string, (parts: NodeParts) => Promise<unknown>> = {
  applications: (parts) => campaignRun({ applications: true }, parts),
  permissions: (parts) => campaignRun({ permissions: true }, parts),
  "etcd's API": (parts) => campaignRun({ etcd: true }, parts),
  "state machines": (parts) => campaignRun({ stateMachines: true }, parts),
  founding: (parts) => simulateBootstrap(1, null, false, parts),
  "late volumes": (parts) => simulateLateVolumes(1, null, parts),
  succession: (parts) => simulateSuccession(1, { parts }),
  copies: (parts) => simulateCopies(1, null, parts),
  "disk guards": (parts) => simulateDiskFault("foreignFile", 1, parts),
  recovery: (parts) => simulateRecovery(4, null, parts),
};

/** One bug that shows in a single step, and one that shows only between the nodes of a lineage. */
const BUGS = [
  [IgnoredCommitCore, "Rules Of A Step"],
  [DivergentNoopCore, "Log Matching"],
] as const;

for (const [kind, run] of Object.entries(KINDS)) {
  test(`simulations with ${kind} catch a planted Raft bug`, async () => {
    for (const [Broken, invariant] of BUGS) {
      const parts: NodeParts = {
        judgesSteps: true,
        createCore: (...given) => new Broken(...given),
      };
      await assert.rejects(run(parts), { invariant });
    }
  });
}

test("simulator: a restore may discard newer entries, but must not change the entries in the backup", async () => {
  let Core = RaftCore;
  const stage = new Testbed(new SeededRandom("fork"), null, {
    createCore: (...given) => new Core(...given),
  });
  const cluster = new Deployment(stage, { name: "main", hosts: ["n1"] });
  const run = (): Promise<void> =>
    runExclusively(stage.promiseLoop, async () => {
      cluster.start();
      assert.ok(await stage.runUntil(() => cluster.leader !== null, 5000));
      await stage.runFor(2000);
    });
  await run();
  const backup = cluster.stopAndBackUp();
  await run();
  cluster.restore(backup);
  await run();
  cluster.restore(backup);
  Core = DivergentNoopCore;
  await assert.rejects(run(), { invariant: "Committed Immutable" });
});
