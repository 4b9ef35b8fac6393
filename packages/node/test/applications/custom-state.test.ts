import assert from "node:assert/strict";
import { test } from "./scene.ts";
import { compareStateWithMajority } from "../../../client/src/backup/majority-state.ts";

const STATELESS = { save: () => new Uint8Array(1), load: () => undefined };

test("apply: no reply is lost when a burst of replies exceeds the node's memory budget", async (scene) => {
  const reply = new Uint8Array(250_000);
  const { endpoints } = await scene.cluster({
    hosts: ["n1"],
    memoryBudgetBytes: 32 * 2 ** 20,
    createApplication: () => ({ ...STATELESS, apply: () => reply }),
  });
  const { client } = scene.program("user", { endpoints, timeoutMs: 60_000 });
  // The node does not expect the first burst's reply size. For the second, it reserves memory.
  for (let burst = 0; burst < 2; burst++) {
    const sizes = Array.from({ length: 200 }, async () => (await client.apply("take")).length);
    assert.deepEqual(
      new Set(await scene.until(Promise.all(sizes), 60_000)),
      new Set([reply.length]),
    );
  }
});

test("backup: saves the majority's state if one member has diverged", async (scene) => {
  let created = 0;
  const cluster = await scene.cluster({
    createApplication: () => {
      const state = created++ === 0 ? "wrong" : "right";
      return { ...STATELESS, apply: (command: Uint8Array) => command, hash: () => state };
    },
  });
  const { client } = scene.program("user", { endpoints: cluster.endpoints });
  const backUp = async (): Promise<{ node: string; isDisputed: boolean }> => {
    let isDisputed = false;
    const saving = client.saveBackup(() => undefined, {
      onProgress: (progress) => (isDisputed ||= progress.isDisputed === true),
    });
    return { node: (await scene.until(saving)).header.node, isDisputed };
  };
  for (const leader of ["n2", "n1"]) {
    if (cluster.leader?.id !== leader) await scene.until(client.moveLeader(leader));
    // Before and after the checks that raise the alarms.
    for (const waitMs of [0, 3000]) {
      await scene.until(client.apply("deposit"));
      await scene.runFor(200 + waitMs);
      const { node, isDisputed } = await backUp();
      assert.ok(node !== "n1" && !isDisputed, `from ${node}, under ${leader}`);
    }
  }
  // Under load, the members report different positions, so their hashes cannot be compared.
  const busy = cluster.servers.map((node, at) => ({
    ...(node.status() ?? assert.fail()),
    lastApplied: at,
    revision: at,
  }));
  assert.deepEqual(
    busy.map((one) => compareStateWithMajority(one, busy)),
    ["outvoted", "disputed", "disputed"],
  );
  cluster.servers[2]?.crash();
  assert.ok((await backUp()).isDisputed);
});
