import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { PROOFS } from "../prove/proofs.ts";

const MODULE = "@quorate/testkit/private-environment";
const PROGRAM = `import "${import.meta.resolve(MODULE)}";
import { USER_ENVIRONMENT as user } from "${import.meta.resolve("@quorate/testkit/user-environment")}";
import { globalAgent } from "node:http";
console.log(JSON.stringify({ own: process.env, user, hasProxy: !!globalAgent.options.proxyEnv }));`;

function start(env: NodeJS.ProcessEnv) {
  const args = ["--input-type=module", "-e", PROGRAM];
  return JSON.parse(execFileSync(process.execPath, args, { env, encoding: "utf8" }));
}

test("test isolation: the user's configuration variables, home directory and proxy are hidden from tests", (t) => {
  const kept = { PATH: "/opt/tools", TMPDIR: temporaryFolder(t), QUORATE_SEED: "7" };
  const removed = {
    QUORATE_CONFIG: "prod/quorate.json",
    QUORATED_DATA_DIR: "data",
    XDG_STATE_HOME: "/state",
    AWS_PROFILE: "prod",
    ETCDCTL_USER: "root",
    http_proxy: "http://127.0.0.1:1",
  };
  const { own, user, hasProxy } = start({
    ...kept,
    ...removed,
    HOME: kept.TMPDIR,
    NODE_USE_ENV_PROXY: "1",
  });
  assert.deepEqual(
    Object.keys(removed).filter((name) => name in own),
    [],
  );
  assert.equal(hasProxy, false);
  assert.equal(own.AWS_EC2_METADATA_DISABLED, "true");
  assert.equal(existsSync(own.HOME), false, "it had a home of its own, which is deleted");
  assert.partialDeepStrictEqual(own, kept);
  assert.partialDeepStrictEqual(user, removed);
});

test("test isolation: a child process keeps the environment variables that its test passes to it", () => {
  assert.equal(
    start({ ...process.env, QUORATE_CONFIG: "test.json" }).own.QUORATE_CONFIG,
    "test.json",
  );
});

test("test isolation: the benchmark and verification scripts import the isolation module first", () => {
  for (const script of ["bench.ts", ...PROOFS.map(({ whole }) => whole.command[0] ?? "")]) {
    const source = readFileSync(join(import.meta.dirname, "..", script), "utf8");
    assert.equal(/^import .*/mu.exec(source)?.[0], `import "${MODULE}";`, script);
  }
});
