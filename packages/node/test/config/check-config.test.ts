import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { createClusterKey, serializeClusterKey } from "@quorate/wire/pki";
import { QUORATED } from "@quorate/testkit/quorated";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { readCommandLine } from "../../src/config/command-line.ts";
import { SETTINGS } from "../../src/config/settings.ts";
import { checkConfig } from "../../src/inspection/check-config.ts";

const KEY = serializeClusterKey(await createClusterKey("prod"));

/** Returns the path of a configuration whose node n1 is this machine. */
function writeConfiguration(t: TestContext, more: object = {}): string {
  const folder = temporaryFolder(t);
  const settings = {
    "cluster-id": "prod",
    "initial-cluster": { n1: "127.0.0.1:7001", n2: "240.0.0.2:7001" },
    "data-dir": join(folder, "data"),
    "log-file": join(folder, "log"),
    "cluster-key": "cluster.key",
    secure: true,
    "auto-join": true,
    ...more,
  };
  writeFileSync(join(folder, "cluster.key"), KEY, { mode: 0o600 });
  writeFileSync(join(folder, "quorate.json"), JSON.stringify(settings));
  return join(folder, "quorate.json");
}

function check(file: string, ...args: string[]): ReturnType<typeof checkConfig> {
  const line = readCommandLine(["--check-config", "--config", file, ...args]);
  assert.ok(line.kind === "check");
  return checkConfig(line.config, line.sources);
}

test("--check-config: prints every setting with its source, and creates nothing", (t) => {
  const file = writeConfiguration(t);
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [QUORATED, "--check-config", "--tick-ms", "5"],
    { encoding: "utf8", env: { ...process.env, QUORATED_CONFIG: file, QUORATED_SECURE: "1" } },
  );
  assert.deepEqual([status, stderr], [0, ""]);
  const rows = stdout.split("\n").map((line) => line.split(/ {2,}/u));
  const rowOf = (key: string): string[] | undefined => rows.find(([first]) => first === key);
  for (const row of [
    ["name", "initial-cluster", "n1"],
    ["tick-ms", "--tick-ms", "5"],
    ["secure", "QUORATED_SECURE", "true"],
    ["cluster-key", file, join(dirname(file), "cluster.key")],
    ["heartbeat-ms", "default", "50"],
  ] as const) {
    assert.deepEqual(rowOf(row[0]), row);
  }
  for (const key of Object.keys(SETTINGS)) assert.notEqual(rowOf(key), undefined, key);
  assert.doesNotMatch(stdout, /BEGIN/u);
  assert.deepEqual(readdirSync(dirname(file)).toSorted(), ["cluster.key", "quorate.json"]);
});

test("--check-config: rejects a cluster key that is truncated, missing or from another cluster", async (t) => {
  const file = writeConfiguration(t);
  const key = join(dirname(file), "cluster.key");
  const foreign = await check(file, "--cluster-id", "other");
  writeFileSync(key, KEY.slice(0, -40));
  const short = await check(file);
  rmSync(key);
  const missing = await check(file);
  assert.deepEqual([foreign.exitCode, short.exitCode, missing.exitCode], [2, 2, 2]);
  assert.match(foreign.stderr, /is the key of cluster prod, but cluster-id is other/u);
  assert.match(short.stderr, /is cut short/u);
  assert.match(missing.stderr, /does not exist/u);
  assert.doesNotMatch(missing.stdout, /is valid/u);
});

test("--check-config: requires --name on a machine that is not in initial-cluster", async (t) => {
  const file = writeConfiguration(t, { "initial-cluster": { "far-away": "240.0.0.2:7001" } });
  const unnamed = await check(file);
  assert.equal(unnamed.exitCode, 2);
  assert.match(unnamed.stderr, /--name with one of far-away/u);
  assert.equal((await check(file, "--name", "far-away")).exitCode, 0);
});

test("--check-config: finds errors in an application module without executing the module", async (t) => {
  const file = writeConfiguration(t);
  const mark = `process.getBuiltinModule("fs").writeFileSync(${JSON.stringify(`${file}.ran`)}, "");`;
  for (const [name, source, expected] of [
    ["plain.cjs", "module.exports = {};", /is valid/u],
    ["it's #1.mjs", 'import "./plain.cjs"; export default () => ({});', /is valid/u],
    ["typed.mts", "export default (): object => ({});", /is valid/u],
    ["syntax.mjs", "export default {", /failed to load/u],
    ["import.mjs", 'import "./absent.mjs"; export default {};', /absent\.mjs/u],
    ["named.mjs", "export const ledger = {};", /no default export/u],
  ] as const) {
    const app = join(dirname(file), name);
    writeFileSync(app, mark + source);
    const { stdout, stderr } = await check(file, "--app", app);
    assert.match(stdout + stderr, expected);
  }
  assert.ok(!readdirSync(dirname(file)).includes("quorate.json.ran"));
});
