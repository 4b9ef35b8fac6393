import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { op, QuorateClient } from "@quorate/client/lib";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { startCluster } from "../../../node/src/embedding/start-cluster.ts";
import { runIsolated } from "./run-here.ts";

test("import's preview foresees a full store, and why names the prefixes that fill it", async (t) => {
  await using cluster = await startCluster({ size: 1, settings: { "store-max-bytes": 200_000 } });
  const [address = ""] = cluster.endpoints;
  await using client = new QuorateClient({ endpoints: [address], timeoutMs: 30_000 });
  const run = (...args: string[]) =>
    runIsolated(t, ["--endpoints", address, "--timeout", "30s", ...args]);
  const fill = async (prefix: string, count: number): Promise<void> => {
    for (let at = 0; at < count; at += 100) {
      const puts = Array.from({ length: 100 }, (_, n) => op.put(`${prefix}${at + n}`, "value"));
      await client.txn({ success: puts });
    }
  };
  const file = join(temporaryFolder(t), "keys.ndjson");
  const preview = async (prefix: string, count: number, value: string) => {
    const lines = Array.from({ length: count }, (_, n) =>
      JSON.stringify({ key: prefix + n, value }),
    );
    writeFileSync(file, lines.join("\n"));
    const { stdout, stderr } = await run("import", file, "--dry-run", "-o", "json");
    return { afterBytes: Number(JSON.parse(stdout).storeBytesAfter), stderr };
  };
  await fill("app/requests/", 1500);
  await fill("loose", 100);
  assert.doesNotMatch((await run("why", "read-only")).stdout, /largest prefixes/u);

  assert.match((await preview("app/users/", 1200, "v")).stderr, /would not fit/u);
  assert.match((await preview("app/requests/", 1500, "v".repeat(120))).stderr, /would not fit/u);
  assert.equal((await preview("app/requests/", 1500, "other")).stderr, "");
  const { afterBytes, stderr } = await preview("app/users/", 700, "v");
  assert.equal(stderr, "");
  assert.equal((await run("import", file)).code, 0);
  assert.ok(Math.abs(((await client.status(address)).storeBytes ?? 0) - afterBytes) <= 1);

  const { stdout } = await run("why", "read-only");
  assert.match(
    stdout,
    /1,500 +app\/requests\/\n.* 700 +app\/users\/\n.* 100 +\(keys in no folder\)/u,
  );
  const [largest] = JSON.parse((await run("why", "read-only", "-o", "json")).stdout).prefixes;
  assert.partialDeepStrictEqual(largest, { prefix: "app/requests/", keyCount: "1500" });
  assert.doesNotMatch((await run("why")).stdout, /largest prefixes/u);

  await assert.rejects(fill("more/", 1000), { code: "storageFull" });
  assert.match((await preview("app/requests/", 1, "other")).stderr, /is already full/u);
  assert.equal((await preview("app/requests/", 1, "value")).stderr, "");
});
