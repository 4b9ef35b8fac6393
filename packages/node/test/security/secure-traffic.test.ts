import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { serializeClusterKey } from "@quorate/wire/pki";
import type { CertificateAndKey } from "@quorate/testkit/outside-ca";
import { revocationList, issueTestCertificate } from "@quorate/testkit/outside-ca";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { startNode } from "../../src/embedding/index.ts";
import { leaderOf, localConfigs, startOne } from "../server/local-servers.ts";
import { adminOf, connectWith, KEY, restarted, withCertificate } from "./secure-servers.ts";

test("a member catches up from a snapshot over TLS despite a flood of idle connections", async (t) => {
  const small = { snapshotLogBytes: 4096, trailingEntries: 1 };
  const configs = await Promise.all(
    (await localConfigs(t, 3)).map((config) => withCertificate({ ...config, ...small }, true)),
  );
  const servers = await Promise.all(configs.map((config) => startOne(t, config)));
  await using client = new QuorateClient({
    endpoints: servers.map(({ listenAddress }) => listenAddress),
    credentials: Buffer.from(serializeClusterKey(KEY)),
    timeoutMs: GENEROUS_MS,
  });
  await client.put("first", "1");
  const [away, ...rest] = servers;
  assert.ok(away !== undefined && configs[0] !== undefined);
  await away.stop();
  const { lastLogIndex } = (await leaderOf(rest)).status();
  await until("a compacted log", async () => {
    await client.put("filler", "x".repeat(2000));
    return rest.every((server) => server.status().firstLogIndex > lastLogIndex + 1);
  });
  for (const { listenAddress } of rest) {
    for (let count = 0; count < 260; count += 1) {
      const socket = connect(Number(listenAddress.split(":")[1]), "127.0.0.1");
      t.after(() => socket.destroy());
      await once(
        socket.on("error", () => undefined),
        "connect",
      );
    }
  }
  const back = await startOne(t, restarted(configs[0]));
  await until("the snapshot", () => back.status().snapshotIndex > lastLogIndex);
  const admin = await connectWith(back, adminOf(KEY));
  const forwarded = await eventually("a forwarded status", async () => {
    const reply = await admin.ask({ type: "Status", member: "n2" });
    return reply.type === "StatusReply" ? reply.status : null;
  });
  assert.equal(forwarded.nodeId, "n2");
});

test("external CA: a new revocation list closes connections with revoked certificates and refuses reconnects", async (t) => {
  const [config] = await localConfigs(t, 1);
  const root = await issueTestCertificate({ name: "root", isCa: true });
  const node = await issueTestCertificate({
    name: "n1",
    issuer: root,
    uris: ["quorate://test/node/n1"],
  });
  const other = await issueTestCertificate({ name: "other", isCa: true });
  const [alice, bob] = [
    await issueTestCertificate({ name: "alice", issuer: root, serial: "02" }),
    await issueTestCertificate({ name: "bob", issuer: other, serial: "02" }),
  ];
  const listsWith = async (...revoked: CertificateAndKey[]): Promise<string> =>
    (await revocationList(root, revoked)) + (await revocationList(other, []));
  const folder = temporaryFolder(t);
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const files = {
    ca: file("ca", root.cert + other.cert),
    cert: file("cert", node.cert),
    key: file("key", node.key),
    crl: file("crl", await listsWith()),
  };
  const server = await startOne(t, {
    ...config,
    security: { source: { kind: "external", ...files }, isSecure: false },
  });
  const revoked = await connectWith(server, { ...alice, ca: root.cert });
  const kept = await connectWith(server, { ...bob, ca: root.cert });
  file("crl", await listsWith(alice));
  await server.reloadTls();
  await revoked.until(() => revoked.closed ?? undefined);
  await assert.rejects(connectWith(server, { ...alice, ca: root.cert }), /was revoked/u);
  assert.equal((await kept.ask({ type: "Status" })).type, "StatusReply");
});

test("embedding: the client of a node with TLS can write to a cluster whose other nodes have no TLS", async (t) => {
  const folder = temporaryFolder(t);
  const ports = await freePorts(3);
  const members = Object.fromEntries(ports.map((port, at) => [`n${at + 1}`, `127.0.0.1:${port}`]));
  const start = (id: string, settings = {}): ReturnType<typeof startNode> =>
    startNode({
      id,
      members,
      clusterId: "test",
      dataDirectory: join(folder, id),
      bootstrap: true,
      settings,
    });
  await using n2 = await start("n2");
  await using _n3 = await start("n3");
  await n2.client.put("a", "1", { timeoutMs: GENEROUS_MS });
  writeFileSync(join(folder, "key"), serializeClusterKey(KEY), { mode: 0o600 });
  await using n1 = await start("n1", { "cluster-key": join(folder, "key") });
  await n1.client.put("a", "2", { timeoutMs: GENEROUS_MS });
});
