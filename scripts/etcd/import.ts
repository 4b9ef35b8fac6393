import assert from "node:assert/strict";
import * as etcd from "@quorate/wire/etcd";
import { report } from "../deploy/terminal.ts";
import { startRealEtcd } from "./real-etcd.ts";
import { type Part, type QuorateCluster, type Stage } from "./stage.ts";

const KEYS = 30_000;
const TXN_KEYS = 100;
const EVERYTHING = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

export const IMPORT: Part = {
  name: "import",
  what: "quorate import copies a running etcd, with leases, TLS, roles and users",
  needs: ["etcd", "etcdctl", "openssl"],
  install: "Debian: etcd-server etcd-client openssl",
  prove: async (stage) => {
    const cluster = await stage.startQuorate();
    const urls = await startRealEtcd(stage, { size: 3 });
    using source = new etcd.EtcdClient(urls[2] ?? "");
    await fill(source);
    await proveCompaction(stage, cluster, source);
    await proveCopy(stage, cluster, urls, source);
    await proveSecureSource(stage, cluster);
  },
};

function keyOf(number: number): Buffer {
  return Buffer.from(`many/${String(number).padStart(5, "0")}`);
}

async function fill(source: etcd.EtcdClient): Promise<void> {
  for (let first = 0; first < KEYS; first += TXN_KEYS) {
    const success = Array.from({ length: TXN_KEYS }, (_, at) => ({
      requestPut: { key: keyOf(first + at), value: Buffer.alloc(200, first + at) },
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
    await source.call("Put", { key: Buffer.from(`leased/${id}`), lease: id });
  }
}

async function contentsOf(client: etcd.EtcdClient, revision = 0): Promise<unknown[]> {
  const { kvs } = await client.call("Range", { ...EVERYTHING, revision });
  return kvs.map(({ key, value, lease }) => ({ key, value, lease }));
}

/** Starts an import, and stops its process once it has written `key`. Resolves to how to go on. */
async function pausedImport(
  { terminal }: Stage,
  cluster: QuorateCluster,
  words: string,
  key: string,
): Promise<() => ReturnType<typeof terminal.try>> {
  const ended = terminal.try(`quorate import ${words} --timeout 1m & echo $! >import.pid; wait $!`);
  using target = new etcd.EtcdClient(cluster.endpoints[0] ?? "");
  const watch = target.stream("Watch", { timeoutMs: 120_000 });
  watch.send({ createRequest: { key: Buffer.from(key), startRevision: 1 } });
  for await (const { events } of watch) if (events.length > 0) break;
  await terminal.type("kill -STOP $(cat import.pid)");
  return async () => {
    await terminal.type("kill -CONT $(cat import.pid)");
    return ended;
  };
}

async function proveCompaction(
  stage: Stage,
  cluster: QuorateCluster,
  source: etcd.EtcdClient,
): Promise<void> {
  const words = `${source.url} --prefix many/ --into cut/`;
  const resume = await pausedImport(stage, cluster, words, `cut/${keyOf(0).toString()}`);
  const { header } = await source.call("Put", { key: Buffer.from("later") });
  await source.call("Compact", { revision: header?.revision ?? 0 });
  const { code, stderr } = await resume();
  assert.equal(code, 1, stderr);
  assert.match(stderr, /etcd compacted revision \d+ during the import/u);
  assert.match(await cluster.quorate(`import ${words}`), /imported \d+ keys; \d+ already existed/u);
  assert.equal(await cluster.quorate("get cut/ --prefix --count-only"), `${KEYS}\n`);
  for (const digit of [0, 1, 2]) await cluster.quorate(`del cut/many/${digit} --prefix`);
  report("ok", "a compaction during the import is reported, and a second run completes it");
}

async function proveCopy(
  stage: Stage,
  cluster: QuorateCluster,
  urls: readonly string[],
  source: etcd.EtcdClient,
): Promise<void> {
  const before = await contentsOf(source);
  const resume = await pausedImport(stage, cluster, urls.join(","), keyOf(0).toString());
  await source.call("Put", { key: keyOf(KEYS - 1), value: Buffer.from("too late") });
  await stage.servers.stop("etcd1", "SIGKILL");
  await cluster.killLeader();
  const { code, stderr } = await resume();
  assert.equal(code, 0, stderr);
  await cluster.restart();
  using target = new etcd.EtcdClient(cluster.endpoints[0] ?? "");
  assert.deepEqual(await contentsOf(target), before);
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

async function proveSecureSource(stage: Stage, cluster: QuorateCluster): Promise<void> {
  const { terminal } = stage;
  await terminal.type(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 \
    -subj /CN=nobody -addext subjectAltName=IP:127.0.0.1 -keyout own.key -out own.pem`);
  const clientFlags = "--cacert own.pem --cert own.pem --key own.key";
  const flags =
    "--cert-file own.pem --key-file own.key --trusted-ca-file own.pem --client-cert-auth";
  const [url = ""] = await startRealEtcd(stage, { name: "secure", flags, clientFlags });
  await terminal.type(`e() { etcdctl --endpoints ${url} ${clientFlags} "$@"; }
    e put shop/a 1; e put other 2
    e role add shop; e role grant-permission shop --prefix readwrite shop/; e role add operator
    e user add shop:secret; e user grant-role shop shop; e user grant-role shop operator
    e user add root:topsecret; e user grant-role root root; e auth enable`);
  const tls = clientFlags.replaceAll("--", "--etcd-");
  const attempt = (words: string): ReturnType<typeof terminal.try> =>
    terminal.try(`quorate import ${url} --timeout 5s ${words}`);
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
