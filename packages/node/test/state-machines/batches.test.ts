/* A state machine's commands share log entries. */
import assert from "node:assert/strict";
import { defineStateMachine } from "@quorate/client/lib";
import { type ClientReply, encodeTypedCall } from "@quorate/wire";
import { Deployment } from "../../../sim/src/applications/deployment.ts";
import { loadSimMachine } from "../../../sim/src/state-machines/sim-handler-processes.ts";
import { BASE_LEVEL, formatNumberOfLevel } from "../../src/kv/primitives/features.ts";
import { decodeCommand } from "../../src/kv/commands/command-codec.ts";
import { script } from "../server/test-node.ts";
import { contextOf } from "../service/context-of.ts";
import { type Scene, test } from "../applications/scene.ts";

const DEFINITION = defineStateMachine({ indexes: [] as number[] }, { keyPrefixes: ["k/"] })
  .command("note", ({ indexes }, _argument, { index }) => indexes.push(index))
  .command("spread", Number, ({ indexes }, count, { index, put }) => {
    for (let at = 0; at < count; at++) put(`k/${at}`, "");
    return indexes.push(index);
  })
  .command("fill", Number, ({ indexes }, sizeBytes, { index, put }) => {
    put("k/large", "x".repeat(sizeBytes));
    return indexes.push(index);
  })
  .query("indexes", ({ indexes }) => indexes);

const oneTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);

/** With `isHeld`, the cluster begins as one of the previous release does. */
async function start(scene: Scene, isHeld = false) {
  /** By log index, how many commands each shared entry has. */
  const shared = new Map<number, number>();
  const hooks = { onShared: (): void => undefined };
  const cluster = new Deployment(scene, {
    name: "main",
    hosts: ["n1", "n2", "n3"],
    holdUpgrades: isHeld,
    createApplication: (boot) => loadSimMachine(boot, DEFINITION, () => 1),
    onApplied: ({ index, kind, data }) => {
      const command = kind === "command" ? decodeCommand(data) : null;
      if (command?.kind !== "changes" || shared.has(index)) return;
      shared.set(index, command.changes.length);
      hooks.onShared();
    },
  });
  cluster.start();
  assert.ok(
    await scene.runUntil(() => cluster.servers.every((one) => one.servingNode !== null), 1000),
  );
  for (const { servingNode } of isHeld ? cluster.servers : []) {
    script(servingNode?.assembly.roster ?? assert.fail(), {
      commonSupportedLevel: () => BASE_LEVEL,
    });
  }
  const { client } = scene.program("app", { endpoints: cluster.endpoints, timeoutMs: 30_000 });
  const machine = client.application();
  await scene.until(machine.apply("note"));
  const apply = (calls: readonly (readonly [string, number?])[]) =>
    scene.until(Promise.all(calls.map(([name, input]) => machine.apply(name, input))), 31_000);
  const note = (count: number) => apply(oneTo(count).map(() => ["note"]));
  const indexes = async () => (await scene.until(machine.query("indexes"))) as number[];
  return { cluster, client, shared, hooks, apply, note, indexes };
}

test("shared outcomes: the index grows under the hold, through the upgrade and across leaders", async (scene) => {
  const { cluster, client, shared, note, indexes } = await start(scene, true);
  const noteAroundFailover = async (): Promise<void> => {
    await note(100);
    await note(100);
    const leader = cluster.leader ?? assert.fail();
    leader.crash();
    await note(100);
    leader.start();
    await scene.runFor(2000);
  };
  await noteAroundFailover();
  // From here on, only the hold keeps the format.
  cluster.stop();
  cluster.start();
  await scene.runFor(3000);
  assert.equal(cluster.leader?.status()?.format, formatNumberOfLevel(BASE_LEVEL));

  // The upgrade falls among commands that are in flight.
  const finishing = client.finishUpgrade();
  await note(300);
  assert.equal((await scene.until(finishing)).previousFormat, formatNumberOfLevel(BASE_LEVEL));
  await noteAroundFailover();
  assert.ok(Math.max(...shared.values()) > 10);
  const all = await indexes();
  assert.equal(all.length, 901);
  assert.deepEqual(
    all,
    [...new Set(all)].toSorted((a, b) => a - b),
  );
});

test("shared outcomes: after a failover, each resent command gets its own reply and runs once", async (scene) => {
  const { cluster, hooks, note, indexes } = await start(scene);
  const leader = cluster.leader ?? assert.fail();
  hooks.onShared = () => {
    // The entry is committed, and its replies are lost.
    scene.partition(leader.host, ["app"]);
    scene.after(0, () => leader.crash());
  };
  assert.deepEqual(await note(50), oneTo(51).slice(1));
  assert.equal(leader.isRunning, false);
  assert.equal((await indexes()).length, 51);
});

test("shared outcomes: an entry writes no more keys than a batch of puts, and each command has its own revision", async (scene) => {
  const { client, shared, apply } = await start(scene);
  await apply(oneTo(40).map(() => ["spread", 128]));
  const mostKeys = 128 * Math.max(...shared.values());
  assert.ok(mostKeys > 128 && mostKeys <= 1024, `${mostKeys} keys`);
  const { found } = await scene.until(client.get("k/0"));
  assert.deepEqual([found?.version, found?.modRevision], [40, 40]);
});

test("shared outcomes: one that spans entries keeps its place among small ones", async (scene) => {
  const { client, apply } = await start(scene);
  const sizes = [1, 2, 256 * 1024 + 10, 3, 900_000, 4, 70_000, 5, 6];
  const replies = await apply(sizes.map((sizeBytes) => ["fill", sizeBytes]));
  assert.deepEqual(replies, oneTo(sizes.length + 1).slice(1));
  const { found } = await scene.until(client.get("k/large"));
  assert.deepEqual([found?.version, found?.text()], [sizes.length, "xxxxxx"]);
});

test("shared outcomes: a client without the capability gets a log index for each command", async (scene) => {
  const { cluster } = await start(scene);
  const { service } = cluster.leader?.servingNode?.assembly ?? assert.fail();
  const countIndexes = async (mayShareLogEntries: boolean): Promise<number> => {
    const [context, replies] = [contextOf({ mayShareLogEntries }), [] as ClientReply[]];
    for (const requestId of oneTo(5)) {
      const command = encodeTypedCall("note", undefined);
      service.handle({ type: "Apply", requestId, command }, context, (one) => replies.push(one));
    }
    assert.ok(await scene.runUntil(() => replies.length === 5, 1000));
    return new Set(replies.map((one) => (one.type === "ApplyReply" ? one.index : assert.fail())))
      .size;
  };
  assert.deepEqual([await countIndexes(false), await countIndexes(true)], [5, 1]);
});
