import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { ClientReply } from "@quorate/wire";
import type { TlsMaterial } from "@quorate/wire/net";
import { createClusterKey, issueNodeCertificate, issueUserCertificate } from "@quorate/wire/pki";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import { startServer } from "../../src/server/server.ts";
import { adminOf, KEY, withCertificate } from "../security/secure-servers.ts";
import { clientHello, RawClient } from "../server/raw-client.ts";

function outcomeOf(reply: ClientReply): string {
  return reply.type === "ErrorReply" ? reply.code : reply.type;
}

test("only the admin may initialize a node that uses TLS", async (t) => {
  const stopping = new AbortController();
  let started: Promise<unknown> = Promise.resolve();
  t.after(async () => {
    stopping.abort();
    await assert.rejects(started, { name: "AbortError" });
  });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const plain = parseNodeConfig({
    name: "n1",
    "auto-join": true,
    "cluster-id": "test",
    "data-dir": join(temporaryFolder(t), "n1"),
    "initial-cluster": `n1=${address}`,
  });
  const config = await withCertificate(plain, true);
  await new Promise((onWaiting, reject) => {
    started = startServer(config, { signal: stopping.signal, onWaiting });
    started.catch(reject);
  });
  const connect = async (material: TlsMaterial): Promise<RawClient> => {
    const security = { clusterId: "test", material: () => material };
    const client = await RawClient.connect(address, clientHello(), security);
    t.after(() => client.close());
    return client;
  };
  const admin = await connect(adminOf(KEY));
  const founders = [{ id: "n1", incarnation: admin.connection.remoteHello.incarnation ?? "" }];
  const outcomes = async (client: RawClient): Promise<string[]> => [
    outcomeOf(await client.ask({ type: "Status" })),
    outcomeOf(await client.ask({ type: "Found", step: "reserve", ballot: 1, founders })),
  ];

  const { ca } = adminOf(KEY);
  assert.deepEqual(await outcomes(await connect({ ca })), ["noLeader", "unauthenticated"]);
  const user = await connect({ ...(await issueUserCertificate(KEY, { name: "root" })), ca });
  assert.deepEqual(await outcomes(user), ["noLeader", "permissionDenied"]);
  const node = await connect(await issueNodeCertificate(KEY, { name: "n2" }));
  assert.deepEqual(await outcomes(node), ["StatusReply", "permissionDenied"]);
  await assert.rejects(RawClient.connect(address), { code: "helloRefused" });
  await assert.rejects(connect({ ...adminOf(await createClusterKey("test")), ca }));
  assert.partialDeepStrictEqual(await admin.ask({ type: "Status" }), {
    status: { waiting: { reservation: null } },
  });
  assert.deepEqual(await outcomes(admin), ["StatusReply", "FoundReply"]);
});
