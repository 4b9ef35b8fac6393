import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { daemonEnvironment } from "../../src/local-cluster/processes/node-process.ts";

test("a local node gets the launcher's number of glibc arenas, unless the user has chosen one", (t) => {
  const launcher = readFileSync(new URL("../../../../bin/quorated.js", import.meta.url), "utf8");
  const { env } = process;
  t.after(() => void (process.env = env));
  process.env = {};
  const arenas = /MALLOC_ARENA_MAX:-(\d+)/u.exec(launcher)?.[1];
  assert.deepEqual(daemonEnvironment(), { MALLOC_ARENA_MAX: arenas });
  process.env = { MALLOC_ARENA_MAX: "4" };
  assert.deepEqual(daemonEnvironment(), { MALLOC_ARENA_MAX: "4" });
});
