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

test("quorate data: takes a stopped node's name or role, and shows keys only with --entries", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  await quorate.succeed("put", "hello", "a\u001B[2Jb\nc");
  await quorate.fail(9, "data", "inspect", "n1");
  await quorate.succeed("kill", "n1");
  await quorate.fail(3, "data", "inspect", "n9");
  await quorate.fail(2, "data", "inspect", "n1", "--entries", "0");
  for (const command of ["inspect", "verify"]) {
    assert.doesNotMatch(await quorate.succeed("data", command, "n1", "-o", "json"), /hello/u);
  }

  const listed = await quorate.succeed("data", "inspect", "leader", "--entries", "100");
  assert.match(listed, /^entries +1 +term 1 +no-op[^]*^ +\d+ +term 1 +put hello=a\S+b\S+c$/mu);
  assert.ok(!listed.includes("\u001B"));
  const { entries } = JSON.parse(
    await quorate.succeed("data", "inspect", "n1", "--entries", "2", "-o", "json"),
  ) as { entries: { index: string }[] };
  const last = Number(/to entry (\d+) of/u.exec(listed)?.[1]);
  assert.deepEqual(
    entries.map(({ index }) => index),
    [last - 1, last].map(String),
  );
});
