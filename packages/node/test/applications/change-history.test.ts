import assert from "node:assert/strict";
import { runInNewContext } from "node:vm";
import type { HistoryChange, HistoryStream, KeySpace } from "@quorate/client/lib";
import { ALL_KEYS, op } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

async function listOf(stream: HistoryStream): Promise<HistoryChange[]> {
  const changes: HistoryChange[] = [];
  for await (const change of stream) changes.push(change);
  return changes;
}

async function linesOf(stream: HistoryStream): Promise<string[]> {
  const changes = await listOf(stream);
  return changes.map((change) => `${change.type} ${change.keyText()}=${change.text()}`);
}

async function fill(space: KeySpace, keys: readonly string[]): Promise<void> {
  for (let from = 0; from < keys.length; from += 100) {
    await space.txn({ success: keys.slice(from, from + 100).map((key) => op.put(key, "")) });
  }
}

async function clientIn(scene: Scene, hosts: readonly string[]) {
  const { endpoints } = await scene.cluster({ hosts });
  return scene.program("app", { endpoints }).client;
}

test("history: a key's changes are listed with timestamps, and revisionAt maps each timestamp to the change's revision", async (scene) => {
  const client = await clientIn(scene, ["n1", "n2", "n3"]);
  const writes = [() => client.put("a", "1"), () => client.put("b", "2"), () => client.delete("a")];
  for (const write of writes) {
    await scene.until<unknown>(write());
    await scene.runUntil(() => false, 2000);
  }
  const body = async (): Promise<void> => {
    assert.deepEqual(await linesOf(client.history("a")), ["delete a=", "put a=1"]);
    const oldest = client.history(ALL_KEYS, { order: "oldest", fromRevision: 2, limit: 1 });
    assert.deepEqual(await linesOf(oldest), ["put b=2"]);
    const changes = await listOf(client.history(ALL_KEYS, { order: "oldest" }));
    for (const { time, revision, user } of changes) {
      assert.ok(time !== null && user === null);
      assert.equal(await client.revisionAt(time), revision);
      const foreign = runInNewContext(`new Date(${time.getTime()})`);
      assert.equal(await client.revisionAt(foreign), revision);
      assert.equal(await client.revisionAt(new Date(time.getTime() - 1)), revision - 1);
    }
    await client.compact(3);
    const compacted = client.history(ALL_KEYS);
    assert.deepEqual(await linesOf(compacted), ["delete a=", "put b=2"]);
    assert.deepEqual([compacted.revision, compacted.compactRevision], [3, 3]);
    await assert.rejects(client.revisionAt(new Date(0)), {
      code: "compacted",
      message: /revision 3/u,
    });
    await assert.rejects(client.revisionAt(new Date(Number.NaN)), { code: "invalid" });
  };
  await scene.until(body());
});

test("history: a namespace lists only its own changes, across several pages", async (scene) => {
  const client = await clientIn(scene, ["n1"]);
  const space = client.namespace("app/");
  const keys = Array.from({ length: 1100 }, (_, at) => String(1000 + at));
  const body = async (): Promise<void> => {
    await fill(space, keys);
    await client.put("app/", "");
    await client.compact((await client.put("other", "")).revision);
    await space.deleteRange(ALL_KEYS);
    const [puts, deletes] = ["put", "delete"].map((type) => keys.map((key) => `${type} ${key}=`));
    assert.ok(puts !== undefined && deletes !== undefined);
    assert.deepEqual(await linesOf(space.history(ALL_KEYS)), [...deletes.toReversed(), ...puts]);
    assert.equal((await linesOf(space.history(ALL_KEYS, { limit: 1030 }))).length, 1030);
    const stream = space.history(ALL_KEYS, { order: "oldest" });
    await stream.next();
    await space.put("late", "");
    assert.deepEqual(await linesOf(stream), [...puts.slice(1), ...deletes]);
  };
  await scene.until(body(), 60_000);
});
