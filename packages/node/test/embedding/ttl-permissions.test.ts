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

const TTL = { ttlMs: 3_600_000 };

test("a TTL needs no rights to the other keys that end with it, unlike a lease", async (t) => {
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

  const { id: lease } = await shop.grantLease(TTL.ttlMs, { keepAlive: false });
  await shop.put("orders/a", "", { lease });
  await shop.put("orders/b", "", TTL);
  await admin.auth.revokePermission("shop", { prefix: "orders/" });
  const sameTime = (await admin.list("orders/b")).kvs[0]?.lease ?? assert.fail();
  // Released clients look for the lease in the message.
  const message = new RegExp(`^user shop has no permission to use lease ${lease}`, "u");
  await assert.rejects(shop.put("carts/x", "", { lease }), { reason: "leaseDenied", message });
  await Promise.all([
    shop.put("carts/a", "", { lease: sameTime }),
    shop.put("carts/b", "", TTL),
    shop.increment("carts/n", TTL),
    shop.json().update("carts/c", () => 1, TTL),
    shop.transact((tx) => tx.put("carts/d", "", TTL)),
  ]);
  await assert.rejects(shop.put("orders/c", "", TTL), { code: "permissionDenied" });
  assert.deepEqual(await admin.leases(), [lease]);
});
