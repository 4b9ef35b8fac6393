import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { writeClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { simBackup } from "../../../sim/src/founding/sim-backup.ts";
import { LocalQuorate } from "./local-quorate.ts";

const { bytes } = simBackup({ day: "monday" });

function write(quorate: LocalQuorate, name: string, content: Uint8Array): string {
  const path = join(quorate.stateHome, name);
  writeFileSync(path, content);
  return path;
}

test("up --from: after a restore is interrupted, the cluster cannot start until the restore is completed", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const good = write(quorate, "good.backup", bytes);
  const description = join(quorate.stateHome, "quorate", "demo", "cluster.json");
  const killed = quorate.spawn(["up", "--base-port", String(quorate.basePort), "--from", good]);
  await until("the cluster has its folder", () => existsSync(description));
  killed.kill("SIGKILL");
  await once(killed, "close");

  // On a busy machine the restore may have finished before the signal was sent.
  if (readFileSync(description, "utf8").includes("restoreFrom")) {
    const { stderr } = await quorate.fail(9, "up");
    assert.match(stderr, /has not finished[^]*--from .*good\.backup/u);
    const { restored } = JSON.parse(await quorate.up("--from", good, "-o", "json"));
    assert.equal(restored.keys, 1);
  }
  assert.equal((await quorate.succeed("get", "day")).trim(), "monday");
  await quorate.succeed("put", "day", "tuesday");

  assert.match((await quorate.fail(9, "up", "--from", good)).stderr, /already exists[^]*--fresh/u);
  const cut = write(quorate, "cut.backup", bytes.subarray(0, -1));
  assert.match((await quorate.fail(1, "up", "--fresh", "-y", "--from", cut)).stderr, /incomplete/u);
  const piped = await quorate.run(["up", "--from", "-"], bytes);
  assert.match(piped.stderr, /already exists[^]*with --fresh -y/u);
  const secure = write(quorate, "tls.backup", simBackup({}, { requiresTls: true }).bytes);
  assert.match(
    (await quorate.fail(1, "up", "--fresh", "-y", "--from", secure)).stderr,
    /--secure/u,
  );
  const embedded = write(quorate, "app.backup", simBackup({}, { hasApplication: true }).bytes);
  const refusal = await quorate.fail(1, "up", "--fresh", "-y", "--from", embedded);
  assert.match(refusal.stderr, /state of an application/u);

  await quorate.succeed("kill", "all");
  await quorate.up();
  assert.equal((await quorate.succeed("get", "day")).trim(), "tuesday");
});

test("up --from: when the nodes reject the backup, no partly created cluster is left behind", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const path = write(quorate, "wrong.backup", simBackup({}, { stateHash: "0".repeat(16) }).bytes);
  const port = String(quorate.basePort);
  const { stderr } = await quorate.fail(1, "up", "-n", "1", "--base-port", port, "--from", path);
  assert.match(stderr, /n1 cannot restore this backup[^]*its state hash is/u);
  assert.ok(!existsSync(quorate.nodeDirectory("n1")));
});

test("up --fresh --from: the old cluster stays until the restore has succeeded", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const good = write(quorate, "good.backup", bytes);
  const wrong = write(quorate, "wrong.backup", simBackup({}, { stateHash: "0".repeat(16) }).bytes);
  const folder = join(quorate.stateHome, "quorate", "demo");
  const shape = ["-n", "1", "--secure"];
  const fresh = ["--fresh", "-y", ...shape, "--from"];
  const day = async (): Promise<string> => (await quorate.succeed("get", "day")).trim();
  await quorate.up(...shape);
  await quorate.succeed("put", "day", "sunday");

  const { stderr } = await quorate.fail(1, "up", ...fresh, wrong);
  assert.match(stderr, /cannot restore this backup[^]*has all its data[^]*quorate up --name demo/u);
  await quorate.up();
  assert.equal(await day(), "sunday");

  const killed = quorate.spawn(["up", ...fresh, good]);
  const isStarted = (): boolean =>
    existsSync(join(folder, "before-restore", "nodes")) &&
    existsSync(join(quorate.nodeDirectory("n1"), "run.json"));
  await until("the new node is started", () => isStarted() || killed.exitCode !== null);
  if (killed.kill("SIGKILL")) await once(killed, "close");
  // On a busy machine the node may have founded the cluster before it is stopped.
  const isBack = (await quorate.run(["up"])).stderr.includes("has its old data again");
  assert.equal(await day(), isBack ? "sunday" : "monday");

  await quorate.succeed("down");
  const copy = join(quorate.stateHome, "copy");
  cpSync(folder, copy, { recursive: true });
  await quorate.up(...fresh, good);
  assert.equal(await day(), "monday");
  assert.deepEqual(readdirSync(folder).toSorted(), ["cluster.json", "cluster.key", "nodes"]);

  // As if the command had been killed just after the node had founded the cluster.
  await quorate.succeed("put", "day", "tuesday");
  await quorate.succeed("down");
  renameSync(copy, join(folder, "before-restore"));
  const { file } = LocalCluster.open(dirname(folder), "demo") ?? assert.fail();
  writeClusterFile(dirname(folder), { ...file, bootstrapped: false, restoreFrom: good });
  await quorate.up();
  assert.equal(await day(), "tuesday");
  assert.deepEqual(readdirSync(folder).toSorted(), ["cluster.json", "cluster.key", "nodes"]);
  assert.doesNotMatch(readFileSync(join(folder, "cluster.json"), "utf8"), /restoreFrom/u);
});
