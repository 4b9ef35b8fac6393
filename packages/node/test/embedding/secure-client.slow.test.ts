import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { after, test, type TestContext } from "node:test";

import type { QuorateClientOptions } from "@quorate/client/lib";
import { QuorateClient, serializeCredentials } from "@quorate/client/lib";
import { issueUserCertificate, parseClusterKey } from "@quorate/wire/pki";
import { steppedPlatform } from "@quorate/testkit/manual-time";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { startCluster } from "../../src/embedding/index.ts";

const PASSWORD = "correct horse battery";
const LONG = { ttlMs: 600_000 };

/** A starved process must not run out of the second that a TLS handshake has. */
const stepped = steppedPlatform();
const cluster = await startCluster({ secure: true });
after(() => cluster.stop());
const { endpoints } = cluster;
const keyPath = String(cluster.credentials);
const clusterKey = parseClusterKey(readFileSync(keyPath, "utf8"));
const admin = new QuorateClient(
  { endpoints, credentials: keyPath, timeoutMs: GENEROUS_MS },
  stepped,
);
after(() => admin.close());

type Change = Parameters<typeof admin.auth.change>[0][number];

/** A change is not retried by the client, and an election on a busy machine may lose its reply. */
async function change(...changes: readonly Change[]): Promise<void> {
  const { accessRevision } = await admin.auth.info();
  await until("the change", async () => {
    if ((await admin.auth.info()).accessRevision > accessRevision) return true;
    return await admin.auth.change(changes).then(
      () => true,
      (error: { outcome: string }) => (error.outcome === "unknown" ? false : Promise.reject(error)),
    );
  });
}

/** A user who may read and write the prefix `NAME/`, and nothing else. */
function addUser(user: string, password: string | null = null): Promise<void> {
  return change(
    { kind: "addUser", user, password },
    { kind: "addRole", role: user },
    { kind: "grantPermission", role: user, type: "readwrite", keys: { prefix: `${user}/` } },
    { kind: "grantRole", user, role: user },
  );
}

/** Writes a credentials file with a new certificate, and returns its serial. */
async function issue(user: string, path: string): Promise<string> {
  const { ca, cert, key, record } = await issueUserCertificate(clusterKey, { name: user });
  await change({ kind: "addCertificate", user, certificate: record });
  const { clusterId } = clusterKey;
  writeFileSync(path, serializeCredentials({ clusterId, endpoints, ca, certificate: cert, key }));
  return record.serial;
}

function createClient(
  t: TestContext,
  options: QuorateClientOptions,
  platform = stepped,
): QuorateClient {
  const client = new QuorateClient({ timeoutMs: GENEROUS_MS, ...options }, platform);
  t.after(() => client.close());
  return client;
}

async function userWithFile(
  t: TestContext,
  user: string,
): Promise<[QuorateClient, string, string]> {
  const path = join(temporaryFolder(t), `${user}.creds`);
  await addUser(user);
  const serial = await issue(user, path);
  return [createClient(t, { credentials: path }), path, serial];
}

async function abortCode(signal: AbortSignal): Promise<unknown> {
  if (!signal.aborted) await once(signal, "abort");
  return (signal.reason as { code: unknown }).code;
}

test("a user limited to one prefix can use locks, elections and discovery under that prefix, and nothing outside", async (t) => {
  const [client] = await userWithFile(t, "shop");
  const shop = client.namespace("shop/");
  await shop.put("brief", "1", LONG);
  await shop.transact(async (tx) => tx.put("copy", (await tx.get("brief")).found?.text() ?? ""));
  await using mirror = await shop.mirror({ prefix: "" });
  await mirror.waitFor((await shop.put("flag", "on")).revision);
  assert.deepEqual([mirror.has("copy"), mirror.has("flag")], [true, true]);

  const held = await shop.lock("lock", LONG);
  assert.equal(await shop.tryLock("lock"), null);
  const waiting = shop.lock("lock", LONG);
  await held.release();
  await (await waiting).release();
  assert.equal(await shop.semaphore("permits", 2).withPermit(() => "held", LONG), "held");
  await using leadership = await shop.campaign("election", "me", LONG);
  await leadership.proclaim("still me");
  assert.equal((await shop.leader("election"))?.text(), "still me");
  await using _registration = await shop.register("web", "here", LONG);
  await using discovery = await shop.discover("web");
  assert.equal(discovery.instances.length, 1);

  const denied = { code: "permissionDenied", outcome: "notApplied" };
  await assert.rejects(client.put("secret/a", "1"), denied);
  await assert.rejects(client.list({ prefix: "sho" }), denied);
  await assert.rejects(client.watch({ prefix: "" }).next(), denied);
  await assert.rejects(client.lock("lock", LONG), { ...denied, message: /the prefix "lock\/"/u });
  await assert.rejects(client.register("web", "here", LONG), denied);
});

