import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { eventually, until } from "@quorate/testkit/eventually";
import { killOnExit } from "@quorate/testkit/process-exit";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { startCluster } from "../../src/embedding/index.ts";

const LONG_TIMEOUT = { timeoutMs: 60_000 };

test("startCluster: pausing, killing or partitioning the leader causes a failover and loses no write", async () => {
  const failures: Error[] = [];
  await using cluster = await startCluster({ daemons: true, onFailure: (e) => failures.push(e) });
  const { client } = cluster;
  // A request to one node fails after one dial, whatever its timeout.
  const statusOf = (id: string) =>
    eventually(`the status of ${id}`, () =>
      client.status(cluster.nodes.find((node) => node.id === id)?.address ?? "").catch(() => null),
    );
  await client.put("key", "kept", LONG_TIMEOUT);

  const paused = await cluster.pause("leader");
  assert.notEqual(await cluster.leader(), paused);
  await assert.rejects(cluster.resume("leader"), new RegExp(`paused: ${paused}`, "u"));
  // Neither end of a link is running when it is cut, and both must learn of it.
  const killed = await cluster.kill("leader");
  await cluster.partition(killed);
  const remedies = [`restart("${killed}")`, `resume("${paused}")`, "heal()"];
  await assert.rejects(cluster.leader({ timeoutMs: 0 }), ({ message }: Error) =>
    remedies.every((remedy) => message.includes(remedy)),
  );
  await assert.rejects(cluster.pause(killed), /is down: start it with restart/u);
  const [elected] = await Promise.all([
    cluster.leader(),
    cluster.restart(killed),
    cluster.resume(paused),
  ]);
  assert.notEqual(elected, killed);
  assert.equal((await statusOf(killed)).faults.length, 4);
  assert.equal((await statusOf(paused)).faults.length, 2);

  // Whichever node leads, the first choice for "follower" is n1 or n2.
  for (const id of ["n1", "n2"]) {
    await cluster.heal();
    const [follower, named] = await cluster.partition("follower", id);
    assert.ok(named === id && follower !== id);
  }
  await cluster.partition("n1");
  assert.notEqual(await cluster.resume(await cluster.pause("follower")), "n1");

  const [isolated] = await cluster.partition("leader");
  assert.notEqual(await cluster.leader(), isolated);
  await cluster.heal();
  // The last two nodes form a majority only if the partition has ended.
  await cluster.kill(cluster.nodes.find(({ id }) => id !== isolated)?.id ?? "");
  await cluster.leader();
  assert.equal((await client.get("key", LONG_TIMEOUT)).found?.text(), "kept");

  await assert.rejects(
    cluster.kill("n9"),
    /"n9" is not a node: name one of n1, n2, n3, or leader/u,
  );
  await assert.rejects(cluster.partition("n1", "n2", "n3"), /needs two sides/u);
  assert.equal(failures.length, 0);
  const { pid, dataDirectory } = await statusOf(isolated ?? "");
  process.kill(pid, "SIGKILL");
  await until("the failure is reported", () => failures.length === 1);
  await cluster.stop();
  assert.equal(existsSync(dirname(dataDirectory)), false);
  await assert.rejects(cluster.heal(), /has been stopped/u);
});

test("startCluster: daemons accept the same options as embedded nodes, and report an invalid option", async (context) => {
  const restoreFrom = join(temporaryFolder(context), "backup");
  await using old = await startCluster({ size: 1 });
  await old.client.put("key", "saved", LONG_TIMEOUT);
  await old.client.saveBackup(restoreFrom);
  await assert.rejects(Reflect.get(old, "kill")("n1"), /needs startCluster\(\{ daemons: true/u);

  const options = { daemons: true, size: 1 } as const;
  await using cluster = await startCluster({ ...options, restoreFrom, secure: true, etcd: true });
  assert.match(cluster.etcdEndpoints?.join() ?? "", /^https:\/\/127\.0\.0\.1:\d+$/u);
  await cluster.restart("leader");
  assert.equal((await cluster.client.get("key", LONG_TIMEOUT)).found?.text(), "saved");
  await assert.rejects(
    startCluster({ ...options, settings: { "cluster-key": `${restoreFrom}.absent` } }),
    /backup\.absent/u,
  );
});

test("startCluster: killing the test process with SIGKILL leaves no daemons or files behind", async () => {
  const program = `
    const cluster = await require("quorate/node").startCluster({ size: 1, daemons: true });
    const status = (tries) => cluster.client.status(cluster.endpoints[0]).catch((error) => tries > 0 ? status(tries - 1) : Promise.reject(error));
    const { pid, dataDirectory } = await status(60);
    await cluster.pause("n1");
    console.log(JSON.stringify({ pid, dataDirectory }));`;
  const child = killOnExit(
    spawn(process.execPath, ["-e", `(async () => {${program}})()`], {
      cwd: join(import.meta.dirname, "../../../.."),
      detached: true,
      stdio: ["ignore", "pipe", "inherit"],
    }),
  );
  const [line] = (await once(child.stdout, "data")) as [Buffer];
  const { pid, dataDirectory } = JSON.parse(String(line)) as {
    pid: number;
    dataDirectory: string;
  };
  assert.ok(child.pid !== undefined && existsSync(dataDirectory));
  process.kill(-child.pid, "SIGKILL");
  await until("the folder is deleted", () => !existsSync(dirname(dataDirectory)));
  assert.throws(() => process.kill(pid, 0), { code: "ESRCH" });
});
