import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";

test("commands for local processes act only on the cluster that was meant", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up("-n", "1", "--secure");
  await quorate.succeed("put", "thesis", "draft");
  const other = `127.0.0.1:${quorate.basePort + 1}`;

  await context.test("they refuse the endpoints of another cluster", async () => {
    for (const line of ["kill n1", "stop n1", "pause n1", "down --purge -y", "up --fresh -y"]) {
      const { stderr } = await quorate.fail(2, ...line.split(" "), "--endpoints", other);
      assert.match(stderr, /is not in the local cluster "demo"/u, line);
    }
    const key = join(quorate.stateHome, "prod.key");
    await quorate.succeed("key", "create", key, "--cluster-id", "prod");
    await quorate.fail(2, "down", "--purge", "-y", "--credentials", key);
    await quorate.fail(2, "up", "--fresh", "-y", "--credentials", key);
    await quorate.fail(2, "down", "--name", "demo", "--endpoints", other);
    assert.equal(await quorate.succeed("get", "thesis"), "draft\n");
  });

  await context.test(
    "they accept one of its own addresses, and a variable stops neither --name, ps nor logs",
    async () => {
      await quorate.succeed("ps", "--endpoints", `${other},localhost:${quorate.basePort}`);
      const exitCodeOf = async (line: string): Promise<unknown> => {
        const child = quorate.spawn(line.split(" "), { QUORATE_ENDPOINTS: other });
        return (await once(child, "exit"))[0];
      };
      assert.equal(await exitCodeOf("kill n1"), 2);
      for (const line of ["ps", "logs", "resume --name demo all", "ps -a", "up"]) {
        assert.equal(await exitCodeOf(line), 0, line);
      }
    },
  );

  await context.test("up --fresh keeps a secure cluster secure", async () => {
    await quorate.succeed("up", "--fresh", "-y", "-n", "1");
    await quorate.fail(3, "get", "thesis");
    await quorate.fail(10, "get", "thesis", "--endpoints", `127.0.0.1:${quorate.basePort}`);
  });

  await context.test('down --purge -y without a name deletes only "demo"', async () => {
    await quorate.succeed("down", "--purge", "-y");
    await quorate.up("-n", "1", "--name", "work");
    assert.match(
      (await quorate.fail(2, "down", "--purge", "-y")).stderr,
      /--name work --purge -y/u,
    );
    assert.equal(quorate.livingProcesses().length, 1);
    await quorate.succeed("down", "--name", "work", "--purge", "-y");
  });
});

test("a command with --config acts on that cluster, or on none", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up("-n", "1");
  await quorate.succeed("put", "thesis", "draft");
  const { clusterId } = JSON.parse(await quorate.succeed("status", "-o", "json"));
  const configFlag = (name: string, settings: object): string[] => {
    const path = join(quorate.stateHome, name);
    writeFileSync(path, JSON.stringify(settings));
    return ["--config", path];
  };
  const members = { "initial-cluster": { n1: `127.0.0.1:${quorate.basePort}` } };
  const other = configFlag("other.json", { "cluster-id": "staging", ...members });
  const backup = join(quorate.stateHome, "backup");
  const remote = ["del thesis", `snapshot save ${backup}`, "status", "dash --once", "heal"];
  for (const line of remote) {
    const { stdout, stderr } = await quorate.fail(4, ...other, "--timeout=1s", ...line.split(" "));
    assert.match(stdout + stderr, /belongs to cluster/u, line);
  }
  for (const line of ["kill n1", "down --purge -y", "ps", "del thesis --name demo"]) {
    const { stderr } = await quorate.fail(2, ...other, ...line.split(" "));
    assert.match(stderr, /the cluster-id of --config is not that of the local cluster/u, line);
  }
  await quorate.fail(2, ...other, "up");
  for (const line of ["del thesis", "kill n1"]) {
    const { stderr } = await quorate.fail(2, ...configFlag("empty.json", {}), ...line.split(" "));
    assert.match(stderr, /names no address/u);
  }
  assert.equal(existsSync(backup), false);
  const own = configFlag("own.json", { "cluster-id": clusterId, ...members });
  assert.equal(await quorate.succeed(...own, "get", "thesis"), "draft\n");
  await quorate.succeed(...own, "ps");
});
