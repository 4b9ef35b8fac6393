import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Daemons } from "@quorate/testkit/daemons";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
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

test("Windows: the client library works, and startCluster with daemons advises using WSL", async (t) => {
  const { address } = await (await Daemons.start(t)).waitForLeader();
  const program = `
    import { QuorateClient } from "quorate/client";
    import { startCluster } from "quorate/node";
    const client = new QuorateClient({ endpoints: ["${address}"] });
    await client.put("platform", process.platform);
    console.log((await client.get("platform")).found.text());
    await client.close();
    await startCluster({ daemons: true });`;
  const { stdout, stderr } = run(process.execPath, ["--input-type=module", "-e", program]);
  assert.equal(stdout, "win32\n", stderr);
  assert.match(stderr, /^Error: .*inside WSL$/mu);
});
