import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { QuorateClient, serializeCredentials } from "@quorate/client/lib";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { steppedPlatform } from "@quorate/testkit/manual-time";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { issueUserCertificate, parseClusterKey } from "@quorate/wire/pki";
import { startCluster } from "../../src/embedding/index.ts";

/** Its window lasts for months, so the puts of a test share a lease. */
const TTL = { ttlMs: 1e12 };

test("a user can still put keys with a TTL after losing access to the lease that their earlier TTL keys share", async (t) => {
  await using cluster = await startCluster({ size: 1, secure: true });
  const { endpoints } = cluster;
  const platform = steppedPlatform();
  const clientOf = (credentials: string) =>
    new QuorateClient({ endpoints, credentials, timeoutMs: GENEROUS_MS }, platform);
  await using admin = clientOf(String(cluster.credentials));
  const clusterKey = parseClusterKey(readFileSync(String(cluster.credentials), "utf8"));
  const { ca, cert, key, record } = await issueUserCertificate(clusterKey, { name: "shop" });
  await admin.auth.change([
    { kind: "addUser", user: "shop" },
    { kind: "addCertificate", user: "shop", certificate: record },
    { kind: "addRole", role: "shop" },
    { kind: "grantPermission", role: "shop", type: "readwrite", keys: { prefix: "carts/" } },
    { kind: "grantPermission", role: "shop", type: "readwrite", keys: { prefix: "orders/" } },
    { kind: "grantRole", user: "shop", role: "shop" },
  ]);
  const path = join(temporaryFolder(t), "shop.creds");
  const { clusterId } = clusterKey;
  writeFileSync(path, serializeCredentials({ clusterId, endpoints, ca, certificate: cert, key }));
  await using shop = clientOf(path);

  for (const name of ["carts/a", "orders/a", "orders/b"]) await shop.put(name, "", TTL);
  await admin.auth.revokePermission("shop", { prefix: "orders/" });
  const lease = (await admin.list("orders/a")).kvs[0]?.lease ?? assert.fail();
  // Released clients look for the lease in the message.
  const message = new RegExp(`^user shop has no permission to use lease ${lease}`, "u");
  await assert.rejects(shop.put("carts/x", "", { lease }), { reason: "leaseDenied", message });
  await Promise.all([
    shop.put("carts/b", "", TTL),
    shop.json().update("carts/c", () => 1, TTL),
    shop.transact((tx) => tx.put("carts/d", "", TTL)),
  ]);

  // A put that is itself denied must not take a new lease each time.
  const { length } = await admin.leases();
  for (let round = 0; round < 5; round++) {
    await assert.rejects(shop.put("orders/c", "", TTL), { code: "permissionDenied" });
  }
  assert.ok((await admin.leases()).length <= length + 2);
});
