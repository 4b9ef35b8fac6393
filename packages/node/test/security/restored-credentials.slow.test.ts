import assert from "node:assert/strict";
import { existsSync, mkdirSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { AccessChange, ClientRequest, Identity } from "@quorate/wire";
import {
  BACKDATED_MS,
  clientHello,
  LIMITS,
  recordOfPeriod,
  timedSerial,
  UNRECORDED_SERIAL,
} from "@quorate/wire";
import { dialerFor } from "@quorate/client/credentials";
import { EtcdClient } from "@quorate/wire/etcd";
import { systemStack } from "@quorate/wire/net";
import type { IssuedCertificate } from "@quorate/wire/pki";
import { issueUserCertificate, serializeClusterKey } from "@quorate/wire/pki";
import { applyRecovery, planRecovery } from "@quorate/wire/recovery";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { startNode } from "../../src/embedding/index.ts";
import { AccessState } from "../../src/kv/access/access-state.ts";
import type { Seal } from "../../src/storage/directory/seal.ts";
import { certificateCaller } from "../../src/service/access/certificate-caller.ts";
import { SealedDirectory, sealStoreOf } from "../../src/storage/index.ts";
import { clientHello as rawHello, RawClient } from "../server/raw-client.ts";
import { script, testNode } from "../server/test-node.ts";
import { KEY } from "./secure-servers.ts";
import { putOf, UsersCluster, finalReplyCode } from "./users-cluster.ts";
import { viewOf } from "../model/checkers/view-of.ts";

const LONG_TIMEOUT = { timeoutMs: GENEROUS_MS };
type Node = Awaited<ReturnType<typeof startNode>>;
type UserChange = Extract<AccessChange, { readonly user: string }>;

function addUser(user: string): UserChange[] {
  return [
    { kind: "addUser", user, password: null },
    { kind: "grantRole", user, role: "root" },
  ];
}

async function change({ client }: Node, ...changes: UserChange[]): Promise<void> {
  await eventually("the change", () => client.auth.change(changes, LONG_TIMEOUT).catch(() => null));
}

async function issue(node: Node, user = "shop"): Promise<IssuedCertificate> {
  const issued = await issueUserCertificate(KEY, { name: user });
  await change(node, { kind: "addCertificate", user, certificate: issued.record });
  return issued;
}

function revoke(node: Node, serial: string): Promise<void> {
  return change(node, { kind: "revokeCertificate", user: "shop", serial });
}

/** Opens a connection, and returns a function that tries a put on it. */
async function connect(t: TestContext, { address }: Node, issued: IssuedCertificate) {
  const security = { clusterId: "test", material: () => issued };
  const client = await RawClient.connect(address, rawHello(), security);
  t.after(() => client.close());
  return async (): Promise<boolean> => {
    const found = await finalReplyCode(client, putOf("key"));
    assert.match(found, /^(?:PutReply|unauthenticated)$/u);
    return found === "PutReply";
  };
}

async function accepted(t: TestContext, node: Node, all: IssuedCertificate[]): Promise<boolean[]> {
  return await Promise.all(all.map(async (issued) => (await connect(t, node, issued))()));
}

function secureFolder(t: TestContext) {
  const folder = temporaryFolder(t);
  const credentials = join(folder, "cluster.key");
  writeFileSync(credentials, serializeClusterKey(KEY), { mode: 0o600 });
  return { folder, credentials, settings: { "cluster-key": credentials, secure: true } };
}

test("restore: certificates issued after the backup work on the native and etcd APIs unless revoked", async (t) => {
  const { folder, settings } = secureFolder(t);
  const [port, etcdPort] = await freePorts(2);
  const start = (name: string, more: { restoreFrom?: string } = {}): Promise<Node> =>
    startNode({
      id: "a",
      clusterId: "test",
      members: { a: `127.0.0.1:${port}` },
      dataDirectory: join(folder, name),
      settings: { ...settings, "etcd-listen": etcdPort },
      bootstrap: more.restoreFrom === undefined,
      ...more,
    });
  const [first, second] = [join(folder, "first.snap"), join(folder, "second.snap")];
  await using old = await start("old");
  await change(old, ...addUser("shop"));
  const [kept, revoked] = [await issue(old), await issue(old)];
  await revoke(old, revoked.record.serial);
  await old.client.saveBackup(first, LONG_TIMEOUT);
  const [later, leaked] = [await issue(old), await issue(old)];
  await change(old, ...addUser("newer"));
  const newer = await issue(old, "newer");
  await old.stop();

  await using restored = await start("restored", { restoreFrom: first });
  await change(restored, ...addUser("newer"));
  const unrecorded = await issueUserCertificate(KEY, { name: "shop" });
  const all = [kept, later, leaked, revoked, newer, unrecorded];
  assert.deepEqual(await accepted(t, restored, all), [true, true, true, false, false, false]);
  const etcdPut = async (tls: IssuedCertificate): Promise<void> => {
    const client = new EtcdClient(`127.0.0.1:${etcdPort}`, { tls });
    await client.call("Put", { key: Buffer.from("key") }).finally(() => client.close());
  };
  await etcdPut(later);
  await assert.rejects(etcdPut(revoked), /permission|auth|user/u);

  const open = await connect(t, restored, leaked);
  assert.equal(await open(), true);
  await revoke(restored, leaked.record.serial);
  assert.equal(await open(), false);
  // A certificate that is recorded and then revoked must not be accepted again as an unrecorded
  // one.
  const twice = { kind: "addCertificate", user: "shop", certificate: later.record } as const;
  await restored.client.saveBackup(second, LONG_TIMEOUT);
  await change(restored, twice);
  await revoke(restored, later.record.serial);
  assert.deepEqual(await accepted(t, restored, [later]), [false]);
  await restored.stop();

  await using again = await start("again", { restoreFrom: second });
  assert.deepEqual(await accepted(t, again, all), [true, true, false, false, false, false]);
  const stillOpen = await connect(t, again, later);
  await revoke(again, UNRECORDED_SERIAL);
  assert.deepEqual([await stillOpen(), ...(await accepted(t, again, [kept]))], [false, true]);
});

for (const isCompacted of [false, true]) {
  const source = isCompacted ? "snapshot" : "log";
  test(`quorum recovery from a stale ${source} does not change which certificates are valid`, async (t) => {
    const { folder, credentials, settings } = secureFolder(t);
    const ports = await freePorts(3);
    const members = Object.fromEntries(ports.map((port, at) => [`n${at}`, `127.0.0.1:${port}`]));
    const start = (id: string, logBytes = 65_536): Promise<Node> =>
      startNode({
        id,
        clusterId: "test",
        members,
        dataDirectory: join(folder, id),
        bootstrap: !existsSync(join(folder, id)),
        settings: { ...settings, "snapshot-log-bytes": logBytes, "trailing-entries": 1 },
      });
    const [n0, n1, n2] = await Promise.all([start("n0"), start("n1"), start("n2")]);
    t.after(() => Promise.all([n0, n1, n2].map((node) => node.stop())));
    await change(n0, ...addUser("shop"));
    const revoked = await issue(n0);
    await revoke(n0, revoked.record.serial);
    await n2.caughtUp();
    const changedAt = n2.status().lastApplied;
    const isInSnapshot = (): boolean => n2.status().snapshotIndex > changedAt;
    while (isCompacted && !isInSnapshot()) {
      await n0.client.put("a", "x".repeat(30_000), LONG_TIMEOUT);
    }
    await n2.stop();
    const missed = await issue(n0);
    await Promise.all([n0.stop(), n1.stop()]);

    // A snapshot taken now would move the start of the issue period for which unrecorded
    // certificates are accepted.
    await using survivor = await start("n2", 2 ** 26);
    const caller = { stack: systemStack, hello: clientHello("test", "test"), ...LONG_TIMEOUT };
    const admin = { ...caller, endpoints: [survivor.address], dialer: dialerFor({ credentials }) };
    const { plan } = await eventually("a plan", () => planRecovery(admin).catch(() => null));
    await applyRecovery({ ...admin, planId: plan.id, lost: ["n0", "n1"], wallMs: () => 0 });
    assert.deepEqual(await accepted(t, survivor, [missed, revoked]), [true, false]);
  });
}

test("quorum-loss recovery: a partial snapshot file does not count as a node's latest snapshot", async (t) => {
  const directory = temporaryFolder(t);
  mkdirSync(join(directory, "snapshots"));
  for (const [at, name] of ["1-1.snap", "2-1.snap.0a.part"].entries()) {
    writeFileSync(join(directory, "snapshots", name), "");
    utimesSync(join(directory, "snapshots", name), at + 1, at + 1);
  }
  sealStoreOf(directory).seal({ folder: "ab12" } as Seal);
  assert.equal((await SealedDirectory.open(directory))?.snapshotTimeMs(), 1000);
});

const PERIOD = { fromMs: 1_800_000_000_500, untilMs: 1_800_000_100_000 };

function stateAfter(state: AccessState, changes: AccessChange[]): AccessState {
  const changed = state.changed(changes, 0);
  assert.ok(changed instanceof AccessState);
  return changed;
}

function callerOf(store: { access: AccessState }, facts: Pick<Identity, "serial" | "validFromMs">) {
  const connection = { name: "", address: "", isEncrypted: true, node: null, via: null };
  const identity = { kind: "user", clusterId: "test", name: "shop", expiresAtMs: 0 } as const;
  return certificateCaller(connection, { ...identity, ...facts }, store);
}

test("restore: a release 0.2 certificate that the backup does not list is valid only if issued between the backup and the restore", () => {
  const access = stateAfter(new AccessState(), addUser("shop")).restored(PERIOD);
  const isValid = (issuedAtMs: number): boolean => {
    const facts = { serial: "4".padEnd(32, "a"), validFromMs: issuedAtMs - BACKDATED_MS };
    return access.rightsOf(callerOf({ access }, facts).principal) !== null;
  };
  const times = [PERIOD.fromMs - 500, PERIOD.fromMs + 500, PERIOD.untilMs];
  assert.deepEqual(times.map(isValid), [false, true, false]);
});

test("restore: an already connected user gains access once the restore brings back the user's account", () => {
  const store = { access: new AccessState() };
  const caller = callerOf(store, { serial: timedSerial(PERIOD.fromMs, "a".repeat(20)) });
  assert.equal(store.access.rightsOf(caller.principal), null);
  store.access = stateAfter(store.access, addUser("shop")).restored(PERIOD);
  assert.notEqual(store.access.rightsOf(caller.principal), null);
  const again = [{ kind: "deleteUser", user: "shop" } as const, ...addUser("shop")];
  assert.equal(stateAfter(store.access, again).rightsOf(caller.principal), null);
});

test("restore: a certificate issued after the backup gets 'notReady' until the leader has applied an entry of its own term", () => {
  const access = stateAfter(new AccessState(), addUser("shop")).restored(PERIOD);
  const store = { access, refuseAction: () => null };
  const caller = callerOf(store, { serial: timedSerial(PERIOD.fromMs, "a".repeat(20)) });
  const node = testNode({ view: () => viewOf({ role: "leader", currentTerm: 2 }) });
  script(node.store, store);
  script(node.security, { isAuthEnabled: true });
  const { policy } = node.access;
  const codes = [1, 2].map((term) => {
    policy.onApplied({ index: term, term, kind: "command", data: new Uint8Array(0) });
    return policy.authorize({ ...putOf("key"), requestId: 1 } as ClientRequest, caller)?.code;
  });
  assert.deepEqual(codes, ["notReady", undefined]);
});

test("restore: once a certificate issued after the backup is revoked, its holder cannot write, even via a lagging follower", async (t) => {
  const cluster = await UsersCluster.start(t, 3, { hasKey: true, allowFaults: true });
  const certificate = recordOfPeriod({ fromMs: 0, untilMs: 2 ** 47 });
  await cluster.change(...addUser("shop"), { kind: "addCertificate", user: "shop", certificate });
  await cluster.settled();
  const follower = await cluster.follower();
  const client = await cluster.connect(await issueUserCertificate(KEY, { name: "shop" }), follower);
  client.send({ type: "EnableForwarding" });
  assert.equal(await finalReplyCode(client, putOf("key")), "PutReply");
  await cluster.delayEntries(follower);
  await cluster.change({ kind: "revokeCertificate", user: "shop", serial: UNRECORDED_SERIAL });
  assert.equal(await finalReplyCode(client, putOf("key")), "unauthenticated");
});

test("restore: restoring a backup never pushes a user over the maximum number of certificates", () => {
  const certificates = Array.from(
    { length: LIMITS.userCertificates.value },
    (_, at): AccessChange => {
      const certificate = { serial: String(at + 1), expiresAtMs: 1, issuer: "ca" };
      return { kind: "addCertificate", user: "shop", certificate };
    },
  );
  const full = stateAfter(new AccessState(), [...addUser("shop"), ...certificates]);
  assert.deepEqual(full.restored(PERIOD).encode(), full.encode());
});
