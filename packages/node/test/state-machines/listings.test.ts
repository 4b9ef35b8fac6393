/* What an operator can see of a state machine. */
import assert from "node:assert/strict";
import { inflateRawSync } from "node:zlib";
import { readListingPage } from "@quorate/client/lib";
import { type ListingReply, readCallName } from "@quorate/wire";
import { type Act, ListCluster } from "./list-cluster.ts";
import { type Scene, test } from "../applications/scene.ts";

const HOSTS = ["n1", "n2", "n3"];
const ring = (id: string, afterMs: number): Act => ["schedule", id, afterMs, "ring", id];

async function start(scene: Scene) {
  const cluster = new ListCluster(scene);
  await scene.start(cluster);
  const readPage = async (
    listingId: string,
    pageNumber: number,
    prefix?: string,
  ): Promise<ListingReply> => {
    const subject = prefix === undefined ? "state" : "timers";
    for (; ; await scene.runFor(25)) {
      const fields = { listingId, pageNumber, subject, selector: prefix ?? "" } as const;
      const reply = await scene.until(readListingPage(cluster.client, fields));
      if (reply.page !== null) return reply;
    }
  };
  return { cluster, readPage };
}

const textOf = ({ page }: ListingReply): string => inflateRawSync(page ?? "").toString();

test("listings: timers are in running order, and have the last error for as long as they fail", async (scene) => {
  const { cluster, readPage } = await start(scene);
  const listTimers = async (prefix: string): Promise<unknown[]> =>
    textOf(await readPage("a", 0, prefix))
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as { id: string; call: string; lastError: unknown })
      .map(({ id, call, lastError }) => [id, readCallName(Buffer.from(call, "base64")), lastError]);
  assert.deepEqual(await listTimers(""), []);
  await cluster.restart(HOSTS, { ring: "throws" });
  await cluster.act(ring("t/z", 90_000), ring("t/a", 90_000), ring("t/bad", 0), ring("other", 0));
  await scene.runFor(500);
  assert.deepEqual(await listTimers("t/"), [
    ["t/bad", "ring", "Error: a bug"],
    ["t/z", "ring", null],
    ["t/a", "ring", null],
  ]);
  await cluster.act(ring("t/bad", 60_000));
  assert.deepEqual(await listTimers("t/b"), [["t/bad", "ring", null]]);
});

test("listings: the pages are of one state, hold up no command, and end with their leader", async (scene) => {
  const { cluster, readPage } = await start(scene);
  await cluster.apply("fill", 300_000);
  const first = await readPage("a", 0);
  await readPage("b", 0);
  await cluster.apply("add", "later");
  const last = await readPage("a", 1);
  assert.deepEqual([first.isLast, last.isLast], [false, true]);
  assert.deepEqual(JSON.parse(textOf(first) + textOf(last)), { items: ["x".repeat(300_000)] });
  await assert.rejects(readPage("a", 1), /listing is gone/u);
  cluster.leader?.crash();
  await assert.rejects(readPage("b", 1), /leader has changed/u);
  const again = textOf(await readPage("b", 0)) + textOf(await readPage("b", 1));
  assert.match(again, /"later"/u);
});

test("listings: the leader keeps only a few unread ones, and none for long", async (scene) => {
  const { cluster, readPage } = await start(scene);
  await cluster.apply("fill", 300_000);
  for (const id of ["a", "b", "c", "d", "e"]) await readPage(id, 0);
  await assert.rejects(readPage("a", 1), /listing is gone/u);
  assert.equal((await readPage("b", 1)).isLast, true);
  await scene.runFor(600_000);
  await assert.rejects(readPage("e", 1), /listing is gone/u);
});

test("a follower whose new module lacks a timer's command says so before it leads, and until the timer is gone", async (scene) => {
  const { cluster } = await start(scene);
  await cluster.act(ring("a", 90_000));
  const host = HOSTS.find((one) => one !== cluster.leader?.host) ?? assert.fail();
  const missingAt = (one: string) =>
    cluster.node(one).status()?.stateMachineActivity?.missingCommands;
  await cluster.restart([host], { ring: "missing" });
  assert.deepEqual(
    HOSTS.map(missingAt),
    HOSTS.map((one) => (one === host ? ["ring"] : undefined)),
  );
  await cluster.act(["cancel", "a"]);
  await scene.runFor(500);
  assert.equal(missingAt(host), undefined);
});

test("the history names a timer as the author of its keys, also after a snapshot, and no client can pass for one", async (scene) => {
  const { cluster } = await start(scene);
  await cluster.act(ring("timed", 0));
  await cluster.apply("ring", "sent");
  await scene.until(cluster.client.apply("ring (timer forged)"));
  await scene.runFor(500);
  for (const server of cluster.servers) server.servingNode?.assembly.driver.takeSnapshot();
  await scene.runFor(1000);
  await cluster.restart(HOSTS);
  const readAuthors = async (): Promise<unknown[]> => {
    const authors = [];
    for await (const { key, user } of cluster.client.history({ prefix: "list/" })) {
      authors.push(`${Buffer.from(key).toString()} ${user}`);
    }
    return authors.toSorted();
  };
  assert.deepEqual(await scene.until(readAuthors()), ["list/sent null", "list/timed (timer)"]);
});
