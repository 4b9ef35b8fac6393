import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, test } from "node:test";
import { BackupDecoder } from "@quorate/wire/backup";
import { AlarmAction, AlarmType, Code, EtcdClient } from "@quorate/wire/etcd";
import { until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { startEtcdCluster } from "./etcd-cluster.ts";

const QUOTA_BYTES = 4 * 1024 * 1024;
const cluster = await startEtcdCluster({ settings: { "store-max-bytes": QUOTA_BYTES } });
const clients = cluster.endpoints.map((endpoint) => new EtcdClient(endpoint));
after(() => {
  for (const client of clients) client.close();
  return cluster.stop();
});

function clientAt(index: number): EtcdClient {
  const client = clients[index % 3];
  assert.ok(client !== undefined);
  return client;
}

const follower = async (): Promise<EtcdClient> => clientAt((await cluster.leader()) + 1);

async function clientUrlsAt(client: EtcdClient): Promise<string[]> {
  const { members } = await client.call("MemberList", { linearizable: true });
  return members.toSorted((a, b) => a.name.localeCompare(b.name)).flatMap((one) => one.clientUrls);
}

test("all members list the same ids and URLs, and Status names the leader by its id", async () => {
  const urls = clients.map(({ url }) => url);
  for (const [index, client] of clients.entries()) {
    await until("all URLs", async () => (await clientUrlsAt(client)).length === 3);
    assert.deepEqual(await clientUrlsAt(client), urls);
    const { members } = await client.call("MemberList", {});
    const idOf = (member: number) => members.find(({ name }) => name === `n${member + 1}`)?.id;
    const { header, leader, version } = await client.call("Status", {});
    assert.deepEqual([header?.memberId, leader], [idOf(index), idOf(await cluster.leader())]);
    assert.match(version, /^3\.7\.\d+$/u);
  }
});

test("HashKV is equal on all members, and changes with every write to a large key range", async () => {
  const client = await follower();
  const put = async (name: string): Promise<number> => {
    const { header } = await client.call("Put", {
      key: Buffer.from(name),
      value: randomBytes(300_000),
    });
    return header?.revision ?? 0;
  };
  const revisions = [await put("a"), await put("b"), await put("c"), await put("c")];
  await until("all to apply", () =>
    cluster.servers.every((one) => one.status().revision === revisions[3]),
  );
  const hashes = new Set<number>();
  for (const revision of [...revisions, 0]) {
    const found = await Promise.all(clients.map((one) => one.call("HashKV", { revision })));
    assert.equal(new Set(found.map(({ hash }) => hash)).size, 1);
    assert.equal(found[0]?.hashRevision, revision === 0 ? revisions[3] : revision);
    hashes.add(found[0]?.hash ?? 0);
  }
  assert.equal(hashes.size, revisions.length);
  await assert.rejects(client.call("HashKV", { revision: 1000 }), /future revision/u);
});

test("etcd's Hash call returns the same hash on all members, and the hash changes only when a key changes", async () => {
  const client = await follower();
  const hashAt = async (one: EtcdClient): Promise<number> => {
    await one.call("Range", { key: Buffer.from("a") });
    return (await one.call("Hash", {})).hash;
  };
  const before = await hashAt(client);
  // Like a restart, this moves the cluster's clock and opens a session.
  await client.call("DeleteRange", { key: Buffer.from("missing") });
  assert.deepEqual(await Promise.all(clients.map(hashAt)), [before, before, before]);
  await client.call("Put", { key: Buffer.from("a") });
  assert.notEqual((await client.call("Hash", {})).hash, before);
});

test("Status has the fields of etcd 3.6, and Downgrade rejects any target version", async () => {
  const client = await follower();
  const { storageVersion, dbSizeQuota, downgradeInfo } = await client.call("Status", {});
  assert.deepEqual(
    [storageVersion, dbSizeQuota, downgradeInfo?.enabled],
    ["3.7.0", cluster.servers[0]?.status().storeMaxBytes, false],
  );
  await assert.rejects(client.call("Downgrade", { version: "3.6" }), /invalid downgrade target/u);
  await assert.rejects(
    client.call("Downgrade", { action: 1, version: "three" }),
    /wrong .* format/u,
  );
  assert.equal((await client.call("Downgrade", { action: 2 })).version, "3.7");
});

test("etcd Snapshot: the streamed backup has a size that etcdctl accepts", async () => {
  const client = await follower();
  // A node sends only two at a time.
  for (let round = 0; round < 3; round++) {
    const abandoned = client.stream("Snapshot");
    abandoned.end({});
    await abandoned.next();
    abandoned.cancel();
  }
  const call = client.stream("Snapshot", { timeoutMs: 30_000 });
  call.end({});
  const decoder = new BackupDecoder();
  const remaining: number[] = [];
  for await (const { blob, remainingBytes } of call) {
    decoder.write(blob);
    remaining.push(remainingBytes);
  }
  const { header, sizeBytes } = decoder.finish();
  assert.deepEqual([header.keys, sizeBytes % 512], [3, 32]);
  assert.equal(remaining.indexOf(0), remaining.length - 1);
});

test("a full store raises the NOSPACE alarm, which clears by itself once space is freed", async () => {
  const client = clientAt(await cluster.leader());
  const key = Buffer.from("large");
  const alarms = async () => (await client.call("Alarm", {})).alarms.map(({ alarm }) => alarm);
  const disarm = () =>
    client.call("Alarm", { action: AlarmAction.DEACTIVATE, alarm: AlarmType.NOSPACE });
  assert.deepEqual(await alarms(), []);
  for (let number = 0; number < 5 && (await alarms()).length === 0; number++) {
    await client.call("Put", {
      key: Buffer.from(`large${number}`),
      value: Buffer.alloc(1_000_000),
    });
  }
  assert.deepEqual(await alarms(), [AlarmType.NOSPACE]);
  assert.match((await client.call("Status", {})).errors.join(), /^memberID:\d+ alarm:NOSPACE/u);
  await assert.rejects(disarm(), { code: Code.failedPrecondition });
  await client.call("DeleteRange", { key, rangeEnd: Buffer.of(0) });
  await until("the alarm to end", async () => (await alarms()).length === 0);
  await disarm();
  await assert.rejects(client.call("Alarm", { action: AlarmAction.ACTIVATE }), {
    code: Code.unimplemented,
  });
});

test("etcd API: without TLS, requests to use passwords or authentication fail with an explanatory error", async () => {
  const client = await follower();
  await assert.rejects(client.authenticate("root", "secret"), {
    code: Code.failedPrecondition,
    message: "etcdserver: authentication is not enabled",
  });
  await assert.rejects(
    client.call("UserAdd", { name: "root", password: "secret" }),
    /only over TLS/u,
  );
  await assert.rejects(client.call("AuthEnable", {}), /root user does not exist/u);
  await client.call("UserAdd", { name: "root", options: { noPassword: true } });
  await assert.rejects(client.call("AuthEnable", {}), /root user does not have root role/u);
  await client.call("UserGrantRole", { user: "root", role: "root" });
  await assert.rejects(client.call("AuthEnable", {}), /needs TLS/u);
  using withToken = new EtcdClient(client.url, { token: "left.over" });
  assert.equal((await withToken.call("AuthStatus", {})).enabled, false);
});

test("MoveLeader works through a follower, and is idempotent", async () => {
  const target = (await cluster.leader()) + 1;
  const targetId = (await clientAt(target).call("Status", {})).header?.memberId ?? null;
  for (let round = 0; round < 2; round++) {
    await clientAt(target + 1).call("MoveLeader", { targetId });
  }
  assert.equal(await cluster.leader(), target % 3);
  await assert.rejects(clientAt(0).call("MoveLeader", { targetId: "1" }), /bad leader transferee/u);
});

test("etcd API: a member can be added, promoted and removed, and takes its name from its URL", async () => {
  const client = await follower();
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const add = (url: string) => client.call("MemberAdd", { peerUrls: [url], isLearner: true });
  await assert.rejects(add(`http://${address}`), /put it in the peer URL/u);
  await assert.rejects(add(address), /given member URLs are invalid/u);
  await assert.rejects(add(`http://n4@${cluster.nativeEndpoints[0]}`), /Peer URLs already exists/u);
  const { member, members } = await add(`http://n4@${address}`);
  assert.deepEqual(
    members.filter(({ isLearner }) => isLearner),
    [member],
  );
  assert.deepEqual(
    [member?.name, member?.peerUrls, member?.clientUrls],
    ["n4", [`http://${address}`], []],
  );
  const id = member?.id ?? null;
  await client.call("MemberPromote", { id });
  const roleOfNew = () => cluster.servers[0]?.status().members.find((one) => one.id === "n4")?.role;
  await until("n4 to be staging", () => roleOfNew() === "staging");
  assert.equal((await client.call("MemberRemove", { id })).members.length, 3);
  await assert.rejects(client.call("MemberRemove", { id }), { code: Code.notFound });
});

test("a member that is down keeps its client URL until it is removed", async () => {
  const leader = await cluster.leader();
  const id = (await clientAt(leader).call("Status", {})).header?.memberId ?? null;
  await cluster.halt(leader);
  const survivor = clientAt(leader + 1);
  assert.equal((await clientUrlsAt(survivor)).length, 3);
  const { members } = await survivor.call("MemberRemove", { id });
  assert.equal(members.length, 2);
  await until("two URLs", async () => (await clientUrlsAt(survivor)).length === 2);
});
