import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { raiseRevision } from "@quorate/client/lib";

import { startCluster } from "../../../node/src/embedding/start-cluster.ts";
import { LocalQuorate } from "./local-quorate.ts";

const MARGIN = 1e9;

test("an import from etcd keeps fencing tokens rising", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 1);
  await quorate.up("-n", "1", "--secure");
  const pathOf = (name: string): string => join(quorate.stateHome, name);
  const json = async (...words: string[]) =>
    JSON.parse(await quorate.succeed(...words, "-o", "json"));
  const revision = async () => Number((await json("del", "absent")).revision);
  const dumpAt = (etcdRevision: number, keys = ["app/a"]): string => {
    const kvs = keys.map((key) => ({ key: btoa(key), value: btoa("1"), mod_revision: 2 }));
    writeFileSync(pathOf("dump"), JSON.stringify({ header: { revision: etcdRevision }, kvs }));
    return pathOf("dump");
  };
  await quorate.succeed("user", "add", "app", "--readwrite", "app/", "--out", pathOf("app"));
  const asApp = ["--credentials", pathOf("app"), "import", "--prefix", "app/"];

  await t.test("a refusal and a dry run change nothing", async () => {
    for (const flags of [[], ["--dry-run"]]) {
      const { stderr } = await quorate.fail(10, ...asApp, dumpAt(500), ...flags);
      assert.match(stderr, /nothing was imported.*role operator.*--keep-revision/su);
    }
    assert.match((await quorate.fail(1, "import", dumpAt(2 ** 52))).stderr, /--keep-revision/u);
    const plan = await quorate.succeed("import", dumpAt(500), "--dry-run");
    assert.match(plan, /would raise the revision to 1000000500, above etcd's 500/u);
    assert.equal(await revision(), 0);
  });

  await t.test("--keep-revision, and a store with keys, keep revisions and history", async () => {
    await quorate.succeed(...asApp, dumpAt(500), "--keep-revision");
    await quorate.succeed("put", "app/a", "2");
    const output = await quorate.succeed(...asApp, dumpAt(500));
    assert.match(output, /keeps its revision, 2, because it has keys; etcd's is 500/u);
    assert.equal(await quorate.succeed("get", "app/a", "--rev", "2"), "2\n");
    await quorate.succeed("del", "app/a");
  });

  await t.test("a raise without a first key survives a kill, and is not repeated", async () => {
    const raised = { sourceRevision: "500", storeRevision: `${MARGIN + 500}` };
    const first = await json("import", dumpAt(500, []));
    assert.partialDeepStrictEqual(first, { ...raised, raisesRevision: true });
    await quorate.succeed("kill", "n1");
    await quorate.succeed("start", "n1");
    const again = await json(...asApp, dumpAt(500));
    assert.partialDeepStrictEqual(again, { ...raised, raisesRevision: false, written: 1 });
    assert.equal(await revision(), MARGIN + 501);
    await quorate.succeed("del", "app/a");
  });

  await t.test("from a server too, and a backup holds the result", async () => {
    await using source = await startCluster({ size: 1, etcd: true });
    await raiseRevision(source.client, 2 ** 40);
    const { revision: token } = await source.client.put("app/a", "1");
    await quorate.succeed("import", source.etcdEndpoints?.[0] ?? "");
    assert.equal(await revision(), token + MARGIN + 1);
    await quorate.succeed("snapshot", "save", pathOf("backup"));
    const backup = await quorate.succeed("snapshot", "status", pathOf("backup"), "-o", "json");
    assert.match(backup, new RegExp(`"revision": "${token + MARGIN + 1}"`, "u"));
  });
});
