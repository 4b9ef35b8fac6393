import assert from "node:assert/strict";
import * as etcd from "@quorate/wire/etcd";
import { report } from "../deploy/terminal.ts";
import { startRealEtcd } from "./real-etcd.ts";
import { type ProgramProof, type QuorateCluster, type Testbed } from "./testbed.ts";

const KEYS = 30_000;
const TXN_KEYS = 100;
const EVERYTHING = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

export const IMPORT: ProgramProof = {
  name: "import",
  description: "quorate import copies a running etcd, with leases, TLS, roles and users",
  needs: ["etcd", "etcdctl", "openssl"],
  install: "Debian: etcd-server etcd-client openssl",
  prove: async (testbed) => {
    const cluster = await testbed.startQuorate();
    const urls = await startRealEtcd(testbed, { size: 3 });
    using source = new etcd.EtcdClient(urls[2] ?? "");
    await fill(source);
    await proveCompaction(testbed, cluster, source);
    await proveCopy(testbed, cluster, urls, source);
    await proveSecureSource(testbed, cluster);
  },
};

function numberedKey(number: number): Buffer {
  return Buffer.from(`many/${String(number).padStart(5, "0")}`);
}

async function fill(source: etcd.EtcdClient): Promise<void> {
  for (let first = 0; first < KEYS; first += TXN_KEYS) {
    const success = Array.from({ length: TXN_KEYS }, (_, at) => ({
      requestPut: { key: numberedKey(first + at), value: Buffer.alloc(200, first + at) },
    }));
    await source.call("Txn", { success });
  }
  // After many small values, these overflow a page.
  for (let number = 0; number < 40; number += 1) {
    const value = Buffer.alloc(1_000_000, number);
    await source.call("Put", { key: Buffer.from(`values/${number}`), value });
  }
  await source.call("Put", { key: Buffer.of(0xff, 0, 0xfe) });
  for (const id of ["7", "ffffffffffffff01"]) {
    await source.call("LeaseGrant", { id, ttl: 3600 });
    await source.call("Put", { key: Buffer.from(`leased/${id}/key`), lease: id });
  }
}

async function readAllKeys(client: etcd.EtcdClient, revision = 0): Promise<unknown[]> {
  const { kvs } = await client.call("Range", { ...EVERYTHING, revision });
  return kvs.map(({ key, value, lease }) => ({ key, value, lease }));
}

/**
 * Starts an import, and suspends its process once it has written `key`. Resolves to a function that
 * resumes it.
 */
async function pausedImport(
  { terminal }: Testbed,
  cluster: QuorateCluster,
  args: string,
  key: string,
): Promise<() => ReturnType<typeof terminal.try>> {
  using target = new etcd.EtcdClient(cluster.endpoints[0] ?? "");
  const watch = target.stream("Watch", { timeoutMs: 120_000 });
  // An import may raise the revision and end the history, so the watch must exist before it starts.
  watch.send({ createRequest: { key: Buffer.from(key) } });
  const replies = watch[Symbol.asyncIterator]();
  await replies.next();
  const ended = terminal.try(`quorate import ${args} --timeout 1m & echo $! >import.pid; wait $!`);
  assert.equal((await replies.next()).value?.events.length, 1);
  await terminal.type("kill -STOP $(cat import.pid)");
  return async () => {
    await terminal.type("kill -CONT $(cat import.pid)");
    return ended;
  };
}

async function proveCompaction(
  testbed: Testbed,
  cluster: QuorateCluster,
  source: etcd.EtcdClient,
): Promise<void> {
  const args = `${source.url} --prefix many/ --into cut/`;
  const resume = await pausedImport(testbed, cluster, args, `cut/${numberedKey(0).toString()}`);
  const { header } = await source.call("Put", { key: Buffer.from("later") });
  await source.call("Compact", { revision: header?.revision ?? 0 });
  const { code, stderr } = await resume();
  assert.equal(code, 1, stderr);
  assert.match(stderr, /etcd compacted revision \d+ during the import/u);
  assert.match(await cluster.quorate(`import ${args}`), /imported \d+ keys; \d+ already existed/u);
  assert.equal(await cluster.quorate("get cut/ --prefix --count-only"), `${KEYS}\n`);
  for (const digit of [0, 1, 2]) await cluster.quorate(`del cut/many/${digit} --prefix`);
  report("ok", "a compaction during the import is reported, and a second run completes it");
}

