import assert from "node:assert/strict";
import type { RequestError } from "@quorate/client/lib";
import { simCertificate } from "../../../sim/src/network/sim-tls.ts";
import { type Scene, test } from "./scene.ts";

const ROLE = { user: "ann", role: "shop" } as const;

function codeOf(error: unknown): string | undefined {
  return (error as RequestError | null)?.code;
}

/** The program's user may use only the prefix `shop/`. */
async function setUp(scene: Scene) {
  const { endpoints } = await scene.cluster({ issuer: "ownCa" });
  const [admin, app] = (["admin", "user"] as const).map((kind) => {
    const name = kind === "user" ? ROLE.user : "";
    scene.streams.setCertificate(
      kind,
      simCertificate({ kind, name, serial: "1", clusterId: "main" }),
    );
    return scene.program(kind, { endpoints }).client;
  });
  assert.ok(admin !== undefined && app !== undefined);
  const change = (...changes: Parameters<typeof admin.auth.change>[0]) =>
    scene.until(admin.auth.change(changes));
  await change({ kind: "requireTls" });
  await change(
    { kind: "addRole", role: ROLE.role },
    { kind: "grantPermission", role: ROLE.role, type: "readwrite", keys: { prefix: "shop/" } },
    { kind: "addUser", user: ROLE.user, password: null },
    { kind: "grantRole", ...ROLE },
  );
  await change({ kind: "enableAuth" });
  return {
    admin,
    app,
    shop: app.namespace("shop/"),
    revoke: () => change({ kind: "revokeRole", ...ROLE }),
    restore: () => change({ kind: "grantRole", ...ROLE }),
  };
}

test("service discovery and registration report a 'permissionDenied' error while access is revoked, and recover afterwards", async (scene) => {
  const { admin, shop, revoke, restore } = await setUp(scene);
  const causes: unknown[] = [];
  const onStateChange = (_: unknown, error: Error | null) => causes.push(codeOf(error));
  const registration = await scene.until(shop.register("web", "here"));
  const web = await scene.until(shop.discover("web", { onStateChange }));
  await scene.runFor(8000);
  await revoke();
  await scene.runFor(100);
  assert.deepEqual([web.state, registration.state], ["disconnected", "registering"]);
  await scene.runFor(70_000);
  assert.deepEqual([web.error, registration.error].map(codeOf), [
    "permissionDenied",
    "permissionDenied",
  ]);
  await scene.until(admin.put("shop/services/web/other", "there"));
  await restore();
  await scene.runFor(3000);
  assert.deepEqual([web.state, registration.state], ["current", "registered"]);
  assert.deepEqual(web.instances.map(({ value }) => value).sort(), ["here", "there"]);
  assert.deepEqual(causes, ["permissionDenied", undefined]);
});

test("revoked access: a watch, an election observer and a lease keep working after their user briefly loses permission", async (scene) => {
  const { admin, shop, revoke, restore } = await setUp(scene);
  const causes: unknown[] = [];
  const onDisconnect = (error: Error) => causes.push(codeOf(error));
  const watch = shop.watch("k", { onDisconnect });
  const leadership = await scene.until(admin.campaign("shop/e", "first"));
  const observer = shop.observe("e", { onDisconnect });
  await scene.until(observer.next());
  const registration = await scene.until(shop.register("web", "here", { ttlMs: 10_000 }));
  const leaseOf = async () =>
    (await scene.until(admin.list(`shop/${registration.key}`))).kvs[0]?.lease;
  const lease = await leaseOf();
  await revoke();
  const proclaimed = observer.next();
  await scene.until(admin.put("shop/k", "missed"));
  await scene.until(leadership.proclaim("second"));
  await scene.runFor(8000);
  assert.deepEqual([...new Set(causes)], ["permissionDenied"]);
  assert.ok(causes.length <= 2 * 9, `${causes.length} retries in 8 s`);
  await restore();
  assert.equal((await scene.until(watch.next())).value?.events[0]?.kv.text(), "missed");
  assert.equal((await scene.until(proclaimed)).value?.text(), "second");
  await scene.runFor(10_000);
  assert.equal(await leaseOf(), lease);
});

test("a lock needs no permission beyond the range of its contenders' keys", async (scene) => {
  const { admin, app } = await setUp(scene);
  const keys = { from: "jobs/0", to: "jobs/g" };
  const grant = (type: "write" | "readwrite") =>
    scene.until(admin.auth.change([{ kind: "grantPermission", role: ROLE.role, type, keys }]));
  await grant("write");
  await assert.rejects(scene.until(app.lock("jobs")), {
    code: "permissionDenied",
    message: /needs readwrite permission on the prefix "jobs\/"/u,
  });
  await grant("readwrite");
  const first = await scene.until(app.lock("jobs"));
  const second = app.lock("jobs");
  await scene.runFor(100);
  await scene.until(first.release());
  assert.ok((await scene.until(second)).token > first.token);
});

test("revoked access: the user's locks, watches and election observers fail with 'permissionDenied'", async (scene) => {
  const { shop, revoke } = await setUp(scene);
  const denied = { code: "permissionDenied" };
  const lock = await scene.until(shop.lock("lock"));
  const hasty = assert.rejects(shop.watch("k", { timeoutMs: 3000 }).next(), denied);
  const others = [shop.watch("k"), shop.observe("e")].map((one) =>
    assert.rejects(one.next(), denied),
  );
  await scene.runFor(500);
  await revoke();
  await scene.runFor(100);
  assert.equal(codeOf(lock.signal.reason), "permissionDenied");
  await assert.rejects(scene.until(shop.watch("k").next(), 100), denied);
  await assert.rejects(scene.until(shop.mirror("k"), 100), denied);
  await scene.until(hasty, 3500);
  await scene.until(Promise.all(others), 62_000);
});

test("when a lease expires because the owning user was deleted, the lease is reported as lost with an 'unauthenticated' error", async (scene) => {
  const { admin, shop } = await setUp(scene);
  const lease = await scene.until(shop.grantLease(3000));
  await scene.until(admin.auth.change([{ kind: "deleteUser", user: ROLE.user }]));
  await scene.runFor(3100);
  assert.equal(codeOf(lease.signal.reason), "unauthenticated");
});
