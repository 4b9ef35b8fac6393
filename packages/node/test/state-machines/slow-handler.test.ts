/* Calls that wait behind a slow handler do not delay the store. */
import assert from "node:assert/strict";
import { op } from "@quorate/client/lib";
import type { DeploymentOptions } from "../../../sim/src/applications/deployment.ts";
import { ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const LARGE = "x".repeat(20_000);
/** Far less than the slow command takes. */
const PROMPT_MS = 500;

async function start(scene: Scene, options?: Partial<DeploymentOptions>): Promise<ListCluster> {
  const cluster = new ListCluster(scene, options);
  await scene.start(cluster);
  await cluster.apply("echo", "");
  return cluster;
}

function times<T>(length: number, create: (at: number) => T): T[] {
  return Array.from({ length }, (_, at) => create(at));
}

/** Each command returns the list's length. */
async function assertInOrder(scene: Scene, commands: Promise<unknown>[]): Promise<void> {
  assert.deepEqual(
    await scene.until(Promise.all(commands)),
    times(commands.length, (at) => at + 1),
  );
}

for (const [limit, count, item, sessions] of [
  ["the write window", 20, LARGE, true],
  ["their client's sessions", 400, "small", true],
  ["their connection", 600, "small", false],
] as const) {
  test(`slow handler: waiting commands keep their order, and do not fill ${limit}`, async (scene) => {
    const { endpoints, client: other } = await start(scene);
    const { client } = scene.program("busy", { endpoints, sessions, timeoutMs: 30_000 });
    const list = client.application();
    const commands = [list.apply("slow"), ...times(count, () => list.apply("add", item))];
    await scene.runFor(1000);
    const puts = [other.put("a", LARGE), ...times(100, () => client.put("b", "v"))];
    await scene.until(Promise.all(puts), PROMPT_MS);
    await assertInOrder(scene, commands);
  });
}

test("slow handler: a few commands among many puts do not stop every session", async (scene) => {
  const { client, list } = await start(scene);
  const commands = [list.apply("slow")];
  for (let round = 0; round < 8; round++) {
    await scene.until(Promise.all(times(64, () => client.put("k", "v"))), PROMPT_MS);
    commands.push(list.apply("add", "small"));
  }
  await assertInOrder(scene, commands);
});

test("slow handler: after large replies, waiting commands do not hold back expensive writes", async (scene) => {
  const cluster = await start(scene);
  const { client, list } = cluster;
  for (let count = 0; count < 20; count++) await cluster.apply("echo", LARGE.repeat(3));
  const commands = [list.apply("slow"), ...times(300, () => list.apply("add", "small"))];
  await scene.runFor(1000);
  await scene.until(client.txn({ success: times(100, (at) => op.put(`k${at}`, "v")) }), PROMPT_MS);
  await assertInOrder(scene, commands);
});

test("slow handler: waiting queries do not fill their connection", async (scene) => {
  const { client, list } = await start(scene, { hosts: ["n1"] });
  const queries = Promise.allSettled([
    list.query("endless"),
    ...times(600, () => list.query("items")),
  ]);
  await scene.runFor(1000);
  await scene.until(client.put("k", "v"), PROMPT_MS);
  await scene.until(queries, 31_000);
});

test("slow handler: commands that would exceed the memory budget stay unread, and none is refused", async (scene) => {
  const memoryBudgetBytes = 4 * 2 ** 20;
  const { endpoints, leader, client: other } = await start(scene, { memoryBudgetBytes });
  const budget = leader?.servingNode?.budget ?? assert.fail("no leader");
  const list = scene
    .program("busy", { endpoints, sessions: false, timeoutMs: 30_000 })
    .client.application();
  const commands = [list.apply("slow")];
  for (let round = 0; round < 40; round++) {
    commands.push(...times(50, () => list.apply("add", "x".repeat(300))));
    await scene.runFor(20);
  }
  assert.ok(budget.usedBytes < memoryBudgetBytes / 3, String(budget.usedBytes));
  await scene.until(other.put("k", LARGE), PROMPT_MS);
  await assertInOrder(scene, commands);
  assert.equal(budget.refusals.get("pending"), 0);
});