async function proveCopy(
  testbed: Testbed,
  cluster: QuorateCluster,
  urls: readonly string[],
  source: etcd.EtcdClient,
): Promise<void> {
  const before = await readAllKeys(source);
  const resume = await pausedImport(testbed, cluster, urls.join(","), numberedKey(0).toString());
  await source.call("Put", { key: numberedKey(KEYS - 1), value: Buffer.from("too late") });
  await testbed.servers.stop("etcd1", "SIGKILL");
  await cluster.killLeader();
  const { code, stderr } = await resume();
  assert.equal(code, 0, stderr);
  await cluster.restart();
  using target = new etcd.EtcdClient(cluster.endpoints[0] ?? "");
  assert.deepEqual(await readAllKeys(target), before);
  const { ttl } = await target.call("LeaseTimeToLive", { id: "ffffffffffffff01" });
  assert.ok(ttl > 3000 && ttl <= 3600, `the lease has ${ttl} s left`);
  report(
    "ok",
    `${before.length} keys arrive as of one revision, while a member of etcd and Quorate's leader die`,
  );
  const again = await cluster.quorate(`import ${urls.join(",")}`);
  assert.match(again, new RegExp(`imported 1 keys; ${before.length - 1} already existed`, "u"));
  report("ok", "a second import writes only what has changed");
}

async function proveSecureSource(testbed: Testbed, cluster: QuorateCluster): Promise<void> {
  const { terminal } = testbed;
  await terminal.type(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 \
    -subj /CN=nobody -addext subjectAltName=IP:127.0.0.1 -keyout own.key -out own.pem`);
  const clientFlags = "--cacert own.pem --cert own.pem --key own.key";
  const flags =
    "--cert-file own.pem --key-file own.key --trusted-ca-file own.pem --client-cert-auth";
  const [url = ""] = await startRealEtcd(testbed, { name: "secure", flags, clientFlags });
  await terminal.type(`e() { etcdctl --endpoints ${url} ${clientFlags} "$@"; }
    e put shop/a 1; e put other 2
    e role add shop; e role grant-permission shop --prefix readwrite shop/; e role add operator
    e user add shop:secret; e user grant-role shop shop; e user grant-role shop operator
    e user add root:topsecret; e user grant-role root root; e auth enable`);
  const tls = clientFlags.replaceAll("--", "--etcd-");
  const attempt = (args: string): ReturnType<typeof terminal.try> =>
    terminal.try(`quorate import ${url} --timeout 5s ${args}`);
  const untrusted = await attempt("");
  assert.deepEqual([untrusted.code, /--etcd-cacert/u.test(untrusted.stderr)], [4, true]);
  assert.equal((await attempt(`${tls} --etcd-user shop:wrong`)).code, 10);
  assert.equal((await attempt(`${tls} --etcd-user shop:secret`)).code, 10);
  await cluster.quorate(`import ${url} ${tls} --etcd-user shop:secret --prefix shop/`);
  assert.equal(await cluster.quorate("get shop/a --print-value-only"), "1\n");
  report("ok", "TLS, a client certificate and a password; a refusal names what is missing");
  await terminal.type("export QUORATE_ETCD_PASSWORD=topsecret");
  const all = `import ${url} ${tls} --etcd-user root --users`;
  assert.match(await cluster.quorate(all), /added 1 role and 2 users/u);
  assert.match(await cluster.quorate(all), /added 0 roles and 0 users/u);
  assert.match(await cluster.quorate("role get shop"), /shop\//u);
  assert.doesNotMatch(await cluster.quorate("user get shop"), /operator/u);
  report("ok", "roles and users arrive, but not a role that has the name of a built-in one");
}
