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
import { ConfigError } from "../../src/config/config-error.ts";
import { startServer } from "../../src/server/server.ts";
import { eventually } from "../harness/eventually.ts";
import { leaderOf, localConfigs, startOne } from "../server/local-servers.ts";
import { clientHello, RawClient } from "../server/raw-client.ts";
import {
  adminOf,
  connectWith,
  KEY,
  securityOf,
  untilConnected,
  withCertificate,
  withKey,
} from "./secure-servers.ts";

const TLS_REQUIRED = { tlsFailure: "tlsRequired" };

test("modes: once TLS is required there is no fallback, and both sides say what to do", async (t) => {
  const [one, two] = await localConfigs(t, 2);
  assert.ok(one !== undefined && two !== undefined);
  const servers = [await startOne(t, await withCertificate(one, true)), await startOne(t, two)];
  const [secure, plain] = await Promise.all(
    servers.map((server) => eventually("a refusal", () => server.status().peers[0]?.refusal)),
  );
  assert.match(secure ?? "", /does not speak TLS.*--cluster-key/u);
  assert.match(plain ?? "", /accepts only TLS.*--cluster-key/u);
  for (const server of servers) assert.equal(server.status().peers[0]?.lastContactMs, null);
});

test("peers: an impostor's hello leaves no record, so the real member is admitted afterwards", async (t) => {
  const [one, two] = await localConfigs(t, 2);
  assert.ok(one !== undefined && two !== undefined);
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

test("rotation: connections survive a new CA, and those of the old one close when it is retired", async (t) => {
  const [config] = await localConfigs(t, 1);
  assert.ok(config !== undefined);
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

test("startup: the key of another cluster leaves no data directory behind", async (t) => {
  const [config] = await localConfigs(t, 1);
  assert.ok(config !== undefined);
  await assert.rejects(startServer(withKey(config, await createClusterKey("other"))), ConfigError);
  assert.equal(existsSync(config.dataDirectory), false);
});
