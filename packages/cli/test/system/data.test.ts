import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readdirSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";

test("quorate data: inspects a data directory only while the node is stopped, and exits 8 if the data is damaged", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1", "--secure");
  await quorate.succeed("put", "a", "1");
  const directory = join(quorate.nodeDirectory("n1"), "data");
  const running = await quorate.fail(9, "data", "inspect", directory);
  assert.match(running.stderr, /is in use by node n1 of cluster demo/u);
  const above = await quorate.fail(3, "data", "inspect", quorate.nodeDirectory("n1"));
  assert.ok(above.stderr.includes(`may be ${directory}`), above.stderr);

  await quorate.succeed("kill", "n1");
  assert.match(await quorate.succeed("data", "inspect", directory), /^node +n1 of cluster demo/u);
  const report: unknown = JSON.parse(
    await quorate.succeed("data", "verify", directory, "-o", "json"),
  );
  assert.partialDeepStrictEqual(report, {
    kind: "DataVerification",
    verdict: "intact",
    isAuthEnabled: true,
  });

  truncateSync(join(directory, "raft.db"), 100);
  const temporary = join(quorate.stateHome, "tmp");
  mkdirSync(temporary);
  const damaged = quorate.spawn(["data", "verify", directory], { TMPDIR: temporary });
  assert.deepEqual(await once(damaged, "exit"), [8, null]);
  assert.deepEqual(readdirSync(temporary), [], "the copy of the database is gone");
});
