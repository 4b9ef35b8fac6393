import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";
import * as etcd from "@quorate/wire/etcd";

import { startCluster } from "../../../node/src/embedding/start-cluster.ts";
import { KeyWriter } from "../../src/transfer/key-writer.ts";
import { LocalQuorate } from "./local-quorate.ts";

const bytes = (text: string): Buffer => Buffer.from(text);

test("a local cluster serves the etcd API", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 20);
  const etcdPort = quorate.basePort + 10;
  const urlOf = (offset: number): string => `http://127.0.0.1:${etcdPort + offset}`;
  const withEtcd = ["--etcd-base-port", String(etcdPort)];
  const json = async (...words: string[]): Promise<unknown> =>
    JSON.parse(await quorate.succeed(...words, "-o", "json"));
  using target = new etcd.EtcdClient(urlOf(0));
  const success = Array.from({ length: 200 }, () => ({ requestRange: { key: bytes("absent") } }));

  await t.test(
    "quorate up: reports an etcd API port that is in use, and suggests another --etcd-base-port",
    async () => {
      await using squatter = createServer().listen(etcdPort, "127.0.0.1");
      await once(squatter, "listening");
      const { stderr } = await quorate.fail(
        9,
        "up",
        "--base-port",
        `${quorate.basePort}`,
        ...withEtcd,
      );
      assert.match(stderr, /for etcd's API.*--etcd-base-port \d+/su);
      assert.match(await quorate.up("-n", "1", "--etcd-base-port", `${etcdPort + 5}`), /ETCDCTL_/u);
    },
  );

  await t.test(
    "quorate up: the etcd API ports can be changed only while the cluster is down",
    async () => {
      assert.match((await quorate.fail(9, "up", ...withEtcd)).stderr, /quorate down/u);
      await quorate.succeed("down");
      const output = await quorate.succeed("up", ...withEtcd, "--max-txn-ops", "200");
      assert.ok(output.includes(`\nexport ETCDCTL_ENDPOINTS=${urlOf(0)}\n`), output);
      await target.call("Put", { key: bytes("greeting"), value: bytes("hello") });
      assert.equal(await quorate.succeed("get", "greeting"), "hello\n");
    },
  );

  await t.test(
    "quorate up: the nodes enforce --max-txn-ops, which can be changed only while the cluster is down",
    async () => {
      assert.equal((await target.call("Txn", { success })).responses.length, 200);
      const { stderr } = await quorate.fail(9, "up", "--max-txn-ops", "300");
      assert.match(stderr, /running with --max-txn-ops 200.*quorate down/su);
    },
  );

  await t.test("import copies keys, leases and users from a running server", async () => {
    await using source = await startCluster({ size: 1, secure: true, etcd: true });
    const { client, credentials, etcdEndpoints: [url = ""] = [] } = source;
    const tls = ["cacert", "cert", "key"].flatMap((name) => [
      `--etcd-${name}`,
      String(credentials),
    ]);
    const lease = await client.grantLease(600_000, { leaseId: "ffffffffffffff01" });
    await client.put("app/leased", "1", { lease });
    await Promise.all(Array.from({ length: 100 }, (_, at) => client.put(`app/${at}`, `${at}`)));
    await client.put("other", "1");
    await client.put(`job/${lease.id}`, "a lock", { lease });
    await client.auth.addRole("reader");
    await client.auth.grantPermission("reader", "read", { prefix: "app/" });
    await client.auth.addUser("ann", { password: "a long secret", roles: ["reader"] });

    const asAnn = ["import", url, ...tls.slice(0, 2), "--etcd-user", "ann:a long secret"];
    await quorate.fail(10, ...asAnn);
    const plan = await json(...asAnn, "--prefix", "app/", "--dry-run");
    assert.partialDeepStrictEqual(plan, { created: 101, leases: 0 });
    const unleased = await json(...asAnn, "--prefix", "app/l", "--skip-leased");
    assert.partialDeepStrictEqual(unleased, { written: 0, leftOut: 1, leases: 0 });
    const first = await json(...asAnn, "--prefix", "app/");
    assert.partialDeepStrictEqual(first, { written: 101, unchanged: 0, leases: 1 });
    const { ttl, keys } = await target.call("LeaseTimeToLive", { id: lease.id, keys: true });
    assert.deepEqual([ttl > 400 && ttl <= 600, keys.map(String)], [true, ["app/leased"]]);
    const second = await json("import", url, ...tls, "--users");
    const rest = { written: 1, unchanged: 101, leftOut: 1, leases: 0, roles: 1, users: 1 };
    assert.partialDeepStrictEqual(second, rest);
    await quorate.fail(2, "import", url, "--users", "--into", "x/");
    assert.match((await quorate.fail(4, "import", url, "--timeout", "200ms")).stderr, /etcd/u);
  });

  await t.test(
    "import: if a lease expires during the import, only that lease's keys are skipped",
    async () => {
      await using client = new QuorateClient({ endpoints: [`127.0.0.1:${quorate.basePort}`] });
      const writer = new KeyWriter(client, { ifAbsent: false, diff: false });
      for (const [line, lease] of [null, "dead", "ffffffffffffff01"].entries()) {
        const [key, value] = [bytes(`batch/${line}`), bytes("")];
        await writer.add({ kind: "key", key, value, line, lease, isLeased: lease !== null });
      }
      await writer.finish();
      const { kvs } = await client.list({ prefix: "batch/" });
      assert.deepEqual(
        [writer.outcome.expiredCount, kvs.map(({ lease }) => lease)],
        [1, [null, "ffffffffffffff01"]],
      );
    },
  );

  await t.test(
    "an added node also serves the etcd API, even after cluster.json was lost",
    async () => {
      rmSync(join(quorate.stateHome, "quorate/demo/cluster.json"));
      await quorate.succeed("add-node");
      using added = new etcd.EtcdClient(urlOf(1));
      assert.equal((await added.call("Range", { key: bytes("greeting") })).count, 1);
      assert.equal((await added.call("Txn", { success })).responses.length, 200);
      const etcdEndpoints = [urlOf(0), urlOf(1)];
      assert.partialDeepStrictEqual(await json("status"), { etcdEndpoints });
      const remote = await json("status", "--endpoints", `127.0.0.1:${quorate.basePort}`);
      assert.partialDeepStrictEqual(remote, { etcdEndpoints });
      const nodes = etcdEndpoints.map((etcdEndpoint) => ({ etcdEndpoint }));
      assert.partialDeepStrictEqual(await json("ps"), { clusters: [{ nodes }] });
    },
  );

  await t.test("up --fresh keeps the etcd API on the same ports", async () => {
    const fresh = await quorate.up("--fresh", "-y", "-n", "1", "-o", "json");
    assert.partialDeepStrictEqual(JSON.parse(fresh), { etcdEndpoints: [urlOf(0)] });
  });
});
