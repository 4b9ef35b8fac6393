import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import {
  createClusterKey,
  issueNodeCertificate,
  issueUserCertificate,
  retireClusterKey,
  rotateClusterKey,
} from "@quorate/wire/pki";
import { eventually, until } from "@quorate/testkit/eventually";
import { ConfigError } from "../../src/config/config-error.ts";
import { startServer } from "../../src/server/server.ts";
import { leaderOf, localConfigs, startOne } from "../server/local-servers.ts";
import { clientHello, RawClient } from "../server/raw-client.ts";
import {
  adminOf,
  changeAccess,
  connectWith,
  KEY,
  restarted,
  securityOf,
  untilConnected,
  withCertificate,
  withKey,
} from "./secure-servers.ts";

const TLS_REQUIRED = { tlsFailure: "tlsRequired" };

test("TLS modes: a plaintext cluster gets certificates one node at a time, and then requires TLS", async (t) => {
  const configs = await localConfigs(t, 3);
  const servers = await Promise.all(configs.map((config) => startOne(t, config)));
  await leaderOf(servers);
  assert.deepEqual(
    servers.map((server) => securityOf(server).mode),
    ["plaintext", "plaintext", "plaintext"],
  );
  for (const [at, config] of configs.entries()) {
    await servers[at]?.stop();
    servers[at] = await startOne(t, await withCertificate(restarted(config)));
    await untilConnected(servers);
    const waiting = configs
      .slice(at + 1)
      .map(({ nodeId }) => nodeId)
      .join();
    await until(`only ${waiting} in plaintext`, () =>
      servers
        .slice(0, at + 1)
        .every((server) => securityOf(server).plaintextPeers.join() === waiting),
    );
  }
  const clients = await Promise.all(
    servers.map(({ listenAddress }) => RawClient.connect(listenAddress)),
  );
  for (const { mode, plaintextClients, plaintextClientCount, signer } of servers.map(securityOf)) {
    assert.deepEqual(
      [mode, plaintextClients[0]?.name, plaintextClientCount, signer],
      ["optional", "test", 1, KEY.signer.id],
    );
  }
  await changeAccess(servers, "requireTls");
  await until("the plaintext clients to be closed", () =>
    clients.every(({ closed }) => closed !== null),
  );
  for (const server of servers) {
    assert.equal(securityOf(server).mode, "required");
    await assert.rejects(RawClient.connect(server.listenAddress), TLS_REQUIRED);
  }
});

test("a node still requires TLS and authentication immediately after a restart", async (t) => {
  const [plain] = await localConfigs(t, 1);
  const config = await withCertificate(plain);
  const first = await startOne(t, config);
  await changeAccess([first], "requireTls", "enableAuth");
  await first.stop();
  await assert.rejects(startServer(restarted(plain)), (error: unknown) => {
    assert.ok(error instanceof ConfigError);
    assert.match(error.message, /cluster-key: the cluster requires TLS/u);
    return true;
  });
  const second = await startOne(t, restarted(config));
  assert.deepEqual([securityOf(second).mode, securityOf(second).isAuthEnabled], ["required", true]);
  await changeAccess([second], "disableAuth");
  await second.stop();
  const third = await startOne(t, restarted(config));
  await third.caughtUp(60_000);
  assert.deepEqual([securityOf(third).mode, securityOf(third).isAuthEnabled], ["required", false]);
});

test("TLS modes: the `secure` setting makes TLS and authentication mandatory, and they stay so after the setting is removed", async (t) => {
  const [plain] = await localConfigs(t, 1);
  const first = await startOne(t, await withCertificate(plain, true));
  await assert.rejects(RawClient.connect(first.listenAddress), TLS_REQUIRED);
  const admin = await connectWith(first, adminOf(KEY));
  await until("the flags in the log", async () => {
    const reply = await admin.ask({ type: "ReadAccess" });
    return reply.type === "AccessReply" && reply.accessRevision === 2;
  });
  await first.stop();
  const { mode, isAuthEnabled } = securityOf(
    await startOne(t, await withCertificate(restarted(plain))),
  );
  assert.deepEqual([mode, isAuthEnabled], ["required", true]);
});

test("TLS modes: a TLS-only node and a plaintext node refuse each other, and both suggest --cluster-key", async (t) => {
  const [one, two] = await localConfigs(t, 2);
  const servers = [await startOne(t, await withCertificate(one, true)), await startOne(t, two)];
  const [secure, plain] = await Promise.all(
    servers.map((server) => eventually("a refusal", () => server.status().peers[0]?.refusal)),
  );
  assert.match(secure ?? "", /does not speak TLS.*--cluster-key/u);
  assert.match(plain ?? "", /accepts only TLS.*--cluster-key/u);
  for (const server of servers) assert.equal(server.status().peers[0]?.lastContactMs, null);
});

test("peers: an impostor's handshake is not recorded, so the real member can still connect afterwards", async (t) => {
  const [one, two] = await localConfigs(t, 2);
  const n1 = await startOne(t, await withCertificate(one, true));
  const hello = clientHello({
    role: "peer",
    clusterId: "test",
    from: "n2",
    to: "n1",
    incarnation: "forged",
    bootNumber: 99,
  });
  for (const material of [
    adminOf(KEY),
    await issueUserCertificate(KEY, { name: "n2" }),
    await issueNodeCertificate(KEY, { name: "n3" }),
  ]) {
    await assert.rejects(connectWith(n1, material, hello), {
      tlsFailure: "ownCertificateRejected",
    });
  }
  await assert.rejects(RawClient.connect(n1.listenAddress, hello), TLS_REQUIRED);
  const servers = [n1, await startOne(t, await withCertificate(two, true))];
  await untilConnected(servers);
  await leaderOf(servers);
});

test("key rotation: adding a new CA closes no connections, but retiring a CA closes the connections that use its certificates", async (t) => {
  const [config] = await localConfigs(t, 1);
  const server = await startOne(t, withKey(config));
  const old = await connectWith(server, adminOf(KEY));
  const rotated = await rotateClusterKey(KEY);
  const early = await connectWith(server, adminOf(rotated));
  withKey(config, rotated);
  await server.reloadTls();
  assert.equal((await old.ask({ type: "Status" })).type, "StatusReply");
  withKey(config, retireClusterKey(rotated));
  await server.reloadTls();
  await old.until(() => old.closed ?? undefined);
  assert.equal((await early.ask({ type: "Status" })).type, "StatusReply");
  assert.deepEqual(securityOf(server).trusted, [rotated.signer.id]);
});

test("startup: a node given another cluster's key fails without creating a data directory", async (t) => {
  const [config] = await localConfigs(t, 1);
  await assert.rejects(startServer(withKey(config, await createClusterKey("other"))), ConfigError);
  assert.equal(existsSync(config.dataDirectory), false);
});
