/** Fills a cluster with items of one generated shape, and puts it through all that needs memory. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type QuorateClient, RequestError } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";
import {
  describeShape,
  generateShapes,
} from "../../packages/node/test/handlers/generated-shapes.ts";
import { measureShapes } from "../../packages/node/test/handlers/measure-shapes.ts";
import { countValues, type Shape } from "../../packages/node/test/handlers/shapes-machine.ts";
import { report } from "../deploy/terminal.ts";
import type { LimitedCluster } from "./limited-cluster.ts";

const MODULE = `import { defineStateMachine } from "${import.meta.resolve("../../dist/client.js")}";
import { defineShapes } from "${import.meta.resolve("../../packages/node/test/handlers/shapes-machine.ts")}";
export default defineShapes(defineStateMachine);`;
const SHAPE_COUNT = 300;
const VALUES_PER_COMMAND = 10_000;
const NOTE = "x".repeat(50_000);

/** Writes the module, and returns the daemons' flags. A short log makes a member that was down need a snapshot. */
export function prepareShapes(folder: string): string[] {
  const path = join(folder, "shapes.mjs");
  writeFileSync(path, MODULE);
  return [`--app=${path}`, "--snapshot-log-bytes=4000000", "--trailing-entries=1"];
}

/** False if the write was refused for lack of room. Any other error, such as a timeout, fails the proof. */
export async function fits(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (error instanceof RequestError && error.message.includes("store-max-bytes")) return false;
    throw error;
  }
}

export async function worstShapes(seed: number): Promise<Shape[]> {
  const measured = measureShapes(await generateShapes(SHAPE_COUNT, seed));
  const worst = measured.slice(0, 3);
  const lines = worst.map(({ shape, factor }) => `${factor.toFixed(1)} (${describeShape(shape)})`);
  report("ok", `of ${measured.length} shapes, the largest factors are ${lines.join(", ")}`);
  return worst.map(({ shape }) => shape);
}

export async function proveShape(
  cluster: LimitedCluster,
  client: QuorateClient,
  shape: Shape,
): Promise<void> {
  const app = client.application();
  const daemons = cluster.nodes.map(({ daemon }) => daemon);
  const input = { shape, count: Math.ceil(VALUES_PER_COMMAND / countValues(shape)) };
  let [count, peakMib] = [0, 0];
  // This makes every member hold a copy for queries, and shows that the limit has killed none.
  const checkMembers = async (): Promise<void> => {
    for (const { native: endpoint, daemon } of cluster.nodes) {
      await until(
        `a leader at ${endpoint}`,
        async () => (await client.status(endpoint)).leaderId !== null,
      );
      assert.equal(await app.query("count", undefined, { endpoint, timeoutMs: 30_000 }), count);
      const status = readFileSync(`/proc/${daemon.pid}/status`, "utf8");
      peakMib = Math.max(peakMib, Number(/VmHWM:\s*(?<kib>\d+)/u.exec(status)?.[1]) >>> 10);
    }
  };
  await app.apply("note", NOTE);
  await checkMembers();
  while (await fits(app.apply("add", input))) {
    count += input.count;
    await fits(app.apply("finish", input));
  }
  await checkMembers();

  const { nodeId, lastLogIndex } = await cluster.leaderStatus();
  const leader = daemons.find(({ id }) => id === nodeId) ?? assert.fail(nodeId);
  await leader.terminate();
  // Rewriting a text causes merges, and then a snapshot.
  for (const { native, daemon } of cluster.nodes) {
    while (daemon !== leader && (await client.status(native)).snapshotIndex <= lastLogIndex + 10) {
      await app.apply("note", NOTE);
    }
  }
  leader.launch();
  await leader.waitForLog(({ msg }) => String(msg).startsWith("installed the leader's snapshot"));
  await checkMembers();

  await Promise.all(daemons.map((daemon) => daemon.terminate()));
  for (const daemon of daemons) daemon.launch();
  await Promise.all(daemons.map((daemon) => daemon.waitUntilReady()));
  await checkMembers();
  const fullCount = count;
  const { stateMachineBytes, stateMachineMaxBytes } = await cluster.leaderStatus();
  while (count > 0) {
    count = (await app.apply("remove", input.count, { timeoutMs: 30_000 })) as number;
  }
  await client.put("k", "v", { timeoutMs: 60_000 });
  await checkMembers();
  for (const { id, output } of daemons) {
    assert.doesNotMatch(output, /cannot be merged|could not be loaded/u, id);
  }
  const percent = Math.round((100 * Number(stateMachineBytes)) / Number(stateMachineMaxBytes));
  report(
    "ok",
    `${describeShape(shape)}: ${fullCount} items, ${percent} % of the limit; a node took up to ${peakMib} MiB`,
  );
}