test("the client's health checks do not break the watch of a user with limited permissions", async (t) => {
  await addUser("quiet");
  const credentials = join(temporaryFolder(t), "quiet.creds");
  await issue("quiet", credentials);
  // The test decides when the client checks its watch's node.
  const probes: (() => void)[] = [];
  const after2s = (fn: () => void) => ({
    cancel: () => undefined,
    unref: () => undefined,
    at: probes.push(fn),
  });
  const stack = {
    ...stepped.stack,
    after: (ms: number, fn: () => void) =>
      ms === 2000 ? after2s(fn) : stepped.stack.after(ms, fn),
  };
  const client = createClient(t, { credentials }, { ...stepped, stack });
  const losses: string[] = [];
  const onDisconnect = ({ message }: Error): void => void losses.push(message);
  await client.watch({ prefix: "quiet/" }, { onDisconnect }).opened;
  for (let round = 0; round < 4; round++) {
    (await eventually("a check", () => probes.shift()))();
    await Promise.all(endpoints.map((endpoint) => client.get("quiet/a", { endpoint })));
  }
  assert.deepEqual(
    losses.filter((message) => /permission/iu.test(message)),
    [],
  );
});

test("revoking a user's role gives 'permissionDenied' to both the holder of a lock and its waiter", async (t) => {
  const [client] = await userWithFile(t, "locker");
  const lock = await client.lock("locker/lock", LONG);
  const ended = assert.rejects(client.lock("locker/lock", LONG), { code: "permissionDenied" });
  await until(
    "the waiter's key",
    async () => (await client.list({ prefix: "locker/" })).count === 2,
  );
  await change({ kind: "revokeRole", user: "locker", role: "locker" });
  await ended;
  assert.equal(await abortCode(lock.signal), "permissionDenied");
});

test("when a client's revoked certificate is replaced, the client's watches, caches, service registrations and leases recover", async (t) => {
  const [client, path, serial] = await userWithFile(t, "late");
  const space = client.namespace("late/");
  const watch = space.watch("a", { timeoutMs: Infinity });
  await watch.opened;
  const mirror = await space.mirror("a");
  const registration = await space.register("web", "here", LONG);
  const lease = await client.grantLease(LONG.ttlMs);
  await change({ kind: "revokeCertificate", user: "late", serial });
  for (const each of [mirror, registration]) {
    await until(
      "the denial",
      () => (each.error as { code?: unknown } | null)?.code === "unauthenticated",
    );
  }
  await admin.put("late/a", "1");
  await issue("late", path);
  await until("the recovery", () => mirror.state === "current" && mirror.has("a"));
  await until("the registration", () => registration.state === "registered");
  assert.equal((await watch.next()).value?.events[0]?.kv.text(), "1");
  assert.equal(lease.signal.aborted, false);
});

test("a client reloads its credentials file after a revocation, and ignores a half-written file", async (t) => {
  const [client, path, serial] = await userWithFile(t, "renewed");
  const watch = client.watch("renewed/a");
  await watch.opened;
  writeFileSync(path, readFileSync(path).subarray(0, 100));
  for (const endpoint of endpoints) await client.status(endpoint, { reconnect: true });
  await issue("renewed", path);
  await change({ kind: "revokeCertificate", user: "renewed", serial });
  await client.put("renewed/a", "1");
  assert.equal((await watch.next()).value?.events[0]?.kv.text(), "1");
});

test("a client keeps working when its password is reset to the same value, and fails when the password changes", async (t) => {
  await addUser("ann", PASSWORD);
  const client = createClient(t, {
    endpoints,
    credentials: keyPath,
    user: "ann",
    password: PASSWORD,
  });
  // The key only verifies the nodes: the client is not the admin.
  await assert.rejects(client.get("secret/a"), { code: "permissionDenied" });
  await client.put("ann/a", "1");
  await change({ kind: "setPassword", user: "ann", password: PASSWORD });
  await client.put("ann/a", "2");
  await change({ kind: "setPassword", user: "ann", password: `${PASSWORD}!` });
  await assert.rejects(client.put("ann/a", "3"), { code: "unauthenticated" });
  assert.equal((await admin.get("ann/a")).found?.text(), "2");
});

test("a user who logs in with a password can write through a follower that forwards requests to the leader", async (t) => {
  await addUser("far", PASSWORD);
  const follower = await eventually("a follower", async () => {
    const statuses = await Promise.all(endpoints.map((endpoint) => admin.status(endpoint)));
    return statuses.find(({ role, leaderId }) => role === "follower" && leaderId !== null)?.address;
  });
  // As behind a load balancer, the members' own addresses lead nowhere.
  const nowhere = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(nowhere, "listening");
  t.after(() => nowhere.close());
  const stack: typeof stepped.stack = {
    ...stepped.stack,
    connect: (address, ...rest) =>
      follower.endsWith(`:${address.port}`)
        ? stepped.stack.connect(address, ...rest)
        : stepped.stack.connect(
            { ...address, port: (nowhere.address() as AddressInfo).port },
            ...rest,
          ),
  };
  const login = { endpoints: [follower], credentials: keyPath, user: "far", password: PASSWORD };
  const client = createClient(t, login, { ...stepped, stack });
  await client.put("far/a", "1");
  await assert.rejects(client.put("secret/a", "1"), { code: "permissionDenied" });
  assert.equal((await admin.get("far/a")).found?.text(), "1");
});
