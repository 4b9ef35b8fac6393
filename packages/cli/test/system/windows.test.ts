import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Daemons } from "@quorate/testkit/daemons";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { readBackupFile } from "@quorate/wire/backup";
import { REPOSITORY } from "./manual.ts";

const FAKE_PLATFORM = 'Object.defineProperty(process, "platform", { value: "win32" })';
const WINDOWS = {
  OS: "Windows_NT",
  NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(FAKE_PLATFORM)}`,
};

function run(program: string, args: readonly string[], PATH = "") {
  return spawnSync(program, args, { cwd: REPOSITORY, env: { ...WINDOWS, PATH }, encoding: "utf8" });
}

test("Windows: the CLI, the daemon and the build script exit with advice to use WSL", (t) => {
  const path = temporaryFolder(t);
  symlinkSync(process.execPath, join(path, "node"));
  for (const { status, stdout, stderr } of [
    run("/bin/sh", ["bin/quorate.js", "--version"], path),
    run("/bin/sh", ["bin/quorated.js", "--version"], path),
    run(process.execPath, ["scripts/bootstrap.mjs", "build"]),
  ]) {
    assert.deepEqual([status, stdout], [1, ""]);
    assert.match(stderr, /^error: .*Windows.*\n {2}why: .*\n {2}try: .*WSL\n$/u);
  }
});

test("Windows: the client library works, and saves a backup without syncing its folder", async (t) => {
  const { address } = await (await Daemons.start(t)).waitForLeader();
  const backup = join(temporaryFolder(t), "cluster.backup");
  const program = `
    import { open } from "node:fs/promises";
    import { QuorateClient } from "quorate/client";
    const handle = await open(".");
    await handle.close();
    const handles = Object.getPrototypeOf(handle);
    const { sync } = handles;
    handles.sync = async function () {
      if (!(await this.stat()).isDirectory()) return await sync.call(this);
      throw Object.assign(new Error("EPERM: operation not permitted, fsync"), { code: "EPERM" });
    };
    const client = new QuorateClient({ endpoints: ["${address}"] });
    await client.put("platform", process.platform);
    console.log((await client.get("platform")).found.text());
    await client.saveBackup(${JSON.stringify(backup)});
    await client.close();`;
  const { status, stdout, stderr } = run(process.execPath, ["--input-type=module", "-e", program]);
  assert.deepEqual([status, stdout], [0, "win32\n"], stderr);
  assert.equal((await readBackupFile(backup)).header.keys, 1);
});

test("Windows: every way to start a node from the library advises using WSL", (t) => {
  const dataDirectory = join(temporaryFolder(t), "n1");
  const node = { id: "n1", members: { n1: "127.0.0.1:1" }, dataDirectory };
  const program = `
    import { startCluster, startNode } from "quorate/node";
    const report = (error) => console.log(error.message);
    await startCluster().catch(report);
    await startCluster({ daemons: true }).catch(report);
    await startNode(${JSON.stringify(node)}).catch(report);`;
  const args = ["--conditions=@quorate/source", "--input-type=module", "-e", program];
  const { stdout, stderr } = run(process.execPath, args);
  assert.match(stdout, /^(?:.*inside WSL\n){3}$/u, stderr);
  assert.equal(existsSync(dataDirectory), false);
});
